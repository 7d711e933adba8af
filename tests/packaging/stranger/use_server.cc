// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "trivet/server.h"

int main() {
  const auto node = trivet::Node::Open({});
  if (!node.ok()) return 1;
  const auto cluster = trivet::OpenCluster(**node, nullptr, {});
  return absl::IsInvalidArgument(cluster.status()) ? 0 : 1;
}
