// SPDX-License-Identifier: Apache-2.0
//
// The losses that stop a role, which `trivet txn accept` accepts, and the
// commits that `trivet txn retire` gives up. Each needs sources that were read.

#ifndef TRIVET_SRC_CLI_TXN_TXN_REPAIR_H_
#define TRIVET_SRC_CLI_TXN_TXN_REPAIR_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/txn/txn_source.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct Repair {
  std::string text;                       // What is wrong.
  std::function<absl::Status()> perform;  // It refers to the sources.
  bool presumes_aborts = false;  // For the commits that a log has lost.
};

absl::StatusOr<std::vector<Repair>> FindLosses(const TxnSources& sources);

// Fails if the sources have the log of a participant, but not its database.
absl::Status CheckAllDataIsNamed(const TxnSources& sources);

absl::StatusOr<std::vector<Repair>> PlanRetirement(
    const TxnSources& sources, const std::string& participant);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TXN_TXN_REPAIR_H_
