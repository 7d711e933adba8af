// SPDX-License-Identifier: Apache-2.0
//
// Database and DatabaseBranch: what a DatabaseTransaction needs from a store.
// Use PostgresDatabase, MysqlDatabase, SqliteDatabase or ResourceDatabase, or
// implement both classes for another kind of database.
// src/parts/databases/DESIGN.md explains the protocol and its terms.
//
// Database ids and receipts are stored in the decision table, and may contain
// only letters, digits, '.', '_' and '-'. Every method may block, but only for
// a bounded time.
//
// Store transaction ids and `parts` whole. A TxnId::coordinator is up to 170
// bytes longer than the commit point's decision_table_id(), and the sequence
// number stays below 2^63. `parts` has the id and the receipt of each other
// branch. The receipt of a ResourceDatabase alone can have 88,000 bytes.

#ifndef TRIVET_PARTS_DATABASES_DATABASE_H_
#define TRIVET_PARTS_DATABASES_DATABASE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class ResourceCalls;
}  // namespace internal

// One database's part of one transaction, on the caller's own connection. The
// destructor rolls it back unless it was prepared or committed.
// Thread-compatible.
class TRIVET_EXPORT DatabaseBranch {
 public:
  virtual ~DatabaseBranch() = default;

  // Sends the request to prepare the branch. If the database can prepare,
  // implement this method and the next three. Sending and waiting are separate
  // steps so that all branches can work in parallel.
  virtual void StartPrepare(const TxnId& id);

  // Waits for the reply to StartPrepare. Returns the branch's receipt, which is
  // later passed to Database::Finish, or "" if the branch has nothing to
  // commit. If AwaitPrepare fails although the branch was prepared, recovery
  // aborts the branch.
  virtual absl::StatusOr<std::string> AwaitPrepare();

  // Sends the request to commit or roll back the prepared branch.
  virtual void StartFinish(Decision decision);

  // Waits for the reply to StartFinish.
  virtual absl::Status AwaitFinish();

  // Implement this method if the database can be the commit point. It inserts a
  // row with `id` and `parts` into the decision table, and durably commits that
  // row together with the branch. `parts` is a text that lists the other
  // branches' databases and receipts. The method must fail if `id` already has
  // a row. After kUnavailable, the branch may have committed. After any other
  // error, the branch has not committed.
  virtual absl::Status CommitWithDecision(const TxnId& id,
                                          const std::string& parts);

  // Called after an abort, before the destructor. The method may roll back a
  // branch that is not prepared. If some changes cannot be undone, return an
  // error that describes them. The error's message is added to the commit's
  // error. The default does nothing, and leaves the rollback to the destructor.
  virtual absl::Status RollBack() { return absl::OkStatus(); }

  // Called once, before the other methods. A branch may send its BEGIN when it
  // is created, and read the reply only here. DatabaseTransaction::BeginAll can
  // then send the BEGINs of all branches before it waits for the first reply.
  virtual absl::Status AwaitBegin() { return absl::OkStatus(); }

  // Like CommitWithDecision, but writes no row. It is called if the transaction
  // has only this branch, and the decision table is unusable: that is,
  // Database::CheckDecisionTable has failed with kFailedPrecondition. If you do
  // not override this method, DatabaseTransaction::Commit returns the error of
  // CheckDecisionTable.
  virtual absl::Status CommitWithoutDecision() {
    return absl::UnimplementedError("this database needs its decision table");
  }

  // RunTransaction calls this method when the user's function has returned or
  // thrown, before the commit or the rollback. It must not wait for the server.
  // An error rolls the transaction back, whatever the function has returned:
  //   kUnavailable         The function must run again on a new connection.
  //   kFailedPrecondition  The function has committed changes by itself, so it
  //                        must not run again.
  virtual absl::Status InspectAfterFunction() { return absl::OkStatus(); }

  // Returns the error of the first of the caller's statements that has failed.
  // Every commit calls this method first, and rolls back after an error. It
  // must not wait for the server. Return kAborted for a conflict and
  // kUnavailable for an outage, so that the transaction is run again.
  virtual absl::Status CheckStatements() { return absl::OkStatus(); }
};

// The operations that recovery needs from a database. They use the Database's
// own connection, not the caller's. The default methods describe a database
// that can neither prepare a branch nor be the commit point. Thread-safe.
class TRIVET_EXPORT Database {
 public:
  // A branch that awaits its decision. `age` is unset if it is unknown.
  struct PreparedBranch {
    TxnId id;
    std::optional<absl::Duration> age;
  };
  // A row of the decision table. In the row of a commit, `parts` is the text
  // that was passed to DatabaseBranch::CommitWithDecision.
  struct DecisionRow {
    TxnId id;
    std::optional<std::string> parts;  // nullopt records an abort.
  };

  virtual ~Database() = default;

  // Returns the database's id, which has at most 100 bytes and must be the same
  // in every process. Until EnsureId has succeeded, id() may be empty and
  // can_prepare() may be false.
  virtual const std::string& id() const = 0;

  // Reads the database's id, unless it is already known.
  virtual absl::Status EnsureId() { return absl::OkStatus(); }

  // Returns a name for messages, such as "shop (PostgreSQL at east.internal)".
  virtual std::string display_name() const { return id(); }

  // --- As a prepared branch --------------------------------------------------
  // Returns whether the database supports prepared transactions.
  virtual bool can_prepare() const { return false; }

  // Lists trivet's prepared branches in this database, for recovery.
  virtual absl::StatusOr<std::vector<PreparedBranch>> ListPrepared();

  // Commits or rolls back the prepared branch of `txn`. Idempotent. `receipt`
  // may be empty if it is unknown. Returns kDataLoss if the branch should
  // commit, but was rolled back or lost.
  virtual absl::Status Finish(const TxnId& txn, Decision decision,
                              const std::string& receipt);

  // --- As the commit point ---------------------------------------------------
  // Returns whether the database can store a transaction's decision.
  virtual bool can_decide() const { return false; }

  // Returns the id of this database's decision table. If this database is a
  // transaction's commit point, the transaction's id starts with that text. If
  // several decision tables can share one id(), return id(), then '-', then a
  // word that identifies the table.
  virtual std::string decision_table_id() const { return id(); }

  // Returns kFailedPrecondition if the decision table is missing, or if
  // recovery would be unable to use it.
  virtual absl::Status CheckDecisionTable();

  // Returns the decision row of `txn`. If there is none, first inserts a row
  // that records an abort. The row is durable on return.
  //
  // trivet also calls Settle with ids that belong to no transaction, to store
  // its own bookkeeping rows in the table. Treat these ids like any other.
  virtual absl::StatusOr<DecisionRow> Settle(const TxnId& txn);

  // Returns the rows of the commits that are not marked as finished. If `only`
  // is set, returns just that transaction's row, finished or not. Writes
  // nothing.
  virtual absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only);

  // Records that every branch of `txn` has committed. MarkFinished, Forget and
  // Expire only clean up the decision table, so their changes need not be
  // durable.
  virtual absl::Status MarkFinished(const TxnId& txn);

  // Allows the rows of `txns` to be deleted, and may delete them at once. The
  // built-in databases keep the rows for another minute, and delete them at the
  // next Expire. During that minute, recovery can still commit a branch that a
  // failover to a lagging replica has returned to the prepared state.
  virtual absl::Status Forget(const std::vector<TxnId>& txns);

  // Deletes the rows of aborts and of finished commits after a day or more,
  // unless Forget or SetRowRetention has set another time. Expire must not
  // delete a row while a transaction that is still open could insert the
  // opposite decision in its place.
  virtual absl::Status Expire();

  // Like MarkFinished, but the row never expires. It is called when an operator
  // stops waiting for a branch whose database has not confirmed the commit. If
  // that database comes back later, recovery finds the row and commits the
  // branch.
  virtual absl::Status KeepDecision(const TxnId& txn);

  // The *generation* is a number that rises with each failover of this
  // database, or 0 if it is unknown. Transaction ids record it, so that a
  // former primary cannot abort the transactions of the new primary.
  // This method returns the latest known value, without I/O.
  virtual uint64_t generation() { return 0; }

  // Asks the server for its current generation.
  virtual absl::StatusOr<uint64_t> ReadGeneration() { return generation(); }

  // --- Batches ---------------------------------------------------------------
  // Each of these methods gets 1 to 500 different transactions. The default
  // batch methods make one call for each transaction, so override them if a
  // round trip to the database is slow.

  // Returns the rows that ReadDecisions would return for each of `txns`. It
  // must read them in the order of `txns`, or all from one snapshot.
  virtual absl::StatusOr<std::vector<DecisionRow>> ReadDecisionBatch(
      const std::vector<TxnId>& txns);

  // Acts like Settle on each element, and returns the results in that order.
  virtual std::vector<absl::StatusOr<DecisionRow>> SettleDecisionBatch(
      const std::vector<TxnId>& txns);
  // The arguments of one Finish.
  struct BranchToFinish {
    TxnId id;
    Decision decision = Decision::kAbort;
    std::string receipt;
    // False if ListPrepared no longer returns the branch. The branch has then
    // probably ended already.
    bool is_listed = true;
  };

  // Acts like Finish on each element, and returns the results in that order.
  virtual std::vector<absl::Status> FinishBranchBatch(
      const std::vector<BranchToFinish>& branches);

  // How long the row of a decision is kept.
  enum class RowRetention {
    // kLong applies to the row of an unfinished commit. It marks that commit as
    // finished, and keeps the row for 40 days. The other values leave the rows
    // of unfinished commits unchanged.
    kLong,
    kDay,         // Keeps the row for a day.
    kMinute,      // Keeps the row for a minute.
    kUnfinished,  // Marks a finished commit as unfinished again.
  };

  // SetRowRetention sets when Expire deletes the rows of `txns`. The change
  // need not be durable. It must not affect a row that KeepDecision has marked.
  // If you implement SetRowRetention, Settle and MarkFinished must keep their
  // rows for 40 days, as kLong does.
  //
  // The default returns kUnimplemented. The transactions of a crashed process
  // must then be recovered within a day, because the rows that recovery needs
  // may expire after that time.
  virtual absl::Status SetRowRetention(const std::vector<TxnId>& txns,
                                       RowRetention retention);

  // --- Commits that a failover has lost --------------------------------------
  // The following methods let recovery notice a lost branch after the commit
  // was marked as finished. If you do not override them, recovery notices a
  // loss only before that.

  // Called on a commit point, to page through the rows of its commits in a
  // fixed order. Returns the next few thousand rows, finished or not, except
  // the rows that KeepDecision has marked. `after` is the last id of the
  // previous page, or null for the first page. Returns no rows after the last
  // page.
  virtual absl::StatusOr<std::vector<DecisionRow>> ReadCommitsAfter(
      const TxnId* after);

  // Called on a database that prepares branches. Returns a string that changes
  // whenever the server is restarted or replaced. Return "" if you do not
  // implement FindLostReceipts.
  virtual absl::StatusOr<std::string> ReadServerRun();

  // Finds the `receipts` whose branches are neither prepared nor committed. The
  // result maps each such receipt to a kDataLoss error. Changes no data.
  virtual absl::StatusOr<std::map<std::string, absl::Status>> FindLostReceipts(
      const std::vector<std::string>& receipts);

  // --- Servers that refuse checks --------------------------------------------
  // These methods return the latest known values, without I/O.

  // If `generation` is unknown, returns a number that rises whenever this
  // object reaches another server. It keeps a former primary from aborting the
  // transactions of the new one.
  virtual uint64_t CountMovesWithoutGeneration() { return 0; }

  // Returns a warning for each protection that is missing, because the server
  // refuses a check. Databases logs each warning once.
  virtual std::vector<std::string> ListRefusedChecks() { return {}; }

  // Only for trivet: lets it call the resource of a ResourceDatabase without
  // blocking. Do not override this method, except to forward it in a wrapper.
  virtual internal::ResourceCalls* InternalResourceCalls() { return nullptr; }
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_DATABASES_DATABASE_H_
