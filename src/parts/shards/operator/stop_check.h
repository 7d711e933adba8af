// SPDX-License-Identifier: Apache-2.0
//
// Checks that a node can be stopped, by proving that other nodes have all its
// data. The shard table alone is no proof, because a node that was killed and
// wiped a moment ago is still live in the table.
//
// Only a running node with a current disk raises its mark, so the check waits
// until the peers' marks have risen (S49).

#ifndef TRIVET_SRC_PARTS_SHARDS_OPERATOR_STOP_CHECK_H_
#define TRIVET_SRC_PARTS_SHARDS_OPERATOR_STOP_CHECK_H_

#include <string>

#include "absl/time/time.h"
#include "src/parts/shards/operator/cluster_view.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Implements ShardRouter::CanStop.
void CheckCanStop(const ClusterStore& store, const std::string& id,
                  Executor* executor, absl::Duration timeout,
                  ClusterStore::Done done);

// Like CheckCanStop, but requires a rising mark from every node that has a
// copy.
void CheckAllCopiesExist(const ClusterStore& store, Executor* executor,
                         absl::Duration timeout, ClusterStore::Done done);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_OPERATOR_STOP_CHECK_H_
