// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_branch_queue.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void PostgresBranchQueue::Push(QueuedBranch branch) {
  const uint64_t arrival = branch.arrival;
  ready_.emplace(arrival, std::move(branch));
}

QueuedBranch PostgresBranchQueue::Pop(MonotonicTime now) {
  QueuedBranch branch = std::move(ready_.extract(ready_.begin()).mapped());
  holders_[branch.context.id] = {now};
  return branch;
}

void PostgresBranchQueue::Park(QueuedBranch branch, const HeldRow& held) {
  const TxnId id = branch.context.id;
  holders_.erase(id);
  branch.held_by = held.text;
  const auto holder = holders_.find(held.holder);
  if (holder == holders_.end() || holder->second.is_applying)
    return Push(std::move(branch));
  auto line = std::find_if(lines_.begin(), lines_.end(), [&](const Line& one) {
    return one.holder == held.holder && one.row == held.row;
  });
  if (line == lines_.end()) line = lines_.insert(line, {held.holder, held.row});
  const uint64_t arrival = branch.arrival;
  line->parked.emplace(arrival, std::move(branch));
  for (Line& own : lines_) {
    if (own.holder == id) line->parked.merge(own.parked);
  }
  lines_.remove_if([](const Line& one) { return one.parked.empty(); });
}

bool PostgresBranchQueue::BeginApply(const TxnId& id, MonotonicTime now) {
  constexpr absl::Duration kQuick = absl::Milliseconds(25);
  const auto found = holders_.find(id);
  if (found == holders_.end()) return false;
  Holder& holder = found->second;
  holder.is_applying = true;
  holder.was_quick = now - holder.began < kQuick;
  return std::any_of(lines_.begin(), lines_.end(),
                     [&id](const Line& line) { return line.holder == id; });
}

void PostgresBranchQueue::EndApply(const TxnId& id, Decision decision,
                                   bool has_succeeded) {
  const auto found = holders_.find(id);
  if (found == holders_.end()) return;
  found->second.is_applying = false;
  if (!has_succeeded) return;
  if (decision == Decision::kCommit && found->second.was_quick) {
    for (Line& line : lines_) {
      if (line.holder == id) ready_.merge(line.parked);
    }
  }
  End(id);
}

void PostgresBranchQueue::End(const TxnId& id) {
  holders_.erase(id);
  for (Line& line : lines_) {
    if (line.holder != id || line.parked.empty()) continue;
    auto first = line.parked.extract(line.parked.begin());
    line.holder = first.mapped().context.id;
    line.row.reset();
    ready_.insert(std::move(first));
  }
  lines_.remove_if([](const Line& one) { return one.parked.empty(); });
}

void PostgresBranchQueue::EndAll() {
  holders_.clear();
  for (Line& line : lines_) ready_.merge(line.parked);
  lines_.clear();
}

std::optional<QueuedBranch> PostgresBranchQueue::Take(const TxnId& id) {
  std::optional<QueuedBranch> taken;
  const auto take_from = [&](Branches& branches) {
    const auto found = std::find_if(
        branches.begin(), branches.end(),
        [&id](const auto& entry) { return entry.second.context.id == id; });
    if (found != branches.end())
      taken = std::move(branches.extract(found).mapped());
  };
  take_from(ready_);
  for (Line& line : lines_) take_from(line.parked);
  if (taken.has_value()) End(id);
  return taken;
}

std::vector<QueuedBranch> PostgresBranchQueue::TakeExpired(MonotonicTime now) {
  std::vector<QueuedBranch> expired;
  for (Line& line : lines_) {
    Branches& parked = line.parked;
    while (!parked.empty() && parked.begin()->second.give_up_at <= now)
      expired.push_back(std::move(parked.extract(parked.begin()).mapped()));
  }
  lines_.remove_if([](const Line& one) { return one.parked.empty(); });
  return expired;
}

MonotonicTime PostgresBranchQueue::NextExpiry() const {
  MonotonicTime next = MonotonicTime::InfiniteFuture();
  for (const Line& line : lines_)
    next = std::min(next, line.parked.begin()->second.give_up_at);
  return next;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
