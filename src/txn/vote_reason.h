// SPDX-License-Identifier: Apache-2.0
//
// How much of a Vote::reason reaches the coordinator.

#ifndef TRIVET_SRC_TXN_VOTE_REASON_H_
#define TRIVET_SRC_TXN_VOTE_REASON_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether the reason is meant for the request's caller.
inline bool KeepsWholeReason(const Vote& vote) {
  return vote.kind == Vote::kNo &&
         (vote.is_refusal || vote.obstacle == Vote::kFailingCommit);
}

inline void LimitReason(Vote* vote) {
  std::string& reason = vote->reason;
  if (reason.size() <= Vote::kReasonBytesMax) return;
  if (!KeepsWholeReason(*vote)) return reason.resize(Vote::kReasonBytesMax);
  if (reason.size() <= Vote::kRefusalBytesMax) return;
  const std::string mark = absl::StrCat("... (cut from ", reason.size(), " to ",
                                        Vote::kRefusalBytesMax, " bytes)");
  reason.resize(Vote::kRefusalBytesMax - mark.size());
  reason += mark;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_VOTE_REASON_H_
