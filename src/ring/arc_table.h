// SPDX-License-Identifier: Apache-2.0
//
// ArcTable stores the owner of each of the equal arcs of Placement::kEven.

#ifndef TRIVET_SRC_RING_ARC_TABLE_H_
#define TRIVET_SRC_RING_ARC_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "src/internal/compiler.h"
#include "src/internal/huge_pages.h"
#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr uint32_t kArcBitsMin = 8;
inline constexpr uint32_t kArcBitsMax = 24;
inline constexpr size_t kEvenNodesMax = 65534;

class ArcTable {
 public:
  ArcTable() = default;

  // The caller must fill owners(). A table of the default size fits in one huge
  // page, but only if the table is aligned to that page. The padding for the
  // alignment is never touched.
  explicit ArcTable(uint32_t arc_bits) : shift_(64 - arc_bits) {
    constexpr size_t kHugePage = size_t{2} << 20;
    const size_t bytes = size() * sizeof(uint16_t);
    const size_t alignment = bytes < kHugePage ? alignof(uint16_t) : kHugePage;
    size_t space = bytes + alignment - 1;
    memory_ = {HugePageAllocator<char>().allocate(space), [space](char* block) {
                 HugePageAllocator<char>().deallocate(block, space);
               }};
    void* start = memory_.get();
    owners_ =
        static_cast<uint16_t*>(std::align(alignment, bytes, start, space));
  }

  uint16_t* owners() { return owners_; }
  uint32_t size() const { return ArcOf(~Token{0}) + 1; }
  NodeIndex owner(size_t arc) const { return owners_[arc]; }

  uint32_t ArcOf(Token token) const {
    return static_cast<uint32_t>(token >> shift_);
  }
  Token LastTokenOf(uint32_t arc) const {
    return ((Token{arc} + 1) << shift_) - 1;
  }
  NodeIndex OwnerAt(Token token) const { return owners_[token >> shift_]; }
  void Prefetch(Token token) const {
    TRIVET_PREFETCH(&owners_[token >> shift_]);
  }

 private:
  uint16_t* owners_ = nullptr;
  uint32_t shift_ = 0;
  std::shared_ptr<char> memory_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_ARC_TABLE_H_
