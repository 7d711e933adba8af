// SPDX-License-Identifier: Apache-2.0
//
// The losses that stop a role, which `accept` accepts, and the commits that
// `retire` gives up. Each function needs the sources after Collect, and writes
// nothing.

#ifndef TRIVET_SRC_TXN_REPAIR_LOSSES_H_
#define TRIVET_SRC_TXN_REPAIR_LOSSES_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/repair/source.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

struct Repair {
  std::string text;                       // What is wrong.
  std::function<absl::Status()> perform;  // It refers to the sources.
  bool presumes_aborts = false;  // For the commits that a log has lost.
};

TRIVET_EXPORT absl::StatusOr<std::vector<Repair>> FindLosses(
    const TxnSources& sources, const Advice& advice);

// Both return the steps, which must be performed in order.
//   kNotFound            There is nothing to do.
//   kFailedPrecondition  The steps could destroy a commit that has survived.
TRIVET_EXPORT absl::StatusOr<std::vector<Repair>> PlanAcceptance(
    const TxnSources& sources, const TxnReports& reports, const Advice& advice);
TRIVET_EXPORT absl::StatusOr<std::vector<Repair>> PlanRetirement(
    const TxnSources& sources, const TxnReports& reports,
    const std::string& participant, const Advice& advice);

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_LOSSES_H_
