// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/table/shard_table.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/internal/backoff.h"
#include "src/parts/shards/table/lead_shares.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

void RemoveCopy(MemberIndex member, ShardRow* row) {
  row->copies.erase(std::remove(row->copies.begin(), row->copies.end(), member),
                    row->copies.end());
  if (row->instead == member) row->instead = kNoMember;
}

void ClearMove(ShardRow* row) { row->to = row->instead = kNoMember; }

}  // namespace

MemberIndex ShardTable::Find(std::string_view id) const {
  for (size_t i = 0; i < members.size(); ++i) {
    if (members[i].id == id) return static_cast<MemberIndex>(i);
  }
  return kNoMember;
}

size_t ShardTable::LiveCopies(const ShardRow& row) const {
  size_t count = 0;
  for (const MemberIndex copy : row.copies) count += IsLive(copy) ? 1U : 0U;
  return count;
}

std::vector<std::string> ShardTable::IdsOf(const ShardRow& row) const {
  std::vector<std::string> ids;
  ids.reserve(row.copies.size());
  for (const MemberIndex copy : row.copies) ids.push_back(members[copy].id);
  return ids;
}

size_t ShardTable::Listings(std::string_view id) const {
  const MemberIndex member = Find(id);
  if (member == kNoMember) return 0;
  size_t count = 0;
  for (const ShardRow& row : rows)
    count += row.Has(member) || row.to == member ? 1U : 0U;
  return count;
}

MemberIndex ShardTable::NextLeader(const ShardRow& row) const {
  if (row.is_offered() && IsLive(row.to)) return row.to;
  for (const MemberIndex copy : row.copies) {
    if (IsLive(copy)) return copy;
  }
  return kNoMember;
}

void ShardTable::Enter(const ShardMember& self, bool kept_data) {
  if (Find(self.id) == kNoMember) members.push_back(self);
  const MemberIndex me = Find(self.id);
  members[me] = self;
  for (ShardRow& row : rows) {
    if (row.to == me && !(row.is_offered() && kept_data)) Cancel(&row);
    if (!row.Has(me)) continue;
    NewEpoch(&row);  // S12
    if (kept_data || row.copies.size() == 1) continue;
    if (row.is_offered() && row.leader() == me) Take(&row);
    RemoveCopy(me, &row);
  }
}

void ShardTable::TakeOver(MemberIndex member) {
  for (ShardRow& row : rows) {
    if (!row.Has(member)) continue;
    if (row.to == member) Take(&row);
    Strike(&row);
  }
}

void ShardTable::RaiseEpochsAbove(uint64_t seen) {
  clock = std::max(clock, seen);
  for (ShardRow& row : rows) {
    if (row.epoch <= seen) NewEpoch(&row);
  }
}

void ShardTable::End(MemberIndex member) {
  members[member].session = 0;
  for (ShardRow& row : rows) {
    if (!row.is_moving() || row.is_offered()) continue;  // S9
    if (row.to == member || row.leader() == member) Cancel(&row);
  }
}

bool ShardTable::RemoveUnused() {
  std::vector<bool> used(members.size());
  for (const ShardRow& row : rows) {
    for (const MemberIndex copy : row.copies) used[copy] = true;
    if (row.is_moving()) used[row.to] = true;
  }
  std::vector<MemberIndex> renumbered(members.size());
  std::vector<ShardMember> kept;
  for (size_t i = 0; i < members.size(); ++i) {
    renumbered[i] = static_cast<MemberIndex>(kept.size());
    if (used[i] || members[i].session != 0) kept.push_back(members[i]);
  }
  if (kept.size() == members.size()) return false;
  members = std::move(kept);
  for (ShardRow& row : rows) {
    for (MemberIndex& copy : row.copies) copy = renumbered[copy];
    if (row.is_moving()) row.to = renumbered[row.to];
    if (row.instead != kNoMember) row.instead = renumbered[row.instead];
  }
  return true;
}

void ShardTable::Strike(ShardRow* row) const {
  Cancel(row);
  const auto before = row->copies;
  for (const MemberIndex copy : before) {
    if (!IsLive(copy)) RemoveCopy(copy, row);
  }
}

void ShardTable::Offer(ShardRow* row) const {
  NewEpoch(row);
  row->copies.push_back(row->to);
  if (row->instead == row->leader()) return;  // S2
  RemoveCopy(row->instead, row);
  // If the leader leads too many shards, let it swap roles with its new
  // follower `row->to`. The swap is safe only now, because the leader has just
  // sent the shard to that node, so their copies are equal. At any other time,
  // a follower may have stored a failed write that the leader lacks.
  if (LeadShares(*this).ShouldPass(row->leader(), row->to))
    std::swap(row->copies.front(), row->copies.back());  // S26
  ClearMove(row);
}

void ShardTable::Take(ShardRow* row) const {
  NewEpoch(row);
  RemoveCopy(row->to, row);
  row->copies[0] = row->to;
  ClearMove(row);
}

void ShardTable::Evict(MemberIndex copy, ShardRow* row) const {
  Cancel(row);
  if (copy != row->leader()) return RemoveCopy(copy, row);
  row->to = row->copies[1];
  row->instead = copy;
}

void ShardTable::PassLead(ShardRow* row) const {
  Cancel(row);
  std::rotate(row->copies.begin(), row->copies.begin() + 1, row->copies.end());
}

void ShardTable::SetStored(uint64_t stored_version) {
  version = stored_version;
  clock = 0;
  for (const ShardRow& row : rows) clock = std::max(clock, row.epoch);
}

uint64_t ShardTable::LossDigest() const {
  uint64_t digest = 0;
  for (size_t shard = 0; shard < rows.size(); ++shard) {
    if (!IsLost(rows[shard])) continue;
    digest = SplitMix64::Mix(digest + shard + 1);
    digest = SplitMix64::Mix(digest + rows[shard].epoch) | 1U;
  }
  return digest;
}

void ShardTable::Cancel(ShardRow* row) const {
  NewEpoch(row);  // S6
  RemoveCopy(row->to, row);
  ClearMove(row);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
