// SPDX-License-Identifier: Apache-2.0
//
// Pure functions that compute what a node needs to know about a ShardTable.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_TABLE_QUERIES_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_TABLE_QUERIES_H_

#include <cstddef>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// How far a node is involved in the moves under way, from least to most.
enum class MovePart {
  kNoMoves,
  kBystander,
  kActs,  // The node sends or receives a shard.
  // The node sends or receives a shard, and waits for the node at the other end
  // of that move to write the table.
  kAwaitsPeer
};
MovePart PartInMoves(const ShardTable& table, MemberIndex me);

// Whether `me` has or gets a copy of the shard, or must tell clients that the
// shard has no live copy.
inline bool Concerns(const ShardTable& table, const ShardRow& row,
                     MemberIndex me) {
  return row.Has(me) || (row.is_moving() && row.to == me) ||
         (!table.IsLive(row.leader()) && table.LiveCopies(row) == 0);
}

// Fails if a node with these options cannot use the table.
absl::Status CheckLayout(const ShardOptions& options, const ShardTable& table);

// Adds to `ids` the live nodes that hold or receive a shard that has changed
// between the tables `before` and `after`. Also adds a live node whose copy of
// such a shard was to be replaced. These nodes should read the new table soon.
void AddAffected(const ShardTable& before, const ShardTable& after,
                 std::set<std::string>* ids);

// Counts the live nodes that have a copy of the shard, or could get one.
size_t AvailableNodes(const ShardTable& table, const ShardRow& row);

// Counts the moving shards that `leader` leads.
size_t CountSends(const ShardTable& table, MemberIndex leader);

// Returns a live node that has no copy of the shard and could get one, or
// kNoMember. The choice depends on the shard's epoch, which a failed move
// raises, so the next attempt may choose another node. The choice ignores
// balance and zones, because the planner corrects both with later moves.
MemberIndex ChooseSpare(const ShardTable& table, size_t shard);

// Whether at least `min_copies` live nodes besides `me` have shards. Always
// true if `min_copies` is 1. A node that keeps crashing gives up its shards
// only if this function returns true. So if all nodes keep crashing, some of
// them still keep their shards (S28).
bool OthersCanTakeWrites(const ShardOptions& options, const ShardTable& table,
                         MemberIndex me);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_TABLE_QUERIES_H_
