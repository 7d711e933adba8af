// SPDX-License-Identifier: Apache-2.0
//
// NewTxnMetrics: exports the status and counters of transaction roles and their
// transports to prometheus-cpp.
//
//   TxnMetricSources sources;
//   sources.participants["shard-a"] = &shard_a;
//   const auto metrics = NewTxnMetrics(sources);
//   // Pass it to prometheus::Exposer::RegisterCollectable.
//
// src/adapters/prometheus/README.md lists the metrics.

#ifndef TRIVET_ADAPTERS_PROMETHEUS_TXN_METRICS_H_
#define TRIVET_ADAPTERS_PROMETHEUS_TXN_METRICS_H_

#include <map>
#include <memory>
#include <string>

#include "trivet/adapters/databases/databases.h"
#include "trivet/config.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"

namespace prometheus {
class Collectable;
}  // namespace prometheus

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The keys become the values of the label "name".
struct TxnMetricSources {
  std::map<std::string, const Coordinator*> coordinators;
  std::map<std::string, const Participant*> participants;
  std::map<std::string, const Databases*> databases;
  std::map<std::string, const Transport*> transports = {};
};

// Returns a thread-safe collectable that reads the sources at each scrape.
// Remove it from the exposer before you destroy a source.
TRIVET_EXPORT std::shared_ptr<prometheus::Collectable> NewTxnMetrics(
    TxnMetricSources sources);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_PROMETHEUS_TXN_METRICS_H_
