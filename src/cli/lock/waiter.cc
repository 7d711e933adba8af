// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/waiter.h"

#include <algorithm>
#include <csignal>
#include <cstddef>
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
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/lock/inspect_all.h"
#include "src/lock/jobs/job_names.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr absl::Duration kHurriedWaitMax = absl::Seconds(3);
constexpr absl::Duration kGraceWaitMax = absl::Minutes(1);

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
    internal::Mutex mu;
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
    Hurry();
    return std::nullopt;
  }
}

template <typename Start>
absl::Status Waiter::AwaitStatus(Start start) {
  const absl::Duration timeout =
      std::min(BackendTimeout(), hurry_until_ - executor_.Now());
  if (auto answer = Await<absl::Status>(timeout, start, [] {}))
    return *std::move(answer);
  if (ended_by_ != 0)
    return absl::UnavailableError("a signal ended the wait for the backend");
  if (timeout == BackendTimeout())
    return absl::UnavailableError("the backend does not answer");
  return absl::UnavailableError(
      absl::StrCat("the backend has not answered within ",
                   absl::FormatDuration(kHurriedWaitMax),
                   ", the limit after a signal to stop"));
}

void Waiter::Hurry() {
  hurry_until_ = std::min(hurry_until_, executor_.Now() + kHurriedWaitMax);
}

// Makes a run with --at leave a free lock to a scheduled run that is waiting.
// The scheduled run announces its period in a *note*, which is a lease under a
// special name. On a store whose waiters poll, a loop over past periods would
// otherwise take the lock again before the scheduled run sees it free.
void Waiter::GiveWay(LockBackend* backend, MonotonicTime until) {
  if (!run_.once_per.has_value() || run_.once.at == run_.once.default_at ||
      backend->Traits().fair)
    return;
  std::vector<std::string> names = {run_.lock};
  for (size_t note = 0; note < internal::kNotePlaces; ++note) {
    names.push_back(internal::JobPlaceName(run_.lock, *run_.once_per,
                                           internal::kRecordPlaces + note));
  }
  const auto step = [&] {
    return std::min(until - executor_.Now(), absl::Seconds(2));
  };
  const auto read = [&](auto done) {
    internal::InspectAll(backend, names, until, std::move(done));
  };
  while (ended_by_ == 0 && executor_.Now() < until) {
    const auto held =
        Await<absl::StatusOr<std::vector<HeldLease>>>(step(), read, [] {});
    if (!held.has_value() || !held->ok() || (*held)->empty() ||
        (*held)->front().lock == run_.lock)
      return;
    Await<bool>(
        step(), [](const auto&) {}, [] {});
  }
}

// An unlimited wait applies only to a held lock. The backend must first answer
// once, so that an unreachable backend is reported.
Waiter::Taken Waiter::Take(LockClient* locks, LockBackend* backend) {
  const MonotonicTime began = executor_.Now();
  GiveWay(backend, began + std::min(run_.wait, run_.ttl));
  if (ended_by_ != 0) return absl::CancelledError();
  if (run_.wait < absl::InfiniteDuration()) {
    const absl::Duration spent =
        absl::Trunc(executor_.Now() - began, absl::Seconds(1));
    return TakeDespiteGrace(locks,
                            std::max(run_.wait - spent, absl::ZeroDuration()));
  }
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

// A store cannot tell when it was promoted, so its grace period begins with the
// first request. For a nightly job with -n, that may be days after the
// failover, and the job would miss its run although nobody holds the lock.
Waiter::Taken Waiter::TakeDespiteGrace(LockClient* locks, absl::Duration wait) {
  Taken lease = TakeWithin(locks, wait);
  // A waiter needs a moment to get the lock once the grace period has ended.
  const absl::Duration more =
      std::min(run_.ttl, kGraceWaitMax) + absl::Seconds(2) - wait;
  if (!absl::IsDeadlineExceeded(lease.status()) ||
      !reporter_.has_seen_grace_period() || more <= absl::ZeroDuration())
    return lease;
  return TakeWithin(locks, more);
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

// Prints one message for each outage. A short outage is not reported, because
// cron mails any output.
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
