// SPDX-License-Identifier: Apache-2.0
//
// Database and DatabaseBranch: what a DatabaseTransaction needs from a store.
// Use PostgresDatabase, MysqlDatabase, SqliteDatabase or ResourceDatabase, or
// implement these for another. src/databases/DESIGN.md explains the protocol.
//
// Ids and receipts are stored, and consist of letters, digits, '.', '_' and
// '-'. Every method may block, for a bounded time.

#ifndef TRIVET_ADAPTERS_DATABASES_DATABASE_H_
#define TRIVET_ADAPTERS_DATABASES_DATABASE_H_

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

// One database's part of one transaction, on the caller's own connection. The
// destructor rolls it back unless it was prepared or committed.
// Thread-compatible.
class TRIVET_EXPORT DatabaseBranch {
 public:
  virtual ~DatabaseBranch() = default;

  // For a database that can prepare. Each step has two halves, so that all
  // branches take it in parallel. AwaitPrepare returns a receipt for
  // Database::Finish, or "" if there is nothing to commit. If it fails although
  // the branch was prepared, recovery aborts the branch.
  virtual void StartPrepare(const TxnId& id);
  virtual absl::StatusOr<std::string> AwaitPrepare();
  virtual void StartFinish(Decision decision);
  virtual absl::Status AwaitFinish();

  // For the commit point. Durably commits the branch together with a new
  // decision row, which fails if `id` already has one. After kUnavailable it
  // may have committed; after other errors it has not.
  virtual absl::Status CommitWithDecision(const TxnId& id,
                                          const std::string& parts);

  // Called after an abort, before the destructor. It may roll back a branch
  // that is not prepared. An error describes changes that remain, and is added
  // to Outcome::reason. The default leaves the work to the destructor.
  virtual absl::Status RollBack() { return absl::OkStatus(); }

  // Called once, before the other methods. A branch that has only sent its
  // first request reads the reply here, so that BeginAll takes one round trip.
  virtual absl::Status AwaitBegin() { return absl::OkStatus(); }

  // Like CommitWithDecision, but writes no row. It is for a transaction's only
  // branch, if CheckDecisionTable has failed with kFailedPrecondition. With the
  // default, Commit returns that error.
  virtual absl::Status CommitWithoutDecision() {
    return absl::UnimplementedError("this database needs its decision table");
  }
};

// A database as recovery sees it, through a connection of its own. The defaults
// describe one that can neither prepare nor decide. Thread-safe.
class TRIVET_EXPORT Database {
 public:
  // A branch that awaits its decision. `age` is unset if it is unknown.
  struct PreparedBranch {
    TxnId id;
    std::optional<absl::Duration> age;
  };
  // A stored decision.
  struct DecisionRow {
    TxnId id;
    std::optional<std::string> parts;  // nullopt records an abort.
  };

  virtual ~Database() = default;

  // The same in every process. At most 100 bytes. It may be empty until
  // EnsureId has succeeded, and so may can_prepare be false.
  virtual const std::string& id() const = 0;
  virtual absl::Status EnsureId() { return absl::OkStatus(); }

  // For people, such as "shop (PostgreSQL at east.internal)".
  virtual std::string display_name() const { return id(); }

  // --- As a prepared branch --------------------------------------------------
  virtual bool can_prepare() const { return false; }
  virtual absl::StatusOr<std::vector<PreparedBranch>> ListPrepared();

  // Idempotent. `receipt` may be empty if it is unknown. kDataLoss: the branch
  // should commit, but was rolled back or lost.
  virtual absl::Status Finish(const TxnId& txn, Decision decision,
                              const std::string& receipt);

  // --- As the commit point ---------------------------------------------------
  virtual bool can_decide() const { return false; }

  // Starts the ids of the transactions that this decides. If several tables of
  // decisions can share id(), it is id(), '-' and a word that tells them apart.
  virtual std::string decision_table_id() const { return id(); }

  // kFailedPrecondition: the table of decisions is missing, or recovery could
  // not use it.
  virtual absl::Status CheckDecisionTable();

  // Returns the row of `txn`, after inserting an abort if there was none. The
  // row is durable on return. A process also marks its progress with such rows.
  virtual absl::StatusOr<DecisionRow> Settle(const TxnId& txn);

  // Returns the commits that are not marked as finished. If `only` is set,
  // returns just that transaction's row, finished or not. Writes nothing.
  virtual absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only);

  // These need not be durable. Expire deletes aborts and finished commits after
  // a day or more, except those that an open transaction could still overturn.
  // Forget may delete at once. The built-in stores leave that to the first
  // Expire after a minute, for the sake of replicas that lag.
  virtual absl::Status MarkFinished(const TxnId& txn);
  virtual absl::Status Forget(const std::vector<TxnId>& txns);
  virtual absl::Status Expire();

  // Like MarkFinished, but the row never expires, so a branch that was given up
  // still commits if its database returns.
  virtual absl::Status KeepDecision(const TxnId& txn);

  // A number that rises with each fail-over, or 0 if it is unknown. Ids record
  // it, so that a former primary cannot abort its successor's transactions. The
  // first returns the latest known value at once, and the second asks.
  virtual uint64_t generation() { return 0; }
  virtual absl::StatusOr<uint64_t> ReadGeneration() { return generation(); }

  // --- Batches ---------------------------------------------------------------
  // Each gets 1 to 500 different transactions. The defaults make one call for
  // each, so override them if the database is far away.

  // ReadDecisions for each id, in this order or in one snapshot.
  virtual absl::StatusOr<std::vector<DecisionRow>> ReadDecisionBatch(
      const std::vector<TxnId>& txns);

  // These return the results of Settle and Finish, in the order of the input.
  virtual std::vector<absl::StatusOr<DecisionRow>> SettleDecisionBatch(
      const std::vector<TxnId>& txns);
  // The arguments of one Finish.
  struct BranchToFinish {
    TxnId id;
    Decision decision = Decision::kAbort;
    std::string receipt;
    bool is_listed = true;  // False: it has probably ended already.
  };
  virtual std::vector<absl::Status> FinishBranchBatch(
      const std::vector<BranchToFinish>& branches);

  // Sets when Expire deletes these rows. It need not be durable, and never
  // changes a row of KeepDecision. If a database implements it, Settle and
  // MarkFinished must keep their rows as kLong does. The default is
  // kUnimplemented, and a crashed process must then be recovered within a day.
  enum class RowRetention {
    kLong,  // After 40 days. It applies only to unfinished commits.
    kDay,   // This and the others apply only to all other rows.
    kMinute,
    kUnfinished,  // Makes a commit unfinished again.
  };
  virtual absl::Status SetRowRetention(const std::vector<TxnId>& txns,
                                       RowRetention retention);

  // Whether the row has had kLong for over a day. Release 0.8 deletes a commit
  // that it has finished after that time.
  virtual absl::StatusOr<bool> HasRowOutlivedADay(const TxnId& txn);

  // --- Commits that a fail-over has lost -------------------------------------
  // With the defaults, only the loss of an unfinished commit is noticed.

  // As the commit point: returns the next few thousand commits in a fixed
  // order, finished or not, except those of KeepDecision. `after` is the last
  // one of the previous call, or null. Returns none at the end.
  virtual absl::StatusOr<std::vector<DecisionRow>> ReadCommitsAfter(
      const TxnId* after);

  // As a branch: returns a text that changes whenever the server is restarted
  // or replaced. It is empty if FindLostReceipts is not implemented.
  virtual absl::StatusOr<std::string> ReadServerRun();

  // Returns the receipts whose branches are neither prepared nor committed,
  // each with an error of the code kDataLoss. Changes no data.
  virtual absl::StatusOr<std::map<std::string, absl::Status>> FindLostReceipts(
      const std::vector<std::string>& receipts);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_DATABASES_DATABASE_H_
