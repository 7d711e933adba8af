// SPDX-License-Identifier: Apache-2.0
//
// NewLockMetrics: exports the activity of lock clients to a prometheus-cpp
// registry.
//
//   const std::unique_ptr<LockObserver> metrics =
//       NewLockMetrics(&registry, "billing");
//   LockClientOptions options;
//   options.observer = metrics.get();
//
// src/manual/operate/logging.md lists the metrics.

#ifndef TRIVET_ADAPTERS_PROMETHEUS_LOCK_METRICS_H_
#define TRIVET_ADAPTERS_PROMETHEUS_LOCK_METRICS_H_

#include <memory>
#include <string>

#include "trivet/config.h"
#include "trivet/lock/lock_observer.h"

namespace prometheus {
class Registry;
}  // namespace prometheus

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Adds the metrics trivet_lock_* to `registry`, with `client` as the value of
// their label "client". Returns a thread-safe observer that updates them.
// `registry` must outlive the observer. REQUIRES: no other metric in `registry`
// has one of these names.
TRIVET_EXPORT std::unique_ptr<LockObserver> NewLockMetrics(
    prometheus::Registry* registry, const std::string& client);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_PROMETHEUS_LOCK_METRICS_H_
