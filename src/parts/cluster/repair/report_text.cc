// SPDX-License-Identifier: Apache-2.0
//
// Formats the report of a repair.

#include <string>

#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "trivet/parts/cluster/repair_cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

// Payloads are never truncated, because the report may be the only remaining
// copy of a request's payload.
std::string QuotedWhole(const std::string& bytes) {
  return internal::Quoted(bytes, bytes.size());
}

std::string LinesOf(const ClusterRepairReport::FinishedBranch& branch) {
  std::string text = absl::StrCat(
      branch.decision == Decision::kCommit ? "commit: " : "abort: ",
      branch.key.empty() ? "a step of a change of nodes"
                         : "request " + QuotedWhole(branch.key),
      " on node ", QuotedWhole(branch.node), " (", branch.id.ToString(), ")",
      branch.may_be_incomplete ? ", which MAY BE INCOMPLETE\n" : "\n");
  for (const Part& part : branch.parts) {
    absl::StrAppend(&text, "    group ", QuotedWhole(part.group), ": ",
                    QuotedWhole(part.work), "\n");
  }
  return text;
}

}  // namespace

std::string ClusterRepairReport::ToString() const {
  std::string text;
  for (const FinishedBranch& branch : branches) text += LinesOf(branch);
  for (const std::string& change : changes)
    absl::StrAppend(&text, "change: ", change, "\n");
  for (const std::string& loss : losses)
    absl::StrAppend(&text, "loss: ", loss, "\n");
  if (losses.empty()) text += "The stores show no loss.\n";
  return text;
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
