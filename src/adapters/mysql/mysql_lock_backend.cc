// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/mysql/mysql_lock_backend.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/bind_front.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_lease_sql.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/lock/backend_checks.h"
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

absl::StatusOr<Grant> GrantOf(const MysqlReply& reply, absl::Duration ttl) {
  if (!reply.status.ok()) return reply.status;
  if (reply.changed == 0) return std::nullopt;
  return LeaseGrant{{0, reply.insert_id}, ttl};
}

absl::StatusOr<Grant> AcquireOn(MysqlConnection& mysql, const LeaseKey& key,
                                absl::Duration ttl) {
  const std::string acquire = MysqlAcquireSql(key, ttl);
  absl::StatusOr<Grant> grant = GrantOf(mysql.Run(acquire), ttl);
  if (!grant.ok() || grant->has_value()) return grant;
  const MysqlReply row = mysql.Run(MysqlInspectSql(key));
  if (!row.status.ok()) return row.status;
  if (row.Number(0) == 1) return std::nullopt;
  return GrantOf(mysql.Run(MysqlAddLockSql(key) + "; " + acquire), ttl);
}

// Reads the rows of MysqlInspectSql or MysqlListSql.
absl::StatusOr<std::vector<HeldLease>> HeldIn(const MysqlReply& reply) {
  if (!reply.status.ok()) return reply.status;
  ListLimit limit;
  std::vector<HeldLease> held;
  for (const std::vector<std::string>& row : reply.rows) {
    uint64_t token = 0;
    int64_t left = 0;
    if (row.size() != 6 || !absl::SimpleAtoi(row[2], &token) ||
        !absl::SimpleAtoi(row[4], &left))
      return absl::DataLossError("trivet_lease has an invalid row");
    if (left <= 0 || !limit.Admit(row[5])) continue;
    held.push_back({row[5],
                    {row[1],
                     {0, token},
                     row[3] == kBrokenLeaseId,
                     absl::Microseconds(left)}});
  }
  if (!limit.status().ok()) return limit.status();
  return held;
}

class MysqlLocks final : public MysqlLockBackend {
 public:
  explicit MysqlLocks(std::shared_ptr<const MysqlTarget> target)
      : target_(std::move(target)) {}

  ~MysqlLocks() override {
    ShutDownClients();
    AwaitLastReleases();
  }

  LockBackendTraits Traits() const override {
    LockBackendTraits traits;
    traits.fence = FenceStrength::kMonotonic;
    traits.ttl_min = absl::Milliseconds(1);
    traits.ttl_max = kStoreTtlMax;
    return traits;
  }

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime,
               Done<Grant> done) override {
    Add(CheckLease(Traits(), key, ttl), key, std::move(done),
        [&key, ttl](MysqlConnection& mysql) {
          return AcquireOn(mysql, key, ttl);
        });
  }

  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime,
             Done<Grant> done) override {
    if (absl::Status valid = CheckLease(Traits(), key, ttl); !valid.ok())
      return std::move(done)(valid);
    lanes_.AddUrgent(
        key.lock,
        [&key, ttl](MysqlConnection& mysql) {
          mysql.ShortenTimeout(RenewalTimeoutFor(ttl));
          return GrantOf(mysql.Run(MysqlRenewSql(key, ttl)), ttl);
        },
        std::move(done));
  }

  void Release(const LeaseKey& key, MonotonicTime, Done<bool> done) override {
    Add(CheckLease(Traits(), key, kStoreTtlMax), key, std::move(done),
        [&key](MysqlConnection& mysql) -> absl::StatusOr<bool> {
          const MysqlReply reply = mysql.Run(MysqlReleaseSql(key));
          if (!reply.status.ok()) return reply.status;
          return true;
        });
  }

  void Inspect(const LeaseKey& key, MonotonicTime,
               Done<std::optional<LeaseHolder>> done) override {
    Add(CheckLockName(Traits(), key.lock), key, std::move(done),
        [&key](MysqlConnection& mysql)
            -> absl::StatusOr<std::optional<LeaseHolder>> {
          const auto held = HeldIn(mysql.Run(MysqlInspectSql(key)));
          if (!held.ok()) return held.status();
          if (held->empty()) return std::nullopt;
          return held->front().holder;
        });
  }

  void ListHeld(const std::string& prefix, MonotonicTime,
                Done<std::vector<HeldLease>> done) override {
    lanes_.AddSlow(
        [prefix](MysqlConnection& mysql) {
          return HeldIn(mysql.Run(MysqlListSql(prefix)));
        },
        std::move(done));
  }

  void BreakLease(const LeaseKey& key, FencingToken token, MonotonicTime,
                  Done<bool> done) override {
    Add(CheckLockName(Traits(), key.lock), key, std::move(done),
        [&key, token](MysqlConnection& mysql) -> absl::StatusOr<bool> {
          const MysqlReply reply = mysql.Run(MysqlBreakSql(key.lock, token));
          if (!reply.status.ok()) return reply.status;
          return reply.changed > 0;
        });
  }

  void FindHeld(const std::string& prefix, int count, MonotonicTime,
                Done<std::vector<int>> done) override {
    // In the lane of the gate, whose connection is open.
    lanes_.Add(
        prefix.substr(0, prefix.size() - 1),
        [prefix](MysqlConnection& mysql) {
          return HeldIn(mysql.Run(MysqlListSql(prefix)));
        },
        ThenNumbers(prefix, count, std::move(done)));
  }

  void ReadClock(const LeaseKey& key, MonotonicTime,
                 Done<absl::Time> done) override {
    lanes_.Add(
        key.lock,
        [](MysqlConnection& mysql) -> absl::StatusOr<absl::Time> {
          const MysqlReply now = mysql.Run(absl::StrCat("SELECT ", kMysqlNow));
          if (!now.status.ok()) return now.status;
          return absl::FromUnixMicros(static_cast<int64_t>(now.Number(0)));
        },
        std::move(done));
  }

  uint64_t Progress() const override { return lanes_.progress(); }

  std::vector<std::string> SafetyWarnings() const override {
    if (is_durable_) return {};
    return {absl::StrCat(target_->name, ": ", kMysqlNotDurable)};
  }

 private:
  template <typename T, typename Call>
  void Add(const absl::Status& valid, const LeaseKey& key, Done<T> done,
           Call call) {
    if (!valid.ok()) return std::move(done)(valid);
    lanes_.Add(key.lock, std::move(call), std::move(done));
  }

  absl::Status SetUp(MysqlQuery& query, bool is_durable) {
    is_durable_ = is_durable;
    return EnsureMysqlTable(query, kLeaseTable,
                            target_->options.create_lease_table);
  }

  const std::shared_ptr<const MysqlTarget> target_;
  std::atomic<bool> is_durable_{true};
  const std::shared_ptr<MysqlLanes> owner_ =
      MakeMysqlLanes(4, target_, absl::bind_front(&MysqlLocks::SetUp, this));
  MysqlLanes& lanes_ = *owner_;  // For callbacks at its end.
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
