// SPDX-License-Identifier: Apache-2.0
//
// Proves that other nodes have all the data of one node. The table alone
// cannot: it lists a node that was killed and wiped a moment ago as live. Such
// a node raises its mark no more, so the check waits for the marks to rise.

#ifndef TRIVET_SRC_SHARDS_OPERATOR_STOP_CHECK_H_
#define TRIVET_SRC_SHARDS_OPERATOR_STOP_CHECK_H_

#include <string>

#include "absl/time/time.h"
#include "src/shards/operator/cluster_view.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// ShardRouter::CanStop.
void CheckCanStop(const ClusterStore& store, const std::string& id,
                  Executor* executor, absl::Duration timeout,
                  ClusterStore::Done done);

// Asks every node with a copy for the same proof.
void CheckAllCopiesExist(const ClusterStore& store, Executor* executor,
                         absl::Duration timeout, ClusterStore::Done done);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_OPERATOR_STOP_CHECK_H_
