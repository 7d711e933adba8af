// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/mysql/mysql_lock_backend.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/bind_front.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_lease_batch.h"
#include "src/adapters/mysql/mysql_lease_queue.h"
#include "src/adapters/mysql/mysql_lease_sql.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_server_record.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/internal/fork_generation.h"
#include "src/lock/backend_checks.h"
#include "src/lock/grace_period.h"
#include "src/lock/lease_timing.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Grant = std::optional<LeaseGrant>;

using LeaseRequestKind = MysqlLeaseRequest::Kind;

// Calls `done` with the error, or with `convert(answer)`.
template <typename T, typename Convert>
LockBackend::Done<MysqlLeaseAnswer> ThenConvert(LockBackend::Done<T> done,
                                                const Convert& convert) {
  return [done = std::move(done),
          convert](const absl::StatusOr<MysqlLeaseAnswer>& answer) mutable {
    if (!answer.ok()) return std::move(done)(answer.status());
    std::move(done)(convert(*answer));
  };
}

LockBackend::Done<MysqlLeaseAnswer> ThenGrant(LockBackend::Done<Grant> done,
                                              absl::Duration ttl) {
  return ThenConvert(
      std::move(done),
      [ttl](const MysqlLeaseAnswer& answer) -> absl::StatusOr<Grant> {
        if (answer.written.has_value())
          return LeaseGrant{{0, *answer.written}, ttl};
        if (answer.held.empty() && answer.grace_left > absl::ZeroDuration())
          return GraceRefusal("MySQL has had a failover", answer.grace_left);
        return std::nullopt;
      });
}

std::vector<int> NumbersIn(const MysqlLeaseAnswer& answer,
                           const std::string& prefix, int count) {
  std::vector<int> numbers;
  if (answer.grace_left > absl::ZeroDuration()) {
    numbers.resize(static_cast<size_t>(std::max(count, 0)));
    std::iota(numbers.begin(), numbers.end(), 0);
    return numbers;
  }
  for (const HeldLease& lease : answer.held)
    AddNumberOf(lease.lock, prefix, count, &numbers);
  return numbers;
}

class MysqlLocks final : public MysqlLockBackend {
 public:
  explicit MysqlLocks(std::shared_ptr<const MysqlTarget> target)
      : target_(std::move(target)) {
    target_->watch->GuardLeases();
  }

  ~MysqlLocks() override {
    ShutDownClients();
    AwaitLastReleases();
  }

  LockBackendTraits Traits() const override {
    LockBackendTraits traits;
    traits.fence = FenceStrength::kMonotonic;
    traits.ttl_min = absl::Milliseconds(1);
    traits.ttl_max = kStoreTtlMax;
    traits.has_cheap_find_held = true;
    return traits;
  }

  // The request also reads the lock, to distinguish a held lock from a lock
  // that has no row yet.
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime,
               Done<Grant> done) override {
    if (absl::Status valid = CheckLease(Traits(), key, ttl); !valid.ok())
      return std::move(done)(valid);
    const absl::Duration grace = grace_.OfAcquire(key.lock, ttl);
    queue_.Add({LeaseRequestKind::kAcquire,
                key.lock,
                MysqlAcquireSql(key, ttl, grace),
                {key.lock},
                ThenGrant(std::move(done), ttl),
                absl::InfiniteDuration(),
                grace});
  }

  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime,
             Done<Grant> done) override {
    if (absl::Status valid = CheckLease(Traits(), key, ttl); !valid.ok())
      return std::move(done)(valid);
    queue_.Add({LeaseRequestKind::kRenew,
                key.lock,
                MysqlRenewSql(key, ttl),
                {},
                ThenGrant(std::move(done), ttl),
                RenewalTimeoutFor(key.lock, ttl)});
  }

  void Release(const LeaseKey& key, MonotonicTime, Done<bool> done) override {
    if (absl::Status valid = CheckLease(Traits(), key, kStoreTtlMax);
        !valid.ok())
      return std::move(done)(valid);
    End(key.lock, MysqlReleaseSql(key),
        ThenConvert(std::move(done),
                    [](const MysqlLeaseAnswer&) { return true; }));
  }

  void Inspect(const LeaseKey& key, MonotonicTime,
               Done<std::optional<LeaseHolder>> done) override {
    if (absl::Status valid = CheckLockName(Traits(), key.lock); !valid.ok())
      return std::move(done)(valid);
    Read({key.lock}, std::move(done),
         [](const MysqlLeaseAnswer& answer) -> std::optional<LeaseHolder> {
           if (answer.held.empty()) return std::nullopt;
           return answer.held.front().holder;
         });
  }

  void ListHeld(const std::string& prefix, MonotonicTime,
                Done<std::vector<HeldLease>> done) override {
    queue_.List(prefix, std::move(done));
  }

  void BreakLease(const LeaseKey& key, FencingToken token, MonotonicTime,
                  Done<bool> done) override {
    if (absl::Status valid = CheckLockName(Traits(), key.lock); !valid.ok())
      return std::move(done)(valid);
    End(key.lock, MysqlBreakSql(key.lock, token),
        ThenConvert(std::move(done), [](const MysqlLeaseAnswer& answer) {
          return answer.written.has_value();
        }));
  }

  void FindHeld(const std::string& prefix, int count, MonotonicTime,
                Done<std::vector<int>> done) override {
    std::vector<std::string> locks;
    locks.reserve(static_cast<size_t>(std::max(count, 0)));
    for (int i = 0; i < count; ++i) locks.push_back(absl::StrCat(prefix, i));
    Read(
        std::move(locks), std::move(done),
        [prefix, count](const MysqlLeaseAnswer& answer) {
          return NumbersIn(answer, prefix, count);
        },
        grace_.OfFindHeld());
  }

  void ReadClock(const LeaseKey&, MonotonicTime,
                 Done<absl::Time> done) override {
    Read({}, std::move(done),
         [](const MysqlLeaseAnswer& answer) { return answer.now; });
  }

  uint64_t Progress() const override { return queue_.progress(); }

  std::vector<std::string> SafetyWarnings() const override {
    if (queue_.IsForked()) return {};
    std::vector<std::string> all = target_->skipped->Warnings(target_->name);
    if (!is_durable_)
      all.push_back(absl::StrCat(target_->name, ": ", kMysqlNotDurable));
    return all;
  }

 private:
  template <typename T, typename Convert>
  void Read(std::vector<std::string> locks, Done<T> done,
            const Convert& convert,
            absl::Duration grace = absl::ZeroDuration()) {
    queue_.Add({LeaseRequestKind::kRead, "", "", std::move(locks),
                ThenConvert(std::move(done), convert), absl::InfiniteDuration(),
                grace});
  }

  void End(const std::string& lock, std::string sql,
           Done<MysqlLeaseAnswer> done) {
    queue_.Add(
        {LeaseRequestKind::kEnd, lock, std::move(sql), {}, std::move(done)});
  }

  absl::Status SetUp(MysqlQuery& query, bool is_durable) {
    is_durable_ = is_durable;
    const bool writes = target_->options.create_lease_table;
    absl::Status table = EnsureMysqlTable(query, kLeaseTable, writes);
    if (!table.ok() || !writes) return table;
    // If the record cannot be written now, the first Acquire reports why.
    const MysqlReply recorded = RecordMysqlServer(
        [&](const std::string& sql) { return query.RunToEnd(sql); });
    return recorded.is_lost ? recorded.status : absl::OkStatus();
  }

  const std::shared_ptr<const MysqlTarget> target_;
  std::atomic<bool> is_durable_{true};
  GracePeriod grace_;
  const std::shared_ptr<MysqlLeaseQueue> owner_ = MakeForkSafe<MysqlLeaseQueue>(
      target_, absl::bind_front(&MysqlLocks::SetUp, this));
  // Callbacks use this reference, because they may run while `owner_` is being
  // destroyed.
  MysqlLeaseQueue& queue_ = *owner_;
};

}  // namespace
}  // namespace internal

absl::StatusOr<std::unique_ptr<MysqlLockBackend>> MysqlLockBackend::Open(
    const MysqlOptions& options) {
  using Use = internal::MysqlTarget::Use;
  auto target = internal::MysqlTarget::Of(
      options, options.create_lease_table ? Use::kStore : Use::kInspection);
  if (!target.ok()) return target.status();
  return std::make_unique<internal::MysqlLocks>(*std::move(target));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
