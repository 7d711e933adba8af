// SPDX-License-Identifier: Apache-2.0
//
// TimerQueue: a min-heap of timers with lazy cancellation.
//
// The owner stores each timer's due time, and cancels the timer by changing
// that time. A stale entry is dropped when it reaches the top or when the heap
// has doubled, so memory stays proportional to the number of current timers.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_TIMER_QUEUE_H_
#define TRIVET_SRC_TXN_TIMER_QUEUE_H_

#include <algorithm>
#include <cstddef>
#include <vector>

#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename Key>
class TimerQueue {
 public:
  struct Timer {
    MonotonicTime when;
    Key key;
  };

  // Adds a timer. `is_current(timer)` must return false for a stale timer.
  // REQUIRES: the owner has already stored `when` as the timer's due time.
  template <typename IsCurrent>
  void Arm(MonotonicTime when, const Key& key, IsCurrent is_current) {
    if (when == MonotonicTime::InfiniteFuture()) return;
    timers_.push_back({when, key});
    std::push_heap(timers_.begin(), timers_.end(), Later());
    if (timers_.size() > size_max_) DropStale(is_current);
  }

  // Returns the earliest current timer's time, or InfiniteFuture.
  template <typename IsCurrent>
  MonotonicTime Earliest(IsCurrent is_current) {
    while (!timers_.empty() && !is_current(timers_.front())) Pop();
    return timers_.empty() ? MonotonicTime::InfiniteFuture()
                           : timers_.front().when;
  }

  // Pops the earliest current timer. Returns false if none is due at `now`.
  template <typename IsCurrent>
  bool PopDue(MonotonicTime now, IsCurrent is_current, Key* key) {
    if (Earliest(is_current) > now || timers_.empty()) return false;
    *key = timers_.front().key;
    Pop();
    return true;
  }

  size_t size() const { return timers_.size(); }

 private:
  struct Later {  // Breaks ties by key, so that runs are reproducible.
    bool operator()(const Timer& a, const Timer& b) const {
      return a.when != b.when ? b.when < a.when : b.key < a.key;
    }
  };

  void Pop() {
    std::pop_heap(timers_.begin(), timers_.end(), Later());
    timers_.pop_back();
  }

  // Amortized O(1) per Arm, because the heap must double between scans.
  template <typename IsCurrent>
  void DropStale(IsCurrent is_current) {
    const auto stale = [&](const Timer& timer) { return !is_current(timer); };
    timers_.erase(std::remove_if(timers_.begin(), timers_.end(), stale),
                  timers_.end());
    std::make_heap(timers_.begin(), timers_.end(), Later());
    size_max_ = std::max(kSizeMin, 2 * timers_.size());
  }

  static constexpr size_t kSizeMin = 64;
  std::vector<Timer> timers_;  // A heap, the earliest at the front.
  size_t size_max_ = kSizeMin;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_TIMER_QUEUE_H_
