// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/postgres/postgres_log_store.h"

#include <libpq-fe.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_blocking_connection.h"
#include "src/adapters/postgres/postgres_placed_log.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/postgres_waits.h"
#include "src/internal/argument_checks.h"
#include "src/internal/status.h"
#include "src/store/log_table.h"
#include "src/store/remote_log.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
namespace {

// In these statements, $0 is the schema and $1 the log's name.
constexpr char kCreateLogTables[] = R"sql(
SELECT pg_advisory_xact_lock(hashtext('trivet_log'));
CREATE TABLE IF NOT EXISTS $0.trivet_log (
  name bytea PRIMARY KEY, epoch numeric(20) NOT NULL,
  first_index bigint NOT NULL, next_index bigint NOT NULL);
CREATE TABLE IF NOT EXISTS $0.trivet_log_batch (
  name bytea, first_index bigint, batch bytea NOT NULL,
  PRIMARY KEY (name, first_index));)sql";

constexpr char kCreateLog[] = R"sql(
INSERT INTO $0.trivet_log VALUES ($1, 0, 1, 1)
ON CONFLICT DO NOTHING RETURNING true)sql";

constexpr char kSwapLogEpoch[] = R"sql(
UPDATE $0.trivet_log SET epoch = $3 WHERE name = $1 AND epoch = $2
RETURNING true)sql";

// The UPDATE locks the log's head row until the commit, so a new owner's claim
// of the log waits for this append. If the append only read the epoch, it could
// commit after the new owner has scanned the log.
constexpr char kWriteLog[] = R"sql(
WITH head AS (
  UPDATE $0.trivet_log SET first_index = $5, next_index = $6
  WHERE name = $1 AND epoch = $2 AND next_index = $4 RETURNING name
), trimmed AS (
  DELETE FROM $0.trivet_log_batch WHERE name = (TABLE head)
    AND first_index >= $3 AND first_index < $5
), added AS (
  INSERT INTO $0.trivet_log_batch SELECT name, $4, $7 FROM head WHERE $6 > $4
) SELECT true, $8 FROM head)sql";

// Without a pooler, a write is a single prepared statement. enable_seqscan is
// off, because a plan that was made for a small table would otherwise stay
// until the next ANALYZE.
constexpr char kPlanWrites[] = R"sql(
SET default_transaction_isolation = 'read committed';
SET client_min_messages = warning;
SET lock_timeout = $0;
SET enable_seqscan = off;
PREPARE trivet_write (numeric, bigint, bigint, bigint, bigint, bytea) AS $1)sql";

constexpr char kReadLogHead[] = R"sql(
SELECT epoch, first_index, next_index FROM $0.trivet_log WHERE name = $1)sql";

// A binary cursor spares both sides the conversion of each batch to text.
constexpr char kReadLogBatches[] = R"sql(
DECLARE trivet_batches BINARY CURSOR FOR SELECT batch FROM $0.trivet_log_batch
WHERE name = $1 AND first_index >= $2 ORDER BY first_index LIMIT $3;
FETCH ALL trivet_batches)sql";

constexpr char kUndefinedTable[] = "42P01";

// Runs the statement that kPlanWrites has prepared. The batch travels as bytes,
// so the server neither parses nor decodes it.
QueryReply RunPlannedWrite(PostgresQuery* query, const LogHead& from,
                           const LogHead& to, const std::string& batch) {
  const std::string numbers[] = {
      absl::StrCat(from.epoch), absl::StrCat(from.first),
      absl::StrCat(from.next), absl::StrCat(to.first), absl::StrCat(to.next)};
  std::vector<const char*> values;
  for (const std::string& number : numbers) values.push_back(number.c_str());
  values.push_back(batch.data());
  const int sizes[] = {0, 0, 0, 0, 0, static_cast<int>(batch.size())};
  constexpr int kIsBinary[] = {0, 0, 0, 0, 0, 1};

  size_t written = 0;
  QueryReply reply = query->RunWith(
      [&](PGconn* connection) {
        return PQsendQueryPrepared(connection, "trivet_write",
                                   static_cast<int>(values.size()),
                                   values.data(), sizes, kIsBinary, 0);
      },
      [&](const PGresult* rows) {
        written = static_cast<size_t>(PQntuples(rows));
      });
  reply.rows.resize(written);
  return reply;
}

class PostgresLogTable final : public LogTable {
 public:
  static OpenedLogTable Open(const PostgresOptions& options,
                             const std::string& name, bool only_reads = false) {
    absl::Status valid = CheckSize("the log's name", name, 1, kLogNameSizeMax);
    if (!valid.ok()) return valid;
    auto target = PostgresTargetOf(options);
    if (!target.ok()) return target.status();
    if (only_reads) target->watch->AdmitFrozen();
    return std::make_unique<PostgresLogTable>(*std::move(target), name);
  }

  PostgresLogTable(PostgresTarget target, std::string name)
      : target_(std::move(target)), name_(std::move(name)) {}

  std::string name() const override { return name_; }

  absl::StatusOr<bool> Create() override {
    const bool has_tables =
        Query(Sql(kReadLogHead)).sqlstate != kUndefinedTable;
    return Change((has_tables ? "" : Sql(kCreateLogTables)) + Sql(kCreateLog));
  }

  absl::StatusOr<bool> SwapEpoch(Epoch from, Epoch to) override {
    return Change(Sql(kSwapLogEpoch, from, to));
  }

  absl::StatusOr<bool> Write(const LogHead& from, const LogHead& to,
                             const std::string& batch) override {
    return Change(
        [&] {
          return Sql(kWriteLog, from.epoch, from.first, from.next, to.first,
                     to.next, Bytea(batch), MakeDurableSql());
        },
        [&](PostgresQuery* query) {
          return RunPlannedWrite(query, from, to, batch);
        });
  }

  absl::StatusOr<LogHead> ReadHead() override {
    const QueryReply reply = Query(Sql(kReadLogHead));
    if (!reply.status.ok() && reply.sqlstate != kUndefinedTable)
      return reply.status;
    if (reply.rows.empty())
      return NoSuchLog(
          absl::StrCat("schema ", target_.schema, " of ", target_.name));
    return LogHead::Parse(reply.Value(0), reply.Value(1), reply.Value(2));
  }

  absl::StatusOr<std::vector<std::string>> ReadBatches(LogIndex from) override {
    QueryReply reply = Query(Sql(kReadLogBatches, from, kLogBatchesPerRead));
    if (!reply.status.ok()) return reply.status;
    std::vector<std::string> batches;
    for (std::vector<std::string>& row : reply.rows) {
      if (!row.empty()) batches.push_back(std::move(row[0]));
    }
    return batches;
  }

  absl::StatusOr<std::string> Place() override {
    const QueryReply reply = Query("SELECT " + target_.PlaceSql("trivet_log"));
    if (!reply.status.ok()) return reply.status;
    return reply.Value(0);
  }

 private:
  template <typename... Values>
  std::string Sql(const std::string& statement, const Values&... values) const {
    return absl::Substitute(statement, '"' + target_.schema + '"', Bytea(name_),
                            values...);
  }

  absl::StatusOr<bool> Change(const std::string& sql) {
    return Change([&] { return sql; }, nullptr);
  }

  // Prepares the write statement, except behind a pooler, which may run the
  // next statement in another session.
  QueryReply PlanWrites(PostgresQuery* query) {
    QueryReply reply = query->Run("SELECT pg_backend_pid()");
    is_planned_ =
        reply.Value(0) == absl::StrCat(PQbackendPID(connection_.handle()));
    if (is_planned_ != true) return reply;
    return query->Run(absl::Substitute(
        kPlanWrites, LockWaitMillis(target_.answer_timeout),
        Sql(kWriteLog, "$1", "$2", "$3", "$4", "$5", "$6", MakeDurableSql())));
  }

  // The whole transaction is sent as one message, so that a paused client never
  // holds the lock on the log's head. If `run_planned` is set, it replaces
  // `sql` on a connection that has prepared the write.
  absl::StatusOr<bool> Change(
      absl::FunctionRef<std::string()> sql,
      const std::function<QueryReply(PostgresQuery*)>& run_planned) {
    const absl::Duration timeout = target_.answer_timeout;
    const QueryReply reply = connection_.Run(
        /*is_durable=*/true, [&](PostgresQuery* query, bool check_standbys) {
          if (run_planned && !check_standbys) {
            QueryReply planned =
                is_planned_.has_value() ? QueryReply() : PlanWrites(query);
            if (!planned.status.ok()) return WithServer(std::move(planned));
            if (is_planned_ == true) return WithServer(run_planned(query));
          }
          return WithServer(query->Run(
              absl::StrCat(BeginDurableSql(timeout, IfFrozen::kReadOnly),
                           check_standbys ? CheckStandbysSql(timeout) : "", ";",
                           sql(), "; COMMIT")));
        });
    if (!reply.status.ok()) return reply.status;
    return !reply.rows.empty();
  }

  QueryReply Query(const std::string& sql) {
    return connection_.Run(
        /*is_durable=*/false, [&](PostgresQuery* query, bool) {
          return WithServer(
              query->Run(LimitLockWaitsSql(target_.answer_timeout) + sql));
        });
  }

  QueryReply WithServer(QueryReply reply) const {
    reply.status = WithContext(target_.name, reply.status);
    return reply;
  }

  const PostgresTarget target_;
  const std::string name_;
  // Whether this connection has prepared the write. It is empty until that was
  // tried.
  std::optional<bool> is_planned_;
  // A write whose reply was lost may have happened, so it must not run again.
  PostgresBlockingConnection connection_{
      [this] {
        is_planned_.reset();
        return target_.ConnectAndWait();
      },
      target_.answer_timeout, PostgresBlockingConnection::Retry::kNever};
};

}  // namespace

absl::StatusOr<std::unique_ptr<PlacedLog>> OpenPlacedPostgresLog(
    const PostgresOptions& options, const std::string& name, bool create) {
  return OpenPlacedLog(PostgresLogTable::Open(options, name), create);
}

}  // namespace internal

absl::StatusOr<std::unique_ptr<LogStore>> CreatePostgresLog(
    const PostgresOptions& options, const std::string& name) {
  return internal::CreateRemoteLog(
      internal::PostgresLogTable::Open(options, name));
}

absl::StatusOr<std::unique_ptr<LogStore>> OpenPostgresLog(
    const PostgresOptions& options, const std::string& name) {
  return internal::OpenRemoteLog(
      internal::PostgresLogTable::Open(options, name));
}

absl::Status ReadPostgresLog(const PostgresOptions& options,
                             const std::string& name, LogStore::Visitor visit) {
  return internal::ReadRemoteLog(
      internal::PostgresLogTable::Open(options, name, /*only_reads=*/true),
      visit);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
