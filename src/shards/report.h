// SPDX-License-Identifier: Apache-2.0
//
// Builds a ShardReport from the table and the nodes' status registers.

#ifndef TRIVET_SRC_SHARDS_REPORT_H_
#define TRIVET_SRC_SHARDS_REPORT_H_

#include <vector>

#include "absl/status/statusor.h"
#include "src/shards/node_format.h"
#include "src/shards/shard_table.h"
#include "trivet/config.h"
#include "trivet/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The kinds of ShardReport::Note that a node writes into its status.
inline constexpr char kNoLocalNote[] = "no_local";
inline constexpr char kNotJoinedNote[] = "not_joined";
inline constexpr char kHostErrorNote[] = "host_error";

// Fills in all but the notes.
ShardReport Summarize(const ShardTable& table);

// `statuses` has one entry for each member.
std::vector<ShardReport::Note> NotesOf(
    const ShardTable& table,
    const std::vector<absl::StatusOr<NodeStatus>>& statuses);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_REPORT_H_
