// SPDX-License-Identifier: Apache-2.0

#include "src/internal/call_watch.h"

#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The state of one thread's nested Scopes. It holds no pointer to a Scope,
// because that pointer would dangle if an adapter waited by switching to
// another fiber.
struct TimedCalls {
  int depth = 0;
  // The time that the innermost Scope must not count as its own.
  absl::Duration excused;
  bool is_reporting = false;
};
thread_local TimedCalls timed_calls;

const char* RemedyForSlow(const char* method) {
  if (absl::StartsWith(method, "LockBackend::")) {
    return "make the backend, or the VersionedStore of a CasLockBackend, wait "
           "on a thread of its own, or use BlockingStore";
  }
  if (absl::StartsWith(method, "VersionedStore::"))
    return "make the store wait on a thread of its own, or use BlockingStore";
  return "make the adapter wait on a thread of its own";
}

std::string DescribeSlowCall(const char* method, absl::Duration time,
                             const char* stalls) {
  return absl::StrCat(
      method, " took ",
      absl::FormatDuration(absl::Trunc(time, absl::Milliseconds(1))),
      " to return, which can hold up ", stalls,
      ". Either the process was paused or starved of CPU, or the method "
      "blocks, which it must not; if it blocks, ",
      RemedyForSlow(method));
}

}  // namespace

void CallWatch::Start(const char* stalls, Report report) {
  stalls_ = stalls;
  report_ = std::move(report);
}

void CallWatch::ExcuseEnclosingCalls() {
  timed_calls.excused = absl::InfiniteDuration();
}

CallWatch::Scope::Scope(const CallWatch* watch, const char* method)
    : method_(method) {
  if (watch == nullptr) return;
  if (watch->report_ == nullptr) method_ = nullptr;
  TimedCalls& calls = timed_calls;
  if (method_ == nullptr && calls.depth == 0) return;
  // A report posts a task. If that Post were timed too, a slow executor would
  // cause reports without end.
  if (calls.is_reporting || !watch->gate_->IsOpen()) return;
  watch_ = watch;
  ++calls.depth;
  excused_before_ = std::exchange(calls.excused, absl::ZeroDuration());
  begin_ = watch->clock_->Now();
}

void CallWatch::Scope::End() {
  TimedCalls& calls = timed_calls;
  --calls.depth;
  if (!watch_->gate_->IsOpen()) return ExcuseEnclosingCalls();
  const MonotonicTime now = watch_->clock_->Now();
  const absl::Duration time = now - begin_;
  const absl::Duration own_time = time - calls.excused;
  calls.excused = excused_before_ + time;
  if (method_ == nullptr || own_time < kSlowCall) return;
  calls.is_reporting = true;
  watch_->report_(now, DescribeSlowCall(method_, own_time, watch_->stalls_));
  calls.is_reporting = false;
  ExcuseEnclosingCalls();  // The report may have been slow too.
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
