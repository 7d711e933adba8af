// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/executor_clock.h"

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "src/testing/conformance/steady_time.h"
#include "src/testing/conformance/trial.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/testing/conformance/executor_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::ExecutorSubject;
using testing::Finding;

// Compares Now() with the steady clock across a sleep. Returns "" if they
// agree. Each call of Now() lies between two readings of the steady clock, so a
// stall of the machine only widens the accepted range.
std::string CompareClocks(const Executor& executor, const testing::Pace& pace) {
  constexpr absl::Duration kTick = absl::Milliseconds(20);
  std::string difference;
  // Longer sleeps excuse a coarser tick, or a machine that was suspended.
  for (const int milliseconds : {100, 200, 1000}) {
    const absl::Duration outer_start = SteadyTime();
    const MonotonicTime start = executor.Now();
    const absl::Duration inner_start = SteadyTime();
    pace.Pass(absl::Milliseconds(milliseconds));
    const absl::Duration least = SteadyTime() - inner_start;
    const absl::Duration advance = executor.Now() - start;
    const absl::Duration most = SteadyTime() - outer_start;
    if (advance >= least * 0.9 - kTick && advance <= most * 1.1 + kTick)
      return "";
    difference =
        absl::StrCat("Now() advanced by ", absl::FormatDuration(advance),
                     " in ", absl::FormatDuration(least),
                     "; read the system's clock at each call, not the loop's "
                     "cached time, and check its unit");
  }
  return difference;
}

}  // namespace

Finding NowAdvancesAtTheRealRate(ExecutorSubject& subject) {
  if (subject.pace().is_virtual()) return NeedsRealTime();
  const std::string difference =
      CompareClocks(*subject.executor(), subject.pace());
  return difference.empty() ? Finding::Kept() : Finding::Broken(difference);
}

Finding NowAdvancesInsideATask(ExecutorSubject& subject) {
  if (subject.pace().is_virtual()) return NeedsRealTime();
  Trial trial(subject.pace());
  const auto call = std::make_shared<TrialCall<std::string>>();
  Executor* const executor = subject.executor();
  executor->Post(
      [executor, pace = trial.pace(), done = trial.CallbackOf(call)] {
        done(CompareClocks(*executor, pace));
      });
  const std::string difference = trial.ResultOf(*call, std::string());
  trial.Expect(difference.empty(), "inside a task, " + difference);
  return trial.Result();
}

// Shifts the time of day if the subject can. A correct clock may start at the
// time of day, so a Now() that equals the time of day does not prove a bug.
Finding NowIgnoresTheTimeOfDay(ExecutorSubject& subject) {
  constexpr absl::Duration kStep = absl::Hours(48);
  const MonotonicTime before = subject.executor()->Now();
  if (subject.ShiftFakeTimeOfDay(kStep)) {
    const absl::Duration advance = subject.executor()->Now() - before;
    subject.ShiftFakeTimeOfDay(-kStep);
    if (advance < kStep / 2) return Finding::Kept();
    return Finding::Broken(
        "Now() jumps with the time of day; use CLOCK_BOOTTIME");
  }
  const MonotonicTime unix_time =
      MonotonicTime::FromOrigin(absl::Now() - absl::UnixEpoch());
  if (absl::AbsDuration(before - unix_time) > kStep) return Finding::Kept();
  return Finding::NotChecked(
      "Now() equals the time of day, so setting the clock can probably give a "
      "lock two holders; use CLOCK_BOOTTIME, or implement ShiftFakeTimeOfDay() "
      "in the subject to test this");
}

Finding ClockNameIsConstant(ExecutorSubject& subject) {
  Trial trial(subject.pace());
  const std::string name = subject.executor()->ClockName();
  trial.Expect(name.size() <= 256, absl::StrCat("ClockName() has ", name.size(),
                                                " bytes; the limit is 256"));
  trial.Expect(name == subject.executor()->ClockName(),
               "ClockName() changed between two calls");
  trial.Advise(
      !name.empty() || trial.pace().is_virtual(),
      "return the boot id from ClockName(); otherwise a short-lived process "
      "may never take over a dead holder's lock in a CasLockBackend");
  return trial.Result();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
