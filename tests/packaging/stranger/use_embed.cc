// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "trivet/embed.h"

int main() {
  const auto host = trivet::embed::Host::Open(nullptr, {});
  return absl::IsInvalidArgument(host.status()) ? 0 : 1;
}
