// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/restore/floor_machine.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/status.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/cluster_format.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void FloorMachine::Begin(std::vector<std::string> keys) {
  keys_ = std::move(keys);
  highest_ = 0;
  error_ = absl::OkStatus();
}

void FloorMachine::Advance(const StepContext& context) {
  constexpr size_t kCallsMax = 16;
  for (; calls_ < kCallsMax && !keys_.empty(); keys_.pop_back()) {
    context.effects->registers.push_back(
        {Register::kFloors, std::move(keys_.back())});
    ++calls_;
  }
}

void FloorMachine::OnDone(const absl::StatusOr<VersionedValue>& result) {
  --calls_;
  const absl::StatusOr<NodeFloor> floor =
      result.ok() ? DecodeFloor(*result) : result.status();
  highest_ = std::max(highest_, floor.ok() ? floor->clock : 0);
  // Ignore a damaged floor. The node that it belongs to will notice the damage,
  // and stop the cluster.
  if (floor.ok() || (result.ok() && absl::IsDataLoss(floor.status()))) return;
  error_ = WithContext("the floor of a node", floor.status());
  keys_.clear();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
