// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/zookeeper/zookeeper_lock_backend.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/option_checks.h"
#include "src/adapters/zookeeper/zookeeper_client.h"
#include "src/adapters/zookeeper/zookeeper_leases.h"
#include "src/adapters/zookeeper/zookeeper_names.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/quoted.h"
#include "src/io/background_log.h"
#include "src/lock/backend_checks.h"
#include "src/lock/inspect_all.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/lease_timing.h"
#include "src/store/lease_checks.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::ZooKeeperClient;
using internal::ZooKeeperLeases;
using Grant = std::optional<LeaseGrant>;

}  // namespace

class ZooKeeperLockBackend::Impl : public internal::LeaseChecks {
 public:
  explicit Impl(const ZooKeeperOptions& options)
      : LeaseChecks(FenceStrength::kMonotonic, Order::kFair,
                    {absl::Milliseconds(1), options.session_timeout / 2,
                     internal::kLeaseFieldMax,
                     "half of session_timeout; raise that option in the URL or "
                     "in ZooKeeperOptions"}),
        paths_(options),
        client_(options) {}

  // If `valid` is OK, checks that the layout has a path for the lock.
  absl::Status AndPath(absl::Status valid, const LeaseKey& key) const {
    if (!valid.ok()) return valid;
    return paths_.Check(key.lock);
  }

  // Checks the arguments of Acquire and Renew.
  absl::Status CheckRequest(const LeaseKey& key, absl::Duration ttl) const {
    if (!internal::IsJobRecord(key.lock))
      return AndPath(CheckLease(key, ttl), key);
    absl::Status valid = AndPath(CheckKey(key), key);
    // An ordinary lock of this name would be stored as a job's record, and so
    // would outlive a crashed holder by a year.
    if (ttl <= traits().ttl_max) {
      valid.Update(absl::InvalidArgumentError(
          "on ZooKeeper, the lock name " + internal::Quoted(key.lock) +
          " is reserved for the record of a cron job; use another name"));
    }
    valid.Update(internal::CheckDuration("ttl", ttl, traits().ttl_max,
                                         internal::kStoreTtlMax));
    return valid;
  }

  // Calls `operation` with the leases and `done`, if `valid` is OK. If the
  // operation is denied, a copy of it may run later with a new password.
  template <typename T, typename Operation>
  void Do(absl::Status valid, Done<T> done, const Operation& operation) {
    if (!valid.ok()) return std::move(done)(std::move(valid));
    if (client_.password_reload().can_change())
      done = RepeatIfDenied<T>(std::move(done), operation);
    Run<T>(std::move(done), operation);
  }

  ZooKeeperClient& client() { return client_; }

 private:
  template <typename T, typename Operation>
  void Run(Done<T> done, const Operation& operation) {
    client_.Do(
        [&](ZooKeeperLeases* leases) { operation(leases, std::move(done)); });
  }

  template <typename T, typename Operation>
  Done<T> RepeatIfDenied(Done<T> done, const Operation& operation) {
    return [this, operation,
            done = std::move(done)](absl::StatusOr<T> result) mutable {
      if (!absl::IsPermissionDenied(result.status()))
        return std::move(done)(std::move(result));
      client_.password_reload().Start(
          [this, operation,
           reply = std::move(done)](const absl::Status& reloaded) mutable {
            if (!reloaded.ok()) return std::move(reply)(reloaded);
            Run<T>(std::move(reply), operation);
          });
    };
  }

  const internal::ZooKeeperPaths paths_;
  ZooKeeperClient client_;
};

absl::StatusOr<std::unique_ptr<ZooKeeperLockBackend>>
ZooKeeperLockBackend::Open(const ZooKeeperOptions& options) {
  absl::Status valid = internal::CheckZooKeeperOptions(options);
  ZooKeeperOptions own = options;
  if (valid.ok()) valid = internal::MoveToBackground(&own.log);
  if (!valid.ok()) return valid;
  auto impl = internal::MakeForkSafe<Impl>(own);
  absl::Status started = impl->client().Start();
  if (!started.ok()) return started;
  return std::unique_ptr<ZooKeeperLockBackend>(
      new ZooKeeperLockBackend(std::move(impl)));
}

ZooKeeperLockBackend::ZooKeeperLockBackend(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

ZooKeeperLockBackend::~ZooKeeperLockBackend() {
  ShutDownClients();
  AwaitLastReleases();
}

uint64_t ZooKeeperLockBackend::Progress() const {
  return impl_->client().progress();
}

LockBackendTraits ZooKeeperLockBackend::Traits() const {
  LockBackendTraits traits = impl_->traits();
  traits.keeps_job_records = true;
  traits.reports_losses = true;
  return traits;
}

std::vector<std::string> ZooKeeperLockBackend::SafetyWarnings() const {
  if (impl_->IsForked()) return {};
  return impl_->client().Warnings();
}

void ZooKeeperLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                                   MonotonicTime deadline, Done<Grant> done) {
  AcquireWithIntent(key, ttl, {}, deadline, std::move(done));
}

void ZooKeeperLockBackend::AcquireWithIntent(const LeaseKey& key,
                                             absl::Duration ttl,
                                             AcquireIntent intent,
                                             MonotonicTime, Done<Grant> done) {
  impl_->Do(impl_->CheckRequest(key, ttl), std::move(done),
            [&key, ttl, intent](ZooKeeperLeases* leases, Done<Grant> callback) {
              leases->Acquire(key, ttl, std::move(callback), intent);
            });
}

void ZooKeeperLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                                 MonotonicTime, Done<Grant> done) {
  absl::Status valid = impl_->CheckRequest(key, ttl);
  if (valid.ok())
    impl_->client().ShortenTimeout(internal::RenewalTimeoutFor(key.lock, ttl));
  impl_->Do(std::move(valid), std::move(done),
            [&key, ttl](ZooKeeperLeases* leases, Done<Grant> callback) {
              leases->Renew(key, ttl, std::move(callback));
            });
}

void ZooKeeperLockBackend::Release(const LeaseKey& key, MonotonicTime,
                                   Done<bool> done) {
  if (!impl_->IsForked()) impl_->client().ShortenTimeoutForRelease();
  impl_->Do(impl_->CheckKey(key), std::move(done),
            [&key](ZooKeeperLeases* leases, Done<bool> callback) {
              leases->Release(key, std::move(callback));
            });
}

void ZooKeeperLockBackend::AwaitRelease(const LeaseKey& key,
                                        absl::AnyInvocable<void() &&> done) {
  if (impl_->IsForked()) return;
  impl_->client().Do([&](ZooKeeperLeases* leases) {
    leases->AwaitRelease(key, std::move(done));
  });
}

void ZooKeeperLockBackend::AwaitLoss(
    const LeaseKey& key, absl::AnyInvocable<void(absl::Status) &&> done) {
  if (impl_->IsForked()) return;
  impl_->client().Do([&](ZooKeeperLeases* leases) {
    leases->AwaitLoss(key, std::move(done));
  });
}

void ZooKeeperLockBackend::ReadClock(const LeaseKey&, MonotonicTime,
                                     Done<absl::Time> done) {
  impl_->Do(impl_->CheckNotForked(), std::move(done),
            [](ZooKeeperLeases* leases, Done<absl::Time> callback) {
              leases->ReadClock(std::move(callback));
            });
}

void ZooKeeperLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                                   Done<std::optional<LeaseHolder>> done) {
  impl_->Do(impl_->AndPath(impl_->CheckName(key.lock), key), std::move(done),
            [&key](ZooKeeperLeases* leases,
                   Done<std::optional<LeaseHolder>> callback) {
              leases->Inspect(key.lock, std::move(callback));
            });
}

void ZooKeeperLockBackend::ListHeld(const std::string& prefix,
                                    MonotonicTime deadline,
                                    Done<std::vector<HeldLease>> done) {
  impl_->Do(impl_->CheckNotForked(),
            internal::ThenInspectAll(this, deadline, std::move(done)),
            [prefix](ZooKeeperLeases* leases,
                     Done<std::vector<std::string>> callback) {
              leases->ListLocks(prefix, std::move(callback));
            });
}

// The waiters of a semaphore repeat this call, so it reads only the locks that
// were free or have changed since the last call.
void ZooKeeperLockBackend::FindHeld(const std::string& prefix, int count,
                                    MonotonicTime,
                                    Done<std::vector<int>> done) {
  using HolderDone = Done<std::optional<LeaseHolder>>;
  const auto check = [this](const LeaseKey& key, HolderDone one) {
    impl_->Do(impl_->AndPath(impl_->CheckName(key.lock), key), std::move(one),
              [&key](ZooKeeperLeases* leases, HolderDone callback) {
                leases->CheckHeld(key.lock, std::move(callback));
              });
  };
  internal::InspectEach(check, internal::NumberedLocks(prefix, count),
                        /*batch=*/128,
                        internal::ThenNumbers(prefix, count, std::move(done)));
}

void ZooKeeperLockBackend::BreakLease(const LeaseKey&, FencingToken,
                                      MonotonicTime, Done<bool> done) {
  std::move(done)(absl::UnimplementedError(
      "ZooKeeper cannot break a lease: deleting its entry would admit the next "
      "holder while this one still works; stop the holder's process instead"));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
