// SPDX-License-Identifier: Apache-2.0
//
// Plans the repairs of `trivet txn accept`, which accepts the losses that stop
// a role, and of `trivet txn retire`, which stops waiting for a participant.
// Call Collect on the sources first. These functions write nothing; only
// Repair::perform does.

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
  std::string text;  // What is wrong.
  // Makes the repair. It refers to the sources, which must still exist.
  std::function<absl::Status()> perform;
  // Whether the commits that a coordinator's log has lost count as aborted
  // after this repair.
  bool presumes_aborts = false;
};

TRIVET_EXPORT absl::StatusOr<std::vector<Repair>> FindLosses(
    const TxnSources& sources, const Advice& advice);

// Both functions return the steps, which must be performed in order. They fail
// with kNotFound if there is nothing to do, and with kFailedPrecondition if the
// steps could destroy a commit that has survived.
TRIVET_EXPORT absl::StatusOr<std::vector<Repair>> PlanAcceptance(
    const TxnSources& sources, const TxnReports& reports, const Advice& advice);
TRIVET_EXPORT absl::StatusOr<std::vector<Repair>> PlanRetirement(
    const TxnSources& sources, const TxnReports& reports,
    const std::string& participant, const Advice& advice);

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_LOSSES_H_
