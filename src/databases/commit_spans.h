// SPDX-License-Identifier: Apache-2.0
//
// CommitSpans: the evidence that a missing decision means an abort.
//
// A process divides its transactions into spans of under a minute, and each id
// names its span. Two rows in the commit point's table enclose a span:
//
//   rows found   a transaction without a decision
//   begin        has not committed
//   begin, end   has ended, and its decision may have been deleted
//   none         is unknown, because the table has lost rows
//
// Thread safety: thread-safe, but only one thread may call Tend or Close.

#ifndef TRIVET_SRC_DATABASES_COMMIT_SPANS_H_
#define TRIVET_SRC_DATABASES_COMMIT_SPANS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// kFailedPrecondition: `id` has no row, and that proves no abort. `open`, if
// given, remembers the spans that need no second look.
TRIVET_EXPORT absl::Status CheckMaySettle(
    Database* commit_point, const TxnId& id,
    std::set<std::string>* open = nullptr);

class TRIVET_EXPORT CommitSpans {
 public:
  using Clock = std::chrono::steady_clock;

  // `process` is as in CoordinatorName.
  explicit CommitSpans(std::string process) : process_(std::move(process)) {}

  // Returns the coordinator's name for a new transaction. It may begin a span
  // first. If it cannot, the name has none.
  std::string Enter(Database* commit_point, Clock::time_point now);
  // `is_open`: a branch may still be prepared, although there may be no row.
  void Leave(Database* commit_point, const TxnId& id, bool is_open);

  // Replaces a span that is due, and ends the earlier ones. After an error, the
  // next call tries again.
  absl::Status Tend(Database* commit_point, Clock::time_point now);
  // Ends all spans, as far as it can. REQUIRES: every transaction has left.
  void Close(Database* commit_point);

 private:
  struct Span {
    Database* commit_point;
    std::string stem;  // Its name without the number.
    Clock::time_point due;
    bool is_used = false;
    size_t running = 0;
    std::vector<TxnId> open = {};
  };
  struct Current {
    std::string name;  // Empty if there is no span.
    Clock::time_point next_try = Clock::time_point::min();
  };

  std::string Stem(Database* commit_point) const;
  // Returns the current span, unless it was due before `due_min`.
  Span* Find(Database* commit_point, const std::string& stem,
             Clock::time_point due_min) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  absl::Status Begin(Database* commit_point, Clock::time_point now);
  absl::Status EndEarlier(Database* commit_point);

  const std::string process_;
  absl::Mutex mu_;
  uint64_t count_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<std::string, Span> spans_ ABSL_GUARDED_BY(mu_);  // By name.
  std::map<Database*, Current> current_ ABSL_GUARDED_BY(mu_);
  // Tend starts after a first commit, so as not to wait for its write lock.
  std::set<Database*> tended_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_COMMIT_SPANS_H_
