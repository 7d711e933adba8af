// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/database/postgres_receipt.h"

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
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

// $0 to $3 are LSN, TIMELINE, RUN and TIME. Returns how the branch was lost.
//
// A run of the server inherits the WAL up to the end of its replay. Without a
// replay, the last checkpoint is at or after that point. If the server was
// started after the branch and has changed its timeline, its replay may belong
// to a restart after the promotion, and proves nothing.
constexpr char kCheckHistory[] = R"sql(
SELECT CASE
  WHEN run = $2 THEN ''
  WHEN coalesce(pg_last_wal_replay_lsn(), checkpoint_lsn) <= $0::pg_lsn
    THEN 'was lost in a fail-over or restore'
  WHEN promotions = 0 OR (promotions = 1 AND run < $3 COLLATE "C") THEN ''
  ELSE 'may have been lost in a fail-over; check whether its changes are there'
  END
FROM pg_control_checkpoint(), (SELECT
  encode(timestamptz_send(pg_postmaster_start_time()), 'hex') AS run,
  ('x' || left(pg_walfile_name(pg_current_wal_insert_lsn()), 8))::bit(32)::int
    - ('x' || $1)::bit(32)::int AS promotions) AS server)sql";

absl::Status Lost(const PostgresOwnConnection& own, const std::string& how) {
  return absl::DataLossError(absl::StrCat(
      own.identity().name, ": the prepared branch is gone, and ", how));
}

absl::Status CheckHistory(PostgresOwnConnection* own,
                          const std::vector<std::string>& fields) {
  if (fields.size() == 1) return absl::OkStatus();
  const QueryReply reply = own->Read(absl::Substitute(
      kCheckHistory, SqlLiteral(absl::StrReplaceAll(fields[1], {{"-", "/"}})),
      SqlLiteral(fields[2]), SqlLiteral(fields[3]), SqlLiteral(fields[4])));
  return reply.Value(0).empty() ? reply.status : Lost(*own, reply.Value(0));
}

}  // namespace

const char* ReceiptColumns(const PostgresIdentity& database) {
  return database.shows_history ? kHistoryColumns : "pg_current_xact_id()";
}

std::string ReceiptIn(const QueryReply& reply, size_t first_column) {
  const auto field = [&](size_t i) { return reply.Value(first_column + i); };
  if (field(1).empty()) return field(0);
  return absl::StrCat(field(0), ".",
                      absl::StrReplaceAll(field(1), {{"/", "-"}}), ".",
                      field(2).substr(0, 8), ".", field(3), ".", field(4));
}

std::string ProbeHistorySql() {
  return "SELECT pg_walfile_name(pg_current_wal_insert_lsn()), "
         "pg_last_wal_replay_lsn() FROM pg_control_checkpoint()";
}

absl::Status CheckCommitted(PostgresOwnConnection* own,
                            const std::string& receipt) {
  const std::vector<std::string> fields = absl::StrSplit(receipt, '.');
  if (fields.size() != 1 && fields.size() != 5) {
    return Lost(*own, absl::StrCat("its receipt ", Quoted(receipt),
                                   " is damaged or from a newer trivet"));
  }
  const QueryReply reply =
      own->Read("SELECT pg_xact_status(" + SqlLiteral(fields[0]) + ")");
  const std::string state =
      reply.sqlstate == "22023" ? "unknown" : reply.Value(0);
  // NULL means that the xid is too old to tell.
  if (!state.empty() && state != "committed")
    return Lost(*own, absl::StrCat("its xid ", fields[0], " is ", state));
  return reply.status.ok() ? CheckHistory(own, fields) : reply.status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
