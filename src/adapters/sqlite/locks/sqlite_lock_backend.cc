// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/sqlite/sqlite_lock_backend.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/adapters/sqlite/locks/machine_clock.h"
#include "src/adapters/sqlite/locks/sqlite_factory.h"
#include "src/adapters/sqlite/locks/sqlite_leases.h"
#include "src/adapters/sqlite/locks/sqlite_notifications.h"
#include "src/adapters/sqlite/locks/waiter_table.h"
#include "src/adapters/sqlite/worker.h"
#include "src/internal/fork_generation.h"
#include "src/lock/backend_checks.h"
#include "src/store/lease_checks.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

using internal::MachineClock;
using internal::SqliteConnection;

class SqliteLockBackend::Impl : public internal::LeaseChecks {
 public:
  using Grant = std::optional<LeaseGrant>;

  explicit Impl(std::unique_ptr<MachineClock> clock)
      : LeaseChecks(FenceStrength::kMonotonic, Order::kFair,
                    {absl::Milliseconds(1), internal::kStoreTtlMax,
                     /*owner_size_max=*/SIZE_MAX}),
        clock_(std::move(clock)) {}

  absl::Status Open(const std::string& path, const SqliteOptions& options) {
    auto worker = internal::SqliteWorker::Open(
        path, internal::SqliteWorker::Audience::kUmask, options,
        [this](SqliteConnection* database) {
          const absl::Status status = leases_.Open(database);
          return status.ok() ? waiters_.Open(database) : status;
        });
    if (!worker.ok()) return worker.status();
    worker_ = *std::move(worker);
    notifications_ = std::make_unique<internal::SqliteNotifications>(
        worker_.get(), &leases_, &waiters_);
    return absl::OkStatus();
  }

  // A grant is synced to disk, because its token must never be given out again.
  // Renewals and releases need no sync.
  void Acquire(const LeaseKey& key, absl::Duration ttl, Done<Grant> done) {
    worker_->Add<Grant>(/*durable=*/true,
                        [this, &key, ttl](SqliteConnection*) {
                          absl::StatusOr<Grant> grant =
                              leases_.Acquire(key, ttl);
                          if (IsRefusal(grant))
                            joining_.emplace(key.lock, key.lease_id);
                          return grant;
                        },
                        [this, &key, ttl, done = std::move(done)](
                            absl::StatusOr<Grant> grant) mutable {
                          waiters_.WakeProcesses();
                          if (IsRefusal(grant))
                            return Join(key, ttl, std::move(done));
                          CancelJoin(key);
                          if (grant.ok()) notifications_->GiveUp(key);
                          std::move(done)(std::move(grant));
                        });
  }

  void Release(const LeaseKey& key, Done<bool> done) {
    notifications_->GiveUp(key);
    worker_->Add<bool>(
        /*durable=*/false,
        [this, &key](SqliteConnection*) {
          CancelJoin(key);
          return leases_.Release(key);
        },
        [this, done = std::move(done)](absl::StatusOr<bool> released) mutable {
          waiters_.WakeProcesses();
          std::move(done)(std::move(released));
        });
  }

  internal::SqliteWorker& worker() { return *worker_; }
  internal::SqliteLeases& leases() { return leases_; }
  internal::SqliteNotifications& notifications() { return *notifications_; }

 private:
  static bool IsRefusal(const absl::StatusOr<Grant>& grant) {
    return grant.ok() && !grant->has_value();
  }

  // Adds a refused request to the lock's queue, in a second transaction that
  // needs no sync. The caller gets the refusal even if that transaction fails.
  void Join(const LeaseKey& key, absl::Duration ttl, Done<Grant> done) {
    worker_->Add<bool>(/*durable=*/false,
                       [this, &key, ttl](SqliteConnection*) {
                         return joining_.count({key.lock, key.lease_id}) > 0 &&
                                waiters_.Join(key, ttl).ok();
                       },
                       [this, &key, done = std::move(done)](
                           const absl::StatusOr<bool>&) mutable {
                         CancelJoin(key);
                         std::move(done)(std::nullopt);
                       });
  }

  void CancelJoin(const LeaseKey& key) {
    if (!joining_.empty()) joining_.erase({key.lock, key.lease_id});
  }

  const std::unique_ptr<MachineClock> clock_;
  std::shared_ptr<internal::SqliteWorker> worker_;
  std::unique_ptr<internal::SqliteNotifications> notifications_;

  // Used only by the worker's thread.
  internal::WaiterTable waiters_{clock_.get()};
  internal::SqliteLeases leases_{clock_.get(), &waiters_};
  // The lock and lease id of each refused request that is about to join its
  // queue.
  std::set<std::pair<std::string, std::string>> joining_;
};

absl::StatusOr<std::unique_ptr<SqliteLockBackend>>
internal::SqliteFactory::Open(const std::string& path,
                              const SqliteOptions& options,
                              std::unique_ptr<MachineClock> clock) {
  auto impl = internal::MakeForkSafe<SqliteLockBackend::Impl>(std::move(clock));
  absl::Status opened = impl->Open(path, options);
  if (!opened.ok()) return opened;
  return std::unique_ptr<SqliteLockBackend>(
      new SqliteLockBackend(std::move(impl)));
}

absl::StatusOr<std::unique_ptr<SqliteLockBackend>> SqliteLockBackend::Open(
    const std::string& path, SqliteOptions options) {
  return internal::SqliteFactory::Open(path, options, MachineClock::New());
}

SqliteLockBackend::SqliteLockBackend(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

SqliteLockBackend::~SqliteLockBackend() {
  if (impl_->IsForked()) return;
  ShutDownClients();
  AwaitLastReleases();
  impl_->notifications().Stop();
  impl_->worker().Stop();
}

LockBackendTraits SqliteLockBackend::Traits() const { return impl_->traits(); }

std::vector<std::string> SqliteLockBackend::SafetyWarnings() const {
  return impl_->worker().warnings();
}

void SqliteLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                                MonotonicTime, Done<Impl::Grant> done) {
  absl::Status valid = impl_->CheckLease(key, ttl);
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->Acquire(key, ttl, std::move(done));
}

void SqliteLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                              MonotonicTime, Done<Impl::Grant> done) {
  absl::Status valid = impl_->CheckLease(key, ttl);
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->worker().Add<Impl::Grant>(
      /*durable=*/false,
      [this, &key, ttl](SqliteConnection*) {
        return impl_->leases().Renew(key, ttl);
      },
      std::move(done));
}

void SqliteLockBackend::Release(const LeaseKey& key, MonotonicTime,
                                Done<bool> done) {
  absl::Status valid = impl_->CheckKey(key);
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->Release(key, std::move(done));
}

void SqliteLockBackend::AwaitRelease(const LeaseKey& key,
                                     absl::AnyInvocable<void() &&> done) {
  if (impl_->CheckKey(key).ok()) {
    impl_->notifications().Await(key, std::move(done));
  }
}

void SqliteLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                                Done<std::optional<LeaseHolder>> done) {
  absl::Status valid = impl_->CheckName(key.lock);
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->worker().AddRead<std::optional<LeaseHolder>>(
      [this, &key](SqliteConnection*) { return impl_->leases().Inspect(key); },
      std::move(done));
}

void SqliteLockBackend::ListHeld(const std::string& prefix, MonotonicTime,
                                 Done<std::vector<HeldLease>> done) {
  if (impl_->IsForked()) return std::move(done)(impl_->CheckNotForked());
  impl_->worker().AddRead<std::vector<HeldLease>>(
      [this, prefix](SqliteConnection*) {
        return impl_->leases().ListHeld(prefix);
      },
      std::move(done));
}

void SqliteLockBackend::BreakLease(const LeaseKey& key, FencingToken token,
                                   MonotonicTime, Done<bool> done) {
  absl::Status valid = impl_->CheckName(key.lock);
  if (!valid.ok()) return std::move(done)(std::move(valid));
  impl_->worker().Add<bool>(
      /*durable=*/true,
      [this, &key, token](SqliteConnection*) {
        return impl_->leases().Break(key, token);
      },
      std::move(done));
}

// This takes the write lock although it only reads, because mutual exclusion
// depends on its result. If this process paused, an old snapshot could show a
// renewed lease as expired.
void SqliteLockBackend::FindHeld(const std::string& prefix, int count,
                                 MonotonicTime, Done<std::vector<int>> done) {
  if (impl_->IsForked()) return std::move(done)(impl_->CheckNotForked());
  impl_->worker().Add<std::vector<HeldLease>>(
      /*durable=*/false,
      [this, prefix](SqliteConnection*) {
        return impl_->leases().ListHeld(prefix);
      },
      internal::ThenNumbers(prefix, count, std::move(done)));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
