// SPDX-License-Identifier: Apache-2.0

#include <signal.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/facades/backends/stop_state.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/wait.h"
#include "src/io/background_thread.h"
#include "trivet/adapters/backends/locks.h"
#include "trivet/lock/lock_client.h"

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
    // The work keeps its creator's signal mask, which child processes inherit.
    sigset_t mask;
    pthread_sigmask(SIG_SETMASK, nullptr, &mask);
    const internal::MutexLock guard(&mu_);
    status_ = thread_.Start([this, mask] {
      pthread_sigmask(SIG_SETMASK, &mask, nullptr);
      while (const auto stop = NextAttempt()) Attempt(*stop);
    });
  }

  ~Impl() {
    std::shared_ptr<internal::StopState> stop;
    {
      const internal::MutexLock guard(&mu_);
      stopping_ = true;
      waiting_.Cancel();
      stop = stop_;
    }
    if (stop != nullptr) stop->Request();
    thread_.Join();
  }

  absl::Status status() {
    if (IsForked()) return CheckNotForked();
    const internal::MutexLock guard(&mu_);
    return status_;
  }

 private:
  // An endless wait would hide an unreachable store from status().
  static constexpr absl::Duration kWaitMax = absl::Seconds(15);

  // Returns null if the worker is stopping.
  std::shared_ptr<internal::StopState> NextAttempt() {
    const internal::MutexLock guard(&mu_);
    if (stopping_) return nullptr;
    return stop_ = std::make_shared<internal::StopState>(locks_->executor());
  }

  void Attempt(internal::StopState& stop) {
    auto lease = internal::Block<absl::StatusOr<Lease>>([&](auto done) {
      const internal::MutexLock guard(&mu_);
      waiting_ = locks_->client()->LockAsync(lock_, kWaitMax, std::move(done));
      if (stopping_) waiting_.Cancel();
    });
    absl::Status result = lease.status();
    const bool has_other_holder = absl::IsDeadlineExceeded(result);
    {
      const internal::MutexLock guard(&mu_);
      status_ = has_other_holder ? absl::OkStatus() : result;
      if (has_other_holder || stopping_) return;
    }
    if (lease.ok())
      result = locks_->RunWithLease(*std::move(lease), stop, work_);
    const internal::MutexLock guard(&mu_);
    status_ = result;
    mu_.AwaitWithTimeout(absl::Condition(&stopping_), pause_);
  }

  Locks* const locks_;
  const std::string lock_;
  const std::function<absl::Status(const HeldLock&)> work_;
  const absl::Duration pause_;

  absl::Mutex mu_;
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

TRIVET_NAMESPACE_END
}  // namespace trivet
