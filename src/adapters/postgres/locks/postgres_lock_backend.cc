// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/postgres/postgres_lock_backend.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/locks/postgres_client.h"
#include "src/adapters/postgres/locks/postgres_name_sweep.h"
#include "src/adapters/postgres/locks/postgres_notifications.h"
#include "src/adapters/postgres/locks/postgres_reservations.h"
#include "src/adapters/postgres/locks/postgres_sql.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/internal/fork_generation.h"
#include "src/io/poll_loop.h"
#include "src/io/primary_watch.h"
#include "src/lock/backend_checks.h"
#include "src/lock/grace_period.h"
#include "src/lock/lease_timing.h"
#include "src/store/lease_checks.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::PostgresClient;
using internal::PostgresNotifications;
using internal::PostgresResult;
using internal::PostgresSql;
using internal::PostgresTarget;
using Grant = std::optional<LeaseGrant>;

constexpr int64_t kListedRowsMax = 2 * LockBackend::kListedMax + 1;

int64_t InMicroseconds(absl::Duration ttl) {
  return absl::ToInt64Microseconds(absl::Ceil(ttl, absl::Microseconds(1)));
}

absl::Status InvalidRowError() {
  return absl::DataLossError("trivet_lease has an invalid row");
}

// The columns in which `acquire` and `find_held` return what is left of the
// grace period.
constexpr int kGraceOfAcquire = 1;
constexpr int kGraceOfFindHeld = 5;

absl::Duration GraceColumn(const PostgresResult& result, int column) {
  return absl::Microseconds(
      std::max<int64_t>(result.Int(column).value_or(0), 0));
}

absl::StatusOr<Grant> ParseGrant(const PostgresResult& result,
                                 absl::Duration ttl) {
  if (result.IsNull(0)) return std::nullopt;
  const std::optional<int64_t> token = result.Int(0);
  if (!token.has_value() || *token <= 0) return InvalidRowError();
  return LeaseGrant{{0, static_cast<uint64_t>(*token)}, ttl};
}

absl::StatusOr<std::vector<HeldLease>> ParseHeld(const PostgresResult& result) {
  std::vector<HeldLease> held;
  internal::ListLimit limit;
  for (int row = 0; row < result.rows(); ++row) {
    const std::optional<std::string_view> lock = result.Bytes(0, row);
    const std::optional<std::string_view> owner = result.Bytes(1, row);
    const std::optional<int64_t> token = result.Int(2, row);
    if (!lock.has_value() || !owner.has_value() || !token.has_value())
      return InvalidRowError();
    LeaseHolder holder = {std::string(*owner),
                          {0, static_cast<uint64_t>(*token)},
                          result.Bytes(3, row) == internal::kBrokenLeaseId};
    if (const std::optional<int64_t> left = result.Int(4, row))
      holder.remaining = absl::Microseconds(*left);
    if (limit.Admit(*lock))
      held.push_back({std::string(*lock), std::move(holder)});
  }
  if (!limit.status().ok()) return limit.status();
  return held;
}

absl::StatusOr<std::optional<LeaseHolder>> ParseHolder(
    const PostgresResult& result) {
  const absl::StatusOr<std::vector<HeldLease>> held = ParseHeld(result);
  if (!held.ok()) return held.status();
  if (held->empty()) return std::nullopt;
  return held->front().holder;
}

absl::StatusOr<std::vector<int>> ParseFound(const PostgresResult& result,
                                            const std::string& prefix,
                                            int count) {
  std::vector<int> numbers;
  if (result.IsNull(0)) return numbers;
  const absl::StatusOr<std::vector<HeldLease>> held = ParseHeld(result);
  if (!held.ok()) return held.status();
  for (const HeldLease& lease : *held)
    internal::AddNumberOf(lease.lock, prefix, count, &numbers);
  return numbers;
}

}  // namespace

class PostgresLockBackend::Impl : public internal::LeaseChecks {
 public:
  Impl(PostgresTarget target, const PostgresOptions& options)
      : LeaseChecks(FenceStrength::kMonotonic, Order::kAny, {}),
        target_(std::move(target)),
        client_(&target_,
                (options.create_lease_table
                     ? sql_.make_leases + sql_.make_reservations +
                           sql_.try_record_server
                     : sql_.find_leases) +
                    sql_.find_reservations,
                &loop_),
        notifications_(&target_, &sql_, &loop_,
                       options.listen ? nullptr : &client_) {
    watch().GuardLeases();
  }
  ~Impl() {
    loop_.Stop();
    client_.Close();
  }

  absl::Status Start() { return loop_.Start({&client_, &notifications_}); }

  uint64_t progress() const { return loop_.progress().count(); }
  PostgresClient& client() { return client_; }
  const PostgresSql& sql() const { return sql_; }
  PostgresNotifications& notifications() { return notifications_; }
  internal::PostgresReservations& reservations() { return reservations_; }
  const std::string& schema() const { return target_.schema; }
  internal::PrimaryWatch& watch() const { return *target_.watch; }

  // Without an `intent`, the request ignores reservations.
  void Acquire(const LeaseKey& key, absl::Duration ttl,
               std::optional<AcquireIntent> intent, Done<Grant> done);
  void FindHeld(const std::string& prefix, int count,
                Done<std::vector<int>> done);

  // Brings the server record up to date; see postgres_sql.h.
  void RecordServer(PostgresClient::Done done);

 private:
  // Calls `send(PostgresClient::Done)`, which starts a request that returns no
  // row while the server record is outdated. In that case, this updates the
  // record and calls `send` again. `done` gets `read(result)`.
  template <typename Send, typename Read, typename T>
  void RunWithRecord(const Send& send, const Read& read, Done<T> done,
                     bool is_repeat = false);

  void SendAcquire(const LeaseKey& key, absl::Duration ttl,
                   std::optional<AcquireIntent> intent,
                   PostgresClient::Done done);

  internal::GracePeriod grace_;
  const PostgresTarget target_;
  const PostgresSql sql_{target_.schema};
  internal::PollLoop loop_;
  PostgresClient client_;
  PostgresNotifications notifications_;
  internal::PostgresReservations reservations_{&sql_, &client_};
  internal::PostgresNameSweep name_sweep_{&sql_, &client_};
};

absl::StatusOr<std::unique_ptr<PostgresLockBackend>> PostgresLockBackend::Open(
    const PostgresOptions& options) {
  absl::StatusOr<PostgresTarget> target = internal::PostgresTargetOf(options);
  if (!target.ok()) return target.status();
  auto impl = internal::MakeForkSafe<Impl>(*std::move(target), options);
  absl::Status started = impl->Start();
  if (!started.ok()) return started;
  return std::unique_ptr<PostgresLockBackend>(
      new PostgresLockBackend(std::move(impl)));
}

PostgresLockBackend::PostgresLockBackend(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

PostgresLockBackend::~PostgresLockBackend() {
  ShutDownClients();
  AwaitLastReleases();
}

std::vector<std::string> PostgresLockBackend::SafetyWarnings() const {
  if (impl_->IsForked()) return {};
  return impl_->watch().Warnings();
}

uint64_t PostgresLockBackend::Progress() const { return impl_->progress(); }

LockBackendTraits PostgresLockBackend::Traits() const {
  return impl_->traits();
}

void PostgresLockBackend::Acquire(const LeaseKey& key, absl::Duration ttl,
                                  MonotonicTime, Done<Grant> done) {
  impl_->Acquire(key, ttl, std::nullopt, std::move(done));
}

void PostgresLockBackend::AcquireWithIntent(const LeaseKey& key,
                                            absl::Duration ttl,
                                            AcquireIntent intent, MonotonicTime,
                                            Done<Grant> done) {
  impl_->Acquire(key, ttl, intent, std::move(done));
}

// The first statement only supplies the record's name as the sort key.
void PostgresLockBackend::Impl::RecordServer(PostgresClient::Done done) {
  client_.Run(
      {{sql_.clock.c_str(), {std::string()}}, {sql_.record_server.c_str(), {}}},
      PostgresClient::Durability::kAsync, std::move(done));
}

template <typename Send, typename Read, typename T>
void PostgresLockBackend::Impl::RunWithRecord(const Send& send,
                                              const Read& read, Done<T> done,
                                              bool is_repeat) {
  send([this, send, read, done = std::move(done),
        is_repeat](const absl::StatusOr<PostgresResult>& result) mutable {
    if (!result.ok()) return std::move(done)(result.status());
    if (result->has_row()) return std::move(done)(read(*result));
    if (is_repeat) {
      return std::move(done)(absl::UnavailableError(
          "the PostgreSQL server or its synchronous_standby_names has changed "
          "twice during one request; a proxy must lead to a single server"));
    }
    RecordServer([this, send, read, done = std::move(done)](
                     const absl::StatusOr<PostgresResult>& recorded) mutable {
      if (!recorded.ok()) return std::move(done)(recorded.status());
      RunWithRecord(send, read, std::move(done), /*is_repeat=*/true);
    });
  });
}

void PostgresLockBackend::Impl::Acquire(const LeaseKey& key, absl::Duration ttl,
                                        std::optional<AcquireIntent> intent,
                                        Done<Grant> done) {
  if (absl::Status valid = CheckLease(key, ttl); !valid.ok())
    return std::move(done)(std::move(valid));
  RunWithRecord(
      [this, &key, ttl, intent](PostgresClient::Done on_reply) {
        SendAcquire(key, ttl, intent, std::move(on_reply));
      },
      [this, &key, ttl](const PostgresResult& result) -> absl::StatusOr<Grant> {
        const absl::Duration grace_left = GraceColumn(result, kGraceOfAcquire);
        if (grace_left > absl::ZeroDuration())
          notifications_.OnGracePeriod(key.lock, grace_left);
        notifications_.OnAcquireReply(key.lock, key.lease_id);
        if (grace_left > absl::ZeroDuration())
          return internal::GraceRefusal("PostgreSQL has had a failover",
                                        grace_left);
        if (!result.IsNull(0)) {
          reservations_.OnGranted(key);
          name_sweep_.OnGrant(key.lock);
        }
        return ParseGrant(result, ttl);
      },
      std::move(done));
}

void PostgresLockBackend::Impl::SendAcquire(const LeaseKey& key,
                                            absl::Duration ttl,
                                            std::optional<AcquireIntent> intent,
                                            PostgresClient::Done done) {
  const int64_t grace = InMicroseconds(grace_.OfAcquire(key.lock, ttl));
  PostgresClient::Fairness fairness;
  if (intent.has_value()) {
    const absl::Duration waited =
        intent->is_try ? absl::ZeroDuration()
                       : std::clamp(intent->waited, absl::ZeroDuration(),
                                    internal::kStoreTtlMax);
    fairness.last = {sql_.acquire_in_turn.c_str(),
                     {key.lock, key.lease_id, key.owner, InMicroseconds(ttl),
                      grace, InMicroseconds(waited)}};
    fairness.deferred = reservations_.Reserve(key, waited);
  }
  client_.Run(
      {{sql_.anchor.c_str(), {key.lock}},
       {sql_.acquire.c_str(),
        {key.lock, key.lease_id, key.owner, InMicroseconds(ttl), grace}}},
      PostgresClient::Durability::kSync, std::move(done), std::move(fairness));
}

void PostgresLockBackend::Impl::FindHeld(const std::string& prefix, int count,
                                         Done<std::vector<int>> done) {
  if (absl::Status valid = CheckNotForked(); !valid.ok())
    return std::move(done)(std::move(valid));
  const auto read =
      [this, prefix, count](
          const PostgresResult& result) -> absl::StatusOr<std::vector<int>> {
    const absl::Duration grace_left = GraceColumn(result, kGraceOfFindHeld);
    if (grace_left == absl::ZeroDuration())
      return ParseFound(result, prefix, count);
    notifications_.OnGracePeriod(prefix, grace_left);
    std::vector<int> all(static_cast<size_t>(std::max(count, 0)));
    std::iota(all.begin(), all.end(), 0);
    return all;
  };
  const int64_t grace = InMicroseconds(grace_.OfFindHeld());
  // A client that only inspects locks may lack the right to write the record.
  if (grace == 0) {
    return client_.RunIfValid(
        absl::OkStatus(), {{sql_.list.c_str(), {prefix, kListedRowsMax}}},
        PostgresClient::Durability::kAsync, read, std::move(done));
  }
  RunWithRecord(
      [this, prefix, grace](PostgresClient::Done on_reply) {
        client_.Run({{sql_.find_held.c_str(), {prefix, kListedRowsMax, grace}}},
                    PostgresClient::Durability::kAsync, std::move(on_reply));
      },
      read, std::move(done));
}

// A renewal must be durable: a server that lost it would end the lease early.
void PostgresLockBackend::Renew(const LeaseKey& key, absl::Duration ttl,
                                MonotonicTime, Done<Grant> done) {
  const PostgresSql& sql = impl_->sql();
  absl::Status valid = impl_->CheckLease(key, ttl);
  if (valid.ok())
    impl_->client().ShortenTimeout(internal::RenewalTimeoutFor(key.lock, ttl));
  impl_->client().RunIfValid(
      std::move(valid),
      {{sql.anchor.c_str(), {key.lock}},
       {sql.renew.c_str(), {key.lock, key.lease_id, InMicroseconds(ttl)}}},
      PostgresClient::Durability::kSync,
      [impl = impl_.get(), ttl](const PostgresResult& result) {
        // Behind a pooler, a renewal can be the first sign of a failover.
        if (result.IsNull(1)) impl->RecordServer([](const auto&) {});
        return ParseGrant(result, ttl);
      },
      std::move(done));
}

// A release need not be durable. If it is lost, the lease expires instead. Any
// later grant also flushes the release to disk.
void PostgresLockBackend::Release(const LeaseKey& key, MonotonicTime,
                                  Done<bool> done) {
  const int64_t channel =
      internal::PostgresChannelOf(impl_->schema(), key.lock);
  PostgresClient::Fairness fairness;
  if (!impl_->IsForked()) {
    impl_->notifications().GiveUp(key.lock, key.lease_id);
    fairness.deferred = impl_->reservations().Withdraw(key, channel);
  }
  impl_->client().RunIfValid(
      impl_->CheckKey(key),
      {{impl_->sql().release.c_str(), {key.lock, key.lease_id, channel}}},
      PostgresClient::Durability::kAsync,
      [](const PostgresResult&) -> absl::StatusOr<bool> { return true; },
      std::move(done), std::move(fairness));
}

void PostgresLockBackend::AwaitRelease(const LeaseKey& key,
                                       absl::AnyInvocable<void() &&> done) {
  if (impl_->IsForked()) return;
  impl_->notifications().Await(key.lock, key.lease_id, std::move(done));
}

void PostgresLockBackend::Inspect(const LeaseKey& key, MonotonicTime,
                                  Done<std::optional<LeaseHolder>> done) {
  impl_->client().RunIfValid(
      impl_->CheckName(key.lock), {{impl_->sql().inspect.c_str(), {key.lock}}},
      PostgresClient::Durability::kAsync, ParseHolder, std::move(done));
}

void PostgresLockBackend::ListHeld(const std::string& prefix, MonotonicTime,
                                   Done<std::vector<HeldLease>> done) {
  impl_->client().RunIfValid(
      impl_->CheckNotForked(),
      {{impl_->sql().list.c_str(), {prefix, kListedRowsMax}}},
      PostgresClient::Durability::kAsync, ParseHeld, std::move(done));
}

void PostgresLockBackend::BreakLease(const LeaseKey& key, FencingToken token,
                                     MonotonicTime, Done<bool> done) {
  impl_->client().RunIfValid(
      impl_->CheckName(key.lock),
      {{impl_->sql().break_lease.c_str(),
        {key.lock, static_cast<int64_t>(token.value),
         std::string(internal::kBrokenLeaseId)}}},
      PostgresClient::Durability::kSync,
      [](const PostgresResult& result) { return result.has_row(); },
      std::move(done));
}

void PostgresLockBackend::FindHeld(const std::string& prefix, int count,
                                   MonotonicTime, Done<std::vector<int>> done) {
  impl_->FindHeld(prefix, count, std::move(done));
}

void PostgresLockBackend::ReadClock(const LeaseKey&, MonotonicTime,
                                    Done<absl::Time> done) {
  impl_->client().RunIfValid(
      impl_->CheckNotForked(), {{impl_->sql().clock.c_str(), {std::string()}}},
      PostgresClient::Durability::kAsync,
      [](const PostgresResult& result) -> absl::StatusOr<absl::Time> {
        const std::optional<int64_t> now = result.Int(0);
        if (!now.has_value()) return InvalidRowError();
        return absl::FromUnixMicros(*now);
      },
      std::move(done));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
