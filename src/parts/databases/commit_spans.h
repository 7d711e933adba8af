// SPDX-License-Identifier: Apache-2.0
//
// CommitSpans: writes the rows from which recovery learns whether a transaction
// without a decision row has aborted.
//
// A *span* is a group of transactions that one process begins within less than
// a minute. Each transaction's id names its span. The process writes a *begin
// row* to the decision table when a span starts, and an *end row* when the span
// has ended. Recovery reads these two rows as follows:
//
//   the span has       a transaction without a decision row
//   only a begin row   has not committed
//   an end row         has ended, and its row may have been deleted
//   neither row        has an unknown outcome, because the table has lost rows
//
// Two rules make these conclusions valid. First, until a span has an end row,
// the decision rows of its transactions are kept for as long as its begin row.
// Second, before the end row is written, each aborted transaction that had
// prepared a branch gets an abort row.
//
// Thread safety: thread-safe, but only one thread may call MarkCommits, Tend or
// Close.

#ifndef TRIVET_SRC_PARTS_DATABASES_COMMIT_SPANS_H_
#define TRIVET_SRC_PARTS_DATABASES_COMMIT_SPANS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "src/parts/databases/recovery_clock.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// How a transaction has ended.
struct CommitEnding {
  enum Kind {
    kCommitted,  // Every database has committed.
    kAborted,    // No branch is prepared, but a rollback may not be durable.
    kOpen,       // A branch is prepared, or may still become prepared.
  };
  Kind kind = kOpen;
  // The databases that have confirmed that they have prepared a branch.
  std::vector<const Database*> prepared = {};
};

class TRIVET_EXPORT CommitSpans {
 public:
  // For each database, the sequence number of the latest transaction that has
  // prepared a branch there. Enter gives each transaction the next number.
  using Prepares = std::map<const Database*, uint64_t>;

  // `process` is this process's random id, which goes into the id of each
  // transaction; see decision_format.h.
  explicit CommitSpans(std::string process) : process_(std::move(process)) {}

  // Returns the id of a new transaction. If there is no current span, this
  // method first writes a begin row, or waits for the thread that is writing
  // one. If that write fails, the transaction belongs to no span.
  TxnId Enter(Database* commit_point, RecoveryTime now);
  // Records how a transaction has ended. `id` is the result of Enter.
  void Leave(Database* commit_point, const TxnId& id, CommitEnding ending);

  // ConfirmRollbacks records which rollbacks are durable. If a database crashes
  // before a rollback is durable, the branch comes back as prepared. Recovery
  // then needs the transaction's abort row. So an abort row is deleted early
  // only if the transaction's rollbacks are durable.
  //
  // To tell that a rollback is durable, this class relies on a later prepare,
  // because each prepare flushes the database's log to disk. A rollback counts
  // as durable after these three steps, in this order:
  //
  //   1. The database rolls the branch back.
  //   2. A later transaction prepares a branch in the same database.
  //   3. The database's list of prepared branches is read, and does not have
  //      the rolled-back branch.
  //
  // So first call prepares(), whose result shows where step 2 has happened.
  // Then read each database's list of prepared branches. Finally, call
  // ConfirmRollbacks with the result of prepares(). `is_gone` must tell whether
  // a transaction is missing from a database's list.
  Prepares prepares();
  void ConfirmRollbacks(
      const Prepares& prepares,
      absl::FunctionRef<bool(const Database*, const TxnId&)> is_gone);

  // Marks as finished the commit rows of the transactions that were passed to
  // Leave as kCommitted. Recovery ignores a row that is marked as finished. If
  // the write fails, recovery later finds the unmarked rows and marks them.
  void MarkCommits(Database* commit_point);
  // Whether the transaction `id` is running, or has committed and waits for
  // MarkCommits.
  bool IsInProgress(const TxnId& id);
  std::set<TxnId> AllInProgress();

  // Does the periodic work on the spans of `commit_point`. Begins a new span if
  // the current span is due for replacement. If `may_end` is true, also ends
  // each replaced span that has no transaction in progress. After an error, the
  // next call tries again.
  absl::Status Tend(Database* commit_point, RecoveryTime now,
                    bool may_end = true);

  // Ends all spans, and ignores errors.
  // REQUIRES: Leave has been called for every transaction.
  void Close(Database* commit_point);

 private:
  // An aborted transaction whose prepared branches have been rolled back.
  struct Rollback {
    TxnId id;
    // The databases in which the rollback is not yet known to be durable.
    std::vector<const Database*> unconfirmed;
    // The sequence number of the newest transaction at the time when the
    // rollback ended. So a transaction with a higher number began after the
    // rollback.
    uint64_t last_sequence;
  };
  struct Span {
    Database* commit_point;
    // A span's name is this stem followed by the span's number. The stem names
    // the decision table and the process; see decision_format.h.
    std::string stem;
    // The time from which Tend replaces this span with a new span.
    RecoveryTime due;
    // Database::CountMovesWithoutGeneration when the begin row was written.
    uint64_t moves;
    bool is_used = false;
    // The number of the span's transactions for which IsInProgress is true.
    size_t running = 0;
    // The span's transactions that have ended as CommitEnding::kOpen.
    std::vector<TxnId> open = {};
    std::vector<Rollback> rollbacks = {};
    std::vector<TxnNumber> commits = {};
  };
  // The span that a commit point's new transactions join.
  struct Current {
    std::string name;  // Empty if there is no span.
    RecoveryTime next_try = RecoveryTime::min();
    bool is_known = true;  // False while Enter writes a begin row.
  };

  std::string Stem(Database* commit_point) const;
  // Returns the current span of `commit_point`. Returns null if there is no
  // current span, or if the span was due for replacement before `due_min`. Also
  // returns null after a failover of the commit point, which changes `stem` or
  // the count of moves. The former primary has the span's begin row, so it
  // would take each later commit of that span for an abort.
  Span* Find(Database* commit_point, const std::string& stem,
             RecoveryTime due_min) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status Begin(Database* commit_point, RecoveryTime now);
  absl::Status EndEarlier(Database* commit_point);
  static absl::Status End(const std::string& name, const Span& span);
  static std::vector<TxnId> DurableRollbacks(const Span& span);
  static absl::Status WriteEnd(const std::string& name, const Span& span);
  // Removes `id` from the transactions in progress. Returns the transaction's
  // span, or null if it has none.
  Span* Remove(const TxnId& id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::string process_;
  Mutex mu_;
  uint64_t count_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t sequence_ ABSL_GUARDED_BY(mu_) = 0;
  std::set<TxnId> in_progress_ ABSL_GUARDED_BY(mu_);
  std::map<Database*, std::vector<TxnId>> unmarked_ ABSL_GUARDED_BY(mu_);
  Prepares prepares_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, Span> spans_ ABSL_GUARDED_BY(mu_);  // By name.
  std::map<Database*, Current> current_ ABSL_GUARDED_BY(mu_);
  // The commit points on which at least one transaction has ended. Tend skips
  // all other commit points, because this process's first transaction may still
  // be running there. In SQLite, that transaction holds the database's only
  // write lock, so Tend would block when it writes a begin row.
  std::set<Database*> tended_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_COMMIT_SPANS_H_
