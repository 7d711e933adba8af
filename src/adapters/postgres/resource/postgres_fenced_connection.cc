// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_fenced_connection.h"

#include <libpq-fe.h>

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_waits.h"
#include "src/adapters/postgres/resource/postgres_markers.h"
#include "src/adapters/postgres/resource/postgres_session.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/io/poll_loop.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "src/txn/audit/markers.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// client_min_messages is set so that the warning of a cancelled wait for a
// standby reaches the client.
constexpr char kSessionSettings[] = R"sql(
SET default_transaction_isolation = 'read committed';
SET client_min_messages = warning;
SELECT pg_backend_pid(), current_setting('max_prepared_transactions'))sql";

// Returns whether the tables exist, and the isolation level that
// kSessionSettings has overridden.
constexpr char kDescribeDatabase[] = R"sql(
SET LOCAL default_transaction_isolation TO DEFAULT;
SELECT to_regclass('$0.trivet_participant') IS NOT NULL
    AND to_regclass('$0.trivet_request') IS NOT NULL,
  current_setting('default_transaction_isolation'))sql";

// Two sessions that run CREATE TABLE IF NOT EXISTS at once can fail.
constexpr char kLockCreation[] =
    "SELECT pg_advisory_xact_lock(hashtext('trivet_request')); ";

constexpr char kCreateResourceTables[] = R"sql(
CREATE TABLE IF NOT EXISTS $0.trivet_participant (
  name text PRIMARY KEY, id text NOT NULL, epoch integer NOT NULL);
CREATE TABLE IF NOT EXISTS $0.trivet_request (
  participant text, key bytea, work bytea NOT NULL, result bytea NOT NULL,
  committed timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (participant, key));
CREATE INDEX IF NOT EXISTS trivet_request_by_age
  ON $0.trivet_request (participant, committed))sql";

// This takes no lock on the other tables, where it would wait for the prepared
// branches of a running participant.
constexpr char kCreateRefusalTable[] =
    "CREATE TABLE IF NOT EXISTS $0.trivet_refusal (participant text, key "
    "bytea, work bytea NOT NULL, code integer NOT NULL, reason bytea NOT NULL, "
    "refused timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (participant, "
    "key)); CREATE INDEX IF NOT EXISTS trivet_refusal_by_age ON "
    "$0.trivet_refusal (participant, refused); ";

// Whether this role may use trivet_refusal, or NULL if the table is missing.
// The second column is the role.
constexpr char kMayUseRefusalTable[] = R"sql(
SELECT bool_and(has_table_privilege(to_regclass('$0.trivet_refusal'), action)),
  quote_ident(current_user)
FROM unnest(ARRAY['SELECT', 'INSERT', 'DELETE']) AS action)sql";

constexpr char kGrantRefusalTable[] =
    "GRANT SELECT, INSERT, DELETE ON $0.trivet_refusal TO $2;";

// Whether there are participants, and all of their names start with $1.
constexpr char kAllNamesStartWith[] =
    "SELECT bool_and(starts_with(name, $1)) FROM $0.trivet_participant";

// Whether this role may use the marker tables. The result is NULL if a table is
// missing.
constexpr char kMayUseMarkerTables[] = R"sql(
SELECT CASE WHEN count(oid) = count(*) THEN bool_and(has_table_privilege(oid, action)) END
FROM (VALUES ('marker', 'DELETE'), ('tally', 'UPDATE'), ('term', 'UPDATE')) AS needed (name, own),
  to_regclass('$0.trivet_' || name) AS oid,
  unnest(ARRAY['SELECT', 'INSERT', own]) AS action)sql";

constexpr char kCreateMarkerTables[] = R"sql(
CREATE TABLE IF NOT EXISTS $0.trivet_marker (
  participant text, coordinator text, epoch bigint, sequence bigint,
  committed timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (participant, coordinator, epoch, sequence));
CREATE TABLE IF NOT EXISTS $0.trivet_tally (
  participant text, coordinator text,
  horizon_epoch bigint NOT NULL, horizon_sequence bigint NOT NULL, commits bigint,
  origin_epoch bigint NOT NULL, origin_sequence bigint NOT NULL,
  finding bytea NOT NULL, PRIMARY KEY (participant, coordinator));
CREATE TABLE IF NOT EXISTS $0.trivet_term (
  participant text PRIMARY KEY, epoch integer NOT NULL, clock bigint))sql";

constexpr char kInsufficientPrivilege[] = "42501";
constexpr char kNoSuchPlan[] = "26000";

constexpr char kLockEpoch[] =
    "SELECT epoch FROM $0.trivet_participant WHERE name = $1 FOR UPDATE";

constexpr char kReadIdentity[] =
    "SELECT id, epoch, $2 FROM $0.trivet_participant WHERE name = $1";

constexpr char kAddParticipant[] =
    "INSERT INTO $0.trivet_participant VALUES ($1, '$2', 0) ON CONFLICT DO "
    "NOTHING; ";

constexpr char kRaiseEpoch[] = R"sql(
UPDATE $0.trivet_participant SET epoch = $2 WHERE name = $1 AND epoch < $2
RETURNING id)sql";

// The schema is part of the lock's key, because a service in another schema may
// have a participant of the same name.
constexpr char kTakeEpochLock[] =
    "SELECT pg_advisory_lock_shared(hashtext('$0' || $1) & 2147483647, $2); ";

// The last part of a query for the participant's sessions.
constexpr char kOfSessions[] = R"sql(
FROM pg_locks
WHERE locktype = 'advisory' AND objsubid = 2 AND pid <> pg_backend_pid()
  AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
  AND classid = (hashtext('$0' || $1) & 2147483647)::oid AND $2)sql";

// pg_blocking_pids reports a prepared transaction as 0. $2 is the start of the
// participant's gids, and $3 the milliseconds for which a call waits for a
// lock.
constexpr char kFindDeadlocked[] = R"sql(
SELECT pid, relname FROM pg_locks JOIN pg_class c ON c.oid = relation
WHERE mode IN ('AccessExclusiveLock', 'ExclusiveLock', 'ShareRowExclusiveLock', 'ShareLock')
  AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
  AND relnamespace = '$0'::regnamespace AND starts_with(relname, 'trivet_')
  AND 0 = ANY (pg_blocking_pids(pid))
  AND EXISTS (SELECT FROM pg_prepared_xacts x
    WHERE x.database = current_database() AND starts_with(gid, $2)
      AND prepared < now() - $3 * interval '1 ms')
LIMIT 1)sql";

std::string SettingsSql() {
  return absl::StrCat("SELECT ", MakeDurableSql(/*for_session=*/true), ";",
                      kSessionSettings);
}

}  // namespace

absl::Status PostgresFencedConnection::SetUp() {
  const QueryReply found =
      connection_.Run(/*is_durable=*/false, [this](PostgresQuery*, bool) {
        return Continue(Sql(kDescribeDatabase, ""));
      });
  if (!found.status.ok()) return found.status;
  // Neither level is safe for every function: READ COMMITTED can lose updates,
  // and REPEATABLE READ misses the rows that a lock's last holder has added.
  if (found.Value(1) == "repeatable read") {
    return absl::FailedPreconditionError(
        server_->target.name +
        ": default_transaction_isolation is 'repeatable read', which "
        "PostgresResource does not support; set it to 'serializable' or 'read "
        "committed' for this user, with ALTER ROLE");
  }
  server_->is_serializable = found.Value(1) == "serializable";
  if (found.Value(0) != "t") {
    // The marker tables are created now too, so that `trivet txn accept` can
    // audit a new database at once.
    const QueryReply created =
        Continue(kLockCreation + Sql(kCreateResourceTables, "") + ";" +
                 Sql(kCreateMarkerTables, ""));
    if (!created.status.ok()) return created.status;
  }
  absl::Status status = CreateRefusalTable();
  if (status.ok() || handle() == nullptr) return status;
  // A ResourceDatabase passes no request keys, so it does not need the table.
  // If a participant uses this resource after all, Fence reports the error.
  const QueryReply only_databases =
      Continue(Sql(kAllNamesStartWith, ParticipantOf("")));
  return only_databases.Value(0) == "t" ? absl::OkStatus() : status;
}

absl::Status PostgresFencedConnection::CreateRefusalTable() {
  const std::string may_use = Sql(kMayUseRefusalTable, "");
  QueryReply reply = Continue(may_use);
  const std::string role = reply.Value(1);
  const bool is_missing = reply.status.ok() && reply.Value(0).empty();
  const std::string create = is_missing ? Sql(kCreateRefusalTable, "") : "";
  if (is_missing) reply = Continue(kLockCreation + create + may_use);
  if (!reply.status.ok() && reply.sqlstate != kInsufficientPrivilege)
    return absl::UnavailableError(reply.status.message());
  if (reply.status.ok() && reply.Value(0) == "t") {
    server_->has_refusal_table = true;
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      server_->target.name, ": the role ", role, " may not ",
      is_missing ? "create" : "use",
      " trivet_refusal, in which PostgresResource stores refusals; as an "
      "administrator, run: ",
      create, Sql(kGrantRefusalTable, "", role)));
}

absl::StatusOr<Resource::Identity> PostgresFencedConnection::Identify(
    const std::string& participant) {
  bool has_connected = false;
  const QueryReply reply =
      connection_.Run(/*is_durable=*/false, [&](PostgresQuery*, bool) {
        has_connected = true;
        return Continue(LimitLockWaitsSql(server_->target.answer_timeout) +
                        Sql(kAddParticipant, participant, UniqueId()) +
                        "SELECT *, (" + Sql(kMayUseMarkerTables, "") +
                        ") FROM (" + IdentitySql(participant) + ") AS own");
      });
  if (!has_connected) return reply.status;
  Resource::Identity identity = {reply.Value(0), 0, reply.Value(2)};
  // A role without privileges on the marker tables reports that it has no
  // markers. Otherwise the participant would blame a wrapper of this resource
  // for their absence.
  if (reply.Value(3) == "t") ResourceAccess::AnnounceMarkers(&identity);
  if (reply.status.ok() && absl::SimpleAtoi(reply.Value(1), &identity.epoch))
    return identity;
  // The error becomes kUnavailable, because the code for a missing table would
  // mean "this resource has no identity" to the caller.
  return BreakDeadlock(participant,
                       absl::UnavailableError(reply.status.message()));
}

absl::Status PostgresFencedConnection::CreateMarkerTables() {
  QueryReply reply = Continue(Sql(kMayUseMarkerTables, ""));
  if (reply.status.ok() && reply.Value(0).empty()) {
    reply = Continue(kLockCreation + Sql(kCreateMarkerTables, "") + ";" +
                     Sql(kMayUseMarkerTables, ""));
  }
  if (!reply.status.ok() && reply.sqlstate != kInsufficientPrivilege)
    return absl::UnavailableError(reply.status.message());
  const bool may_use = reply.status.ok() && reply.Value(0) == "t";
  const std::string warning =
      may_use ? ""
              : server_->target.name +
                    ": lost commits go unnoticed, because this role may not "
                    "create or use trivet_marker, trivet_tally and "
                    "trivet_term; run the statements under \"Tables\" in "
                    "the PostgreSQL guide, and restart the participant";
  server_->Warn(PostgresServerState::kNoMarkers, warning);
  return may_use ? absl::OkStatus() : absl::UnimplementedError(warning);
}

absl::Status PostgresFencedConnection::RaiseEpoch(
    const std::string& participant, Epoch epoch,
    const std::vector<TxnId>* waivers) {
  const QueryReply stored =
      Continue(BeginOwnSql() + Sql(kLockEpoch, participant));
  absl::Status status = stored.status;
  Epoch previous = 0;
  if (status.ok() &&
      (!absl::SimpleAtoi(stored.Value(0), &previous) || previous >= epoch))
    return Deposed();
  if (status.ok() && waivers != nullptr) {
    status = ContinueWith([&](SqlSession& sql) {
      const SqlDialect dialect =
          PostgresDialect(server_->target.schema, participant);
      return SqlMarkers(&sql, &dialect, participant)
          .BeginTerm(previous, epoch, *waivers);
    });
    if (absl::IsDataLoss(status)) return status;
  }
  if (status.ok())
    status = Continue(Sql(kRaiseEpoch, participant, epoch) + "; COMMIT").status;
  if (status.ok())
    status = EndSessions(participant, absl::StrCat("objid < ", epoch));
  return status.ok() ? status : absl::UnavailableError(status.message());
}

absl::StatusOr<PostgresTerm> PostgresFencedConnection::Fence(
    const std::string& participant, Epoch epoch,
    const std::vector<TxnId>* waivers) {
  // The epoch is one of the two 32-bit keys of an advisory lock.
  if (epoch > INT32_MAX) {
    return absl::InvalidArgumentError(
        absl::StrCat("the epoch is ", epoch, ", and PostgresResource allows ",
                     INT32_MAX, "; use a log that counts its epochs from 1"));
  }
  absl::StatusOr<Resource::Identity> identity = Identify(participant);
  if (!identity.ok()) return identity.status();
  // The table is checked again, because the data may have been restored from a
  // dump without it.
  absl::Status status = CreateRefusalTable();
  if (status.ok() && waivers != nullptr) status = CreateMarkerTables();
  if (status.ok()) status = RaiseEpoch(participant, epoch, waivers);
  if (!status.ok()) return BreakDeadlock(participant, status);
  identity->epoch = epoch;
  return PostgresTerm{participant, *std::move(identity), /*is_database=*/false,
                      /*has_markers=*/waivers != nullptr};
}

absl::StatusOr<PostgresTerm> PostgresFencedConnection::JoinDatabases(
    const std::string& database) {
  const std::string participant = ParticipantOf(database);
  absl::StatusOr<Resource::Identity> identity = Identify(participant);
  if (!identity.ok()) return identity.status();
  const QueryReply raised =
      Continue(LimitLockWaitsSql(server_->target.answer_timeout) +
               Sql(kRaiseEpoch, participant, kDatabaseEpoch));
  if (!raised.status.ok()) return raised.status;
  identity->epoch = kDatabaseEpoch;
  return PostgresTerm{participant, *std::move(identity), /*is_database=*/true};
}

QueryReply PostgresFencedConnection::Begin(
    const PostgresTerm& term, const std::string& sql,
    const std::vector<const PostgresPlan*>& plans) {
  QueryReply reply;
  if (term.identity.epoch == 0 || term.has_ended) {
    reply.status = term.has_ended ? Deposed() : NotFenced();
    return reply;
  }
  if (term_.identity.epoch != term.identity.epoch ||
      term_.participant != term.participant) {
    term_ = {};
    connection_.Close();
  }
  reply = connection_.Run(/*is_durable=*/false, [&](PostgresQuery*, bool) {
    QueryReply failed;
    if (term_.identity.epoch == 0) failed.status = Join(term);
    if (failed.status.ok()) failed.status = EndAbandoned();
    if (failed.status.ok()) failed = Plan(plans);
    return failed.status.ok() ? Continue(sql) : failed;
  });
  // A failure to connect becomes kUnavailable, because the caller could mistake
  // its original code for a final result.
  if (handle() == nullptr && !absl::IsAborted(reply.status))
    reply.status = absl::UnavailableError(reply.status.message());
  return reply;
}

std::string PostgresFencedConnection::BeginOwnSql() const {
  const absl::Duration timeout = server_->target.answer_timeout;
  return absl::StrCat("BEGIN; SET LOCAL idle_in_transaction_session_timeout = ",
                      LockWaitMillis(timeout), "; ",
                      LimitLockWaitsSql(timeout));
}

QueryReply PostgresFencedConnection::Plan(
    const std::vector<const PostgresPlan*>& plans) {
  // The plans are discarded regularly, because a plan that was made for a small
  // table would otherwise stay until the next ANALYZE.
  constexpr int kCallsPerPlanning = 500;
  if (plans.empty() || !server_->keeps_plans) return {};
  std::string sql;
  for (const PostgresPlan* const plan : plans) {
    if (!plans_.insert(plan).second) continue;
    absl::StrAppend(
        &sql, "PREPARE ", plan->name, "(", plan->types, ") AS ",
        Sql(plan->text, term_.participant, "$1", "$2", "$3", "$4", "$5", "$6"),
        ";");
  }
  if (++calls_with_plans_ == kCallsPerPlanning) {
    calls_with_plans_ = 0;
    sql += "DISCARD PLANS";
  }
  if (sql.empty()) return {};
  QueryReply reply =
      Continue(LimitLockWaitsSql(server_->target.answer_timeout) + sql);
  // After an error, it is unknown which of the plans the session has.
  if (!reply.status.ok()) Abandon();
  return reply;
}

QueryReply PostgresFencedConnection::Continue(const std::string& sql) {
  QueryReply reply =
      PostgresQuery(handle(), server_->target.answer_timeout).Run(sql);
  reply.status = WithContext(server_->target.name, reply.status);
  // The server has become read-only. The connection is dropped, because the
  // host name may now lead to a new primary.
  if (reply.sqlstate == "25006") reply.lost = true;
  if (reply.sqlstate == kNoSuchPlan) server_->keeps_plans = false;
  if (reply.lost) Abandon();
  return reply;
}

absl::Status PostgresFencedConnection::ContinueWith(
    absl::FunctionRef<absl::Status(SqlSession&)> use) {
  PostgresSession sql(handle(), server_->target.answer_timeout);
  absl::Status status = use(sql);
  if (sql.status().ok()) return status;
  if (PQstatus(handle()) != CONNECTION_OK) Abandon();
  return WithContext(server_->target.name,
                     absl::UnavailableError(sql.status().message()));
}

absl::StatusOr<bool> PostgresFencedConnection::HasSession(
    const std::string& participant) {
  const QueryReply reply =
      Continue("SELECT pid" + Sql(kOfSessions, participant, "true"));
  if (!reply.status.ok()) return reply.status;
  return !reply.rows.empty();
}

absl::Status PostgresFencedConnection::BreakDeadlock(
    const std::string& participant, const absl::Status& error) {
  End();
  if (handle() == nullptr || !absl::IsUnavailable(error)) return error;
  const PostgresTarget& target = server_->target;
  const QueryReply waiter =
      Continue(Sql(kFindDeadlocked, participant,
                   SqlLiteral(BranchName::Prefix(target.schema, participant)),
                   LockWaitMillis(target.answer_timeout)));
  if (!waiter.status.ok() || waiter.rows.empty()) return error;
  const std::string cancel =
      absl::StrCat("SELECT pg_cancel_backend(", waiter.Value(0), ")");
  return absl::UnavailableError(absl::StrCat(
      error.message(), "; process ", waiter.Value(0), " locks ",
      waiter.Value(1),
      " while it waits behind a prepared branch, and keeps trivet from "
      "finishing that "
      "branch; ",
      Continue(cancel).status.ok() ? "its statement has been cancelled"
                                   : "as its user, run " + cancel));
}

void PostgresFencedConnection::End() {
  if (handle() == nullptr) return;
  PostgresQuery(handle(), server_->target.answer_timeout).Rollback();
  if (PQtransactionStatus(handle()) != PQTRANS_IDLE) Abandon();
}

void PostgresFencedConnection::ResetSettings() {
  if (handle() != nullptr &&
      !Continue("RESET ALL; " + SettingsSql()).status.ok())
    Abandon();
}

void PostgresFencedConnection::Abandon() {
  connection_.Close();
  if (std::exchange(term_.identity.epoch, 0) == 0) return;
  const MutexLock lock(&server_->mu);
  server_->abandoned.insert(pid_);
}

std::string PostgresFencedConnection::IdentitySql(
    const std::string& participant) const {
  return Sql(kReadIdentity, participant,
             server_->target.PlaceSql("trivet_participant"));
}

absl::StatusOr<PostgresTarget::Connection> PostgresFencedConnection::Connect() {
  const PostgresTarget& target = server_->target;
  auto connection = target.ConnectAndWait();
  if (!connection.ok()) return Unmarked(connection.status());
  pid_ = PQbackendPID(connection->get());
  const QueryReply reply =
      PostgresQuery(connection->get(), target.answer_timeout)
          .Run(SettingsSql());
  if (!reply.status.ok()) return WithContext(target.name, reply.status);
  if (reply.Value(0) != absl::StrCat(pid_)) {
    return absl::FailedPreconditionError(
        target.name +
        " is a pooler, or a proxy that hides the session's process id; "
        "PostgresResource needs a direct connection, and cannot run on a "
        "service that offers none");
  }
  if (reply.Value(1) != "0") return connection;
  return absl::FailedPreconditionError(
      target.name +
      ": max_prepared_transactions is 0; raise it and restart the server");
}

absl::Status PostgresFencedConnection::Join(const PostgresTerm& term) {
  const Epoch epoch = term.identity.epoch;
  const QueryReply stored =
      Continue(Sql(kTakeEpochLock, term.participant, epoch) +
               IdentitySql(term.participant));
  if (!stored.status.ok()) return stored.status;
  // The stored id and place are compared too, because the address may now lead
  // to another database, or to a copy.
  if (stored.Value(0) != term.identity.id ||
      stored.Value(2) != term.identity.place ||
      stored.Value(1) != absl::StrCat(epoch)) {
    connection_.Close();
    return Deposed();
  }
  term_ = term;
  plans_.clear();
  return absl::OkStatus();
}

absl::Status PostgresFencedConnection::EndAbandoned() {
  std::set<int> pids;
  {
    const MutexLock lock(&server_->mu);
    pids = server_->abandoned;
  }
  if (pids.empty()) return absl::OkStatus();
  absl::Status status = EndSessions(
      term_.participant, "pid IN (" + absl::StrJoin(pids, ", ") + ")");
  if (!status.ok()) return status;
  const MutexLock lock(&server_->mu);
  for (const int pid : pids) server_->abandoned.erase(pid);
  return status;
}

// Returns once the participant's sessions that match `which` are gone.
absl::Status PostgresFencedConnection::EndSessions(
    const std::string& participant, const std::string& which) {
  const MonotonicTime end = PollLoop::Now() + server_->target.answer_timeout;
  do {
    const QueryReply reply =
        Continue("SELECT pg_terminate_backend(pid), pg_sleep(0.005)" +
                 Sql(kOfSessions, participant, which));
    if (!reply.status.ok() || reply.rows.empty())
      return WithContext("ending an earlier session", reply.status);
  } while (PollLoop::Now() < end);
  return absl::UnavailableError(
      server_->target.name +
      ": an earlier session of the participant does not end");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
