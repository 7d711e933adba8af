// SPDX-License-Identifier: Apache-2.0
//
// Checks that a table divides its copies by weight.

#ifndef TRIVET_TESTS_PARTS_SHARDS_BALANCE_H_
#define TRIVET_TESTS_PARTS_SHARDS_BALANCE_H_

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>
#include <vector>

#include "src/parts/shards/table/shard_table.h"

namespace trivet {

// Returns whether each node is less than one copy away from its share. No share
// exceeds one copy of every shard; the other nodes divide the rest.
inline bool IsBalanced(const internal::ShardTable& table) {
  const auto shards = static_cast<int64_t>(table.rows.size());
  std::vector<std::pair<int64_t, int64_t>> nodes;  // Weight and load.
  int64_t weights = 0;
  for (const internal::ShardMember& member : table.members) {
    nodes.emplace_back(member.weight, 0);
    weights += member.weight;
  }
  for (const internal::ShardRow& row : table.rows) {
    for (const auto copy : row.copies) ++nodes[copy].second;
  }
  std::sort(nodes.rbegin(), nodes.rend());
  int64_t copies = shards * table.replicas;
  for (const auto& [weight, load] : nodes) {
    if (weight == 0) {
      if (load > 0) return false;
    } else if (copies * weight >= shards * weights) {
      if (load != shards) return false;
      copies -= shards;
      weights -= weight;
    } else if (std::abs(load * weights - copies * weight) >= weights) {
      return false;
    }
  }
  return true;
}

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_SHARDS_BALANCE_H_
