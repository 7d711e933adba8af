// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_branch.h"

#include <errmsg.h>
#include <mysql.h>
#include <mysqld_error.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/assumptions.h"
#include "src/adapters/mysql/libmariadb.h"
#include "src/adapters/mysql/mysql_branch_statements.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_own_connection.h"
#include "src/adapters/mysql/mysql_prepared.h"
#include "src/adapters/mysql/mysql_primary.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/io/poll_loop.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/retry_cause.h"
#include "src/parts/databases/statement_watch.h"
#include "src/txn/outcome.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Converts an error from before the commit into kAborted, because the branch
// cannot have committed.
absl::Status AbortOf(const MysqlReply& reply) {
  RetryCause cause = MysqlConflictOf(reply.error, reply.status);
  if (reply.is_lost || reply.error == ER_OPTION_PREVENTS_STATEMENT ||
      reply.error == ER_SERVER_SHUTDOWN ||
      reply.error == ER_QUERY_INTERRUPTED ||
      reply.error == ER_USER_LIMIT_REACHED ||
      reply.error == kMysqlPrimaryIsChanging)
    cause = RetryCause::kUnavailable;
  return WithRetryCause(absl::AbortedError(reply.status.message()), cause);
}

absl::Status TryAgainLater(const char* why) {
  return WithRetryCause(absl::AbortedError(why), RetryCause::kUnavailable);
}

// A write that confirms the preceding commit on MariaDB. The write returns only
// when that commit is on disk and on the required replicas. If the wait for a
// replica is killed, the next statement (DO 0) fails. That works only if the
// write commits by autocommit.
constexpr char kConfirm[] = "BEGIN NOT ATOMIC UPDATE $0; DO 0; END";

// Wraps `statement` so that a read-only server rejects it as it rejects a
// write. Only MariaDB has this syntax.
std::string OnlyIfWritable(const std::string& statement) {
  return absl::Substitute(
      "BEGIN NOT ATOMIC IF $0 THEN $1; ELSE SIGNAL SQLSTATE 'HY000' SET "
      "MYSQL_ERRNO = $2, MESSAGE_TEXT = 'the server is read-only'; END IF; END",
      kMysqlIsWritable, statement, ER_OPTION_PREVENTS_STATEMENT);
}

// Begin sets session variables whose names start with @trivet_. If they are
// missing later, the caller has reset the connection, which ends the
// transaction.
class MysqlBranch final : public DatabaseBranch {
 public:
  MysqlBranch(MYSQL* connection, MysqlOwnConnection& own)
      : own_(own),
        database_(own.identity()),
        is_mariadb_(mariadb_connection(connection) != 0),
        tables_("`" + own.target().options.database + "`."),
        query_(connection, own.target().options.answer_timeout) {}

  ~MysqlBranch() override {
    // MariaDB lets no other connection finish a prepared branch while the
    // branch's own connection is open.
    if (state_ == State::kPrepared) query_.HangUp();
    if (state_ == State::kPrepared) return;
    // If Commit was called, it has already seen the result of this rollback.
    RollBack().IgnoreError();
    // An error is ignored here. The connection is then either broken, or keeps
    // the shorter timeouts.
    if (has_limits_)
      query_.Run(absl::StrCat(statements_.RestoreSql(),
                              has_autocommit_ ? "" : ", autocommit = 0"));
  }

  void StartBegin() {
    // If a transaction seems to be open, the limits wait until XA START has
    // succeeded. Otherwise they would overwrite that transaction's variables.
    seems_busy_ = IsInTransaction(query_.connection());
    query_.Send(Xa("XA START"));
    if (!seems_busy_) SendLimits();
  }

  absl::Status AwaitBegin() override {
    const MysqlReply started = query_.Await();
    if (seems_busy_ && started.status.ok()) SendLimits();
    const MysqlReply limited =
        has_limits_ ? statements_.AwaitLimits(&server_at_begin_) : MysqlReply();
    if (started.error == ER_XAER_OUTSIDE || started.error == ER_XAER_RMFAIL ||
        started.error == CR_COMMANDS_OUT_OF_SYNC) {
      return Named(absl::FailedPreconditionError(
          "Begin: the connection has an open transaction or an unread result; "
          "end it first"));
    }
    if (!started.status.ok()) return Named(started.status);
    state_ = State::kOpen;
    ForgetErrors(query_.connection());
    return Named(limited.status);
  }

  absl::Status CheckStatements() override {
    // This call passes the latest error to `watch_`.
    MysqlDatabase::StatusOfStatement(query_.connection()).IgnoreError();
    absl::Status error = watch_.FirstError();
    error.Update(FindClearedError(query_.connection()));
    return error;
  }

  // Even a branch without changes inserts its row into trivet_branch, because
  // MariaDB would forget a prepared branch that has written nothing.
  //
  // XA PREPARE normally follows the checks without waiting for their replies,
  // so that all branches prepare in one round trip. A branch that fails the
  // checks gets no receipt, so no decision names it, and it is rolled back.
  void StartPrepare(const TxnId& id) override {
    SendIfIntact(
        InsertSql(absl::StrCat("trivet_branch SELECT ", MysqlBytes(word_), ", ",
                               MysqlBytes(id.ToString()), ", ", kMysqlNow)));
    if (!ExpectsChecksToPass()) {
      receipt_ = AwaitIfIntact();
      if (!receipt_->ok()) return;
    }
    // A read-only MariaDB would prepare the branch, and then refuse to roll it
    // back. So XA END runs only on a writable server, and without XA END, the
    // prepare fails.
    query_.Send(is_mariadb_ ? OnlyIfWritable(Xa("XA END")) : Xa("XA END"));
    query_.Send(Xa("XA PREPARE"));
    statements_.Send(Statement::kCheckWritable);
  }

  absl::StatusOr<std::string> AwaitPrepare() override {
    if (receipt_.has_value() && !receipt_->ok())
      return NeverPrepared(receipt_->status());
    absl::StatusOr<std::string> receipt =
        receipt_.has_value() ? *receipt_ : AwaitIfIntact();
    const MysqlReply ended = query_.Await();
    const MysqlReply prepared = AwaitStep();
    absl::Status error = receipt.status();
    if (!prepared.status.ok())
      error.Update(AbortOf(ended.status.ok() ? prepared : ended));
    if (prepared.error == ER_XAER_RMFAIL || prepared.error == ER_XAER_NOTA)
      return NeverPrepared(error);
    if (!error.ok()) return error;
    // The prepare has not waited for a replica. A later write does wait, until
    // the replica has everything that precedes the write.
    if (prepares_without_replica_) {
      const absl::Status confirmed = own_.Sync();
      // The retry cause must be kUnavailable, because any other cause would
      // tell the caller that nothing was prepared.
      if (!confirmed.ok())
        return WithRetryCause(absl::AbortedError(confirmed.message()),
                              RetryCause::kUnavailable);
    }
    state_ = State::kPrepared;
    return receipt;
  }

  void StartFinish(Decision decision) override {
    commits_ = decision == Decision::kCommit;
    if (!commits_) return query_.Send(Xa("XA ROLLBACK"));
    // MariaDB reports success even if XA COMMIT's wait for a replica was
    // killed, so an update confirms the commit.
    SendCommit(Xa("XA COMMIT"),
               awaits_replicas_
                   ? "trivet_branch SET prepared = prepared + 1 WHERE xid = " +
                         MysqlBytes(word_)
                   : "");
  }

  absl::Status AwaitFinish() override {
    absl::Status status = (commits_ ? AwaitCommit() : AwaitRollBack()).status;
    if (status.ok()) {
      state_ = State::kEnded;
      return status;
    }
    query_.HangUp();
    // Database::Finish will now finish the branch on another connection. That
    // must not race with the server's handling of this disconnect (see
    // mysql_prepared.cc). Nothing shows when the server is done, so this waits
    // for a fixed time.
    PollLoop::Pause(kMysqlDisconnectTime);
    return status;
  }

  absl::Status CommitWithDecision(const TxnId& id,
                                  const std::string& parts) override {
    SendIfIntact(InsertSql(absl::StrCat("trivet_decision (txn, parts) SELECT ",
                                        MysqlBytes(id.ToString()), ", ",
                                        MysqlBytes(parts))));
    // A failed statement does not abort the XA transaction, so the commit must
    // not be sent until the insert is known to have succeeded.
    const auto inserted = AwaitIfIntact();
    if (!inserted.ok()) return inserted.status();
    // The id has the generation of the former primary, so recovery on that
    // server would assume that it may decide this transaction.
    if (GenerationOf(id) < own_.generation())
      return TryAgainLater("the database has just failed over");
    return CommitInOnePhase(
        "trivet_decision SET settled = settled + 1 WHERE txn = " +
        MysqlBytes(id.ToString()));
  }

  // This only makes the checks, and inserts no row into trivet_branch. Recovery
  // would mistake such a row for that of a prepared branch.
  absl::Status CommitWithoutDecision() override {
    SendIfIntact("SELECT 1", " LIMIT 1");
    const auto checked = AwaitIfIntact();
    if (!checked.ok()) return checked.status();
    return CommitInOnePhase(
        "trivet_sync SET writes = writes + 1 WHERE name = 'sync'");
  }

  absl::Status RollBack() override {
    if (state_ != State::kOpen) return remains_;
    query_.Send(Xa("XA END"));
    query_.Send(Xa("XA ROLLBACK"));
    // XA END fails harmlessly if the branch is already ended or prepared.
    query_.Await();
    const MysqlReply undone = AwaitRollBack();
    if (!undone.status.ok() && undone.error != ER_XAER_NOTA) query_.HangUp();
    state_ = State::kEnded;
    return remains_;
  }

 private:
  using Column = MysqlBranchStatements::Column;
  using Statement = MysqlBranchStatements::Statement;
  enum class State { kNew, kOpen, kPrepared, kEnded };

  absl::Status Named(const absl::Status& status) const {
    return status.ok() ? status
                       : WithContext(own_.target().name, Unmarked(status));
  }

  std::string Xa(const char* command) const {
    return XaSql(command, word_, database_);
  }

  absl::Status CommitInOnePhase(const std::string& confirming_update) {
    query_.Send(Xa("XA END"));
    // With a binary log, MariaDB answers before InnoDB has this commit on disk,
    // and a crash would leave the branch prepared. So an update confirms the
    // commit.
    SendCommit(Xa("XA COMMIT") + " ONE PHASE",
               is_mariadb_ && has_binary_log_ ? confirming_update : "");
    const MysqlReply ended = query_.Await();
    const MysqlReply committed = AwaitCommit();
    if (committed.status.ok()) {
      state_ = State::kEnded;
      return absl::OkStatus();
    }
    // The rollback releases the lock on the decision's row.
    RollBack().IgnoreError();
    // After a deadlock, both XA END and XA COMMIT fail, so the transaction has
    // aborted. After any other error, it may have committed.
    if (RetryCauseOf(AbortOf(ended)) == RetryCause::kDeadlock)
      return AbortOf(ended);
    return absl::UnavailableError(committed.status.message());
  }

  // MariaDB closes an idle connection without saying why. If the branch is old
  // enough for that, this adds the likely cause to the error.
  MysqlReply WithIdleHint(MysqlReply reply) const {
    if (PollLoop::Now() - began_ < absl::Seconds(60) || !reply.is_lost)
      return reply;
    return {absl::UnavailableError(absl::StrCat(
                reply.status.message(),
                "; Begin limits wait_timeout to 60 s. If this branch must be "
                "idle for longer, run SET wait_timeout after Begin",
                is_mariadb_ ? ", and raise idle_transaction_timeout and its "
                              "variants unless they are 0"
                            : "")),
            reply.error, true};
  }

  void SendLimits() {
    has_limits_ = true;
    statements_.SendLimits(word_);
  }

  std::string InsertSql(const std::string& table_and_values) const {
    return absl::StrCat("INSERT INTO ", tables_, table_and_values);
  }

  // Sends the checks of the server, and then `select` with an added condition.
  // The condition holds only while the transaction that Begin started is still
  // open.
  void SendIfIntact(const std::string& select, const char* limit = "") {
    statements_.Send(Statement::kDescribeServer);
    // The age is limited because an older transaction could commit after
    // recovery has aborted it and the abort row has expired.
    query_.Send(absl::StrCat(
        select, " FROM DUAL WHERE @trivet_xid = ", MysqlBytes(word_), " AND ",
        kMysqlNow, " < @trivet_began + ", kMysqlTransactionAgeMax, limit));
  }

  // Reads the replies to SendIfIntact, and returns the branch's receipt.
  absl::StatusOr<std::string> AwaitIfIntact() {
    const MysqlReply server = query_.Await();
    const MysqlReply row = query_.Await();
    if (server.error == ER_UNKNOWN_STMT_HANDLER)
      return absl::AbortedError("the connection was reset after Begin");
    if (!server.status.ok()) return AbortOf(WithIdleHint(server));
    has_binary_log_ = server.Number(Column::kHasBinaryLog) == 1;
    has_autocommit_ = server.Number(Column::kHasAutocommit) == 1;
    awaits_replicas_ = server.Number(Column::kAwaitsReplicas) == 1;
    prepares_without_replica_ =
        awaits_replicas_ && server.Number(Column::kAwaitsThemAfterCommit) == 1;
    if (absl::Status fit = CheckServer(server); !fit.ok()) return fit;
    if (row.error == ER_DUP_ENTRY)
      return TryAgainLater("the commit took so long that recovery aborted it");
    if (!row.status.ok()) return AbortOf(row);
    if (row.changed == 0 && row.rows.empty()) {
      return absl::AbortedError(
          "the connection was reset after Begin, or the transaction is older "
          "than 12 hours");
    }
    return absl::StrCat(word_, ".", server.Number(Column::kNow));
  }

  // Whether the checks of the server will probably pass, so that XA PREPARE may
  // be sent without waiting for them. Otherwise a premature prepare would do
  // harm. Recovery would not find a branch that was prepared on another server.
  // And while an earlier write waits for a replica, each prepare would use up a
  // connection.
  bool ExpectsChecksToPass() {
    return server_at_begin_.Number(Column::kIsWritable) == 1 &&
           server_at_begin_.Number(Column::kIsDurable) == 1 &&
           own_.IsAt(server_at_begin_.Ascii(Column::kInstance));
  }

  absl::Status CheckServer(const MysqlReply& server) {
    if (server.Number(Column::kIsWritable) == 0)
      return TryAgainLater("the connection's server is read-only; reconnect");
    const absl::Status same = own_.CheckPeer(server.Ascii(Column::kInstance));
    if (!same.ok())
      return WithRetryCause(absl::AbortedError(same.message()),
                            RetryCauseOf(same));
    if (server.Number(Column::kIsDurable) == 0)
      return absl::AbortedError(kMysqlNotDurable);
    return absl::OkStatus();
  }

  // Reads the replies to a prepare or a commit. MySQL accepts XA COMMIT on a
  // primary that was just made read-only, and the new primary may never receive
  // that commit. So the step succeeds only if the last reply shows that the
  // server is still writable.
  MysqlReply AwaitStep() {
    MysqlReply step = query_.Await();
    if (step.is_lost) own_.NoteLostWrite();
    for (; confirmations_ > 0; --confirmations_) {
      MysqlReply confirmed = query_.Await();
      if (step.status.ok()) step = std::move(confirmed);
    }
    MysqlReply after = query_.Await();
    if (!step.status.ok()) return step;
    if (after.error != ER_WRONG_VALUE_FOR_VAR) return after;
    return {absl::UnavailableError("the server has become read-only"),
            ER_OPTION_PREVENTS_STATEMENT};
  }

  // Sends the commit statement `sql`. Unless `update` is empty, a write then
  // confirms the commit (see kConfirm). `update` is the text of that write from
  // the table's name onwards.
  void SendCommit(const std::string& sql, const std::string& update) {
    query_.Send(sql);
    const auto confirm = [this](const std::string& statement) {
      query_.Send(statement);
      ++confirmations_;
    };
    const bool switches_autocommit = !update.empty() && !has_autocommit_;
    if (switches_autocommit) confirm("SET autocommit = 1");
    if (!update.empty()) confirm(absl::Substitute(kConfirm, tables_ + update));
    if (!switches_autocommit)
      return statements_.Send(Statement::kCheckWritableAndRestore);
    query_.Send(absl::StrCat(statements_.RestoreSql(), ", autocommit = IF(",
                             kMysqlIsWritable, ", 0, 2)"));
  }
  MysqlReply AwaitCommit() {
    MysqlReply step = AwaitStep();
    has_limits_ = !step.status.ok();
    return step;
  }

  MysqlReply AwaitRollBack() {
    MysqlReply reply = query_.Await();
    if (!reply.status.ok() || Mariadb().warning_count(query_.connection()) == 0)
      return reply;
    const MysqlReply warnings = query_.Run("SHOW WARNINGS");
    if (warnings.Number(1) == ER_WARNING_NOT_COMPLETE_ROLLBACK) {
      remains_ = absl::DataLossError(
          "changes to a table that is not InnoDB could not be rolled back "
          "(warning 1196)");
    }
    return reply;
  }

  MysqlOwnConnection& own_;
  const MysqlIdentity& database_;
  const bool is_mariadb_;
  // The database's name, as a prefix for table names. The caller's connection
  // may have another default database.
  const std::string tables_;
  const std::string word_ = UniqueId();
  MysqlQuery query_;
  MysqlBranchStatements statements_{&query_};
  StatementWatch watch_{query_.connection()};
  State state_ = State::kNew;
  const MonotonicTime began_ = PollLoop::Now();
  MysqlReply server_at_begin_;
  bool seems_busy_ = false;
  // Whether the session's timeouts are shortened, and must be restored.
  bool has_limits_ = false;
  bool has_binary_log_ = false;
  bool awaits_replicas_ = false;
  // Whether XA PREPARE returns without waiting for a semi-synchronous replica,
  // as it does with MariaDB's default wait point.
  bool prepares_without_replica_ = false;
  bool has_autocommit_ = true;
  bool commits_ = false;
  // The number of confirming statements whose replies are still unread.
  int confirmations_ = 0;
  // The result of the checks, if StartPrepare has waited for them.
  std::optional<absl::StatusOr<std::string>> receipt_;
  absl::Status remains_;
};

}  // namespace

RetryCause MysqlConflictOf(unsigned number, const absl::Status& error) {
  if (number == ER_CHECKREAD) return RetryCause::kSerializationFailure;
  if (number == ER_LOCK_WAIT_TIMEOUT || number == ER_XA_RBTIMEOUT)
    return RetryCause::kLockTimeout;
  if (number == ER_LOCK_DEADLOCK || number == ER_XA_RBDEADLOCK ||
      absl::StrContains(error.message(), "ROLLBACK ONLY"))
    return RetryCause::kDeadlock;
  return RetryCause::kNone;
}

absl::StatusOr<std::unique_ptr<DatabaseBranch>> BeginMysqlBranch(
    MYSQL* connection, MysqlOwnConnection& own) {
  const absl::Status status = CheckCallersConnection(connection);
  if (!status.ok()) return WithContext(own.target().name, Unmarked(status));
  auto branch = std::make_unique<MysqlBranch>(connection, own);
  branch->StartBegin();
  return branch;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
