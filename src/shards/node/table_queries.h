// SPDX-License-Identifier: Apache-2.0
//
// What a table means for one node, as pure functions.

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

// The part that a node has in the moves under way, from least to most.
enum class MovePart {
  kNoMoves,
  kBystander,
  kActs,       // It sends or receives a shard.
  kAwaitsPeer  // The same, and the other node of a move writes next.
};
MovePart PartInMoves(const ShardTable& table, MemberIndex me);

// Fails if a node with these options cannot use the table.
absl::Status CheckLayout(const ShardOptions& options, const ShardTable& table);

// Adds the live nodes that have to react to a change of the table.
void AddAffected(const ShardTable& before, const ShardTable& after,
                 std::set<std::string>* ids);

// The live nodes that have a copy of the shard, or could get one.
size_t AvailableNodes(const ShardTable& table, const ShardRow& row);

// False if all nodes are in a crash loop, and enough of them have left their
// shards already.
bool OthersCanTakeWrites(const ShardOptions& options, const ShardTable& table,
                         MemberIndex me);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_TABLE_QUERIES_H_
