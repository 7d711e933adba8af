// SPDX-License-Identifier: Apache-2.0
//
// A random history of a Cluster. Clients send bursts of requests to all nodes,
// while the nodes change, stop and lose power on a bad network. The history
// checks the properties of list_checker.h. Once the faults end, it also checks
// that all work finishes, and that no node has reported a loss.

#ifndef TRIVET_TESTS_PARTS_CLUSTER_SIM_HISTORY_H_
#define TRIVET_TESTS_PARTS_CLUSTER_SIM_HISTORY_H_

#include "trivet/config.h"
#include "trivet/testing/history.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

testing::History RunClusterHistory(const testing::HistoryOptions& options);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_CLUSTER_SIM_HISTORY_H_
