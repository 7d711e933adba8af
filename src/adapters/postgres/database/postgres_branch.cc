// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/database/postgres_branch.h"

#include <libpq-fe.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/database/postgres_branch_limits.h"
#include "src/adapters/postgres/database/postgres_own_connection.h"
#include "src/adapters/postgres/database/postgres_receipt.h"
#include "src/adapters/postgres/database/postgres_result_watch.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_waits.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/sql_state.h"
#include "src/internal/status.h"
#include "src/parts/databases/retry_cause.h"
#include "src/parts/databases/statement_watch.h"
#include "src/txn/outcome.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Two columns that show whether a commit waits for standbys, and whether the
// client would hear of a cancelled wait. That warning is suppressed if
// client_min_messages is "error".
constexpr char kStandbysAndMessages[] =
    "current_setting('synchronous_standby_names'), "
    "current_setting('client_min_messages')";

// After a savepoint, this expression fails if the transaction is read-only.
constexpr char kCheckWritable[] =
    "set_config('transaction_read_only', 'off', true)";

// Asks whether COMMIT PREPARED will wait for the standbys and report a
// cancelled wait. That depends on the session's settings, which SET LOCAL hides
// until the branch is prepared. So this query follows PREPARE.
constexpr char kSessionAwaitsStandbys[] =
    "; SELECT current_setting('synchronous_commit') NOT IN ('off', 'local') "
    "AND current_setting('client_min_messages') <> 'error'";

// Behind a pooler, this opens an empty transaction after PREPARE, to keep the
// server connection until the decision. Otherwise clients that wait for this
// branch's rows could fill the pool, and the branch could not be finished.
constexpr char kKeepServer[] =
    "; BEGIN; SET LOCAL idle_in_transaction_session_timeout = 60000";

absl::Status EndedEarly() {
  return absl::AbortedError(
      "the branch's transaction was ended before Commit, and may have "
      "committed alone, or its settings were reset; do not run COMMIT, "
      "ROLLBACK or RESET ALL in it, or roll back to a savepoint from before "
      "Adopt");
}

constexpr char kEndedByReset[] =
    "the branch was rolled back, because PQreset has replaced its session";

constexpr char kServerStart[] =
    "extract(epoch FROM pg_postmaster_start_time())::text";
constexpr char kDivisionByZero[] = "22012";
constexpr char kNoTransaction[] = "25P01";
constexpr char kIdleTooLong[] = "25P03";

RetryCause ConflictOfSqlState(const std::string& sqlstate) {
  if (sqlstate == "40001") return RetryCause::kSerializationFailure;
  if (sqlstate == "40P01") return RetryCause::kDeadlock;
  return sqlstate == "55P03" ? RetryCause::kLockTimeout : RetryCause::kNone;
}

absl::Status StatementError(const QueryReply& reply) {
  if (reply.sqlstate.empty()) return reply.status;
  RetryCause cause = ConflictOfSqlState(reply.sqlstate);
  // Class 53 means insufficient resources, and class 57 an operator's
  // intervention.
  if (absl::StartsWith(reply.sqlstate, "53") ||
      absl::StartsWith(reply.sqlstate, "57"))
    cause = RetryCause::kUnavailable;
  return WithRetryCause(
      absl::AbortedError(
          WithSqlState(std::string(reply.status.message()), reply.sqlstate)),
      cause);
}

std::string SetMarkSql(const std::string& mark) {
  return absl::StrCat("SET LOCAL trivet.mark = '", mark, "'");
}

// Begin sets trivet.mark to a random value for one transaction only. If the
// value has changed by the commit, a statement of the caller has ended the
// transaction and begun another.
class PostgresBranch final : public DatabaseBranch {
 public:
  PostgresBranch(PGconn* connection, const PostgresBranchSettings& settings,
                 std::string mark, bool adopted, bool is_pooled)
      : settings_(settings),
        database_(settings.own->identity()),
        timeout_(settings.own->target().answer_timeout),
        instance_(settings.own->view().instance),
        mark_(std::move(mark)),
        adopted_(adopted),
        is_pooled_(is_pooled),
        has_begun_(adopted),
        limit_waits_(ShortenLockWaitsSql(timeout_)),
        query_(connection, timeout_),
        watch_(connection, [this] { OnReset(); }) {}
  ~PostgresBranch() override { query_.Rollback(); }

  void StartBegin() {
    guess_ = settings_.limits->Guess(query_.connection());
    query_.Send("BEGIN; " + PostgresBranchLimits::Sql(guess_) +
                SetMarkSql(mark_));
  }

  absl::Status AwaitBegin() override {
    if (std::exchange(has_begun_, true)) return absl::OkStatus();
    std::vector<std::string> shown;
    const QueryReply reply = query_.AwaitWith([&](const PGresult* result) {
      if (const char* const value = PQgetvalue(result, 0, 0))
        shown.emplace_back(value);
    });
    if (!reply.status.ok()) return WithContext(database_.name, reply.status);
    const std::string sql =
        settings_.limits->Correct(query_.connection(), guess_, shown);
    return sql.empty() ? absl::OkStatus() : query_.Run(sql).status;
  }

  absl::Status InspectAfterFunction() override {
    const bool has_committed = watch_.HasSeenCommit();
    if (was_reset_ || watch_.has_seen_stale_plan()) query_.HangUp();
    if (has_committed) return CommittedByFunction();
    if (was_reset_) return absl::UnavailableError(kEndedByReset);
    if (!watch_.has_seen_stale_plan()) return absl::OkStatus();
    return absl::UnavailableError(
        "the connection was closed, because a migration has changed the "
        "columns of one of its prepared statements; behind a pooler that keeps "
        "prepared statements, renew the pooler's connections too");
  }

  // The server would reject the commit of a failed transaction too, but without
  // telling whether a retry may succeed.
  absl::Status CheckStatements() override {
    if (was_reset_) {
      return WithRetryCause(absl::AbortedError(kEndedByReset),
                            RetryCause::kUnavailable);
    }
    const PGconn* const connection = query_.connection();
    const PGTransactionStatusType state = PQtransactionStatus(connection);
    // If libpq itself has rejected the caller's last call, the server knows of
    // no error, and only this message remains.
    if (state == PQTRANS_INTRANS && *PQerrorMessage(connection) != '\0')
      PostgresDatabase::StatusOfStatement(connection, nullptr).IgnoreError();
    if (state != PQTRANS_INERROR) return rejected_calls_.FirstError();
    const absl::Status& error = watch_.error();
    return absl::IsAborted(error)
               ? WithRetryCause(error, ConflictOfSqlState(watch_.sqlstate()))
               : error;
  }

  // Only the role that prepares a branch may finish it, and SET LOCAL ROLE ends
  // with PREPARE. So the query divides by zero, and thus prevents the PREPARE,
  // if the current role is not that of trivet's own connection.
  void StartPrepare(const TxnId& id) override {
    id_ = id;
    SendChecked(
        absl::StrCat("SELECT ", kStandbysAndMessages,
                     ", current_setting('trivet.mark', true), ",
                     MakeDurableSql(), ", 1 / (current_user = ",
                     SqlLiteral(database_.user), ")::int, ", IsOwnServerSql(),
                     ", ", limit_waits_, ", ", ReceiptColumns(*settings_.own)),
        absl::StrCat(
            "; PREPARE TRANSACTION ",
            SqlLiteral(GidPrefix(database_) + id.ToString()),
            settings_.own->has_standbys() ? kSessionAwaitsStandbys : "",
            is_pooled_ ? kKeepServer : ""));
  }

  absl::StatusOr<std::string> AwaitPrepare() override {
    const QueryReply reply = AwaitChecked();
    const bool has_asked_session = reply.rows.size() == 2;
    if (reply.sqlstate == kDivisionByZero && reply.rows.empty()) {
      return NeverPrepared(absl::AbortedError(absl::StrCat(
          "the current role is not ", Quoted(database_.user),
          ", so trivet could not finish the branch; run RESET ROLE before "
          "Commit")));
    }
    if (reply.lost) return ErrorOf(reply);
    if (reply.tag != "PREPARE TRANSACTION" && reply.tag != "BEGIN" &&
        reply.tag != "SET" && !has_asked_session) {
      const bool has_ended =
          reply.sqlstate.empty() || reply.sqlstate == kNoTransaction;
      return NeverPrepared(has_ended ? EndedEarly() : ErrorOf(reply));
    }
    absl::Status status = reply.Value(2) == mark_ ? reply.status : EndedEarly();
    if (status.ok() && reply.Value(5) != "1") status = OnOtherServer();
    if (status.ok() && MayMissCancel(reply))
      status = settings_.own->AwaitStandbys();
    if (!status.ok()) {
      // If this rollback fails, recovery aborts the branch.
      StartFinish(Decision::kAbort);
      AwaitFinish().IgnoreError();
      return status;
    }
    settings_.own->NoteStandbys(reply.Value(0));
    const bool awaits_standbys = has_asked_session && reply.rows[1][0] == "t";
    ignores_standbys_ =
        MayMissCancel(reply) || (!reply.Value(0).empty() && !awaits_standbys);
    return ReceiptIn(reply, 7);
  }

  void StartFinish(Decision decision) override {
    const std::string sql = FinishSql(database_, id_, decision);
    is_pooled_ ? query_.SendAfterCommit(sql) : query_.Send(sql);
  }

  // If the session's settings let COMMIT PREPARED skip the standbys, this
  // returns an error, because no setting can be changed for that statement
  // alone. The caller then uses PostgresDatabase::Finish, which waits for the
  // standbys.
  absl::Status AwaitFinish() override {
    absl::Status status =
        (is_pooled_ ? query_.AwaitAfterCommit() : query_.Await()).status;
    if (ignores_standbys_)
      status.Update(absl::UnavailableError("not replicated"));
    return status;
  }

  absl::Status CommitWithDecision(const TxnId& id,
                                  const std::string& parts) override {
    const std::string key = SqlLiteral(id.ToString());
    const std::string checks = CommitChecksSql();
    SendChecked(
        checks,
        DecideSql(
            absl::StrCat("CASE WHEN current_setting('trivet.mark', true) = '",
                         mark_, "' THEN ", key, " END"),
            parts));
    QueryReply reply = AwaitChecked();
    if (reply.sqlstate == "25001" && reply.rows.empty()) {
      // The transaction is read-only. If it has written nothing, the decision
      // can be committed in a separate transaction.
      if (absl::Status clean = CheckNothingWritten(); !clean.ok()) return clean;
      if (absl::Status open = CheckNotFrozen(); !open.ok()) return open;
      reply =
          query_.Run("COMMIT; " + BeginDurableSql(timeout_, IfFrozen::kWrite) +
                     checks + DecideSql(key, parts));
    }
    // If CheckReplicated returns kUnavailable, the caller settles the
    // decision's row, and that write waits for the standbys.
    if (reply.tag == "COMMIT" && !reply.rows.empty())
      return CheckReplicated(reply);
    if (reply.sqlstate == kDivisionByZero &&
        !absl::StartsWith(reply.tag, "INSERT"))
      return OnOtherServer();
    const bool insert_failed =
        !absl::StartsWith(reply.tag, "INSERT") && !reply.lost;
    // Either no transaction is open, or the key is NULL because trivet.mark has
    // changed.
    if (insert_failed &&
        (reply.sqlstate == kNoTransaction || reply.sqlstate == "23502"))
      return EndedEarly();
    if (insert_failed && reply.sqlstate == "23505") {  // A duplicate key.
      return WithRetryCause(
          absl::AbortedError(
              "the commit took so long that recovery aborted it"),
          RetryCause::kUnavailable);
    }
    return ErrorOf(reply);
  }

  absl::Status CommitWithoutDecision() override {
    const PGTransactionStatusType state =
        PQtransactionStatus(query_.connection());
    const QueryReply reply = query_.Run(absl::StrCat(
        "SELECT ", kStandbysAndMessages, ", ", limit_waits_, ", ",
        MakeDurableSql(),
        ", 1 / (current_setting('trivet.mark', true) IS NOT DISTINCT FROM '",
        mark_, "')::int; COMMIT"));
    if (reply.tag == "COMMIT" && !reply.rows.empty()) {
      if (CheckReplicated(reply).ok()) return absl::OkStatus();
      // The wait confirms the commit only if trivet's own connection still
      // leads to the same server.
      const bool is_confirmed = settings_.own->AwaitStandbys().ok() &&
                                settings_.own->view().instance == instance_;
      return is_confirmed ? absl::OkStatus() : CheckReplicated(reply);
    }
    if (reply.sqlstate == kDivisionByZero && reply.rows.empty())
      return EndedEarly();
    has_unread_result_ = state == PQTRANS_ACTIVE;
    if (reply.lost && !has_unread_result_ &&
        (state != PQTRANS_INTRANS || reply.sqlstate == kIdleTooLong)) {
      return WithRetryCause(absl::AbortedError(ErrorOf(reply).message()),
                            RetryCause::kUnavailable);
    }
    return ErrorOf(reply);
  }

 private:
  // The caller has reconnected with PQreset, so the branch is gone. Without a
  // transaction, each of the caller's remaining statements would commit alone.
  void OnReset() {
    was_reset_ = true;
    if (!query_.Run("BEGIN").status.ok()) query_.HangUp();
  }

  // Sends the query `checks` inside a savepoint, and `rest` after the savepoint
  // is released. The writes in `rest` thus run outside the subtransaction,
  // which then needs no xid.
  void SendChecked(const std::string& checks, const std::string& rest) {
    has_unread_result_ =
        PQtransactionStatus(query_.connection()) == PQTRANS_ACTIVE;
    unplanned_ = absl::StrCat(checks, "; RELEASE trivet", rest);
    query_.Send(absl::StrCat(
        "SAVEPOINT trivet; ",
        is_pooled_ ? checks : settings_.checks->Sql(query_, checks),
        "; RELEASE trivet", rest));
  }

  // Returns the reply to SendChecked, with the rows of all statements. Repeats
  // the request as text if its prepared statement could not be used.
  QueryReply AwaitChecked() {
    QueryReply reply = query_.AwaitAllRows();
    if (!settings_.checks->MustRepeat(reply)) return reply;
    query_.Send("ROLLBACK TO trivet; " + unplanned_);
    return query_.AwaitAllRows();
  }

  absl::Status ErrorOf(const QueryReply& reply) const {
    if (has_unread_result_)
      return absl::AbortedError(
          "a statement has unread results; read them all before the commit");
    if (!reply.lost) return StatementError(reply);
    return absl::UnavailableError(
        absl::StrCat(reply.status.message(), HintForLost(reply)));
  }

  const char* HintForLost(const QueryReply& reply) const {
    if (reply.sqlstate == kIdleTooLong && !adopted_) {
      return "; Begin limits idle_in_transaction_session_timeout to 60 s. If "
             "this branch must be idle for longer, raise it with SET LOCAL";
    }
    if (!reply.timed_out) return "";
    return settings_.own->has_standbys()
               ? "; commits wait for a synchronous standby, so check that one "
                 "is up. If it is, run SET CONSTRAINTS ALL IMMEDIATE before "
                 "Commit"
               : "; if deferred checks take that long, run SET CONSTRAINTS ALL "
                 "IMMEDIATE before Commit";
  }

  absl::Status CheckReplicated(const QueryReply& commit) const {
    settings_.own->NoteStandbys(commit.Value(0));
    if (commit.unreplicated) return absl::UnavailableError(kNotReplicated);
    return MayMissCancel(commit)
               ? absl::UnavailableError("no standby has confirmed the commit")
               : absl::OkStatus();
  }

  // Returns an SQL expression that is 1 on the server of trivet's own
  // connection, and 0 on any other. A pooler can move a connection to another
  // server after Begin has checked it.
  std::string IsOwnServerSql() const {
    if (instance_.empty()) return "1";
    return absl::StrCat("(", kServerStart, " = ", SqlLiteral(instance_),
                        ")::int");
  }

  absl::Status OnOtherServer() const {
    settings_.own->DistrustPeers();
    return WithRetryCause(
        absl::AbortedError("the connection now leads to another server, as "
                           "after a restart or a switch of its pooler"),
        RetryCause::kUnavailable);
  }

  std::string CommitChecksSql() const {
    const std::string durable = MakeDurableSql();
    return absl::StrCat("SELECT ", kStandbysAndMessages, ", 1 / ",
                        IsOwnServerSql(), ", ", durable, ", ", limit_waits_,
                        ", ", kCheckWritable);
  }

  std::string DecideSql(const std::string& key,
                        const std::string& parts) const {
    return absl::StrCat("; INSERT INTO ", settings_.table,
                        " (txn, parts) VALUES (", key, ", ", SqlLiteral(parts),
                        "); COMMIT");
  }

  absl::Status CheckNothingWritten() {
    const QueryReply reply = query_.Run(
        "ROLLBACK TO trivet; SELECT current_setting('trivet.mark', true), "
        "pg_current_xact_id_if_assigned()");
    if (!reply.status.ok()) return ErrorOf(reply);
    if (reply.Value(0) != mark_) return EndedEarly();
    if (!reply.Value(1).empty()) {
      return absl::AbortedError(
          "the commit point became read-only after it had written; set READ "
          "ONLY first, or begin another database first");
    }
    return absl::OkStatus();
  }

  // A branch may be read-only because the caller chose that, or because the
  // whole server is frozen (default_transaction_read_only), as in a failover. A
  // frozen server must not store the decision, because the next primary would
  // lack it.
  absl::Status CheckNotFrozen() const {
    const absl::Status current = settings_.own->CheckCurrentNow();
    if (!current.ok()) {
      return WithRetryCause(absl::AbortedError(current.message()),
                            RetryCause::kUnavailable);
    }
    return settings_.own->view().instance == instance_ ? absl::OkStatus()
                                                       : OnOtherServer();
  }

  // Whether the wait for a standby may have been cancelled without notice.
  // REQUIRES: `reply` starts with kStandbysAndMessages.
  bool MayMissCancel(const QueryReply& reply) const {
    return !reply.Value(0).empty() &&
           (reply.Value(1) == "error" || !query_.SeesWarnings());
  }

  const PostgresBranchSettings& settings_;
  const PostgresIdentity& database_;
  const absl::Duration timeout_;
  // Identifies the server that trivet's own connection had reached at Begin.
  const std::string instance_;
  const std::string mark_;
  const bool adopted_;
  const bool is_pooled_;
  bool has_begun_;
  // Shortens lock_timeout, so that the server gives up before this client does.
  const std::string limit_waits_;
  PostgresQuery query_;
  PostgresResultWatch watch_;
  StatementWatch rejected_calls_{query_.connection()};
  PostgresBranchLimits::Kept guess_;
  std::string unplanned_;  // The latest request of SendChecked, as text.
  TxnId id_;
  bool has_unread_result_ = false;
  bool was_reset_ = false;
  bool ignores_standbys_ = false;
};

}  // namespace

std::string GidPrefix(const PostgresIdentity& database) {
  return absl::StrCat("trivet:", database.oid, ":");
}

std::string FinishSql(const PostgresIdentity& database, const TxnId& id,
                      Decision decision) {
  return absl::StrCat(decision == Decision::kCommit ? "COMMIT" : "ROLLBACK",
                      " PREPARED ",
                      SqlLiteral(GidPrefix(database) + id.ToString()));
}

absl::StatusOr<std::unique_ptr<DatabaseBranch>> BeginPostgresBranch(
    PGconn* connection, const PostgresBranchSettings& settings, bool adopt,
    bool is_pooled) {
  const std::string mark = absl::StrCat(RandomSeed());
  // The mark is set before the branch exists, because after an error, the
  // branch's destructor would roll the caller's transaction back.
  if (adopt) {
    const QueryReply reply =
        PostgresQuery(connection, settings.own->target().answer_timeout)
            .Run(SetMarkSql(mark));
    if (!reply.status.ok()) return reply.status;
  }
  auto branch = std::make_unique<PostgresBranch>(connection, settings, mark,
                                                 adopt, is_pooled);
  if (!adopt) branch->StartBegin();
  // Behind a pooler, this waits until the branch has a server connection. All
  // clients must get those in the order of their branches, or two pools could
  // deadlock.
  if (is_pooled) {
    if (absl::Status begun = branch->AwaitBegin(); !begun.ok()) return begun;
  }
  return branch;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
