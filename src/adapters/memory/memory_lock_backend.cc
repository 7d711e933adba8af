// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/memory/memory_lock_backend.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "src/lock/backend_checks.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

constexpr size_t kBytesMax = 512;

using Hint = absl::AnyInvocable<void() &&>;

// A lease or a queue entry.
struct Claim {
  std::string lease_id;
  MonotonicTime until;
  std::string owner;
  Hint hint = nullptr;  // A waiter's AwaitRelease callback.
};

struct Lock {
  uint64_t ordinal = 0;  // Order of creation; breaks ties between expiries.
  uint64_t token = 0;    // That of the last grant, or a higher bound.
  std::optional<Claim> holder;
  std::list<Claim> queue;
  MonotonicTime expiry = MonotonicTime::InfiniteFuture();

  bool IsHeldBy(const std::string& lease_id) const {
    return holder.has_value() && holder->lease_id == lease_id;
  }
  std::list<Claim>::iterator FindWaiter(const std::string& lease_id) {
    return std::find_if(queue.begin(), queue.end(), [&](const Claim& waiter) {
      return waiter.lease_id == lease_id;
    });
  }

  std::optional<LeaseHolder> HolderAt(MonotonicTime now) const {
    if (!holder.has_value() || holder->until <= now) return std::nullopt;
    return LeaseHolder{holder->owner,
                       {0, token},
                       IsHeldBy(internal::kBrokenLeaseId),
                       holder->until - now};
  }

  // Returns when the next expiry may require a notification.
  MonotonicTime NextExpiry() const {
    if (queue.empty()) return MonotonicTime::InfiniteFuture();
    return holder.has_value() ? holder->until : queue.front().until;
  }
};

}  // namespace

// Every operation is one Update of one lock: it removes expired claims, applies
// the operation, and notifies the head of the queue if the lock is free. A lock
// without a holder or a waiter is erased.
class MemoryLockBackend::Impl
    : public std::enable_shared_from_this<MemoryLockBackend::Impl> {
 public:
  explicit Impl(Executor* executor) : executor_(executor) {}

  std::optional<LeaseGrant> Acquire(const LeaseKey& key, absl::Duration ttl);
  std::optional<LeaseGrant> Renew(const LeaseKey& key, absl::Duration ttl);
  void Release(const LeaseKey& key);
  void Await(const LeaseKey& key, Hint hint);
  std::optional<LeaseHolder> Inspect(const LeaseKey& key);
  std::vector<HeldLease> ListHeld(const std::string& prefix);
  bool Break(const LeaseKey& key, FencingToken token);
  void Close();

 private:
  // The work that an update leaves for after the mutex is unlocked.
  struct Deferred {
    std::vector<Hint> hints;  // To post.
    MonotonicTime arm = MonotonicTime::InfiniteFuture();
    std::list<Claim> ended;  // To destroy.
  };

  void RemoveExpired(MonotonicTime now, Lock* lock, Deferred* deferred);
  void ScheduleWakeups(const std::string& name, Lock* lock, Deferred* deferred)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void EraseIfUnused(const std::string& name, const Lock& lock)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  template <typename Act>
  void Update(const std::string& name, Act act);
  void RunDeferred(Deferred deferred);
  void OnTimer(MonotonicTime when);

  Executor* const executor_;
  internal::CallGate gate_;

  internal::Mutex mu_;
  std::unordered_map<std::string, Lock> locks_ ABSL_GUARDED_BY(mu_);
  uint64_t last_ordinal_ ABSL_GUARDED_BY(mu_) = 0;
  // The highest token of any erased lock. A new lock's tokens start above it.
  uint64_t erased_token_ ABSL_GUARDED_BY(mu_) = 0;
  // The name of each lock that has waiters, by its next expiry and its ordinal.
  std::map<std::pair<MonotonicTime, uint64_t>, std::string> expiries_
      ABSL_GUARDED_BY(mu_);
  MonotonicTime armed_at_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfiniteFuture();
};

void MemoryLockBackend::Impl::RemoveExpired(MonotonicTime now, Lock* lock,
                                            Deferred* deferred) {
  if (lock->holder.has_value() && lock->holder->until <= now) {
    lock->holder.reset();
  }
  for (auto waiter = lock->queue.begin(); waiter != lock->queue.end();) {
    const auto next = std::next(waiter);
    if (waiter->until <= now) {
      deferred->ended.splice(deferred->ended.end(), lock->queue, waiter);
    }
    waiter = next;
  }
}

// Notifies only the head of the queue, as the rule "In line" in lock_backend.h
// requires, and schedules the next expiry.
void MemoryLockBackend::Impl::ScheduleWakeups(const std::string& name,
                                              Lock* lock, Deferred* deferred) {
  if (!lock->holder.has_value() && !lock->queue.empty()) {
    Hint hint = std::exchange(lock->queue.front().hint, nullptr);
    if (hint != nullptr) deferred->hints.push_back(std::move(hint));
  }
  const MonotonicTime expiry = lock->NextExpiry();
  if (expiry != lock->expiry) {
    expiries_.erase({lock->expiry, lock->ordinal});
    lock->expiry = expiry;
    if (expiry != MonotonicTime::InfiniteFuture()) {
      expiries_.emplace(std::pair(expiry, lock->ordinal), name);
    }
  }
  if (expiries_.empty() || expiries_.begin()->first.first >= armed_at_) return;
  armed_at_ = deferred->arm = expiries_.begin()->first.first;
}

void MemoryLockBackend::Impl::EraseIfUnused(const std::string& name,
                                            const Lock& lock) {
  if (lock.holder.has_value() || !lock.queue.empty()) return;
  erased_token_ = std::max(erased_token_, lock.token);
  locks_.erase(name);
}

template <typename Act>
void MemoryLockBackend::Impl::Update(const std::string& name, Act act) {
  const MonotonicTime now = executor_->Now();
  Deferred deferred;
  {
    const internal::MutexLock guard(&mu_);
    Lock& lock = locks_[name];
    if (lock.ordinal == 0) {
      lock.ordinal = ++last_ordinal_;
      lock.token = erased_token_;
    }
    RemoveExpired(now, &lock, &deferred);
    act(now, lock, deferred);
    ScheduleWakeups(name, &lock, &deferred);
    EraseIfUnused(name, lock);
  }
  RunDeferred(std::move(deferred));
}

void MemoryLockBackend::Impl::RunDeferred(Deferred deferred) {
  for (Hint& hint : deferred.hints) {
    executor_->Post(
        gate_.WhileOpen(weak_from_this(), [hint = std::move(hint)]() mutable {
          std::exchange(hint, nullptr)();
        }));
  }
  if (deferred.arm == MonotonicTime::InfiniteFuture()) return;
  executor_->PostAt(deferred.arm, gate_.WhileOpen(weak_from_this(),
                                                  [this, when = deferred.arm] {
                                                    OnTimer(when);
                                                  }));
}

void MemoryLockBackend::Impl::OnTimer(MonotonicTime when) {
  const MonotonicTime now = executor_->Now();
  Deferred deferred;
  {
    const internal::MutexLock guard(&mu_);
    if (when == armed_at_) armed_at_ = MonotonicTime::InfiniteFuture();
    while (!expiries_.empty() && expiries_.begin()->first.first <= now) {
      const std::string name = expiries_.begin()->second;
      Lock& lock = locks_.at(name);
      RemoveExpired(now, &lock, &deferred);
      ScheduleWakeups(name, &lock, &deferred);
      EraseIfUnused(name, lock);
    }
    // Rearms even if no lock was due.
    if (!expiries_.empty() && expiries_.begin()->first.first < armed_at_) {
      armed_at_ = deferred.arm = expiries_.begin()->first.first;
    }
  }
  RunDeferred(std::move(deferred));
}

std::optional<LeaseGrant> MemoryLockBackend::Impl::Acquire(const LeaseKey& key,
                                                           absl::Duration ttl) {
  std::optional<LeaseGrant> grant;
  Update(key.lock, [&](MonotonicTime now, Lock& lock, Deferred& deferred) {
    const auto waiter = lock.FindWaiter(key.lease_id);
    if (lock.IsHeldBy(key.lease_id)) {
      lock.holder->until = std::max(lock.holder->until, now + ttl);
      grant = LeaseGrant{{0, lock.token}, ttl};
    } else if (lock.holder.has_value() ||
               (!lock.queue.empty() && waiter != lock.queue.begin())) {
      if (waiter == lock.queue.end()) {
        lock.queue.push_back({key.lease_id, now + ttl, key.owner});
      } else {
        waiter->until = std::max(waiter->until, now + ttl);
      }
    } else {
      if (waiter != lock.queue.end()) {
        deferred.ended.splice(deferred.ended.end(), lock.queue, waiter);
      }
      lock.holder = Claim{key.lease_id, now + ttl, key.owner};
      ++lock.token;
      grant = LeaseGrant{{0, lock.token}, ttl};
    }
  });
  return grant;
}

std::optional<LeaseGrant> MemoryLockBackend::Impl::Renew(const LeaseKey& key,
                                                         absl::Duration ttl) {
  std::optional<LeaseGrant> grant;
  Update(key.lock, [&](MonotonicTime now, Lock& lock, Deferred&) {
    if (!lock.IsHeldBy(key.lease_id)) {
      return;
    }
    lock.holder->until = std::max(lock.holder->until, now + ttl);
    grant = LeaseGrant{{0, lock.token}, ttl};
  });
  return grant;
}

void MemoryLockBackend::Impl::Release(const LeaseKey& key) {
  Update(key.lock, [&](MonotonicTime, Lock& lock, Deferred& deferred) {
    if (lock.IsHeldBy(key.lease_id)) lock.holder.reset();
    const auto waiter = lock.FindWaiter(key.lease_id);
    if (waiter != lock.queue.end()) {
      deferred.ended.splice(deferred.ended.end(), lock.queue, waiter);
    }
  });
}

void MemoryLockBackend::Impl::Await(const LeaseKey& key, Hint hint) {
  Update(key.lock, [&](MonotonicTime, Lock& lock, Deferred& deferred) {
    const auto waiter = lock.FindWaiter(key.lease_id);
    if (waiter == lock.queue.end()) {
      deferred.hints.push_back(std::move(hint));  // Not queued: retry now.
    } else {
      // The swap destroys the previous hint outside the mutex.
      std::swap(waiter->hint, hint);
    }
  });
}

std::optional<LeaseHolder> MemoryLockBackend::Impl::Inspect(
    const LeaseKey& key) {
  std::optional<LeaseHolder> holder;
  Update(key.lock, [&](MonotonicTime now, Lock& lock, Deferred&) {
    holder = lock.HolderAt(now);
  });
  return holder;
}

std::vector<HeldLease> MemoryLockBackend::Impl::ListHeld(
    const std::string& prefix) {
  const MonotonicTime now = executor_->Now();
  std::vector<HeldLease> held;
  const internal::MutexLock guard(&mu_);
  for (const auto& [name, lock] : locks_) {
    const std::optional<LeaseHolder> holder = lock.HolderAt(now);
    if (holder.has_value() && name.compare(0, prefix.size(), prefix) == 0)
      held.push_back({name, *holder});
  }
  return held;
}

bool MemoryLockBackend::Impl::Break(const LeaseKey& key, FencingToken token) {
  bool is_broken = false;
  Update(key.lock, [&](MonotonicTime, Lock& lock, Deferred&) {
    if (!lock.holder.has_value() || lock.token != token.value) return;
    lock.holder->lease_id = internal::kBrokenLeaseId;
    is_broken = true;
  });
  return is_broken;
}

void MemoryLockBackend::Impl::Close() {
  gate_.Close();
  Deferred deferred;
  const internal::MutexLock guard(&mu_);
  for (const auto& [expiry, name] : expiries_)
    deferred.ended.splice(deferred.ended.end(), locks_.at(name).queue);
}

// --- MemoryLockBackend -------------------------------------------------------

// Avoids make_shared: weak pointers in timers would pin the memory.
MemoryLockBackend::MemoryLockBackend(Executor* executor)
    : impl_(new Impl(executor)) {}

MemoryLockBackend::~MemoryLockBackend() {
  ShutDownClients();
  impl_->Close();
}

LockBackendTraits MemoryLockBackend::Traits() const {
  LockBackendTraits traits;
  traits.fence = FenceStrength::kMonotonic;
  traits.fair = true;
  traits.notifies = true;
  traits.has_cheap_find_held = true;
  traits.lock_name_max = kBytesMax;
  return traits;
}

void MemoryLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                                MonotonicTime,
                                Done<std::optional<LeaseGrant>> done) {
  const absl::Status valid =
      internal::CheckLease(Traits(), key, ttl, /*owner_max=*/SIZE_MAX);
  if (!valid.ok()) return std::move(done)(valid);
  std::move(done)(impl_->Acquire(key, ttl));
}

void MemoryLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                              MonotonicTime,
                              Done<std::optional<LeaseGrant>> done) {
  const absl::Status valid =
      internal::CheckLease(Traits(), key, ttl, /*owner_max=*/SIZE_MAX);
  if (!valid.ok()) return std::move(done)(valid);
  std::move(done)(impl_->Renew(key, ttl));
}

void MemoryLockBackend::Release(const LeaseKey& key, MonotonicTime,
                                Done<bool> done) {
  const absl::Status valid = internal::CheckLease(
      Traits(), key, absl::InfiniteDuration(), /*owner_max=*/SIZE_MAX);
  if (!valid.ok()) return std::move(done)(valid);
  impl_->Release(key);
  std::move(done)(true);
}

void MemoryLockBackend::AwaitRelease(const LeaseKey& key,
                                     absl::AnyInvocable<void() &&> done) {
  impl_->Await(key, std::move(done));
}

void MemoryLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                                Done<std::optional<LeaseHolder>> done) {
  const absl::Status valid = internal::CheckLockName(Traits(), key.lock);
  if (!valid.ok()) return std::move(done)(valid);
  std::move(done)(impl_->Inspect(key));
}

void MemoryLockBackend::ListHeld(const std::string& prefix, MonotonicTime,
                                 Done<std::vector<HeldLease>> done) {
  std::vector<HeldLease> held = impl_->ListHeld(prefix);
  internal::ListLimit limit;
  for (const HeldLease& lease : held) limit.Admit(lease.lock);
  if (!limit.status().ok()) return std::move(done)(limit.status());
  std::move(done)(std::move(held));
}

void MemoryLockBackend::BreakLease(const LeaseKey& key, FencingToken token,
                                   MonotonicTime, Done<bool> done) {
  const absl::Status valid = internal::CheckLockName(Traits(), key.lock);
  if (!valid.ok()) return std::move(done)(valid);
  std::move(done)(impl_->Break(key, token));
}

void MemoryLockBackend::FindHeld(const std::string& prefix, int count,
                                 MonotonicTime deadline,
                                 Done<std::vector<int>> done) {
  MemoryLockBackend::ListHeld(
      prefix, deadline, internal::ThenNumbers(prefix, count, std::move(done)));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
