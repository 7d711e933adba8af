// SPDX-License-Identifier: Apache-2.0
//
// WaiterQueue: the AwaitRelease callbacks for one lock in this process, oldest
// first. It hands callbacks to its caller, which runs or destroys them after
// releasing its mutex.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_STORE_WAITER_QUEUE_H_
#define TRIVET_SRC_STORE_WAITER_QUEUE_H_

#include <algorithm>
#include <list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using ReleaseHint = absl::AnyInvocable<void() &&>;
using ReleaseHints = std::vector<ReleaseHint>;

inline void RunHints(ReleaseHints hints) {
  for (ReleaseHint& hint : hints) std::move(hint)();
}

class WaiterQueue {
 public:
  bool empty() const { return waiters_.empty(); }
  bool Contains(std::string_view lease_id) {
    return Find(lease_id) != waiters_.end();
  }

  void Add(std::string_view lease_id, ReleaseHint hint) {
    waiters_.push_back({std::string(lease_id), std::move(hint)});
  }

  // Removes a waiter and returns its callback; null if it is not queued.
  [[nodiscard]] ReleaseHint Remove(std::string_view lease_id) {
    const auto found = Find(lease_id);
    if (found == waiters_.end()) return nullptr;
    ReleaseHint hint = std::move(found->hint);
    waiters_.erase(found);
    return hint;
  }

  // Moves the oldest waiter's callback, if there is one, to `hints`. That
  // waiter counts as woken until ClearWoken or the next WakeFirst.
  void WakeFirst(ReleaseHints* hints) {
    woken_.clear();
    if (waiters_.empty()) return;
    woken_ = std::move(waiters_.front().lease_id);
    hints->push_back(std::move(waiters_.front().hint));
    waiters_.pop_front();
  }

  bool has_woken() const { return !woken_.empty(); }

  // Call when a waiter has retried or given up. Returns whether it was the
  // woken one.
  bool ClearWoken(std::string_view lease_id) {
    if (woken_ != lease_id) return false;
    woken_.clear();
    return true;
  }

 private:
  struct Waiter {
    std::string lease_id;
    ReleaseHint hint;
  };

  std::list<Waiter>::iterator Find(std::string_view lease_id) {
    return std::find_if(
        waiters_.begin(), waiters_.end(),
        [&](const Waiter& waiter) { return waiter.lease_id == lease_id; });
  }

  std::list<Waiter> waiters_;
  std::string woken_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_WAITER_QUEUE_H_
