// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/locks/waiter_table.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/adapters/sqlite/locks/wait_file.h"
#include "src/adapters/sqlite/tables.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr absl::Duration kTurn = absl::Milliseconds(500);

}  // namespace

absl::Status WaiterTable::Open(SqliteConnection* database) {
  database_ = database;
  auto file = WaitFile::Open(database->real_path());
  if (!file.ok()) return file.status();
  file_ = *std::move(file);
  return MakeTable(
      database, "trivet_waiter",
      "lock BLOB, place INTEGER, lease_id BLOB NOT NULL, slot INTEGER NOT "
      "NULL, clock BLOB NOT NULL, until INTEGER NOT NULL, turn_until INTEGER "
      "NOT NULL, PRIMARY KEY (lock, place), UNIQUE (lock, lease_id)",
      /*format=*/1);
}

absl::Status WaiterTable::Join(const LeaseKey& key, absl::Duration ttl) {
  constexpr std::string_view kJoin = R"sql(
    INSERT INTO trivet_waiter
    SELECT ?1, coalesce(max(place), 0) + 1, ?2, ?3, ?4, ?5, 0
    FROM trivet_waiter WHERE lock = ?1
    ON CONFLICT (lock, lease_id) DO UPDATE
    SET slot = ?3, clock = ?4, until = max(until, ?5), turn_until = 0)sql";
  const int64_t until = absl::ToInt64Nanoseconds(clock_.Now() + ttl);
  return database_->Execute(
      kJoin, {key.lock, key.lease_id, file_->slot(), clock_name_, until});
}

absl::Status WaiterTable::Leave(const LeaseKey& key) {
  return database_->Execute(
      "DELETE FROM trivet_waiter WHERE lock = ?1 AND lease_id = ?2",
      {key.lock, key.lease_id});
}

absl::StatusOr<std::string> WaiterTable::NextWaiter(
    const std::string& lock,
    absl::FunctionRef<bool(const std::string&)> is_present) {
  const int64_t now = absl::ToInt64Nanoseconds(clock_.Now());
  for (int64_t place = 0;;) {
    auto row = database_->Run(
        "SELECT place, lease_id, slot, clock, until, turn_until FROM "
        "trivet_waiter WHERE lock = ?1 AND place > ?2 ORDER BY place LIMIT 1",
        {lock, place});
    if (!row.ok()) return row.status();
    if (!row->found()) return "";
    place = row->Int(0);
    std::string lease_id = row->Bytes(1);
    const int64_t slot = row->Int(2);
    // The row's times are meaningless if they come from another clock.
    const bool same_clock = row->Bytes(3) == clock_name_;
    const bool expired = same_clock && row->Int(4) <= now;
    const int64_t turn_until = row->Int(5);
    // A damaged row only breaks the order of the waiters, so anyone may take
    // the lock.
    if (row->damaged()) return "";
    if (expired || !file_->IsAlive(slot)) {
      absl::Status left = Leave({lock, lease_id, ""});
      if (!left.ok()) return left;
      continue;
    }
    if (is_present(lease_id) || (same_clock && now < turn_until)) {
      return lease_id;
    }
    if (!same_clock || turn_until != 0) continue;
    slots_to_wake_.push_back(slot);
    row = database_->Run(
        "UPDATE trivet_waiter SET turn_until = ?3 WHERE lock = ?1 AND place = "
        "?2",
        {lock, place, now + absl::ToInt64Nanoseconds(kTurn)});
    if (!row.ok()) return row.status();
    return lease_id;
  }
}

void WaiterTable::WakeProcesses() {
  for (const int64_t slot : slots_to_wake_) file_->Wake(slot);
  slots_to_wake_.clear();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
