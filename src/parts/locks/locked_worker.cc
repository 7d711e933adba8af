// SPDX-License-Identifier: Apache-2.0
//
// LockedWorker's thread waits for a lock, and runs the user's function while it
// holds the lock. When the function returns, the thread releases the lock,
// pauses, and starts over.

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/internal/notification.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/wait.h"
#include "src/io/background_thread.h"
#include "src/lock/client_access.h"
#include "src/parts/locks/stop_state.h"
#include "trivet/host/event_log.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class LockedWorker::Impl : public internal::ForkGuard {
 public:
  Impl(Locks* locks, std::string lock,
       std::function<absl::Status(const HeldLock&)> work, absl::Duration pause)
      : locks_(locks),
        lock_(std::move(lock)),
        work_(std::move(work)),
        pause_(pause) {
    TRIVET_INVARIANT(locks_ != nullptr && work_ != nullptr,
                     "REQUIRES: locks and work");
    const internal::MutexLock guard(&mu_);
    status_ = thread_.Start([this] {
      internal::ProblemLog log(locks_->event_log(), "lock",
                               "the worker for " + internal::Quoted(lock_));
      while (const auto stop = NextAttempt()) Attempt(*stop, &log);
      log.Flush();
      ended_.Notify();
    });
    if (!status_.ok()) ended_.Notify();
  }

  ~Impl() {
    AskToStop();
    thread_.Join();
  }

  void AskToStop() {
    std::shared_ptr<internal::StopState> stop;
    {
      const internal::MutexLock guard(&mu_);
      stopping_ = true;
      waiting_.Cancel();
      stop = stop_;
    }
    if (stop != nullptr) stop->Request();
  }

  bool HasEnded(absl::Duration wait) const {
    return wait > absl::ZeroDuration()
               ? ended_.WaitForNotificationWithTimeout(wait)
               : ended_.HasBeenNotified();
  }

  absl::Status status() {
    if (IsForked()) return CheckNotForked();
    const internal::MutexLock guard(&mu_);
    return status_;
  }

 private:
  // How often a waiting worker updates status() with the reason for the wait.
  static constexpr absl::Duration kStatusInterval = absl::Seconds(5);

  // Returns a new StopState, through which the next run of the user's function
  // can be asked to stop. Returns null if the worker is stopping.
  std::shared_ptr<internal::StopState> NextAttempt() {
    const internal::MutexLock guard(&mu_);
    if (stopping_) return nullptr;
    if (locks_->StopRequested()) {
      status_ = absl::CancelledError("the Locks are shutting down");
      return nullptr;
    }
    return stop_ = std::make_shared<internal::StopState>(locks_->executor());
  }

  // Waits for the lock without a timeout. A timeout would count as a failure,
  // and the waiting worker would lose its place in the lock's queue.
  absl::StatusOr<Lease> Wait() {
    const internal::PendingResult<absl::StatusOr<Lease>> pending;
    {
      const internal::MutexLock guard(&mu_);
      waiting_ = internal::ClientAccess::StartWait(*locks_->client(), lock_,
                                                   pending.Callback());
      if (stopping_) waiting_.Cancel();
    }
    while (true) {
      auto lease = pending.Wait(kStatusInterval);
      if (lease.has_value()) return *std::move(lease);
      const internal::MutexLock guard(&mu_);
      // The cancellation can be stuck on an event loop that no longer runs.
      if (stopping_) return absl::CancelledError("the worker is stopping");
      status_ = waiting_.status();
      const bool has_other_holder = absl::IsDeadlineExceeded(status_);
      if (has_other_holder) status_ = absl::OkStatus();
    }
  }

  void Attempt(internal::StopState& stop, internal::ProblemLog* log) {
    absl::StatusOr<Lease> lease = Wait();
    absl::Status result = lease.status();
    {
      const internal::MutexLock guard(&mu_);
      status_ = result;
      if (stopping_) return;
    }
    // LockClient itself logs a failing store and a lost lease, so the worker
    // logs only the other errors.
    const bool is_news = lease.ok() || absl::IsInvalidArgument(result);
    if (lease.ok())
      result = locks_->RunWithLease(*std::move(lease), stop, work_);
    if (!result.ErasePayload(internal::kLoggedPayload) && !result.ok() &&
        is_news && !stop.requested() && !locks_->StopRequested()) {
      log->Note(locks_->executor()->Now(), LogEvent::Level::kWarning,
                "work_failed",
                "it tries again after " + internal::LogText(result));
    }
    const internal::MutexLock guard(&mu_);
    status_ = result;
    mu_.AwaitWithTimeout(internal::WhenSet(&stopping_), pause_);
  }

  Locks* const locks_;
  const std::string lock_;
  const std::function<absl::Status(const HeldLock&)> work_;
  const absl::Duration pause_;
  internal::Notification ended_;

  internal::Mutex mu_;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status status_ ABSL_GUARDED_BY(mu_);
  LockClient::Waiting waiting_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<internal::StopState> stop_ ABSL_GUARDED_BY(mu_);
  internal::BackgroundThread thread_;
};

LockedWorker::LockedWorker(Locks* locks, std::string lock,
                           std::function<absl::Status(const HeldLock&)> work,
                           absl::Duration pause)
    : impl_(internal::MakeForkSafe<Impl>(locks, std::move(lock),
                                         std::move(work), pause)) {}

LockedWorker::~LockedWorker() = default;

absl::Status LockedWorker::status() const { return impl_->status(); }
void LockedWorker::AskToStop() { impl_->AskToStop(); }
bool LockedWorker::HasEnded(absl::Duration wait) const {
  return impl_->HasEnded(wait);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
