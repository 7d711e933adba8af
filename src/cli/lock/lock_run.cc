// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/lock_run.h"

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/cli/lock/child.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/lock/store.h"
#include "src/cli/lock/waiter.h"
#include "src/cli/text.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/lock/lease_timing.h"
#include "src/parts/locks/holder.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// Reports skips, and wakes the main thread after each renewal.
class RunObserver final : public LockObserver {
 public:
  RunObserver(const LockRun& run, const Signals& signals, Reporter* reporter)
      : run_(run), signals_(signals), reporter_(*reporter) {}

  void OnGiveUp(std::string_view, const absl::Status& why,
                absl::Duration) override {
    if (run_.store.verbose && absl::IsAlreadyExists(why))
      reporter_.Print(absl::StrCat("skipped: ", why.message()));
  }

  void OnRenewal(std::string_view, const absl::Status& result,
                 absl::Duration) override {
    if (!result.ok()) return;
    ++renewals_;
    signals_.Wake();
  }

  uint64_t renewals() const { return renewals_; }

 private:
  const LockRun& run_;
  const Signals& signals_;
  Reporter& reporter_;
  std::atomic<uint64_t> renewals_{0};
};

LockClientOptions OptionsOf(const LockRun& run, LockObserver* observer) {
  LockClientOptions options;
  options.observer = observer;
  options.lease = internal::LeaseOptionsFor(run.ttl, /*polls=*/10);
  return options;
}

// The library's errors name its own option, which the tool's user cannot set.
absl::Status WithTtlFlag(const absl::Status& error) {
  return internal::WithMessage(
      error,
      absl::StrReplaceAll(error.message(), {{"LeaseOptions.ttl", "--ttl"}}));
}

class Supervisor {
 public:
  Supervisor(const LockRun& run, const Signals& signals,
             const RunObserver& observer, Executor* executor,
             Reporter* reporter)
      : run_(run),
        signals_(signals),
        observer_(observer),
        executor_(*executor),
        reporter_(*reporter),
        waiter_(run, signals, executor, reporter) {}

  int Run(LockBackend& backend, LockClient* locks) {
    // Check the program before taking the lock, so that a mistyped command does
    // not use up the job's run for this period.
    if (run_.is_job()) {
      const absl::Status found = Child::CheckProgram(run_.command[0]);
      if (!found.ok()) return ReportStartError(found);
    }
    Warn("warning", Child::CheckReach());
    Waiter::Taken taken = waiter_.Take(locks, &backend);
    reporter_.PrintWarnings(backend);
    // After a signal, the destructor of Locks cancels the wait.
    if (waiter_.ended_by() != 0) return 128 + waiter_.ended_by();
    if (!taken.ok()) {
      const int status = ReportError(
          reporter_, internal::HolderNames().AddTo(taken.status(), run_.lock,
                                                   /*others_wait=*/false,
                                                   &backend, executor_));
      return absl::IsDeadlineExceeded(taken.status())
                 ? run_.conflict_status.value_or(kLockTimedOut)
                 : status;
    }
    if (std::optional<Lease>& lease = *taken) return RunWith(*std::move(lease));
    return run_.conflict_status.value_or(0);
  }

 private:
  int RunWith(Lease lease) {
    lease.OnLost(
        [&signals = signals_](const absl::Status&) { signals.Wake(); });
    std::vector<std::string> variables = {"TRIVET_FENCING_TOKEN=" +
                                          ToString(lease.fencing_token())};
    if (run_.limit.has_value())
      variables.push_back(absl::StrCat("TRIVET_SLOT=", lease.slot()));
    if (const int signal = AwaitRenewal(lease); signal != 0)
      return 128 + signal;
    // This process may be paused at any time, so the child process checks that
    // the lease is still valid before it executes the command.
    const MonotonicTime now = executor_.Now();
    const MonotonicTime valid_until = now + lease.ValidFor();
    absl::StatusOr<Child> child =
        Child::Start(run_.command, variables, signals_,
                     [&] { return executor_.Now() < valid_until; });
    if (absl::IsDeadlineExceeded(child.status())) return ReportLateStart(lease);
    int status = 0;
    if (child.ok()) {
      status = Watch(lease, *std::move(child));
      if (status == kLockLost) return status;
    } else {
      status = ReportStartError(child.status());
    }
    if (was_interrupted_) waiter_.Hurry();
    if (run_.is_job()) RecordResult(&lease, status);
    Warn("the lock could not be released and will expire",
         waiter_.Release(&lease));
    return status;
  }

  void RecordResult(Lease* lease, int status) {
    if (status != 0 || was_interrupted_) {
      waiter_.MarkFailed(lease, status == 0
                                    ? "interrupted"
                                    : absl::StrCat("exit status ", status));
    } else if (const absl::Status done = waiter_.MarkDone(lease);
               run_.once.until_success) {
      Warn("the command succeeded, but may run again", done);
    }
  }

  int ReportLateStart(const Lease& lease) const {
    const absl::Status held = lease.CheckHeld();
    reporter_.Print(absl::StrCat(
        "the lock ", Brief(run_.lock),
        " is lost: ", held.ok() ? "the lease ran out" : WithoutLockName(held),
        "; the command was not started"));
    return kLockLost;
  }

  int ReportStartError(const absl::Status& error) const {
    ReportError(reporter_, error);
    return absl::IsNotFound(error) ? kNoCommand : kCannotRun;
  }

  void Warn(const char* effect, const absl::Status& status) const {
    if (!status.ok())
      reporter_.Print(absl::StrCat(effect, ": ", status.message()));
  }

  // Waits for a renewal if the lease has little time left, as after a slow
  // grant. Otherwise the command would be stopped as soon as it starts. Returns
  // the signal that has ended the wait, or 0.
  int AwaitRenewal(const Lease& lease) const {
    const absl::Duration enough =
        internal::StopMarginFor(run_.ttl, run_.grace) + run_.ttl / 4;
    const uint64_t before = observer_.renewals();
    while (lease.CheckHeld().ok() && lease.ValidFor() < enough &&
           observer_.renewals() == before) {
      const int signal = signals_.Next(lease.ValidFor()).number;
      if (signal != 0 && signal != SIGCHLD) return signal;
    }
    return 0;
  }

  // Forwards signals and monitors the lease until the command exits.
  int Watch(const Lease& lease, Child child) {
    // Send SIGTERM this long before the lease expires, so that the command can
    // exit in time.
    const absl::Duration early = internal::StopMarginFor(run_.ttl, run_.grace);
    std::optional<MonotonicTime> kill_at;  // Set once SIGTERM was sent.
    // The latest expiry that the lease has had. It is remembered, because
    // ValidFor no longer shows it once the store has refused a renewal.
    MonotonicTime valid_until;
    while (true) {
      // After a signal, wait for the descendants too. A shell ends at a signal,
      // while its children may still be finishing.
      const std::optional<int> ended =
          child.TryWait(kill_at.has_value() || was_signalled_);
      if (ended.has_value() && is_stopped_) child.Send({SIGCONT, false});
      if (ended.has_value() && kill_at.has_value()) return kLockLost;
      if (ended.has_value()) return CheckLeaseAfterExit(lease, *ended);
      const MonotonicTime now = executor_.Now();
      const absl::Duration valid_for = lease.ValidFor();
      valid_until = std::max(valid_until, now + valid_for);
      absl::Duration timeout = valid_for - early;
      if (!kill_at.has_value() && timeout <= absl::ZeroDuration()) {
        child.Send({SIGTERM, false});
        const absl::Status held = lease.CheckHeld();
        const absl::Status renewal = lease.renewal_status();
        reporter_.Print(internal::WithRunbook(
            internal::runbook::kLockStoreDown,
            absl::StrCat(
                "the lock ", Brief(run_.lock), " is lost: ",
                held.ok() ? "it could not be renewed" : WithoutLockName(held),
                renewal.ok() ? "" : ": ", renewal.message(),
                "; stopping the command")));
        // If the lease has not expired yet, kill the command before it does.
        const absl::Duration left = valid_until - now;
        kill_at =
            now + (left > absl::ZeroDuration() ? std::min(run_.grace, left)
                                               : run_.grace);
      }
      if (kill_at.has_value()) {
        timeout = *kill_at - executor_.Now();
        if (timeout <= absl::ZeroDuration()) {
          // SIGKILL is sent again after each exit, because the process that has
          // exited may just have forked.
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
      ForwardNextSignal(timeout, child);
    }
  }

  void ForwardNextSignal(absl::Duration timeout, const Child& child) {
    // Continue a stopped command only now, so that it gets SIGTERM first if the
    // lease was lost meanwhile.
    if (std::exchange(is_stopped_, false)) child.Send({SIGCONT, false});
    const Signals::Signal signal = signals_.NextOrStop(timeout);
    if (signal.stops()) {
      child.Stop();
      is_stopped_ = true;
      return Signals::Suspend(signal);
    }
    if (signal.number == 0 || signal.number == SIGCHLD) return;
    child.Send(signal);
    was_signalled_ = true;
    for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM})
      was_interrupted_ = was_interrupted_ || signal.number == number;
  }

  // The lease may have expired while trivet was suspended and the command ran.
  int CheckLeaseAfterExit(const Lease& lease, int status) const {
    const absl::Status held = lease.CheckHeld();
    if (held.ok()) return status;
    reporter_.Print(absl::StrCat("the lock ", Brief(run_.lock),
                                 " was lost before the ",
                                 "command ended: ", WithoutLockName(held)));
    return kLockLost;
  }

  std::string WithoutLockName(const absl::Status& error) const {
    return std::string(absl::StripPrefix(
        error.message(), "lock " + internal::Quoted(run_.lock) + ": "));
  }

  const LockRun& run_;
  const Signals& signals_;
  const RunObserver& observer_;
  Executor& executor_;
  Reporter& reporter_;
  Waiter waiter_;
  bool is_stopped_ = false;  // Whether Child::Stop has suspended the command.
  bool was_signalled_ = false;
  // An interrupted command may exit with 0 before its work is done.
  bool was_interrupted_ = false;
};

}  // namespace

int ReportError(Reporter& reporter, const absl::Status& error) {
  const std::string message(error.message());
  if (!absl::IsUnavailable(error)) {
    reporter.Print(message);
    return kLockError;
  }
  reporter.Print(
      internal::WithRunbook(internal::runbook::kLockStoreDown, message));
  return kLockUnavailable;
}

int RunUnderLock(const LockRun& run) {
  const auto open = [&run](const LockClientOptions& options,
                           Reporter* reporter) -> absl::StatusOr<OpenedClient> {
    // Wait for an unreachable server only if --wait has a limit. Otherwise a
    // mistyped address would make the tool wait forever.
    const bool waits_for_server =
        run.wait > absl::ZeroDuration() && run.wait != absl::InfiniteDuration();
    auto opened = OpenLocks(run.store, options, waits_for_server, reporter);
    if (!opened.ok()) return WithTtlFlag(opened.status());
    const std::shared_ptr<Locks> locks = *std::move(opened);
    return OpenedClient{locks->executor(), locks->backend(), locks->client(),
                        locks};
  };
  return RunUnderLockOf(open, run);
}

int RunUnderLockOf(OpenClient open, const LockRun& run) {
  const absl::StatusOr<Signals> signals = Signals::Catch();
  Reporter reporter;
  if (!reporter.status().ok()) return ReportError(reporter, reporter.status());
  if (!signals.ok()) return ReportError(reporter, signals.status());
  RunObserver observer(run, *signals, &reporter);
  const absl::StatusOr<OpenedClient> opened =
      open(OptionsOf(run, &observer), &reporter);
  if (!opened.ok()) return ReportError(reporter, opened.status());
  return Supervisor(run, *signals, observer, opened->executor, &reporter)
      .Run(*opened->backend, opened->client);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
