// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/locks/sqlite_leases.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/adapters/sqlite/locks/machine_clock.h"
#include "src/adapters/sqlite/tables.h"
#include "src/lock/backend_checks.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Limits how many rows from other clocks are watched at once.
constexpr size_t kObservationsMax = 16384;

int64_t ToInt(absl::Duration time) { return absl::ToInt64Nanoseconds(time); }

absl::StatusOr<LeaseRow> Read(SqliteConnection* database,
                              const std::string& lock) {
  auto found = database->Run(
      "SELECT token, version, lease_id, ttl, until, clock, "
      "EXISTS (SELECT 1 FROM trivet_waiter WHERE lock = ?1) "
      "FROM trivet_lease WHERE lock = ?1",
      {lock});
  if (!found.ok()) return found.status();
  LeaseRow row;
  if (!found->found()) return row;
  SqlRow& columns = *found;
  row = {columns.Int(0), columns.Int(1),   columns.Bytes(2),   columns.Int(3),
         columns.Int(4), columns.Bytes(5), columns.Int(6) != 0};
  if (columns.damaged() || row.token < 0 || row.version < 1 || row.ttl < 0 ||
      row.ttl > ToInt(kStoreTtlMax)) {
    return absl::DataLossError("trivet_lease has an invalid row");
  }
  if (row.token == INT64_MAX || row.version == INT64_MAX) {
    return absl::DataLossError(
        "a lock in trivet_lease has reached the maximum token or version");
  }
  return row;
}

absl::Status Write(SqliteConnection* database, const LeaseKey& key,
                   const LeaseRow& row) {
  return database->Execute(
      "REPLACE INTO trivet_lease VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)",
      {key.lock, row.token, row.version, row.lease_id, key.owner, row.ttl,
       row.until, row.clock});
}

}  // namespace

absl::Status SqliteLeases::Open(SqliteConnection* database) {
  database_ = database;
  return MakeTable(
      database, "trivet_lease",
      "lock BLOB PRIMARY KEY, token INTEGER NOT NULL, "
      "version INTEGER NOT NULL, lease_id BLOB NOT NULL, "
      "owner BLOB NOT NULL, ttl INTEGER NOT NULL, until INTEGER NOT NULL, "
      "clock BLOB NOT NULL",
      /*format=*/1);
}

// Whether the row was written under this process's clock. Such a row expires
// within its ttl, so a later expiry must come from another clock with the same
// name.
bool SqliteLeases::UsesLocalClock(const LeaseRow& row) const {
  return row.clock == clock_name_ &&
         row.until <= ToInt(clock_->Now()) + row.ttl;
}

bool SqliteLeases::IsHeldBy(const LeaseRow& row,
                            const std::string& lease_id) const {
  return row.lease_id == lease_id && UsesLocalClock(row) &&
         ToInt(clock_->Now()) < row.until;
}

// Whether the row alone proves that its lease has expired.
//
// A row from another clock has one of two origins. If it was written before
// this boot, its lease has ended once the machine has been up for its ttl. If
// it was written in a container with its own time namespace or boot id, its
// lease has ended unless the uptime lies within the lease's term. The two cases
// look alike, so both conditions must hold.
bool SqliteLeases::HasExpired(const LeaseRow& row) const {
  if (UsesLocalClock(row)) return row.until <= ToInt(clock_->Now());
  const std::optional<absl::Duration> offset = OffsetFromUptime(row.clock);
  if (!offset.has_value() || !clock_offset_.has_value()) return false;
  const absl::Duration uptime = clock_->Now() - *clock_offset_;
  const absl::Duration ttl = absl::Nanoseconds(row.ttl);
  const absl::Duration end = absl::Nanoseconds(row.until) - *offset;
  return uptime >= ttl && (uptime >= end || uptime < end - ttl);
}

// Whether the lock is free. If the row alone does not show that, the lease ends
// one ttl after this process first read this version of the row. That is safe
// because the holder's last request preceded that read.
bool SqliteLeases::HasEnded(const std::string& lock, const LeaseRow& row) {
  if (row.lease_id.empty() || HasExpired(row)) return true;
  if (UsesLocalClock(row)) return false;
  const absl::Duration now = clock_->Now();
  const auto seen = observations_.find(lock);
  if (seen != observations_.end() && seen->second.version == row.version) {
    return now - seen->second.since >= absl::Nanoseconds(row.ttl);
  }
  if (seen == observations_.end() && observations_.size() >= kObservationsMax) {
    // The oldest observation is evicted. Its wait starts over if that lock is
    // requested again.
    observations_.erase(
        std::min_element(observations_.begin(), observations_.end(),
                         [](const auto& a, const auto& b) {
                           return a.second.since < b.second.since;
                         }));
  }
  observations_[lock] = {row.version, now};
  return false;
}

// Never shortens a lease, because the holder relies on the earlier grant.
absl::StatusOr<SqliteLeases::Grant> SqliteLeases::Extend(const LeaseKey& key,
                                                         LeaseRow row,
                                                         absl::Duration ttl) {
  const int64_t until = ToInt(clock_->Now() + ttl);
  ++row.version;
  row.ttl = std::max(row.ttl, ToInt(ttl));
  row.until = std::max(row.until, until);
  absl::Status written = Write(database_, key, row);
  if (!written.ok()) return written;
  return LeaseGrant{{0, static_cast<uint64_t>(row.token)}, ttl};
}

absl::StatusOr<SqliteLeases::Grant> SqliteLeases::Acquire(const LeaseKey& key,
                                                          absl::Duration ttl) {
  absl::StatusOr<LeaseRow> row = Read(database_, key.lock);
  if (!row.ok()) return row.status();
  if (!IsHeldBy(*row, key.lease_id)) {
    if (!HasEnded(key.lock, *row)) return std::nullopt;
    if (row->has_waiters) {
      const auto next = waiters_->NextWaiter(
          key.lock, [&](const std::string& id) { return id == key.lease_id; });
      if (!next.ok()) return next.status();
      if (!next->empty() && *next != key.lease_id) return std::nullopt;
      absl::Status left = waiters_->Leave(key);
      if (!left.ok()) return left;
    }
    *row = {row->token + 1, row->version, key.lease_id, 0, 0, clock_name_};
  }
  return Extend(key, *std::move(row), ttl);
}

absl::StatusOr<SqliteLeases::Grant> SqliteLeases::Renew(const LeaseKey& key,
                                                        absl::Duration ttl) {
  absl::StatusOr<LeaseRow> row = Read(database_, key.lock);
  if (!row.ok()) return row.status();
  if (!IsHeldBy(*row, key.lease_id)) return std::nullopt;
  return Extend(key, *std::move(row), ttl);
}

absl::StatusOr<bool> SqliteLeases::Release(const LeaseKey& key) {
  absl::StatusOr<LeaseRow> row = Read(database_, key.lock);
  if (!row.ok()) return row.status();
  const bool held = row->lease_id == key.lease_id;
  absl::Status status;
  if (held) {
    status =
        Write(database_, key, {row->token, row->version + 1, "", 0, 0, ""});
  }
  if (status.ok() && row->has_waiters) {
    status = waiters_->Leave(key);
    if (status.ok() && (held || HasEnded(key.lock, *row))) {
      const auto none = [](const std::string&) { return false; };
      status = waiters_->NextWaiter(key.lock, none).status();
    }
  }
  if (!status.ok()) return status;
  return true;
}

absl::StatusOr<std::optional<LeaseHolder>> SqliteLeases::Inspect(
    const LeaseKey& key) {
  const absl::StatusOr<LeaseRow> row = Read(database_, key.lock);
  if (!row.ok()) return row.status();
  if (row->lease_id.empty() || HasExpired(*row)) return std::nullopt;
  auto found = database_->Run("SELECT owner FROM trivet_lease WHERE lock = ?1",
                              {key.lock});
  if (!found.ok()) return found.status();
  LeaseHolder holder = {found->found() ? found->Bytes(0) : "",
                        {0, static_cast<uint64_t>(row->token)},
                        row->lease_id == kBrokenLeaseId};
  if (UsesLocalClock(*row))
    holder.remaining = absl::Nanoseconds(row->until) - clock_->Now();
  return holder;
}

absl::StatusOr<std::vector<HeldLease>> SqliteLeases::ListHeld(
    const std::string& prefix) {
  std::vector<HeldLease> held;
  ListLimit limit;
  for (std::string lock = prefix; limit.status().ok(); lock += '\0') {
    auto next = database_->Run(
        "SELECT lock FROM trivet_lease WHERE lock >= ?1 AND "
        "length(lease_id) > 0 ORDER BY lock LIMIT 1",
        {lock});
    if (!next.ok()) return next.status();
    if (!next->found()) return held;
    lock = next->Bytes(0);
    if (lock.compare(0, prefix.size(), prefix) != 0) return held;
    const auto holder = Inspect({lock, "", ""});
    if (!holder.ok()) return holder.status();
    const std::optional<LeaseHolder>& live = *holder;
    if (live.has_value() && limit.Admit(lock)) held.push_back({lock, *live});
  }
  return limit.status();
}

absl::StatusOr<bool> SqliteLeases::Break(const LeaseKey& key,
                                         FencingToken token) {
  const auto holder = Inspect(key);
  if (!holder.ok()) return holder.status();
  const std::optional<LeaseHolder>& live = *holder;
  if (!live.has_value() || live->token != token) return false;
  absl::Status written = database_->Execute(
      "UPDATE trivet_lease SET lease_id = ?2, version = version + 1 "
      "WHERE lock = ?1",
      {key.lock, std::string_view(kBrokenLeaseId)});
  if (!written.ok()) return written;
  return true;
}

bool SqliteLeases::IsFree(const std::string& lock) {
  const absl::StatusOr<LeaseRow> row = Read(database_, lock);
  return row.ok() && HasEnded(lock, *row);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
