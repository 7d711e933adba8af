// SPDX-License-Identifier: Apache-2.0
//
// NewShardMetrics: exports the state of shard nodes to prometheus-cpp.
//
//   const auto metrics = NewShardMetrics({{"sessions", &shard_node}});
//   // Pass it to prometheus::Exposer::RegisterCollectable.
//
// src/manual/operate/logging.md lists the metrics.

#ifndef TRIVET_ADAPTERS_PROMETHEUS_SHARD_METRICS_H_
#define TRIVET_ADAPTERS_PROMETHEUS_SHARD_METRICS_H_

#include <map>
#include <memory>
#include <string>

#include "trivet/config.h"
#include "trivet/parts/shards/shard_node.h"

namespace prometheus {
class Collectable;
}  // namespace prometheus

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Returns a thread-safe collectable that reads the nodes at each scrape. The
// keys of `nodes` become the values of the label "name". Remove the collectable
// from the exposer before you destroy a node.
TRIVET_EXPORT std::shared_ptr<prometheus::Collectable> NewShardMetrics(
    std::map<std::string, const ShardNode*> nodes);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_PROMETHEUS_SHARD_METRICS_H_
