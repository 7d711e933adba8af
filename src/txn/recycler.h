// SPDX-License-Identifier: Apache-2.0
//
// Recycler: reuses the memory of finished transactions. Transactions end in
// large batches, so freeing them would overflow malloc's thread cache.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_RECYCLER_H_
#define TRIVET_SRC_TXN_RECYCLER_H_

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename T>
class Recycler {
 public:
  // Returns a default-constructed T.
  std::unique_ptr<T> New() {
    if (spare_.empty()) return std::make_unique<T>();
    std::unique_ptr<T> reused = std::move(spare_.back());
    spare_.pop_back();
    return reused;
  }

  void Recycle(std::unique_ptr<T> used) {
    if (spare_.size() >= kSpareMax) return;
    // A plain assignment would not free the memory of the object's strings.
    std::exchange(*used, T());
    spare_.push_back(std::move(used));
  }

 private:
  static constexpr size_t kSpareMax = 1024;
  std::vector<std::unique_ptr<T>> spare_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_RECYCLER_H_
