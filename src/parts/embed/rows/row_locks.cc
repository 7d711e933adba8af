// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/rows/row_locks.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

// Once a transaction has held a row lock for this long, it is presumed to be
// waiting for a dead node. The distributed transactions that wait for the row
// then abort, which frees their own locks on other nodes. The limit is high
// because a healthy holder can also wait several seconds for another row.
constexpr absl::Duration kStuckAfter = absl::Seconds(4);

// A deadlock is presumed once a row lock has been held for this multiple of the
// usual time. The limit applies only when an older transaction waits for a
// younger one. That is enough, because every deadlock includes such a wait.
constexpr int kHoldsUntilDeadlock = 3;
constexpr absl::Duration kUsualHoldMin = absl::Microseconds(500);

}  // namespace

void RowLocks::Submit(std::unique_ptr<RowRequest> request) {
  if (!request->is_branch()) request->rank = newest_;
  request->rank.arrival = ++arrivals_;
  newest_ = std::max(newest_, request->rank);
  if (request->Try()) return;
  Waiter& waiter = waiters_[request->rank];
  waiter.request = std::move(request);
  SetReserved(&waiter, true);
  advance_at_ = MonotonicTime::InfinitePast();
}

// One pass over the waiting requests, from oldest to youngest, is enough,
// because a waiter that finishes can unblock only younger waiters.
MonotonicTime RowLocks::Advance(MonotonicTime now) {
  if (now < advance_at_) return advance_at_;
  advance_at_ = MonotonicTime::InfiniteFuture();
  for (auto it = waiters_.begin(); it != waiters_.end();) {
    if (KeepsWaiting(&it->second, now)) {
      ++it;
    } else {
      it = waiters_.erase(it);
    }
  }
  return advance_at_;
}

bool RowLocks::KeepsWaiting(Waiter* waiter, MonotonicTime now) {
  RowRequest& request = *waiter->request;
  Obstacle obstacle = FindObstacle(request);
  if (obstacle.row == nullptr) {
    // Drop the request's reservations of rows before Try runs the user's
    // handler again, because the new run may use different rows.
    SetReserved(waiter, false);
    if (request.Try()) return false;
    obstacle = FindObstacle(request);
  }
  const bool yields = now >= obstacle.yield_at;
  const bool ends = now >= request.deadline || (yields && request.is_branch());
  SetReserved(waiter, !yields && !ends);
  if (ends) {
    request.GiveUp(absl::DeadlineExceededError(absl::StrCat(
        "row ", internal::Quoted(*obstacle.row),
        obstacle.holder == nullptr ? " is reserved for an older transaction"
                                   : " is locked until the decision of " +
                                         obstacle.holder->ToString())));
    return false;
  }
  advance_at_ = std::min(advance_at_, request.deadline);
  if (!yields) advance_at_ = std::min(advance_at_, obstacle.yield_at);
  return true;
}

RowLocks::Obstacle RowLocks::FindObstacle(const RowRequest& request) const {
  Obstacle obstacle;
  for (const auto& [row, write] : request.rows) {
    if (const auto held = held_.find(row); held != held_.end()) {
      const Holder& holder = held->second;
      if (!request.is_branch() && !write.has_value() && !holder.writes)
        continue;
      MonotonicTime yield_at = holder.since + kStuckAfter;
      if (request.rank < holder.rank)
        yield_at = std::min(yield_at,
                            holder.since + kHoldsUntilDeadlock * usual_hold_);
      if (yield_at < obstacle.yield_at) obstacle = {&row, holder.id, yield_at};
    } else if (request.is_branch() && obstacle.row == nullptr) {
      const auto reserved = reserved_.find(row);
      if (reserved != reserved_.end() &&
          *reserved->second.begin() < request.rank)
        obstacle.row = &row;
    }
  }
  return obstacle;
}

void RowLocks::SetReserved(Waiter* waiter, bool is_reserved) {
  if (std::exchange(waiter->has_reserved, is_reserved) == is_reserved) return;
  for (const auto& [row, write] : waiter->request->rows) {
    std::set<Rank>& ranks = reserved_[row];
    if (is_reserved) {
      ranks.insert(waiter->request->rank);
    } else {
      ranks.erase(waiter->request->rank);
      if (ranks.empty()) reserved_.erase(row);
    }
  }
}

void RowLocks::Cancel(const void* owner) {
  for (auto it = waiters_.begin(); it != waiters_.end();) {
    if (it->second.request->owner != owner) {
      ++it;
      continue;
    }
    SetReserved(&it->second, false);
    it->second.request->GiveUp(
        absl::CancelledError("the store was closed during the wait for a row"));
    it = waiters_.erase(it);
  }
  advance_at_ = MonotonicTime::InfinitePast();
}

void RowLocks::CancelBranch(const void* owner, const TxnId& id) {
  const auto found =
      std::find_if(waiters_.begin(), waiters_.end(), [&](const auto& entry) {
        const RowRequest& request = *entry.second.request;
        return request.is_branch() && request.rank.number == id.number &&
               *request.txn == id && request.owner == owner;
      });
  if (found == waiters_.end()) return;
  SetReserved(&found->second, false);
  found->second.request->GiveUp(absl::AbortedError(kAbortedMeanwhile));
  waiters_.erase(found);
  advance_at_ = MonotonicTime::InfinitePast();
}

bool RowLocks::HoldsAny(const TouchedRows& rows) const {
  return std::any_of(rows.begin(), rows.end(), [this](const auto& row) {
    return held_.count(row.first) > 0;
  });
}

const std::string* RowLocks::FindHeldBy(const TxnId& id,
                                        const TouchedRows& rows) const {
  for (const auto& [row, write] : rows) {
    const auto held = held_.find(row);
    if (held != held_.end() && *held->second.id == id) return &row;
  }
  return nullptr;
}

void RowLocks::Lock(const BranchEntry& branch, const Rank& rank,
                    MonotonicTime now) {
  for (const auto& [row, write] : branch.rows) {
    const bool was_free =
        held_.try_emplace(row, Holder{&branch.id, rank, now, write.has_value()})
            .second;
    TRIVET_INVARIANT(was_free, "E4: a row has at most one prepared branch");
  }
}

void RowLocks::Unlock(const BranchEntry& branch, bool has_committed,
                      MonotonicTime now) {
  if (branch.rows.empty()) return;
  if (has_committed) {
    // usual_hold_ converges to the 33rd percentile of the times for which locks
    // are held, and determines the deadlock timeout. A mean would not work:
    // locks are held longer during a deadlock, so each deadlock would raise the
    // mean, and with it the timeout for the next deadlock.
    const bool is_longer =
        now - held_.at(branch.rows.begin()->first).since > usual_hold_;
    usual_hold_ = std::clamp(usual_hold_ * (is_longer ? 1.1 : 0.83),
                             kUsualHoldMin, kStuckAfter);
  }
  for (const auto& [row, write] : branch.rows) held_.erase(row);
  advance_at_ = MonotonicTime::InfinitePast();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
