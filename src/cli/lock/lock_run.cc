// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/lock_run.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/cli/lock/child.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/lock/store.h"
#include "src/cli/text.h"
#include "src/internal/mutex_lock.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
inline namespace v0_1 {
namespace cli {
namespace {

constexpr absl::Duration kPatienceMax = absl::Seconds(10);

// "host:pid", for people.
std::string Owner() {
  std::array<char, 257> host = {};
  if (gethostname(host.data(), host.size() - 1) != 0) return "trivet";
  return absl::StrCat(host.data(), ":", getpid());
}

LockClientOptions OptionsOf(const LockRun& run) {
  LockClientOptions options;
  LeaseOptions& lease = options.lease;
  lease.ttl = run.ttl;
  lease.renew_after = run.ttl / 3;
  lease.request_timeout = std::min(lease.request_timeout, run.ttl / 6);
  lease.retry_min = std::min(lease.retry_min, run.ttl / 20);
  lease.retry_max = std::clamp(run.ttl / 10, lease.retry_min, lease.retry_max);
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

  int Run(const LockBackend& backend, LockClient* locks) {
    absl::StatusOr<Lease> lease = Lock(locks);
    reporter_.PrintWarnings(backend);
    if (ended_by_ != 0) return 128 + ended_by_;  // ~LockClient gives it up.
    if (lease.ok()) return RunWith(*std::move(lease));
    const int status = Refuse(reporter_, lease.status());
    return absl::IsDeadlineExceeded(lease.status()) ? kLockNotInTime : status;
  }

 private:
  static bool Ends(int number) {
    return number != 0 && number != SIGCHLD && number != SIGUSR1 &&
           number != SIGUSR2;
  }

  // What `ask` has its argument called with, on another thread. nullopt: a
  // signal ended the wait, or it took longer than `patience`.
  template <typename T, typename Ask>
  std::optional<T> Await(absl::Duration patience, Ask ask) {
    struct Answer {
      absl::Mutex mu;
      std::optional<T> value ABSL_GUARDED_BY(mu);
    };
    const auto answer = std::make_shared<Answer>();  // It may come later.
    ask([answer, &signals = signals_](T value) {
      {
        const internal::MutexLock lock(&answer->mu);
        answer->value.emplace(std::move(value));
      }
      signals.Wake();
    });
    const MonotonicTime end = executor_.Now() + patience;
    while (true) {
      {
        const internal::MutexLock lock(&answer->mu);
        if (answer->value.has_value()) return std::move(answer->value);
      }
      const absl::Duration left = end - executor_.Now();
      if (left <= absl::ZeroDuration()) return std::nullopt;
      const int number = signals_.Next(left).number;
      if (!Ends(number)) continue;
      ended_by_ = number;
      return std::nullopt;
    }
  }

  // Who waits for ever waits for somebody else, not for a backend that is not
  // there: that has to answer once.
  absl::StatusOr<Lease> Lock(LockClient* locks) {
    if (run_.wait < absl::InfiniteDuration()) return Lock(locks, run_.wait);
    absl::StatusOr<Lease> lease = Lock(locks, absl::ZeroDuration());
    if (absl::IsUnavailable(lease.status())) lease = Lock(locks, Patience());
    if (absl::IsDeadlineExceeded(lease.status())) {
      lease = Lock(locks, run_.wait);
    }
    return lease;
  }
  absl::StatusOr<Lease> Lock(LockClient* locks, absl::Duration wait) {
    return Await<absl::StatusOr<Lease>>(absl::InfiniteDuration(),
                                        [&](LockClient::LockDone done) {
                                          locks->LockAsync(run_.lock, wait,
                                                           std::move(done));
                                        })
        .value_or(absl::CancelledError());
  }

  // With a backend that does not answer.
  absl::Duration Patience() const { return std::min(run_.ttl, kPatienceMax); }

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
      Refuse(reporter_, child.status());
      status = absl::IsNotFound(child.status()) ? kNoCommand : kCannotRun;
    }
    const absl::Status released =
        Await<absl::Status>(Patience(), [&](auto done) {
          lease.ReleaseAsync(std::move(done));
        }).value_or(absl::UnavailableError("the backend does not answer"));
    if (!released.ok()) {
      reporter_.Print(
          absl::StrCat("the lock could not be given back, it runs out by "
                       "itself: ",
                       released.message()));
    }
    return status;
  }

  // Until the command has ended.
  int Watch(const Lease& lease, Child child) {
    // So much earlier that it can end while the lease is still good.
    const absl::Duration early = std::min(run_.grace, run_.ttl / 3);
    std::optional<MonotonicTime> kill_at;  // It is being stopped.
    while (true) {
      const std::optional<int> ended = child.Ended(kill_at.has_value());
      if (ended.has_value() && kill_at.has_value()) return kLockLost;
      if (ended.has_value()) return AfterEnd(lease, *ended);
      absl::Duration patience = lease.ValidFor() - early;
      if (!kill_at.has_value() && patience <= absl::ZeroDuration()) {
        child.Send({SIGTERM, false});
        const absl::Status held = lease.CheckHeld();
        reporter_.Print(
            absl::StrCat("the lock ", Brief(run_.lock), " is lost, ",
                         held.ok() ? "it could not be renewed" : held.message(),
                         "; the command is stopped"));
        // Where the lease is still good it ends before that does.
        kill_at =
            executor_.Now() +
            (held.ok() ? std::min(run_.grace, lease.ValidFor()) : run_.grace);
      }
      if (kill_at.has_value()) {
        patience = *kill_at - executor_.Now();
        if (patience <= absl::ZeroDuration()) {
          // Again whenever one has ended: it may just have started another.
          const std::optional<pid_t> left = child.Send({SIGKILL, false});
          if (left.has_value()) {
            reporter_.Print(
                absl::StrCat("process ", *left,
                             " goes on WITHOUT the lock: it "
                             "runs as another user, who has to stop it"));
          }
          patience = absl::InfiniteDuration();
        }
      }
      const Signals::Signal signal = signals_.Next(patience);
      if (signal.number != 0 && signal.number != SIGCHLD) child.Send(signal);
    }
  }

  // This process may have been stopped while the command went on.
  int AfterEnd(const Lease& lease, int status) const {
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
  int ended_by_ = 0;  // A signal.
};

}  // namespace

int Refuse(Reporter& reporter, const absl::Status& why) {
  reporter.Print(std::string(why.message()));
  return absl::IsUnavailable(why) ? kLockUnavailable : kLockRefused;
}

int RunUnderLock(const LockRun& run) {
  const absl::StatusOr<Signals> signals = Signals::Catch();
  Reporter reporter;
  if (!reporter.status().ok()) return Refuse(reporter, reporter.status());
  if (!signals.ok()) return Refuse(reporter, signals.status());
  const absl::StatusOr<std::unique_ptr<ThreadExecutor>> executor =
      ThreadExecutor::Create({1});
  if (!executor.ok()) return Refuse(reporter, executor.status());
  const absl::StatusOr<std::unique_ptr<LockBackend>> backend =
      OpenStore(run.store, executor->get());
  if (!backend.ok()) return Refuse(reporter, backend.status());
  const absl::StatusOr<std::unique_ptr<LockClient>> locks = LockClient::Create(
      executor->get(), backend->get(), Owner(), OptionsOf(run));
  if (!locks.ok()) return Refuse(reporter, locks.status());
  return Supervisor(run, *signals, executor->get(), &reporter)
      .Run(**backend, locks->get());
}

}  // namespace cli
}  // namespace v0_1
}  // namespace trivet
