// SPDX-License-Identifier: Apache-2.0
//
// ShardTable: lists the nodes that hold each shard, and has a method for each
// change that nodes may make to the table. Each change depends only on the
// table and on facts that stay true, so the change is still correct if its
// compare-and-set arrives late. The rules S1, S2 and so on are in DESIGN.md.

#ifndef TRIVET_SRC_PARTS_SHARDS_TABLE_SHARD_TABLE_H_
#define TRIVET_SRC_PARTS_SHARDS_TABLE_SHARD_TABLE_H_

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

// An index into ShardTable::members. It is valid only for one version of the
// table.
using MemberIndex = uint16_t;
inline constexpr MemberIndex kNoMember = UINT16_MAX;
inline constexpr uint32_t kShardsMax = 65536;
inline constexpr uint32_t kReplicasMax = 3;
inline constexpr size_t kMemberIdSizeMax = 255;

struct ShardMember {
  std::string id;
  // 0 while the node is drained, and after it has stopped as planned.
  uint32_t weight = 1;
  // A number that changes each time the node joins. 0 if the node is dead.
  uint64_t session = 0;
};

struct ShardRow {
  using Copies = absl::InlinedVector<MemberIndex, kReplicasMax + 1>;

  bool Has(MemberIndex member) const {
    // Unlike std::find, this loop is short enough to be inlined.
    bool has = false;
    for (const MemberIndex copy : copies) has = has || copy == member;
    return has;
  }
  MemberIndex leader() const { return copies.empty() ? kNoMember : copies[0]; }
  bool is_moving() const { return to != kNoMember; }
  // Whether the leader has offered the shard to the receiver `to`, which has
  // not yet taken it.
  bool is_offered() const { return Has(to); }

  bool IsLedBy(MemberIndex member) const {
    return member != kNoMember && leader() == member && !is_offered();
  }

  // Returns a value with which to compare two states of the same row. The later
  // state has the greater value. The epoch alone would not be enough, because a
  // move can begin without a new epoch. The end of a move always starts a new
  // epoch.
  std::pair<uint64_t, bool> age() const { return {epoch, is_moving()}; }

  uint64_t epoch = 0;
  // The nodes that hold the shard, with the leader first. Each of them has
  // every acknowledged write.
  Copies copies = {};
  MemberIndex to = kNoMember;       // The receiver of the move, if any.
  MemberIndex instead = kNoMember;  // The copy that `to` will replace, if any.
};

struct TRIVET_EXPORT ShardTable {
  MemberIndex Find(std::string_view id) const;
  bool IsLive(MemberIndex member) const {
    return member != kNoMember && members[member].session != 0;
  }
  size_t LiveCopies(const ShardRow& row) const;
  // Whether the shard has copies, but all are on dead nodes.
  bool IsLost(const ShardRow& row) const {
    return !row.copies.empty() && LiveCopies(row) == 0;
  }
  // Whether nodes must keep their copies of the shard even if the table no
  // longer lists those copies. While the shard has too few live copies, a
  // second failure could leave an unlisted copy as the only one to recover
  // from.
  bool NeedsLeftovers(const ShardRow& row) const {
    return !begin_anew && LiveCopies(row) < replicas;
  }
  std::vector<std::string> IdsOf(const ShardRow& row) const;
  // The number of shards that a node has or is about to get.
  size_t Listings(std::string_view id) const;
  // Returns the live node that leads the shard or is about to lead it, or
  // kNoMember.
  MemberIndex NextLeader(const ShardRow& row) const;

  // Adds the node `self` to the members, or gives its existing member the new
  // session. Called by the process that holds the node's lease. If `kept_data`
  // is false, removes the node's copy of each shard that has another copy.
  void Enter(const ShardMember& self, bool kept_data);
  // Removes the dead nodes' copies from the shards of `member`. A node calls
  // this after Enter, in the same write, if an operator has allowed it to join
  // with an outdated disk. Otherwise a dead node could return with a copy that
  // differs from the outdated copy (S18). REQUIRES: no other live node shares a
  // shard with `member`.
  void TakeOver(MemberIndex member);
  // Gives a new epoch to each shard whose epoch is not above `seen`. A
  // stateless node calls this together with Enter after the table was lost or
  // restored. `seen` is the highest epoch that the node saw in the old table,
  // so none of the old epochs is used again.
  void RaiseEpochsAbove(uint64_t seen);
  // Declares the member dead. Called after the member's lease has ended, by the
  // keeper or by the node's next process.
  void End(MemberIndex member);
  // Removes the dead members that have no copies, and returns whether there
  // were any. Called by the keeper.
  bool RemoveUnused();

  // Removes the dead nodes' copies from the row. Called by the node that
  // NextLeader returns for the row.
  void Strike(ShardRow* row) const;
  // Adds the receiver of the move to the copies. Called by the leader, once
  // writes have stopped and the receiver has all data. This completes the move,
  // unless the receiver is to replace the leader. A leader that leads too many
  // shards for its weight may also swap roles with its new follower (S26).
  void Offer(ShardRow* row) const;
  // Makes the receiver of an offered shard its leader. Called by that receiver.
  void Take(ShardRow* row) const;
  // Cancels the move and its offer, if any, and starts a new epoch.
  void Cancel(ShardRow* row) const;
  // Removes a copy whose writes fail. Called by the leader. If the copy is the
  // leader's own, the shard is offered to the first follower instead.
  void Evict(MemberIndex copy, ShardRow* row) const;
  // Makes the first follower the leader, and the leader the last follower.
  // Called by the leader.
  void PassLead(ShardRow* row) const;
  void NewEpoch(ShardRow* row) const {
    row->epoch = std::max(version, clock) + 1;  // S37
  }

  // Sets `version`, and recomputes `clock`. Call it once the store is known to
  // have this table, as version `stored_version`.
  void SetStored(uint64_t stored_version);
  // Returns a hash of the lost shards and their epochs, or 0 if none is lost.
  uint64_t LossDigest() const;

  // The version that the store has given to this table. It is not part of the
  // encoded table.
  uint64_t version = 0;
  uint32_t replicas = 1;
  bool begin_anew = false;
  std::vector<ShardMember> members;
  std::vector<ShardRow> rows;
  // The highest epoch of any row when SetStored was last called.
  uint64_t clock = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_TABLE_SHARD_TABLE_H_
