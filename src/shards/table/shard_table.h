// SPDX-License-Identifier: Apache-2.0
//
// ShardTable: which nodes hold each shard, and the changes that nodes may make.
// Each change rests only on the table and on facts that stay true, so its
// compare-and-set may arrive late. S1, S2 and so on are in DESIGN.md.

#ifndef TRIVET_SRC_SHARDS_TABLE_SHARD_TABLE_H_
#define TRIVET_SRC_SHARDS_TABLE_SHARD_TABLE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using MemberIndex = uint16_t;  // Valid for one version of the table.
inline constexpr MemberIndex kNoMember = UINT16_MAX;
inline constexpr uint32_t kShardsMax = 65536;
inline constexpr uint32_t kReplicasMax = 3;
inline constexpr size_t kMemberIdSizeMax = 255;

struct ShardMember {
  std::string id;
  uint32_t weight = 1;
  uint64_t session = 0;  // Identifies one Enter. 0: the node is dead.
};

struct ShardRow {
  using Copies = absl::InlinedVector<MemberIndex, kReplicasMax + 1>;

  bool Has(MemberIndex member) const {
    return std::find(copies.begin(), copies.end(), member) != copies.end();
  }
  MemberIndex leader() const { return copies.empty() ? kNoMember : copies[0]; }
  bool is_moving() const { return to != kNoMember; }
  // The leader has stopped serving, and `to` may take its place.
  bool is_offered() const { return Has(to); }

  bool IsLedBy(MemberIndex member) const {
    return member != kNoMember && leader() == member && !is_offered();
  }

  // Within an epoch a row can gain a move, but not lose it.
  std::pair<uint64_t, bool> age() const { return {epoch, is_moving()}; }

  uint64_t epoch = 0;
  // Each has every acknowledged write.
  Copies copies = {};
  MemberIndex to = kNoMember;       // Gets a copy from the leader,
  MemberIndex instead = kNoMember;  // which replaces this one.
};

struct TRIVET_EXPORT ShardTable {
  MemberIndex Find(std::string_view id) const;
  bool IsLive(MemberIndex member) const {
    return member != kNoMember && members[member].session != 0;
  }
  size_t LiveCopies(const ShardRow& row) const;
  // The shard has copies, but all on dead nodes.
  bool IsLost(const ShardRow& row) const {
    return !row.copies.empty() && LiveCopies(row) == 0;
  }
  // After a double failure, an operator may need a copy that is not listed.
  bool NeedsLeftovers(const ShardRow& row) const {
    return !begin_anew && LiveCopies(row) < replicas;
  }
  std::vector<std::string> IdsOf(const ShardRow& row) const;
  // The number of shards that a node has or is about to get.
  size_t Listings(std::string_view id) const;
  // The live node that leads the shard or is about to.
  MemberIndex NextLeader(const ShardRow& row) const;

  // By a process that holds its node's lease.
  void Enter(const ShardMember& self, bool kept_data);
  // With Enter, by a node that no live node shares a shard with. Removes the
  // dead copies at once, so that none returns beside an accepted disk.
  void TakeOver(MemberIndex member);
  // With Enter, by a stateless node that has seen epochs up to `seen` in a
  // table which is now lost.
  void RaiseEpochsAbove(uint64_t seen);
  // By the keeper or a successor, after the member's lease has ended.
  void End(MemberIndex member);
  // By the keeper. Removes dead members without copies; returns whether any.
  bool RemoveUnused();

  // By NextLeader: removes the dead copies.
  void Strike(ShardRow* row) const;
  // By the leader, once `to` has all data and writes have stopped. A leader
  // above its share becomes the follower of `to`.
  void Offer(ShardRow* row) const;
  // By `to`, for an offered shard.
  void Take(ShardRow* row) const;
  // Ends a move. Withdraws the offer, if there is one.
  void Cancel(ShardRow* row) const;
  // By the leader, for a copy whose writes fail. If that is its own, it offers
  // the shard to its first follower.
  void Evict(MemberIndex copy, ShardRow* row) const;
  void NewEpoch(ShardRow* row) const {
    row->epoch = std::max(version, clock) + 1;  // S37
  }

  // Call it once the table is known to be stored, under this version.
  void SetStored(uint64_t stored_version);
  // Identifies the lost shards with their epochs. 0 if there is none.
  uint64_t LossDigest() const;

  uint64_t version = 0;  // Of the register; not part of the value.
  uint32_t replicas = 1;
  bool begin_anew = false;
  std::vector<ShardMember> members;
  std::vector<ShardRow> rows;
  uint64_t clock = 0;  // The highest epoch at the time of SetStored.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_TABLE_SHARD_TABLE_H_
