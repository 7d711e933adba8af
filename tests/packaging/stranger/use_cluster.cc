// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "trivet/cluster.h"

int main() {
  const auto node = trivet::embed::Cluster::Open(nullptr, {});
  return absl::IsInvalidArgument(node.status()) ? 0 : 1;
}
