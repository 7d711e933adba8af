// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_branch.h"

#include <errmsg.h>
#include <mysql.h>
#include <mysqld_error.h>

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_own_connection.h"
#include "src/adapters/mysql/mysql_prepared.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/databases/retry_cause.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// For an error before the commit, after which the branch cannot have committed.
absl::Status AbortOf(const MysqlReply& reply) {
  RetryCause cause = RetryCause::kNone;
  if (reply.is_lost || reply.error == ER_OPTION_PREVENTS_STATEMENT)
    cause = RetryCause::kUnavailable;
  if (reply.error == ER_CHECKREAD) cause = RetryCause::kSerializationFailure;
  if (reply.error == ER_LOCK_WAIT_TIMEOUT || reply.error == ER_XA_RBTIMEOUT)
    cause = RetryCause::kLockTimeout;
  if (reply.error == ER_LOCK_DEADLOCK || reply.error == ER_XA_RBDEADLOCK ||
      absl::StrContains(reply.status.message(), "ROLLBACK ONLY"))
    cause = RetryCause::kDeadlock;
  return WithRetryCause(absl::AbortedError(reply.status.message()), cause);
}

absl::Status TryAgainLater(const char* why) {
  return WithRetryCause(absl::AbortedError(why), RetryCause::kUnavailable);
}

// Begin sets the variables @trivet_xid, @trivet_began and @trivet_wait. They
// are gone if the caller has reset the connection, which ends the transaction.
class MysqlBranch final : public DatabaseBranch {
 public:
  MysqlBranch(MYSQL* connection, const MysqlOwnConnection& own)
      : database_(own.identity()),
        tables_("`" + own.target().options.database + "`."),
        query_(connection, own.target().options.answer_timeout) {}

  ~MysqlBranch() override {
    // In MariaDB, no other connection can finish it while this one lives.
    if (state_ == State::kPrepared) query_.HangUp();
    if (state_ == State::kNew || state_ == State::kPrepared) return;
    RollBack().IgnoreError();  // Commit has asked for it, if it was called.
    // If this fails, the connection is broken or keeps the shorter time-out.
    query_.Run(
        "SET innodb_lock_wait_timeout = CAST(IFNULL(@trivet_wait, "
        "@@innodb_lock_wait_timeout) AS UNSIGNED), @trivet_xid = NULL");
  }

  absl::Status Begin() {
    const MysqlReply started = query_.Run(Xa("XA START"));
    if (started.error == ER_XAER_OUTSIDE || started.error == ER_XAER_RMFAIL ||
        started.error == CR_COMMANDS_OUT_OF_SYNC) {
      return absl::FailedPreconditionError(
          "Begin: the connection has an open transaction or an unread result; "
          "end it first");
    }
    if (!started.status.ok()) return started.status;
    state_ = State::kOpen;
    // With jitter, one side of a deadlock gives up first and the other
    // succeeds.
    return query_
        .Run(absl::StrCat("SET @trivet_xid = ", MysqlBytes(word_),
                          ", @trivet_began = ", kMysqlNow,
                          ", @trivet_wait = @@innodb_lock_wait_timeout, "
                          "innodb_lock_wait_timeout = "
                          "CAST(LEAST(@@innodb_lock_wait_timeout, ",
                          4 + RandomSeed() % 3, ") AS UNSIGNED)"))
        .status;
  }

  // Even a branch without changes writes its row. MariaDB would forget it.
  void StartPrepare(const TxnId& id) override {
    receipt_ =
        Insert(absl::StrCat("trivet_branch SELECT ", MysqlBytes(word_), ", ",
                            MysqlBytes(id.ToString()), ", ", kMysqlNow));
    if (!receipt_.ok()) return;
    query_.Send(Xa("XA END"));
    SendStep(Xa("XA PREPARE"));
  }

  absl::StatusOr<std::string> AwaitPrepare() override {
    if (!receipt_.ok()) return receipt_;
    const MysqlReply ended = query_.Await();
    const MysqlReply prepared = AwaitStep();
    if (!prepared.status.ok())
      return AbortOf(ended.status.ok() ? prepared : ended);
    state_ = State::kPrepared;
    return receipt_;
  }

  void StartFinish(Decision decision) override {
    commits_ = decision == Decision::kCommit;
    commits_ ? SendStep(Xa("XA COMMIT")) : query_.Send(Xa("XA ROLLBACK"));
  }

  absl::Status AwaitFinish() override {
    absl::Status status = (commits_ ? AwaitStep() : AwaitRollBack()).status;
    if (status.ok()) {
      state_ = State::kEnded;
      return status;
    }
    query_.HangUp();
    // Database::Finish follows. It must not race with the server's handling of
    // the disconnect (see mysql_prepared.cc), of whose end there is no sign.
    PollLoop::Pause(absl::Milliseconds(100));
    return status;
  }

  absl::Status CommitWithDecision(const TxnId& id,
                                  const std::string& parts) override {
    const auto inserted = Insert(
        absl::StrCat("trivet_decision (txn, parts) SELECT ",
                     MysqlBytes(id.ToString()), ", ", MysqlBytes(parts)));
    if (!inserted.ok()) return inserted.status();
    query_.Send(Xa("XA END"));
    SendStep(Xa("XA COMMIT") + " ONE PHASE");
    query_.Await();  // If this failed, the commit fails too.
    const MysqlReply committed = AwaitStep();
    if (committed.status.ok()) {
      state_ = State::kEnded;
      // With a binary log, MariaDB answers before InnoDB has this commit on
      // disk, and a crash leaves it prepared. kUnavailable makes the caller
      // settle the row, and that write syncs the commit.
      return database_.is_mariadb
                 ? absl::UnavailableError("the commit is not yet confirmed")
                 : absl::OkStatus();
    }
    // Any error may follow the commit. The row decides, once it is unlocked.
    RollBack().IgnoreError();
    return absl::UnavailableError(committed.status.message());
  }

  absl::Status RollBack() override {
    if (state_ != State::kOpen) return remains_;
    query_.Send(Xa("XA END"));
    query_.Send(Xa("XA ROLLBACK"));
    query_.Await();  // It fails if the branch was ended before.
    const MysqlReply undone = AwaitRollBack();
    if (!undone.status.ok() && undone.error != ER_XAER_NOTA) query_.HangUp();
    state_ = State::kEnded;
    return remains_;
  }

 private:
  enum class State { kNew, kOpen, kPrepared, kEnded };

  std::string Xa(const char* command) const {
    return XaSql(command, word_, database_);
  }

  // Adds a row to one of trivet's tables, and returns the branch's receipt. A
  // failed statement does not doom the transaction, so the replies must be read
  // before the branch is prepared or committed.
  absl::StatusOr<std::string> Insert(const std::string& table_and_values) {
    query_.Send(absl::StrCat("SELECT id, ", kMysqlNow, ", ", kMysqlIsWritable,
                             ", ", kMysqlIsDurable, " FROM ", tables_,
                             "trivet_identity WHERE name = 'id'"));
    // An older transaction could overturn an abort whose row has expired.
    query_.Send(absl::StrCat(
        "INSERT INTO ", tables_, table_and_values,
        " FROM DUAL WHERE @trivet_xid = ", MysqlBytes(word_), " AND ",
        kMysqlNow, " < @trivet_began + ", kMysqlRetention / 2));
    const MysqlReply server = query_.Await();
    const MysqlReply row = query_.Await();
    if (!server.status.ok() && server.error != ER_NO_SUCH_TABLE &&
        server.error != ER_BAD_DB_ERROR)
      return AbortOf(server);
    if (server.Text(0) != database_.stored) {
      return absl::AbortedError(
          "the connection leads to another server than that of "
          "MysqlDatabase::Open, so the branch could not be recovered");
    }
    if (server.Number(2) == 0)
      return TryAgainLater("the connection's server is read-only; reconnect");
    if (server.Number(3) == 0) return absl::AbortedError(kMysqlNotDurable);
    if (row.error == ER_DUP_ENTRY)
      return TryAgainLater("the commit took so long that recovery aborted it");
    if (!row.status.ok()) return AbortOf(row);
    if (row.changed == 0) {
      return absl::AbortedError(
          "the connection was reset after Begin, or the transaction is older "
          "than 12 hours");
    }
    return absl::StrCat(word_, ".", server.Number(1));
  }

  // MySQL accepts XA COMMIT on a primary that was just made read-only, and its
  // successor may never get that. So a step counts only if the server is still
  // writable after it.
  void SendStep(const std::string& sql) {
    query_.Send(sql);
    query_.Send(absl::StrCat("SELECT ", kMysqlIsWritable));
  }
  MysqlReply AwaitStep() {
    MysqlReply step = query_.Await();
    MysqlReply after = query_.Await();
    if (!step.status.ok()) return step;
    if (!after.status.ok() || after.Number(0) == 1) return after;
    return {absl::UnavailableError("the server has become read-only"),
            ER_OPTION_PREVENTS_STATEMENT};
  }

  MysqlReply AwaitRollBack() {
    MysqlReply reply = query_.Await();
    if (!reply.status.ok() || mysql_warning_count(query_.connection()) == 0)
      return reply;
    const MysqlReply warnings = query_.Run("SHOW WARNINGS");
    if (warnings.Number(1) == ER_WARNING_NOT_COMPLETE_ROLLBACK) {
      remains_ = absl::DataLossError(
          "changes to a table that is not InnoDB could not be rolled back "
          "(warning 1196)");
    }
    return reply;
  }

  const MysqlIdentity& database_;
  const std::string tables_;  // The connection may have another default.
  const std::string word_ = UniqueId();
  MysqlQuery query_;
  State state_ = State::kNew;
  bool commits_ = false;
  absl::StatusOr<std::string> receipt_;
  absl::Status remains_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<DatabaseBranch>> BeginMysqlBranch(
    MYSQL* connection, const MysqlOwnConnection& own) {
  auto branch = std::make_unique<MysqlBranch>(connection, own);
  absl::Status status = CheckNoReconnect(connection);
  if (status.ok()) status = branch->Begin();
  if (!status.ok()) return WithContext(own.target().name, Unmarked(status));
  return branch;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
