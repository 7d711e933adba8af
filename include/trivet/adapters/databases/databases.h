// SPDX-License-Identifier: Apache-2.0
//
// DatabaseTransaction: one atomic commit over several databases, on your own
// connections and with ordinary statements. One of the databases stores the
// decision, so there is no coordinator or log to run.
//
//   Databases all({east_db.get(), west_db.get()});  // Once for the process.
//
//   DatabaseTransaction txn(&all);
//   if (absl::Status s = east_db->Begin(east, &txn); !s.ok()) return s;
//   if (absl::Status s = west_db->Begin(west, &txn); !s.ok()) return s;
//   // Run any statements. An early return rolls back both.
//   return txn.CommitOrError();
//
// See src/manual/transactions/across-databases.md for the set-up and the
// limits.

#ifndef TRIVET_ADAPTERS_DATABASES_DATABASES_H_
#define TRIVET_ADAPTERS_DATABASES_DATABASES_H_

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
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The timing of recovery, and its log.
struct DatabasesOptions {
  // Recovery runs at the start and then this often, at least 1 ms apart, and
  // also when a prepared branch becomes older than `patience`. If
  // infinite, there is no thread and you call Recover.
  absl::Duration recovery_interval = absl::Seconds(5);

  // Recovery leaves younger prepared branches alone, because their process is
  // probably still committing. Any value is safe; a small one causes aborts.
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
    // Its display_name, or its id if this process has not reached it.
    std::string database;
    // Since it was prepared, or else since this process first saw it.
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
  uint64_t recovered = 0;  // Transactions that recovery finished.
};

// All databases that may take part, and a thread that finishes the transactions
// of crashed processes. Thread-safe. In a forked child, every call fails.
class TRIVET_EXPORT Databases {
 public:
  // Does not own the databases, which must outlive this. Health and every Begin
  // report invalid arguments.
  explicit Databases(const std::vector<Database*>& databases,
                     DatabasesOptions options = {});

  // Waits for the first run of recovery, or for a later run's current step, and
  // then records in each commit point that its transactions have ended.
  // REQUIRES: no DatabaseTransaction uses this.
  ~Databases();

  Databases(const Databases&) = delete;
  Databases& operator=(const Databases&) = delete;

  // Settles a transaction whose Outcome had no decision. Returns nullopt while
  // its commit point is unreachable. Ask within a month, or within a day while
  // a process of release 0.8 runs. Ask only about such transactions: a commit
  // whose row is gone may read as an abort.
  //   kInvalidArgument  The commit point is not one of these databases.
  //   kNotFound         Commit has already reported its decision.
  //   kFailedPrecondition  Another schema or copy of the file decides, or the
  //                     table of decisions has lost the rows of that time.
  //                     After a day, also for an abort that had prepared no
  //                     branch.
  absl::StatusOr<std::optional<Decision>> OutcomeOf(const TxnId& id);

  // Runs recovery once, on this thread. Returns the first error.
  absl::Status Recover();

  // The findings of the latest recovery; alert on all three. Stuck lists the
  // ids of transactions that it could not finish, because a database is down or
  // is not one of these. Their rows may stay locked. Another service's commit
  // that locks no row in these databases leaves Health OK. These calls wait up
  // to 2 s for the first run of recovery. Until a database that was opened
  // lazily has answered, Health is kUnavailable.
  absl::Status Health() const;
  std::vector<LostBranch> Lost() const;
  std::vector<std::string> Stuck() const;

  // The same findings in one snapshot, with a cause for each branch.
  DatabasesStatus Status() const;

  DatabaseCounters Counters() const;

 private:
  friend class DatabaseTransaction;
  class Impl;
  std::shared_ptr<Impl> impl_;
};

// Thread-compatible. It uses its connections only on the calling thread, and
// they must outlive it.
class TRIVET_EXPORT DatabaseTransaction {
 public:
  explicit DatabaseTransaction(Databases* databases);

  // Rolls back every branch, unless Commit was called.
  ~DatabaseTransaction();

  DatabaseTransaction(const DatabaseTransaction&) = delete;
  DatabaseTransaction& operator=(const DatabaseTransaction&) = delete;

  // Adds one branch. The method On of each built-in SQL database returns one.
  using BranchStart = std::function<absl::Status(DatabaseTransaction*)>;

  // Has the effect of each database's Begin, in this order, but waits for all
  // servers at once. After an error, which is that of a Begin, every branch has
  // been rolled back. An element must run no statement of its own.
  absl::Status BeginAll(const std::vector<BranchStart>& branches);

  // Commits all branches or none, and blocks until that is done. OK only if it
  // has committed. After kUnknown it may have; recovery then finishes it one
  // way or the other. After kDataLoss it has committed, but a branch was rolled
  // back by hand or lost; see Databases::Lost. After any other error, it was
  // rolled back:
  //   kAborted             A conflict or an outage. Run it again.
  //   kFailedPrecondition  It was refused, for example by a constraint.
  //   The errors of Commit.
  absl::Status CommitOrError();

  // The same, with the details. The result is OK also after a rollback, so
  // check Outcome::decision or Outcome::ToStatus. After kCommit
  // the changes are visible in every database, unless `reason` names one that
  // recovery must finish. An Outcome without a decision means that the commit
  // point became unreachable; see Databases::OutcomeOf. After kAbort,
  // `retry_cause` tells whether to run the transaction again.
  //
  // An error means that everything was rolled back. It is the error of a failed
  // Begin, or kFailedPrecondition: no branch can store the decision, its table
  // is missing or unfit and there are several branches, or Commit was called
  // before. It is kUnavailable if that table could not be checked; run the
  // transaction again.
  absl::StatusOr<Outcome> Commit();

  // After a commit with an unknown outcome: the id for Databases::OutcomeOf.
  //
  // A transaction on one database needs no table of decisions. Without one, it
  // ends with a plain commit and leaves no record. OutcomeOf then fails with
  // kInvalidArgument, and only your own data shows the outcome.
  const TxnId& id() const;

  // For implementations of Database. Calls `begin` and keeps its branch.
  //   kInvalidArgument     It has joined already, or is not in Databases.
  //   kFailedPrecondition  It is the second one that cannot prepare.
  absl::Status Join(
      Database* database,
      absl::FunctionRef<absl::StatusOr<std::unique_ptr<DatabaseBranch>>()>
          begin);

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_DATABASES_DATABASES_H_
