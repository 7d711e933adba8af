// SPDX-License-Identifier: Apache-2.0
//
// ZoneMachine: publishes this node's zone in TABLE/zones, and reads the other
// nodes' zones for the planner. Safety does not depend on that register, so its
// errors do not stop the node.
//
// A node publishes its zone before it enters. So once a new session appears in
// the table, a read of the register finds that node's zone.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_ZONE_MACHINE_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_ZONE_MACHINE_H_

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT ZoneMachine {
 public:
  // If `zone` is empty, the machine publishes nothing, and reads the zones only
  // while the node is the keeper.
  ZoneMachine(std::string id, std::string zone)
      : id_(std::move(id)), zone_(std::move(zone)) {}

  // Call it with each new table.
  void Observe(const ShardTable& table);
  // REQUIRES: the process has its lease.
  void Advance(const StepContext& context, bool is_keeper);
  void OnDone(const StepContext& context,
              const absl::StatusOr<VersionedValue>& result);

  // Whether zones() includes this node's zone, and was read after the latest
  // new session appeared in the table. Also true after an error of the
  // register, so that a failing register does not block the node.
  bool is_current() const { return is_current_; }
  // Like is_current(), but only for this node's own zone.
  bool has_published() const { return zone_.empty() || has_published_; }
  const NodeZones& zones() const { return zones_; }
  // Always OK on a node without a zone, because its cluster may have no zones.
  const absl::Status& error() const { return error_; }

 private:
  enum class Step { kIdle, kReading, kRead, kWriting };

  NodeZones WithOwnZone(const ShardTable& table) const;

  const std::string id_;
  const std::string zone_;
  Step step_ = Step::kIdle;
  MonotonicTime next_read_ = MonotonicTime::InfinitePast();
  std::set<uint64_t> sessions_;
  bool is_current_ = false;
  bool has_published_ = false;
  NodeZones zones_;
  uint64_t version_ = 0;
  absl::Status error_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_ZONE_MACHINE_H_
