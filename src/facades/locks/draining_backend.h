// SPDX-License-Identifier: Apache-2.0
//
// DrainingBackend: owns a backend, and lets its last releases finish before
// destroying it. Otherwise a process that exits right after dropping a Lease,
// or after a failed wait, could leave locks held for their ttl. The client is
// gone by then, so this class repeats a release that fails, as in a fail-over.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_FACADES_LOCKS_DRAINING_BACKEND_H_
#define TRIVET_SRC_FACADES_LOCKS_DRAINING_BACKEND_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "src/internal/mutex_lock.h"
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
  // `executor` and `log` must outlive this. `log` may be null.
  DrainingBackend(std::unique_ptr<LockBackend> backend, Executor* executor,
                  const EventLog* log)
      : executor_(executor), log_(log), backend_(std::move(backend)) {}

  ~DrainingBackend() override {
    const std::string problem = Drain();
    is_closed_ = false;  // The backend takes no more requests.
    if (problem.empty() || !has_granted_ || log_ == nullptr) return;
    log_->Write({LogEvent::Level::kWarning, "lock", "not_released",
                 "locks may stay held until their ttl ends: " + problem});
  }

  // Call it before destroying the client. Its last release may overtake an
  // Acquire, so each that is answered from now on is released here.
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
                        if (!reply.ok() && is_closed_) {
                          const MutexLock lock(&mu_);
                          failures_.push_back({key, reply.status()});
                        }
                        std::move(done)(std::move(reply));
                        CountAnswer();
                      });
  }

 private:
  struct Failure {
    LeaseKey key;
    absl::Status why;
  };

  // Returns why a release is not confirmed, or "".
  std::string Drain() {
    constexpr absl::Duration kRepeatFor = absl::Seconds(3);
    std::optional<MonotonicTime> ends_at;
    uint64_t progress = 0;
    while (AwaitAnswers()) {
      const std::vector<Failure> failures = TakeFailures();
      if (failures.empty() || !has_granted_) return "";
      if (ends_at.has_value()) {
        const MonotonicTime end = *ends_at;
        const Failure& first = failures.front();
        const bool may_pass =
            absl::IsUnavailable(first.why) && executor_->MayBlock();
        if (may_pass) AwaitNextRepeat();
        if (!may_pass || backend_->Progress() == progress ||
            executor_->Now() >= end) {
          return "the release of " + Quoted(first.key.lock) +
                 " failed: " + first.why.ToString();
        }
      }
      const MonotonicTime deadline =
          ends_at.value_or(executor_->Now() + kRepeatFor);
      ends_at = deadline;
      progress = backend_->Progress();
      for (const Failure& failure : failures)
        ReleaseCopy(failure.key, deadline);
    }
    return "the store has not answered the last requests";
  }

  void AwaitNextRepeat() {
    constexpr absl::Duration kPause = absl::Milliseconds(250);
    const auto due = std::make_shared<absl::Notification>();
    executor_->PostAt(executor_->Now() + kPause, [due] { due->Notify(); });
    due->WaitForNotification();
  }

  // Waits as long as the store is heard from each second.
  bool AwaitAnswers() {
    const MutexLock lock(&mu_);
    uint64_t seen = 0;
    const auto has_answer = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return answers_ > seen;
    };
    constexpr int kSlowSecondsMax = 10;
    for (int slow = 0; answers_ < requests_ && slow < kSlowSecondsMax;) {
      seen = answers_;
      const uint64_t progress = backend_->Progress();
      if (mu_.AwaitWithTimeout(absl::Condition(&has_answer), absl::Seconds(1)))
        continue;
      slow = backend_->Progress() == progress ? kSlowSecondsMax : slow + 1;
    }
    return answers_ >= requests_;
  }

  std::vector<Failure> TakeFailures() {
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
      if (!has_granted_ && reply.ok() && reply->has_value())
        has_granted_ = true;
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
  // A process that never had a lock exits without repeats or a warning.
  std::atomic<bool> has_granted_{false};
  std::atomic<bool> is_closed_{false};
  std::atomic<uint64_t> requests_{0};  // Acquire and Release.
  absl::Mutex mu_;
  uint64_t answers_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<Failure> failures_ ABSL_GUARDED_BY(mu_);  // Since Close.
  const std::unique_ptr<LockBackend>
      backend_;  // Last: its destructor calls back.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_LOCKS_DRAINING_BACKEND_H_
