// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/waiter.h"

#include <algorithm>
#include <csignal>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/internal/mutex_lock.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

bool IsTerminating(int number) {
  return number != 0 && number != SIGCHLD && number != SIGUSR1 &&
         number != SIGUSR2;
}

}  // namespace

// Calls `start` with a callback, and waits for another thread to invoke it.
// Returns the callback's argument, or nullopt after a terminating signal or the
// timeout. Calls `poll` at least once a second meanwhile.
template <typename T, typename Start>
std::optional<T> Waiter::Await(absl::Duration timeout, Start start,
                               absl::FunctionRef<void()> poll) {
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

template <typename Start>
absl::Status Waiter::AwaitStatus(Start start) {
  return Await<absl::Status>(BackendTimeout(), start, [] {})
      .value_or(absl::UnavailableError("the backend does not answer"));
}

// An unlimited wait applies only to a held lock. The backend must first answer
// once, so that an unreachable backend is reported.
Waiter::Taken Waiter::Take(LockClient* locks) {
  if (run_.wait < absl::InfiniteDuration()) return TakeWithin(locks, run_.wait);
  Taken lease = TakeWithin(locks, absl::ZeroDuration());
  if (absl::IsUnavailable(lease.status()))
    lease = TakeWithin(locks, BackendTimeout());
  if (absl::IsDeadlineExceeded(lease.status()))
    lease = TakeWithin(locks, run_.wait);
  return lease;
}

absl::Status Waiter::MarkDone(Lease* lease) {
  return AwaitStatus([&](auto done) { lease->MarkDoneAsync(std::move(done)); });
}

void Waiter::MarkFailed(Lease* lease, const std::string& cause) {
  AwaitStatus([&](auto done) {
    lease->MarkFailedAsync(cause, std::move(done));
  }).IgnoreError();
}

absl::Status Waiter::Release(Lease* lease) {
  return AwaitStatus([&](auto done) { lease->ReleaseAsync(std::move(done)); });
}

Waiter::Taken Waiter::TakeWithin(LockClient* locks, absl::Duration wait) {
  may_give_up_ = wait <= BackendTimeout();
  LockClient::Waiting waiting;
  const auto start = [&](LockClient::TryLockDone done) {
    waiting = StartTaking(locks, wait, std::move(done));
  };
  const auto poll = [&] { ReportOutage(waiting.status()); };
  return Await<Taken>(absl::InfiniteDuration(), start, poll)
      .value_or(absl::CancelledError());
}

LockClient::Waiting Waiter::StartTaking(LockClient* locks, absl::Duration wait,
                                        LockClient::TryLockDone done) const {
  if (run_.at_most_every.has_value()) {
    return locks->LockAtMostEveryAsync(run_.lock, *run_.at_most_every, wait,
                                       std::move(done), run_.once);
  }
  if (run_.once_per.has_value()) {
    return locks->LockOncePerAsync(run_.lock, *run_.once_per, wait,
                                   std::move(done), run_.once);
  }
  LockClient::LockDone taken =
      [done = std::move(done)](absl::StatusOr<Lease> lease) mutable {
        if (!lease.ok()) return std::move(done)(lease.status());
        std::move(done)(std::optional<Lease>(*std::move(lease)));
      };
  if (!run_.limit.has_value())
    return locks->LockAsync(run_.lock, wait, std::move(taken));
  return locks->LockSharedAsync(run_.lock, wait, std::move(taken), *run_.limit);
}

// Prints once for each outage. Short ones stay silent, because cron mails any
// output.
void Waiter::ReportOutage(const absl::Status& attempt) {
  const MonotonicTime now = executor_.Now();
  if (!absl::IsUnavailable(attempt)) {
    report_outage_at_ = now + BackendTimeout();
  } else if (now >= report_outage_at_ && !may_give_up_) {
    report_outage_at_ = MonotonicTime::InfiniteFuture();
    reporter_.Print(absl::StrCat(attempt.message(), "; still waiting"));
  }
}

// How long to wait for a backend that does not answer.
absl::Duration Waiter::BackendTimeout() const {
  return std::min(run_.ttl, absl::Seconds(10));
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
