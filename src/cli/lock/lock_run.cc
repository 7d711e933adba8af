// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/lock_run.h"

#include <algorithm>
#include <csignal>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/cli/lock/child.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/lock/store.h"
#include "src/cli/text.h"
#include "src/facades/backends/holder.h"
#include "src/internal/mutex_lock.h"
#include "src/lock/lease_timing.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr absl::Duration kBackendTimeoutMax = absl::Seconds(10);

LockClientOptions OptionsOf(const LockRun& run) {
  LockClientOptions options;
  options.lease = internal::LeaseOptionsFor(run.ttl, /*polls=*/10);
  options.lease.renew_after = run.ttl / 3;
  return options;
}

class Supervisor {
 public:
  Supervisor(const LockRun& run, const Signals& signals, Executor* executor,
             Reporter* reporter)
      : run_(run),
        signals_(signals),
        executor_(*executor),
        reporter_(*reporter) {}

  int Run(LockBackend& backend, LockClient* locks) {
    absl::StatusOr<Lease> lease = Lock(locks);
    reporter_.PrintWarnings(backend);
    if (ended_by_ != 0) return 128 + ended_by_;  // ~LockClient cancels.
    if (lease.ok()) return RunWith(*std::move(lease));
    const int status = ReportError(
        reporter_,
        internal::WithHolder(lease.status(), run_.lock, &backend, executor_));
    return absl::IsDeadlineExceeded(lease.status()) ? kLockTimedOut : status;
  }

 private:
  static bool IsTerminating(int number) {
    return number != 0 && number != SIGCHLD && number != SIGUSR1 &&
           number != SIGUSR2;
  }

  // Calls `start` with a callback, and waits for another thread to invoke it.
  // Returns the callback's argument, or nullopt after a terminating signal or
  // the timeout. Calls `poll` at least once a second meanwhile.
  template <typename T, typename Start>
  std::optional<T> Await(
      absl::Duration timeout, Start start,
      absl::FunctionRef<void()> poll = [] {}) {
    struct Result {
      absl::Mutex mu;
      std::optional<T> value ABSL_GUARDED_BY(mu);
    };
    const auto result = std::make_shared<Result>();  // May outlive this call.
    start([result, &signals = signals_](T value) {
      {
        const internal::MutexLock lock(&result->mu);
        result->value.emplace(std::move(value));
      }
      signals.Wake();
    });
    const MonotonicTime end = executor_.Now() + timeout;
    while (true) {
      {
        const internal::MutexLock lock(&result->mu);
        if (result->value.has_value()) return std::move(result->value);
      }
      const absl::Duration left = end - executor_.Now();
      if (left <= absl::ZeroDuration()) return std::nullopt;
      poll();
      const int number = signals_.Next(std::min(left, absl::Seconds(1))).number;
      if (!IsTerminating(number)) continue;
      ended_by_ = number;
      return std::nullopt;
    }
  }

  // An unlimited wait applies only to a held lock. The backend must first
  // answer once, so that an unreachable backend is reported.
  absl::StatusOr<Lease> Lock(LockClient* locks) {
    if (run_.wait < absl::InfiniteDuration()) return Lock(locks, run_.wait);
    absl::StatusOr<Lease> lease = Lock(locks, absl::ZeroDuration());
    if (absl::IsUnavailable(lease.status()))
      lease = Lock(locks, BackendTimeout());
    if (absl::IsDeadlineExceeded(lease.status())) {
      lease = Lock(locks, run_.wait);
    }
    return lease;
  }
  absl::StatusOr<Lease> Lock(LockClient* locks, absl::Duration wait) {
    LockClient::Waiting waiting;
    const auto start = [&](LockClient::LockDone done) {
      waiting = locks->LockAsync(run_.lock, wait, std::move(done));
    };
    const auto poll = [&] { ReportOutage(waiting.status()); };
    return Await<absl::StatusOr<Lease>>(absl::InfiniteDuration(), start, poll)
        .value_or(absl::CancelledError());
  }

  // Prints once for each outage. Short ones stay silent, because cron mails any
  // output.
  void ReportOutage(const absl::Status& attempt) {
    const MonotonicTime now = executor_.Now();
    if (!absl::IsUnavailable(attempt)) {
      report_outage_at_ = now + BackendTimeout();
    } else if (now >= report_outage_at_) {
      report_outage_at_ = MonotonicTime::InfiniteFuture();
      reporter_.Print(absl::StrCat(attempt.message(), "; still waiting"));
    }
  }

  // How long to wait for a backend that does not answer.
  absl::Duration BackendTimeout() const {
    return std::min(run_.ttl, kBackendTimeoutMax);
  }

  int RunWith(Lease lease) {
    lease.OnLost(
        [&signals = signals_](const absl::Status&) { signals.Wake(); });
    absl::StatusOr<Child> child = Child::Start(
        run_.command,
        {"TRIVET_FENCING_TOKEN=" + ToString(lease.fencing_token())}, signals_);
    int status = 0;
    if (child.ok()) {
      status = Watch(lease, *std::move(child));
      if (status == kLockLost) return status;
    } else {
      ReportError(reporter_, child.status());
      status = absl::IsNotFound(child.status()) ? kNoCommand : kCannotRun;
    }
    const absl::Status released =
        Await<absl::Status>(BackendTimeout(), [&](auto done) {
          lease.ReleaseAsync(std::move(done));
        }).value_or(absl::UnavailableError("the backend does not answer"));
    if (!released.ok()) {
      reporter_.Print(
          absl::StrCat("the lock could not be released and will expire: ",
                       released.message()));
    }
    return status;
  }

  // Forwards signals and monitors the lease until the command exits.
  int Watch(const Lease& lease, Child child) {
    // Send SIGTERM this early, so the command can exit before the lease does.
    const absl::Duration early = internal::StopMarginFor(run_.ttl, run_.grace);
    std::optional<MonotonicTime> kill_at;  // Set once SIGTERM was sent.
    while (true) {
      const std::optional<int> ended = child.TryWait(kill_at.has_value());
      if (ended.has_value() && kill_at.has_value()) return kLockLost;
      if (ended.has_value()) return CheckLeaseAfterExit(lease, *ended);
      absl::Duration timeout = lease.ValidFor() - early;
      if (!kill_at.has_value() && timeout <= absl::ZeroDuration()) {
        child.Send({SIGTERM, false});
        const absl::Status held = lease.CheckHeld();
        const absl::Status renewal = lease.renewal_status();
        reporter_.Print(
            absl::StrCat("the lock ", Brief(run_.lock), " is lost: ",
                         held.ok() ? "it could not be renewed" : held.message(),
                         renewal.ok() ? "" : ": ", renewal.message(),
                         "; stopping the command"));
        // If the lease is still valid, kill the command before it expires.
        kill_at =
            executor_.Now() +
            (held.ok() ? std::min(run_.grace, lease.ValidFor()) : run_.grace);
      }
      if (kill_at.has_value()) {
        timeout = *kill_at - executor_.Now();
        if (timeout <= absl::ZeroDuration()) {
          // Repeat after each exit: that process may just have forked.
          const std::optional<pid_t> left = child.Send({SIGKILL, false});
          if (left.has_value()) {
            reporter_.Print(
                absl::StrCat("process ", *left,
                             " keeps running WITHOUT the lock: it "
                             "runs as another user; stop it as that user"));
          }
          timeout = absl::InfiniteDuration();
        }
      }
      const Signals::Signal signal = signals_.Next(timeout);
      if (signal.number != 0 && signal.number != SIGCHLD) child.Send(signal);
    }
  }

  // The lease may have expired while trivet was suspended and the command ran.
  int CheckLeaseAfterExit(const Lease& lease, int status) const {
    const absl::Status held = lease.CheckHeld();
    if (held.ok()) return status;
    reporter_.Print(absl::StrCat("the lock ", Brief(run_.lock),
                                 " was lost before the ",
                                 "command ended: ", held.message()));
    return kLockLost;
  }

  const LockRun& run_;
  const Signals& signals_;
  Executor& executor_;
  Reporter& reporter_;
  int ended_by_ = 0;  // The signal that interrupted Await, or 0.
  MonotonicTime report_outage_at_ = MonotonicTime::InfiniteFuture();
};

}  // namespace

int ReportError(Reporter& reporter, const absl::Status& error) {
  reporter.Print(std::string(error.message()));
  return absl::IsUnavailable(error) ? kLockUnavailable : kLockError;
}

int RunUnderLock(const LockRun& run) {
  const absl::StatusOr<Signals> signals = Signals::Catch();
  Reporter reporter;
  if (!reporter.status().ok()) return ReportError(reporter, reporter.status());
  if (!signals.ok()) return ReportError(reporter, signals.status());
  const absl::StatusOr<std::unique_ptr<ThreadExecutor>> executor =
      ThreadExecutor::Create({1});
  if (!executor.ok()) return ReportError(reporter, executor.status());
  const absl::StatusOr<std::unique_ptr<LockBackend>> backend =
      OpenStore(run.store, executor->get(), &reporter);
  if (!backend.ok()) return ReportError(reporter, backend.status());
  const absl::StatusOr<std::unique_ptr<LockClient>> locks =
      LockClient::Create(executor->get(), backend->get(),
                         internal::DefaultOwner(), OptionsOf(run));
  if (!locks.ok()) return ReportError(reporter, locks.status());
  return Supervisor(run, *signals, executor->get(), &reporter)
      .Run(**backend, locks->get());
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
