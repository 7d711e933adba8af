// SPDX-License-Identifier: Apache-2.0
//
// Pure functions that compute what a node needs to know about a table.

#ifndef TRIVET_SRC_SHARDS_NODE_TABLE_QUERIES_H_
#define TRIVET_SRC_SHARDS_NODE_TABLE_QUERIES_H_

#include <cstddef>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// How far a node is involved in the moves under way, from least to most.
enum class MovePart {
  kNoMoves,
  kBystander,
  kActs,  // The node sends or receives a shard.
  // Like kActs, and the next write of the table must come from the other node
  // of a move.
  kAwaitsPeer
};
MovePart PartInMoves(const ShardTable& table, MemberIndex me);

// Fails if a node with these options cannot use the table.
absl::Status CheckLayout(const ShardOptions& options, const ShardTable& table);

// Adds to `ids` the live nodes that must react to the change from `before` to
// `after`.
void AddAffected(const ShardTable& before, const ShardTable& after,
                 std::set<std::string>* ids);

// Counts the live nodes that have a copy of the shard, or could get one.
size_t AvailableNodes(const ShardTable& table, const ShardRow& row);

// Counts the moving shards that `leader` leads.
size_t CountSends(const ShardTable& table, MemberIndex leader);

// Returns a live node that could get a copy of the shard, or kNoMember. The
// choice depends on the epoch, so the move after a failed one may go elsewhere.
// The choice ignores balance and zones, because the keeper corrects those
// later.
MemberIndex ChooseSpare(const ShardTable& table, size_t shard);

// Whether at least `min_copies` live nodes besides `me` have shards. Always
// true if `min_copies` is 1. A node in a crash loop gives up its shards only if
// this is true, so that some nodes keep their shards when all nodes crash
// repeatedly (S28).
bool OthersCanTakeWrites(const ShardOptions& options, const ShardTable& table,
                         MemberIndex me);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_TABLE_QUERIES_H_
