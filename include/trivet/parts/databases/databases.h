// SPDX-License-Identifier: Apache-2.0
//
// DatabaseTransaction: one atomic commit over several databases, on your own
// connections and with ordinary statements. One of the databases stores the
// decision, so you run no coordinator and no log. The usual call is
// RunTransaction, which also retries; see run_transaction.h.
//
//   Databases all({east_db.get(), west_db.get()});  // Once for the process.
//
//   DatabaseTransaction txn(&all);
//   absl::Status s = txn.BeginAll({east_db->On(east), west_db->On(west)});
//   if (!s.ok()) return s;
//   // Run any statements. An early return rolls back both.
//   return txn.CommitOrError();
//
// See src/manual/transactions/across-databases.md for the set-up and the
// limits.

#ifndef TRIVET_PARTS_DATABASES_DATABASES_H_
#define TRIVET_PARTS_DATABASES_DATABASES_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
struct TransactionRunner;
}  // namespace internal

// The options of recovery.
struct DatabasesOptions {
  // The time between two runs of recovery, at least 1 ms. Recovery also runs
  // when the Databases is created, and when a prepared branch becomes older
  // than `patience`. If the interval is infinite, no recovery thread is
  // started, and you must call Recover yourself.
  absl::Duration recovery_interval = absl::Seconds(5);

  // Recovery skips a prepared branch that is younger than this, because its
  // process is probably still committing. The value is 0 to 1 h. Every value is
  // safe, but a small value makes recovery abort transactions that would have
  // committed.
  absl::Duration patience = absl::Seconds(5);

  // Receives the findings of recovery. Null means ProcessLog(). Not owned; must
  // outlive the Databases.
  const EventLog* event_log = nullptr;
};

// A transaction that committed, but is missing in one database.
struct LostBranch {
  TxnId id;
  std::string database;
  std::string reason;
};

// What the latest recovery could not finish.
struct DatabasesStatus {
  // A branch that recovery could not finish, with the cause.
  struct UnfinishedBranch {
    enum State {
      kInDoubt,    // It is prepared, and its decision cannot be read.
      kUnapplied,  // The decision is known, but applying it fails.
      kMixed,      // It should have committed, but was rolled back or lost.
    };

    TxnId id;
    State state = kInDoubt;
    // The display_name of the branch's database, or the database's id if this
    // process has not reached that database.
    std::string database;
    // The time since the branch was prepared. If that is unknown, the time
    // since this process first saw the branch.
    absl::Duration age;
    absl::Status last_error;
  };

  absl::Status health;
  std::vector<UnfinishedBranch> unfinished;
};

// Totals since the Databases was created.
struct DatabaseCounters {
  uint64_t commits = 0;
  uint64_t aborts = 0;
  uint64_t unknown_outcomes = 0;
  // Transactions that recovery finished. They can include the latest commits of
  // another live process, so a rise does not prove a crash.
  uint64_t recovered = 0;
};

// All databases that may take part, and a thread that finishes the transactions
// of crashed processes. Thread-safe. In a forked child, every call fails.
class TRIVET_EXPORT Databases {
 public:
  // Does not own the databases, which must outlive this. If an argument is
  // invalid, Health and every Begin return the error.
  explicit Databases(const std::vector<Database*>& databases,
                     DatabasesOptions options = {});

  // Waits until the first run of recovery is complete. If a later run is in
  // progress, the destructor stops that run after its current step. The
  // destructor then records in the decision tables that this object's
  // transactions have ended.
  //
  // A branch that a ResourceDatabase had when this object was created may be
  // running or left by a crash. The destructor waits until each such branch has
  // ended or is recovered, which can take `patience` from the first run. If the
  // resource fails or is slow, some branches may be left to the next process.
  // REQUIRES: no DatabaseTransaction uses this object.
  ~Databases();

  Databases(const Databases&) = delete;
  Databases& operator=(const Databases&) = delete;

  // Returns the decision of a transaction whose commit had an unknown outcome.
  // If the transaction has not committed, this call aborts it. Returns nullopt
  // while the transaction's commit point is unreachable, or while the outcome
  // depends on a prepared branch that recovery will soon finish.
  //
  // A commit with an unknown outcome stays on record for a month. Any other
  // decision may be deleted after a minute, and the call then fails. Errors:
  //   kInvalidArgument     The commit point is not one of these databases.
  //   kUnauthenticated     The password is rejected. Ask again later.
  //   kNotFound            Commit has already reported the decision.
  //   kFailedPrecondition  The outcome cannot be determined. The decision is in
  //                        another schema or in another copy of the SQLite
  //                        file, or the decision table has no rows from the
  //                        time of the transaction.
  absl::StatusOr<std::optional<Decision>> OutcomeOf(const TxnId& id);

  // Runs recovery once, on this thread. Returns what Health then returns.
  //
  // Unlike the recovery in the background, this call does not wait for
  // `patience` before it aborts a branch that a ResourceDatabase had at the
  // first run. It can thus abort another process's running transaction.
  absl::Status Recover();

  // Returns kDataLoss if the latest run of recovery has found a lost branch,
  // and otherwise that run's first error, or OK. The error is kUnavailable
  // until every database that was opened with OpenLazily has answered. An
  // unfinished commit of another service is no error, as long as the commit
  // locks no row in these databases. A run that is still waiting for a
  // resource already reports the errors that it has found.
  //
  // Set up alerts on Health, Lost and Stuck. Each of them waits up to 2 s for
  // the first run of recovery.
  absl::Status Health() const;

  // Lists the committed transactions that the latest run of recovery found to
  // be missing in a database.
  std::vector<LostBranch> Lost() const;

  // Lists the ids of the transactions that the latest run of recovery could not
  // finish, because one of their databases is down or was not passed to this
  // object. The rows that those transactions changed may stay locked.
  std::vector<std::string> Stuck() const;

  // Returns the findings of the latest run of recovery as one snapshot, with a
  // cause for each unfinished branch. It can list another service's branches as
  // kUnapplied, if that service shares a commit point with this one.
  DatabasesStatus Status() const;

  // Returns the totals since this object was created.
  DatabaseCounters Counters() const;

 private:
  friend class DatabaseTransaction;
  class Impl;
  std::shared_ptr<Impl> impl_;
};

// One transaction over several databases. Thread-compatible. It uses your
// connections only on the calling thread. The connections must outlive the
// transaction.
class TRIVET_EXPORT DatabaseTransaction {
 public:
  // Creates a transaction without branches. `databases` must outlive it.
  explicit DatabaseTransaction(Databases* databases);

  // Rolls back every branch, unless CommitOrError was called.
  ~DatabaseTransaction();

  DatabaseTransaction(const DatabaseTransaction&) = delete;
  DatabaseTransaction& operator=(const DatabaseTransaction&) = delete;

  // A function that adds one branch to a transaction. To get one, call On() on
  // a PostgresDatabase, MysqlDatabase or SqliteDatabase.
  using BranchStart = std::function<absl::Status(DatabaseTransaction*)>;

  // Begins all `branches`, as if you called each database's Begin in this
  // order, but waits for the servers in parallel. If a Begin fails, BeginAll
  // rolls back every branch and returns that error. A BranchStart that you
  // write yourself must only call Begin, and run no statement of its own.
  absl::Status BeginAll(const std::vector<BranchStart>& branches);

  // Commits all branches or none, and blocks until that is done. Returns OK
  // only if the transaction has committed. Its changes are then visible in
  // every database, except in one that has failed after the decision. Recovery
  // commits that branch later. Errors:
  //   kUnknown             The transaction may have committed. Recovery will
  //                        commit all of its branches or none.
  //   kDataLoss            The transaction has committed, but a branch was
  //                        rolled back by hand or lost. See Databases::Lost.
  //   kAborted             A conflict or an outage has rolled the transaction
  //                        back. Run it again.
  //   kFailedPrecondition  The transaction was refused, for example by a
  //                        constraint, and was rolled back. RefusalOf returns a
  //                        resource's own code and message.
  // If one of your statements has failed, the transaction is rolled back with
  // one of the last two codes. On SQLite, that needs the help of
  // SqliteDatabase::StatusOfStatement.
  //
  // After the remaining errors, every branch has been rolled back. They are the
  // error of an earlier Begin that failed, and:
  //   kFailedPrecondition  No branch's database can store the decision. Or
  //                        there are several branches, and the decision table
  //                        is missing or unusable. Or CommitOrError was already
  //                        called.
  //   kUnavailable         The decision table could not be checked. Run the
  //                        transaction again.
  absl::Status CommitOrError();

  // Returns the transaction's id. Pass it to Databases::OutcomeOf after a
  // commit with an unknown outcome. It is empty before CommitOrError.
  //
  // A transaction on one database needs no decision table. If the table is
  // missing, the transaction ends with a plain commit and leaves no record.
  // OutcomeOf then fails with kInvalidArgument, and only your own data shows
  // the outcome.
  const TxnId& id() const;

  // For implementations of Database. Calls `begin`, and adds the branch that it
  // returns to this transaction. Errors:
  //   kInvalidArgument     `database` has already joined this transaction, or
  //                        was not passed to the Databases.
  //   kFailedPrecondition  `database` cannot prepare, and the transaction
  //                        already has a database that cannot prepare.
  absl::Status Join(
      Database* database,
      absl::FunctionRef<absl::StatusOr<std::unique_ptr<DatabaseBranch>>()>
          begin);

 private:
  friend struct internal::TransactionRunner;
  class Impl;
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_DATABASES_DATABASES_H_
