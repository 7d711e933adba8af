// SPDX-License-Identifier: Apache-2.0
//
// NewTxnMetrics: exports the status and counters of coordinators, participants,
// Databases objects, Cluster nodes and transports to prometheus-cpp.
//
//   TxnMetricSources sources;
//   sources.participants["shard-a"] = &shard_a;
//   const auto metrics = NewTxnMetrics(sources);
//   // Pass it to prometheus::Exposer::RegisterCollectable.
//
// src/manual/operate/logging.md lists the metrics.

#ifndef TRIVET_ADAPTERS_PROMETHEUS_TXN_METRICS_H_
#define TRIVET_ADAPTERS_PROMETHEUS_TXN_METRICS_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <type_traits>

#include "trivet/config.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/txn_counters.h"

namespace prometheus {
class Collectable;
}  // namespace prometheus

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class ElectedCoordinator;

namespace embed {
struct ClusterStatus;
}  // namespace embed

// Reads the metrics of one ElectedCoordinator or ElectedParticipant. A pointer
// to either class converts implicitly to this struct. The struct stores
// functions in place of the pointer, so that the metrics library need not link
// the library that defines those two classes.
struct ElectedMetricSource {
  ElectedMetricSource() = default;
  template <typename Role>
  ElectedMetricSource(const Role* role)
      : is_coordinator(std::is_same_v<Role, ElectedCoordinator>),
        is_standby([role] { return role->IsStandby(); }),
        status([role] { return role->Status(); }),
        counters([role] { return role->Counters(); }) {
    static_assert(std::is_final_v<Role>,
                  "pass the role's own type, not ElectedRole");
  }

  bool is_coordinator = false;
  std::function<bool()> is_standby;
  std::function<RoleStatus()> status;
  std::function<TxnCounters()> counters;
};

// Reads the metrics of one embed::Cluster, whose pointer converts implicitly to
// this struct. Like ElectedMetricSource, it stores a function, so that the
// metrics library need not link trivet::cluster.
struct ClusterMetricSource {
  ClusterMetricSource() = default;
  template <typename Cluster>
  ClusterMetricSource(const Cluster* node)
      : read_status([node](auto* status) { *status = node->Status(); }) {}

  std::function<void(embed::ClusterStatus*)> read_status;
};

// The objects whose metrics NewTxnMetrics exports.
//
// The key of each map entry becomes the value of the label "name" in that
// object's metrics.
struct TxnMetricSources {
  std::map<std::string, const Coordinator*> coordinators;
  std::map<std::string, const Participant*> participants;
  std::map<std::string, const Databases*> databases;
  std::map<std::string, const Transport*> transports = {};
  std::map<std::string, ElectedMetricSource> elected = {};
  std::map<std::string, ClusterMetricSource> clusters = {};
};

// Returns a thread-safe collectable that reads the sources at each scrape.
// Remove the collectable from the exposer before you destroy a source.
TRIVET_EXPORT std::shared_ptr<prometheus::Collectable> NewTxnMetrics(
    TxnMetricSources sources);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_PROMETHEUS_TXN_METRICS_H_
