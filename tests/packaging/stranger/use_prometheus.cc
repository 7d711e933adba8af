// SPDX-License-Identifier: Apache-2.0

#include <prometheus/registry.h>

#include "trivet/adapters/prometheus/lock_metrics.h"

int main() {
  prometheus::Registry registry;
  trivet::NewLockMetrics(&registry, "stranger")->OnWait("job");
  return registry.Collect().empty() ? 1 : 0;
}
