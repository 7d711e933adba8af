// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/database/postgres_receipt.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/substitute.h"
#include "src/adapters/postgres/database/postgres_own_connection.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/internal/quoted.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kHistoryColumns[] =
    "pg_current_xact_id(), pg_current_wal_insert_lsn(), "
    "pg_walfile_name(pg_current_wal_insert_lsn()), "
    "encode(timestamptz_send(pg_postmaster_start_time()), 'hex'), "
    "encode(timestamptz_send(statement_timestamp()), 'hex')";

// $0 is the list of receipts, and $1 a condition for whether a receipt's branch
// is missing from the server's history. pg_xact_status would fail for an xid
// from the future, and returns NULL for a very old xid.
constexpr char kCheckReceipts[] = R"sql(
SELECT * FROM (
  SELECT receipt, x, CASE WHEN x >= pg_current_xact_id() THEN 'unknown'
    ELSE pg_xact_status(x) END AS state, $1 AS is_lost
  FROM unnest(ARRAY[$0]) receipt,
    LATERAL (SELECT split_part(receipt, '.', 1)::xid8 AS x) xids) checked
WHERE state <> 'committed' OR is_lost)sql";

// A condition for whether a receipt comes from an earlier run of the server,
// and lies beyond the WAL that the current run has inherited. That WAL ends
// where the replay ended. Without a replay, the last checkpoint is at or after
// that point. Neon starts with the checkpoint position 0/0, which says nothing
// about the history.
constexpr char kIsBeyondHistory[] = R"sql(
split_part(receipt, '.', 4) <>
  encode(timestamptz_send(pg_postmaster_start_time()), 'hex')
AND nullif(replace(split_part(receipt, '.', 2), '-', '/'), '')::pg_lsn >= (
  SELECT coalesce(pg_last_wal_replay_lsn(), nullif(checkpoint_lsn, '0/0'))
  FROM pg_control_checkpoint()))sql";

absl::Status Lost(const PostgresOwnConnection& own, const std::string& how) {
  return absl::DataLossError(absl::StrCat(
      own.identity().name, ": the prepared branch is gone, and ", how));
}

}  // namespace

const char* ReceiptColumns(const PostgresOwnConnection& own) {
  return own.shows_history() ? kHistoryColumns : "pg_current_xact_id()";
}

std::string ReceiptIn(const QueryReply& reply, size_t first_column) {
  const auto field = [&](size_t i) { return reply.Value(first_column + i); };
  if (field(1).empty()) return field(0);
  return absl::StrCat(field(0), ".",
                      absl::StrReplaceAll(field(1), {{"/", "-"}}), ".",
                      field(2).substr(0, 8), ".", field(3), ".", field(4));
}

std::string ProbeHistorySql() {
  return TryEachSql(
      {"SELECT concat(pg_walfile_name(pg_current_wal_insert_lsn()), "
       "pg_last_wal_replay_lsn()) FROM pg_control_checkpoint()"});
}

absl::StatusOr<std::map<std::string, absl::Status>> FindUncommitted(
    PostgresOwnConnection* own, const std::vector<std::string>& receipts) {
  std::map<std::string, absl::Status> found;
  std::string list;
  for (const std::string& receipt : receipts) {
    const auto dots = std::count(receipt.begin(), receipt.end(), '.');
    if (dots == 0 || dots == 4) {
      absl::StrAppend(&list, list.empty() ? "" : ",", SqlLiteral(receipt));
    } else {
      found[receipt] =
          Lost(*own, absl::StrCat("its receipt ", Quoted(receipt),
                                  " is damaged or from a newer trivet"));
    }
  }
  if (list.empty()) return found;
  const bool checks_history = own->shows_history();
  // The query is rolled back, because the server may give it the xid of a lost
  // branch, which would then look committed.
  const QueryReply reply = own->WriteAndRollBack(absl::Substitute(
      kCheckReceipts, list, checks_history ? kIsBeyondHistory : "false"));
  if (!reply.status.ok()) return reply.status;
  for (const std::vector<std::string>& row : reply.rows) {
    if (row.size() != 4) continue;
    const bool is_lost = row[3] == "t";
    const absl::Status loss =
        Lost(*own, is_lost ? "was lost in a failover or restore"
                           : absl::StrCat("its xid ", row[1], " is ", row[2]));
    found[row[0]] = !is_lost && row[2] == "in progress"
                        ? absl::UnavailableError(loss.message())
                        : loss;
  }
  return found;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
