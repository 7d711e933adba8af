// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "trivet/replicas.h"

int main() {
  const auto node = trivet::embed::ReplicatedRows::Open(nullptr, nullptr,
                                                        nullptr, nullptr, {});
  return absl::IsInvalidArgument(node.status()) ? 0 : 1;
}
