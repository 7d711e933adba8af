// SPDX-License-Identifier: Apache-2.0
//
// Waiter: makes the blocking calls of `trivet lock run` to its store. A
// terminating signal ends any of these waits.
//
// Thread safety: for the thread that reads the signals.

#ifndef TRIVET_SRC_CLI_LOCK_WAITER_H_
#define TRIVET_SRC_CLI_LOCK_WAITER_H_

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/cli/lock/child.h"
#include "src/cli/lock/lock_run.h"
#include "src/cli/lock/reporter.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

class Waiter {
 public:
  using Taken = absl::StatusOr<std::optional<Lease>>;

  Waiter(const LockRun& run, const Signals& signals, Executor* executor,
         Reporter* reporter)
      : run_(run),
        signals_(signals),
        executor_(*executor),
        reporter_(*reporter) {}

  // Waits for the lock. The result is nullopt if the job is already done for
  // this period.
  Taken Take(LockClient* locks, LockBackend* backend);

  // These two methods are like those of Lease, but fail if the store does not
  // answer in time.
  absl::Status MarkDone(Lease* lease);
  absl::Status Release(Lease* lease);
  void MarkFailed(Lease* lease, const std::string& cause);

  // Limits MarkDone, Release and MarkFailed to 3 s in total. A supervisor kills
  // a process soon after asking it to stop; Docker does so after 10 s.
  void Hurry();

  // The signal that has ended a wait, or 0.
  int ended_by() const { return ended_by_; }

 private:
  template <typename T, typename Start>
  std::optional<T> Await(absl::Duration timeout, Start start,
                         absl::FunctionRef<void()> poll);
  template <typename Start>
  absl::Status AwaitStatus(Start start);
  void GiveWay(LockBackend* backend, MonotonicTime until);
  Taken TakeDespiteGrace(LockClient* locks, absl::Duration wait);
  Taken TakeWithin(LockClient* locks, absl::Duration wait);
  LockClient::Waiting StartTaking(LockClient* locks, absl::Duration wait,
                                  LockClient::TryLockDone done) const;
  void ReportOutage(const absl::Status& attempt);
  absl::Duration BackendTimeout() const;

  const LockRun& run_;
  const Signals& signals_;
  Executor& executor_;
  Reporter& reporter_;
  int ended_by_ = 0;
  MonotonicTime hurry_until_ = MonotonicTime::InfiniteFuture();
  // Whether the current wait ends within BackendTimeout. ReportOutage then does
  // not print "still waiting".
  bool may_give_up_ = false;
  MonotonicTime report_outage_at_ = executor_.Now() + BackendTimeout();
};

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_LOCK_WAITER_H_
