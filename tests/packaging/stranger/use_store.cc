// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "trivet/store/blocking_store.h"

int main() {
  const auto store = trivet::MakeVersionedStore(nullptr);
  return absl::IsInvalidArgument(store.status()) ? 0 : 1;
}
