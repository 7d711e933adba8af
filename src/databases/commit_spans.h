// SPDX-License-Identifier: Apache-2.0
//
// CommitSpans: the evidence that a missing decision means an abort.
//
// A process divides its transactions into spans of under a minute, and each id
// names its span. Two rows in the commit point's table enclose a span:
//
//   rows found   a transaction without a decision
//   only begin   has not committed
//   end          has ended, and its decision may have been deleted
//   none         is unknown, because the table has lost rows
//
// So a span's decisions stay as long as its begin row, until it has an end row.
// And before it gets that, each abort that had prepared a branch gets a row.
//
// Thread safety: thread-safe, but only one thread may call MarkCommits, Tend or
// Close.

#ifndef TRIVET_SRC_DATABASES_COMMIT_SPANS_H_
#define TRIVET_SRC_DATABASES_COMMIT_SPANS_H_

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
#include "absl/synchronization/mutex.h"
#include "src/databases/recovery_clock.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// How a transaction has ended.
struct CommitEnding {
  enum Kind {
    kCommitted,  // In every database.
    kAborted,    // No branch is prepared, but a rollback may not be durable.
    kOpen,       // A branch is prepared, or may still become so.
  };
  Kind kind = kOpen;
  std::vector<const Database*> prepared = {};  // Those that gave a receipt.
};

class TRIVET_EXPORT CommitSpans {
 public:
  // For each database, the sequence number of its latest prepared branch.
  using Prepares = std::map<const Database*, uint64_t>;

  // `process` is as in CoordinatorName.
  explicit CommitSpans(std::string process) : process_(std::move(process)) {}

  // Returns the id of a new transaction. It may begin a span first, or wait
  // for the thread that does. If that fails, the id has no span.
  TxnId Enter(Database* commit_point, RecoveryTime now);
  void Leave(Database* commit_point, const TxnId& id, CommitEnding ending);

  // A rollback is durable if its database has prepared a later branch, and has
  // then listed its branches without this one. Its abort row need not last.
  // `prepares` must be older than the lists that `is_gone` looks at.
  Prepares prepares();
  void ConfirmRollbacks(
      const Prepares& prepares,
      absl::FunctionRef<bool(const Database*, const TxnId&)> is_gone);

  // Marks the rows of the transactions that have left as kCommitted as
  // finished. After an error, recovery finds those rows.
  void MarkCommits(Database* commit_point);
  // Whether `id` is running, or waits for MarkCommits.
  bool IsInProgress(const TxnId& id);

  // Replaces a span that is due. If `may_end`, it ends the earlier ones. After
  // an error, the next call tries again.
  absl::Status Tend(Database* commit_point, RecoveryTime now,
                    bool may_end = true);

  // Ends all spans, as far as it can. REQUIRES: every transaction has left.
  void Close(Database* commit_point);

 private:
  struct Rollback {
    TxnId id;
    std::vector<const Database*> unconfirmed;
    uint64_t last_sequence;  // Any later transaction follows the rollback.
  };
  struct Span {
    Database* commit_point;
    std::string stem;  // Its name without the number.
    RecoveryTime due;
    bool is_used = false;
    size_t running = 0;  // Those for which IsInProgress holds.
    std::vector<TxnId> open = {};
    std::vector<Rollback> rollbacks = {};
    std::vector<TxnNumber> commits = {};
  };
  struct Current {
    std::string name;  // Empty if there is no span.
    RecoveryTime next_try = RecoveryTime::min();
    bool is_known = true;  // False while Enter writes a begin row.
  };

  std::string Stem(Database* commit_point) const;
  // Returns the current span, unless it was due before `due_min`.
  Span* Find(Database* commit_point, const std::string& stem,
             RecoveryTime due_min) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status Begin(Database* commit_point, RecoveryTime now);
  absl::Status EndEarlier(Database* commit_point);
  static absl::Status End(const std::string& name, const Span& span);
  static std::vector<TxnId> DurableRollbacks(const Span& span);
  static absl::Status WriteEnd(const std::string& name, const Span& span);
  // Returns the span that `id` has left, if it has one.
  Span* Remove(const TxnId& id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::string process_;
  absl::Mutex mu_;
  uint64_t count_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t sequence_ ABSL_GUARDED_BY(mu_) = 0;
  std::set<TxnId> in_progress_ ABSL_GUARDED_BY(mu_);
  std::map<Database*, std::vector<TxnId>> unmarked_ ABSL_GUARDED_BY(mu_);
  Prepares prepares_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, Span> spans_ ABSL_GUARDED_BY(mu_);  // By name.
  std::map<Database*, Current> current_ ABSL_GUARDED_BY(mu_);
  // Tend starts after a first commit, so as not to wait for its write lock.
  std::set<Database*> tended_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_COMMIT_SPANS_H_
