// SPDX-License-Identifier: Apache-2.0
//
// Waiters: the AwaitRelease callbacks of this process, by lock. The store
// decides when to wake a waiter. This class never runs a callback, but hands it
// to the store, which runs or destroys the callback after releasing its own
// mutex.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_STORE_WAITERS_H_
#define TRIVET_SRC_STORE_WAITERS_H_

#include <algorithm>
#include <functional>
#include <iterator>
#include <list>
#include <map>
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

// The waiters for one lock, oldest first.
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

// `Lock` is the store's state for one lock: a WaiterQueue named `waiters`, and
// any timers. The first Add for a name creates this state, and only
// EraseIfEmpty and EraseIf remove it.
template <typename Lock>
class Waiters {
 public:
  // Iterates over pairs of a name and a Lock.
  auto begin() { return locks_.begin(); }
  auto end() { return locks_.end(); }
  bool empty() const { return locks_.empty(); }

  // Returns null if `name` has no state.
  Lock* Find(std::string_view name) {
    const auto found = locks_.find(name);
    return found == locks_.end() ? nullptr : &found->second;
  }

  // Queues a waiter behind the others for `name`.
  Lock& Add(std::string_view name, std::string_view lease_id,
            ReleaseHint hint) {
    Lock& lock = locks_[std::string(name)];
    lock.waiters.Add(lease_id, std::move(hint));
    return lock;
  }

  // Removes a waiter and moves its callback to `dropped`. If that waiter had
  // been woken, returns the lock, so that the caller can wake the next waiter.
  // Otherwise returns null.
  Lock* GiveUp(std::string_view name, std::string_view lease_id,
               ReleaseHint* dropped) {
    Lock* const lock = Find(name);
    if (lock == nullptr) return nullptr;
    *dropped = lock->waiters.Remove(lease_id);
    return lock->waiters.ClearWoken(lease_id) ? lock : nullptr;
  }

  void EraseIfEmpty(std::string_view name) {
    const auto found = locks_.find(name);
    if (found != locks_.end() && found->second.waiters.empty())
      locks_.erase(found);
  }

  // Calls `is_done(name, lock)` for each lock, and erases it if that is true.
  template <typename IsDone>
  void EraseIf(IsDone is_done) {
    for (auto at = locks_.begin(); at != locks_.end();)
      at = is_done(at->first, at->second) ? locks_.erase(at) : std::next(at);
  }

 private:
  std::map<std::string, Lock, std::less<>> locks_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_WAITERS_H_
