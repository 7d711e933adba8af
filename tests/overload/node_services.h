// SPDX-License-Identifier: Apache-2.0

#ifndef TRIVET_TESTS_OVERLOAD_NODE_SERVICES_H_
#define TRIVET_TESTS_OVERLOAD_NODE_SERVICES_H_

#include <memory>
#include <vector>

#include "tests/overload/service.h"

namespace trivet {
namespace overload {

// Which nodes the clients call.
enum class Via { kOwner, kOtherNodes, kAnyNode };

enum class NodeCall { kWrite, kWriteInLine, kRead, kTransact, kList };

// A Cluster of three nodes. A call uses one row for each element of `keys`.
// Node 0 owns the first of those rows, and node 1 the second.
std::unique_ptr<Service> NewClusterService(const Environment& env, Via via,
                                           NodeCall method,
                                           std::vector<Keys> keys);

// Three nodes of ReplicatedRows, with 32 shards. The clients call all nodes.
std::unique_ptr<Service> NewReplicaService(const Environment& env,
                                           NodeCall method, Keys keys);

}  // namespace overload
}  // namespace trivet

#endif  // TRIVET_TESTS_OVERLOAD_NODE_SERVICES_H_
