// SPDX-License-Identifier: Apache-2.0
//
// RepPool keeps one retired ring so that the next ring can reuse its memory.
//
//   ring 7 --Builder(ring 7)--> ring 8 --Builder(ring 8)--> ring 9
//        `---------------------------------memory of 7------^
//
// Rings that are patched copies of one another share a pool. The pool keeps a
// ring only while a SharedRing holds it open.
//
// Thread safety: thread-safe. It is also lock-free, because a ring's last
// reader calls Put.

#ifndef TRIVET_SRC_RING_REP_POOL_H_
#define TRIVET_SRC_RING_REP_POOL_H_

#include <atomic>
#include <memory>

#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename Rep>
class RepPool {
 public:
  RepPool() = default;
  RepPool(const RepPool&) = delete;
  RepPool& operator=(const RepPool&) = delete;
  ~RepPool() { Take(); }

  // Called by each SharedRing that holds one of the pool's rings.
  void Open() { open_.fetch_add(1); }
  void Close() {
    if (open_.fetch_sub(1) == 1) Take();
  }

  void Put(std::unique_ptr<Rep> ring) {
    if (open_.load() == 0) return;
    const std::unique_ptr<Rep> other(ring_.exchange(ring.release()));
    if (open_.load() == 0) Take();  // Close ran concurrently.
  }

  // Returns null if the pool is empty.
  std::unique_ptr<Rep> Take() {
    return std::unique_ptr<Rep>(ring_.exchange(nullptr));
  }

 private:
  std::atomic<int> open_{0};
  std::atomic<Rep*> ring_{nullptr};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_REP_POOL_H_
