// SPDX-License-Identifier: Apache-2.0
//
// Builds a ShardReport from the shard table, each node's status register, and
// the register that has the nodes' zones.

#ifndef TRIVET_SRC_PARTS_SHARDS_OPERATOR_REPORT_H_
#define TRIVET_SRC_PARTS_SHARDS_OPERATOR_REPORT_H_

#include <vector>

#include "absl/status/statusor.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The kinds of ShardReport::Note that a node writes into its status.
inline constexpr char kOtherLocksNote[] = "other_locks";
inline constexpr char kOneCopyNote[] = "one_copy";
inline constexpr char kFewerCopiesNote[] = "fewer_copies";
inline constexpr char kNotJoinedNote[] = "not_joined";
inline constexpr char kHostErrorNote[] = "host_error";
inline constexpr char kReadOnlyNote[] = "read_only";
inline constexpr char kNoZoneNote[] = "no_zone";
inline constexpr char kAwaitsNote[] = "awaits";

// Fills in the fields of a report that follow from the table and the zones.
// AddHead and NotesOf supply the other fields.
TRIVET_EXPORT ShardReport Summarize(const ShardTable& table,
                                    const NodeZones& zones);

void AddHead(const ClusterHead& head, ShardReport* report);

// Returns the report's notes, sorted by node. `statuses` has one entry for each
// member of `table`.
std::vector<ShardReport::Note> NotesOf(
    const ShardTable& table,
    const std::vector<absl::StatusOr<NodeStatus>>& statuses,
    const absl::StatusOr<NodeZones>& zones);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_OPERATOR_REPORT_H_
