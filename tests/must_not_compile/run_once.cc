// SPDX-License-Identifier: Apache-2.0
// must not compile: no member named 'RunOnce'
//
// RunOnce returned OK for a refusal. If it were a name for Commit, this loop
// would never end after a refusal.

#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/transaction.h"

void Pay(trivet::Coordinator& bank, const std::vector<trivet::Branch>& work) {
#ifdef TRIVET_CONTROL
  while (absl::IsDeadlineExceeded(
      bank.Commit("key", work, absl::Seconds(1)).status())) {
  }
#else
  while (!bank.RunOnce("key", work, absl::Seconds(1)).ok()) {
  }
#endif
}
