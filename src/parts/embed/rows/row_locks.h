// SPDX-License-Identifier: Apache-2.0
//
// RowLocks: the locks on rows, and the transactions that wait for them. Each
// lock is held by a prepared *branch*, one participant's part of a two-phase
// commit. A waiter *reserves* the rows that it needs, so that younger branches
// cannot take them first. DESIGN.md has the rules, under "Row locks".
//
// Thread safety: only the journal's thread may use it.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_ROW_LOCKS_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_ROW_LOCKS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/hash_tables.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// Orders transactions by age, in the same way on every node. An older
// transaction has a lower rank.
struct Rank {
  // The transaction's Lamport time (see stamps.h), or 0 outside a Host or
  // Cluster.
  uint64_t stamp = 0;
  TxnNumber number;
  uint32_t coordinator = 0;  // This is a hash of the coordinator's name.
  uint64_t arrival = 0;

  friend bool operator<(const Rank& a, const Rank& b) {
    return std::tie(a.stamp, a.number, a.coordinator, a.arrival) <
           std::tie(b.stamp, b.number, b.coordinator, b.arrival);
  }
};

inline constexpr char kAbortedMeanwhile[] =
    "the transaction has aborted while this branch was waiting";

// A pending request for rows. It is either a branch, or a local transaction (a
// transaction that uses only this store).
struct RowRequest {
  virtual ~RowRequest() = default;

  // Runs the user's handler, and records in `rows` which rows the handler reads
  // or writes. If the request must wait for one of those rows (see
  // RowLocks::IsBlocked), returns false and has no other effect. Otherwise
  // finishes the request and returns true.
  virtual bool Try() = 0;
  virtual void GiveUp(absl::Status why) = 0;

  bool is_branch() const { return txn != nullptr; }

  const void* owner = nullptr;  // Cancel selects requests by their owner.
  const TxnId* txn = nullptr;   // Only a branch has a transaction.
  Rank rank;                    // Submit sets the rank of a local transaction.
  MonotonicTime deadline;
  TouchedRows rows;
};

class TRIVET_EXPORT RowLocks {
 public:
  // Runs `request`, or queues it if it must wait for a row.
  void Submit(std::unique_ptr<RowRequest> request);

  // Retries the waiting requests whose rows are free, and fails the requests
  // that have waited too long. Returns the time at which Advance must be called
  // again.
  MonotonicTime Advance(MonotonicTime now);

  void Cancel(const void* owner);

  // Ends the wait of `owner`'s branch of the aborted transaction `id`, if that
  // branch is waiting.
  void CancelBranch(const void* owner, const TxnId& id);

  bool IsBlocked(const RowRequest& request) const {
    return FindObstacle(request).row != nullptr;
  }

  bool HoldsAny(const TouchedRows& rows) const;

  // Returns one of `rows` that is already locked by a branch of the transaction
  // `id`, or null if there is none.
  const std::string* FindHeldBy(const TxnId& id, const TouchedRows& rows) const;

  // `branch` must stay at its address until Unlock.
  void Lock(const BranchEntry& branch, const Rank& rank, MonotonicTime now);
  void Unlock(const BranchEntry& branch, bool has_committed, MonotonicTime now);

 private:
  struct Holder {
    const TxnId* id;
    Rank rank;
    MonotonicTime since;
    bool writes;
  };
  struct Waiter {
    std::unique_ptr<RowRequest> request;
    bool has_reserved = false;
  };
  struct Obstacle {
    const std::string* row = nullptr;  // Null if there is no obstacle.
    const TxnId* holder = nullptr;     // Null if the row is only reserved.
    // When the waiter must yield. At this time, a branch aborts. A local
    // transaction keeps waiting, but gives up the rows that it has reserved.
    MonotonicTime yield_at = MonotonicTime::InfiniteFuture();
  };

  Obstacle FindObstacle(const RowRequest& request) const;
  bool KeepsWaiting(Waiter* waiter, MonotonicTime now);
  void SetReserved(Waiter* waiter, bool is_reserved);

  internal::HashMap<std::string, Holder> held_;
  internal::HashMap<std::string, std::set<Rank>> reserved_;
  std::map<Rank, Waiter> waiters_;
  Rank newest_;
  uint64_t arrivals_ = 0;
  absl::Duration usual_hold_ = absl::Milliseconds(5);
  MonotonicTime advance_at_ = MonotonicTime::InfiniteFuture();
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_ROW_LOCKS_H_
