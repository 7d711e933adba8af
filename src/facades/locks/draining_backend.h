// SPDX-License-Identifier: Apache-2.0
//
// DrainingBackend: owns a backend, and lets the last releases of locks finish
// before it destroys the backend. Otherwise a process that exits right after
// dropping a Lease, or after a failed wait, could leave locks held for their
// ttl. The destructor waits for these releases. By then, the LockClient that
// used the backend is destroyed. So this class itself retries a release that
// fails, for example during a failover.
//
// Some stores keep a queue of waiters. A queue entry that this process leaves
// behind would later get the lock, and could hold it until the store ends the
// process's session. So the destructor waits longer for such a store. If a
// server has failed, the backend then has time to send the release to another
// server.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_FACADES_LOCKS_DRAINING_BACKEND_H_
#define TRIVET_SRC_FACADES_LOCKS_DRAINING_BACKEND_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/notification.h"
#include "src/internal/quoted.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class DrainingBackend final : public LockBackend {
 public:
  // `executor` and `log` must outlive this object. `log` may be null.
  DrainingBackend(std::unique_ptr<LockBackend> backend, Executor* executor,
                  const EventLog* log)
      : executor_(executor),
        log_(log),
        has_queue_(backend->Traits().fair),
        backend_(std::move(backend)) {}

  ~DrainingBackend() override {
    const std::string problem = Drain();
    // While `is_closed_` is set, a reply to an Acquire starts a release. The
    // backend is about to be destroyed, so clear the flag to keep its last
    // replies from starting releases.
    is_closed_ = false;
    if (problem.empty() || !may_hold_ || log_ == nullptr) return;
    log_->Write({LogEvent::Level::kWarning, "lock", "not_released",
                 "locks may stay held until their ttl ends, or on ZooKeeper "
                 "until the session times out: " +
                     problem});
  }

  // Call Close before destroying the LockClient. The client undoes an
  // unanswered Acquire by sending a release. That release may reach the store
  // before the Acquire does, and the lock would then stay held. So after Close,
  // this class sends another release after each successful reply to an Acquire.
  void Close() { is_closed_ = true; }

  LockBackend* inner() const { return backend_.get(); }

  // The methods that a LockClient calls.
  LockBackendTraits Traits() const override { return backend_->Traits(); }
  uint64_t Progress() const override { return backend_->Progress(); }
  std::vector<std::string> SafetyWarnings() const override {
    return backend_->SafetyWarnings();
  }
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    backend_->Acquire(key, ttl, deadline,
                      Counted(key, deadline, std::move(done)));
  }
  void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                         AcquireIntent intent, MonotonicTime deadline,
                         Done<std::optional<LeaseGrant>> done) override {
    backend_->AcquireWithIntent(key, ttl, intent, deadline,
                                Counted(key, deadline, std::move(done)));
  }
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    backend_->Renew(key, ttl, deadline, std::move(done));
  }
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override {
    backend_->AwaitRelease(key, std::move(done));
  }
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override {
    backend_->Inspect(key, deadline, std::move(done));
  }
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override {
    backend_->FindHeld(prefix, count, deadline, std::move(done));
  }
  void ReadClock(const LeaseKey& key, MonotonicTime deadline,
                 Done<absl::Time> done) override {
    backend_->ReadClock(key, deadline, std::move(done));
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    ++requests_;
    backend_->Release(key, deadline,
                      [this, &key, done = std::move(done)](
                          absl::StatusOr<bool> reply) mutable {
                        if (!reply.ok() && (is_closed_ || has_queue_))
                          AddFailure(key, reply.status());
                        std::move(done)(std::move(reply));
                        CountAnswer();
                      });
  }

 private:
  struct Failure {
    LeaseKey key;
    absl::Status why;
    MonotonicTime matters_until;
  };

  static constexpr absl::Duration kRepeatFor = absl::Seconds(3);

  bool MayBeQueued() const { return has_queue_ && may_hold_; }

  // Records a failed release, so that Drain can repeat it. A failure from
  // before Close is kept too, but only for kRepeatFor. The reason is that an
  // exiting process cancels its waits for locks just before Close, and each
  // cancelled wait sends a release that may fail.
  void AddFailure(const LeaseKey& key, const absl::Status& why) {
    constexpr size_t kEarlyFailuresMax = 1000;
    const MonotonicTime until = is_closed_ ? MonotonicTime::InfiniteFuture()
                                           : executor_->Now() + kRepeatFor;
    const MutexLock lock(&mu_);
    if (!is_closed_ && failures_.size() >= kEarlyFailuresMax)
      failures_.pop_front();
    failures_.push_back({key, why, until});
  }

  // Waits for the pending requests, and repeats the releases that have failed.
  // Returns why a release is still not confirmed, or "" if there is no such
  // release.
  std::string Drain() {
    ForgetOldFailures();
    std::optional<MonotonicTime> ends_at;
    while (AwaitAnswers()) {
      const std::deque<Failure> failures = TakeFailures();
      if (failures.empty() || !may_hold_) return "";
      if (ends_at.has_value()) {
        const MonotonicTime end = *ends_at;
        const Failure& first = failures.front();
        const bool may_pass =
            absl::IsUnavailable(first.why) && executor_->MayBlock();
        if (may_pass) AwaitNextRepeat();
        if (!may_pass || executor_->Now() >= end) {
          return "the release of " + Quoted(first.key.lock) +
                 " failed: " + first.why.ToString();
        }
      }
      const MonotonicTime deadline =
          ends_at.value_or(executor_->Now() + kRepeatFor);
      ends_at = deadline;
      for (const Failure& failure : failures)
        ReleaseCopy(failure.key, deadline);
    }
    return "the store has not answered the last requests";
  }

  void AwaitNextRepeat() {
    constexpr absl::Duration kPause = absl::Milliseconds(250);
    const auto due = std::make_shared<Notification>();
    executor_->PostAt(executor_->Now() + kPause, [due] { due->Notify(); });
    due->WaitForNotification();
  }

  // Waits for the replies to all requests, and returns whether all have
  // arrived. The wait ends early if the backend hears nothing from the store
  // for 1 s. That limit is 3 s if this process may be in the store's queue of
  // waiters. The wait also ends after a total of 10 s in which the backend
  // hears from the store, but gets no reply to these requests.
  bool AwaitAnswers() {
    const MutexLock lock(&mu_);
    uint64_t seen = 0;
    const auto has_answer = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return answers_ > seen;
    };
    constexpr int kSlowSecondsMax = 10;
    for (int slow = 0; answers_ < requests_ && slow < kSlowSecondsMax;) {
      const int seconds = MayBeQueued() ? 3 : 1;
      seen = answers_;
      const uint64_t progress = backend_->Progress();
      if (mu_.AwaitWithTimeout(has_answer, absl::Seconds(seconds))) continue;
      slow =
          backend_->Progress() == progress ? kSlowSecondsMax : slow + seconds;
    }
    return answers_ >= requests_;
  }

  void ForgetOldFailures() {
    const MutexLock lock(&mu_);
    while (!failures_.empty() &&
           failures_.front().matters_until < executor_->Now())
      failures_.pop_front();
  }

  std::deque<Failure> TakeFailures() {
    const MutexLock lock(&mu_);
    return std::exchange(failures_, {});
  }

  void ReleaseCopy(const LeaseKey& key, MonotonicTime deadline) {
    const auto own = std::make_shared<const LeaseKey>(key);
    Release(*own, deadline, [own](const absl::StatusOr<bool>&) {});
  }

  Done<std::optional<LeaseGrant>> Counted(
      const LeaseKey& key, MonotonicTime deadline,
      Done<std::optional<LeaseGrant>> done) {
    ++requests_;
    return [this, &key, deadline, done = std::move(done)](
               absl::StatusOr<std::optional<LeaseGrant>> reply) mutable {
      if (!may_hold_ && reply.ok() && (has_queue_ || reply->has_value()))
        may_hold_ = true;
      if (reply.ok() && is_closed_)
        ReleaseCopy(key, deadline + absl::Seconds(1));
      std::move(done)(std::move(reply));
      CountAnswer();
    };
  }

  void CountAnswer() {
    const MutexLock lock(&mu_);
    ++answers_;
  }

  Executor* const executor_;
  const EventLog* const log_;
  const bool has_queue_;
  // Whether this process has ever had a lock or a place in a queue. If not, the
  // destructor repeats no release and logs no warning.
  std::atomic<bool> may_hold_{false};
  std::atomic<bool> is_closed_{false};
  // The number of Acquire and Release requests sent.
  std::atomic<uint64_t> requests_{0};
  Mutex mu_;
  uint64_t answers_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<Failure> failures_ ABSL_GUARDED_BY(mu_);
  const std::unique_ptr<LockBackend>
      // Declared last, because its destructor runs callbacks that use the other
      // members.
      backend_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_LOCKS_DRAINING_BACKEND_H_
