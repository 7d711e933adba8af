// SPDX-License-Identifier: Apache-2.0
//
// PostgresBranchQueue: the branches of a PostgresResource that await a
// connection.
//
// They begin in the order of their arrival. One that then waits for the row of
// an older, prepared branch is *parked*: it rolls back and joins that row's
// line, so that branches with other rows can use its connection. When the
// holder ends, the line's oldest branch runs again, and the rest wait for it.
// A parked branch only ever waits for an older one, so lines cannot deadlock.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_QUEUE_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_QUEUE_H_

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/databases/sql_votes.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct QueuedBranch {
  TxnContext context;
  std::string work;
  ResourceDone<Vote> done;
  MonotonicTime give_up_at;  // It does not begin later.
  uint64_t arrival = 0;
  PostgresTerm term = {};
  std::string held_by = {};  // Describes the row that it was last parked for.
};

// A row that a prepared branch of the same participant has locked.
struct HeldRow {
  TxnId holder;
  std::string
      row;  // The same for all branches that wait for it while `holder` has it.
  std::string text;
};

class PostgresBranchQueue {
 public:
  void Push(QueuedBranch branch);
  // Null if no branch may run.
  const QueuedBranch* front() const {
    return ready_.empty() ? nullptr : &ready_.begin()->second;
  }
  // REQUIRES: front(). Park or End follows.
  QueuedBranch Pop(MonotonicTime now);

  void Park(QueuedBranch branch, const HeldRow& held);
  bool has_parked() const { return !lines_.empty(); }

  // Between these calls, the branch's decision is being applied, and no other
  // is parked for it. The first returns whether any is already. If that
  // decision has come quickly, parking costs more than waiting, so all of them
  // run again.
  bool BeginApply(const TxnId& id, MonotonicTime now);
  void EndApply(const TxnId& id, Decision decision, bool has_succeeded);

  // The branch holds no row any more.
  void End(const TxnId& id);
  // Ends all branches, because another term may have finished them.
  void EndAll();

  // These remove branches that have no connection.
  std::optional<QueuedBranch> Take(const TxnId& id);
  std::vector<QueuedBranch> TakeExpired(MonotonicTime now);
  // When the second would next return one.
  MonotonicTime NextExpiry() const;

 private:
  using Branches = std::map<uint64_t, QueuedBranch>;  // By arrival.
  struct Line {
    TxnId holder;
    std::optional<std::string> row;  // Unknown once the holder has changed.
    Branches parked = {};
  };

  struct Holder {
    MonotonicTime began;
    bool is_applying = false;
    bool was_quick = false;
  };

  Branches ready_;
  std::list<Line> lines_;
  std::map<TxnId, Holder> holders_;  // Between Pop and End.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_BRANCH_QUEUE_H_
