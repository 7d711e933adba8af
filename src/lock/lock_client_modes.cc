// SPDX-License-Identifier: Apache-2.0
//
// The calls of LockClient for shared locks and once-per-period jobs.

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"
#include "src/lock/assumptions.h"
#include "src/lock/jobs/job_exchange.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/once_machine.h"
#include "src/lock/lease_table.h"
#include "src/lock/lock_client_impl.h"
#include "src/lock/recipient.h"
#include "src/lock/running_work.h"
#include "src/lock/shared/shared_machine.h"
#include "src/lock/shared/shared_names.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

static_assert(kSlots == kSharedHoldersMax);

absl::Status CheckShared(std::string_view lock, int limit,
                         const LockBackendTraits& traits) {
  if (!absl::EndsWith(Sv(lock), kSharedSuffix)) {
    return InvalidValue(
        "the name of a shared lock", Quoted(lock),
        absl::StrCat("one that ends in \"", kSharedSuffix,
                     "\", and exclusive holders must use it too"));
  }
  absl::Status valid = CheckLimit("limit", limit, 1, kSlots);
  valid.Update(CheckSize("the name of a shared lock", lock, 1,
                         traits.lock_name_max - kSlotSuffixMax));
  return valid;
}

absl::Status CheckJob(std::string_view lock, const OnceMachine::Job& job,
                      const LockBackendTraits& traits) {
  const char* const name = job.is_interval ? "interval" : "period";
  const absl::Duration period = job.length;
  const absl::Time at = job.at;
  if (JobRecordTtl(traits) <= kRecordRetention) {
    return absl::UnimplementedError(absl::StrCat(
        "this store cannot run a job once per period: its leases last at most ",
        absl::FormatDuration(traits.ttl_max),
        ", and the record of a run must outlive its process by a day"));
  }
  if (traits.fence == FenceStrength::kNone) {
    return absl::UnimplementedError(
        "this store cannot run a job once per period: it has no fencing "
        "tokens, which order the records of the runs");
  }
  absl::Status valid = CheckDuration(name, period, absl::Seconds(1),
                                     JobRecordTtl(traits) - kRecordRetention);
  if (period != absl::Trunc(period, absl::Seconds(1))) {
    valid.Update(
        InvalidValue(name, absl::FormatDuration(period), "whole seconds"));
  }
  constexpr absl::Time kYear10000 = absl::FromUnixSeconds(253'402'300'800);
  if (at < absl::UnixEpoch() || at >= kYear10000) {
    valid.Update(InvalidValue("OnceOptions.at",
                              absl::FormatTime(at, absl::UTCTimeZone()),
                              "in the years 1970 to 9999"));
  }
  if (absl::EndsWith(Sv(lock), kSharedSuffix)) {
    valid.Update(InvalidValue("the name of a job", Quoted(lock),
                              "one that does not end in \"#shared\""));
  }
  valid.Update(CheckSize(
      "the name of a job", lock, 1,
      traits.lock_name_max - JobPlaceName("", job.period(), 0).size()));
  return valid;
}

OnceMachine::Job JobOf(absl::Duration length, bool is_interval,
                       const OnceOptions& options) {
  return {length,
          is_interval,
          options.TimeOfCall(),
          options.at != options.default_at,
          OnceOptions().at,
          options.until_success};
}

}  // namespace
}  // namespace internal

using internal::Recipient;

LockClient::Waiting LockClient::Impl::StartJob(
    std::string_view lock, const internal::OnceMachine::Job& job,
    absl::Duration timeout, TryLockDone done, Recipient recipient) {
  const auto make_group = [&](const LeaseKey& key, uint64_t seed) {
    return std::make_unique<internal::LeaseTable::Group>(
        internal::OnceMachine(key, job, traits_, options_, seed));
  };
  auto convert = [done = std::move(done)](absl::StatusOr<Lease> lease) mutable {
    if (absl::IsAlreadyExists(lease.status()))
      return std::move(done)(std::optional<Lease>());
    if (!lease.ok()) return std::move(done)(lease.status());
    std::move(done)(std::optional<Lease>(*std::move(lease)));
  };
  return Start(internal::CheckJob(lock, job, traits_), lock, timeout,
               make_group, std::move(convert), recipient);
}

LockClient::Waiting LockClient::Impl::StartShared(std::string_view lock,
                                                  int limit,
                                                  absl::Duration timeout,
                                                  LockDone done,
                                                  Recipient recipient) {
  const auto make_group = [&](const LeaseKey& key, uint64_t seed) {
    return std::make_unique<internal::LeaseTable::Group>(
        internal::SharedMachine(key, limit, traits_, options_, seed,
                                &passed_callers_, &convoys_));
  };
  return Start(internal::CheckShared(lock, limit, traits_), lock, timeout,
               make_group, std::move(done), recipient);
}

LockClient::Waiting LockClient::LockSharedAsync(std::string_view lock,
                                                absl::Duration timeout,
                                                LockDone done, int limit) {
  return impl_->StartShared(lock, limit, timeout, std::move(done),
                            Recipient::kCallback);
}

absl::StatusOr<Lease> LockClient::LockShared(std::string_view lock,
                                             absl::Duration timeout,
                                             int limit) {
  absl::Status may_wait = internal::RunningWork::CheckMayWait(
      this, lock, timeout, internal::RunningWork::Mode::kShared);
  if (!may_wait.ok()) return may_wait;
  auto lease = internal::RunningWork::Await<absl::StatusOr<Lease>>(
      impl_->executor(), [&](LockDone done) {
        return impl_->StartShared(lock, limit, timeout, std::move(done),
                                  Recipient::kBlockedThread);
      });
  if (!absl::IsDeadlineExceeded(lease.status()) ||
      internal::RunningWork::Find(this, lock) == nullptr)
    return lease;
  return absl::DeadlineExceededError(absl::StrCat(
      lease.status().message(),
      "; this thread already shares the lock, and may have waited for itself; "
      "pass the HeldLock on, or set LocksOptions.reentrant"));
}

LockClient::Waiting LockClient::LockOncePerAsync(std::string_view lock,
                                                 absl::Duration period,
                                                 absl::Duration timeout,
                                                 TryLockDone done,
                                                 const OnceOptions& options) {
  return impl_->StartJob(
      lock, internal::JobOf(period, /*is_interval=*/false, options), timeout,
      std::move(done), Recipient::kCallback);
}

absl::StatusOr<std::optional<Lease>> LockClient::LockOncePer(
    std::string_view lock, absl::Duration period, absl::Duration timeout,
    const OnceOptions& options) {
  absl::Status may_wait = internal::RunningWork::CheckMayWait(
      this, lock, timeout, internal::RunningWork::Mode::kRecordedJob);
  if (!may_wait.ok()) return may_wait;
  return internal::RunningWork::Await<absl::StatusOr<std::optional<Lease>>>(
      impl_->executor(), [&](TryLockDone done) {
        return impl_->StartJob(
            lock, internal::JobOf(period, /*is_interval=*/false, options),
            timeout, std::move(done), Recipient::kBlockedThread);
      });
}

LockClient::Waiting LockClient::LockAtMostEveryAsync(
    std::string_view lock, absl::Duration interval, absl::Duration timeout,
    TryLockDone done, const OnceOptions& options) {
  return impl_->StartJob(
      lock, internal::JobOf(interval, /*is_interval=*/true, options), timeout,
      std::move(done), Recipient::kCallback);
}

absl::StatusOr<std::optional<Lease>> LockClient::LockAtMostEvery(
    std::string_view lock, absl::Duration interval, absl::Duration timeout,
    const OnceOptions& options) {
  absl::Status may_wait = internal::RunningWork::CheckMayWait(
      this, lock, timeout, internal::RunningWork::Mode::kRecordedJob);
  if (!may_wait.ok()) return may_wait;
  return internal::RunningWork::Await<absl::StatusOr<std::optional<Lease>>>(
      impl_->executor(), [&](TryLockDone done) {
        return impl_->StartJob(
            lock, internal::JobOf(interval, /*is_interval=*/true, options),
            timeout, std::move(done), Recipient::kBlockedThread);
      });
}

TRIVET_NAMESPACE_END
}  // namespace trivet
