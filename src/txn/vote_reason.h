// SPDX-License-Identifier: Apache-2.0
//
// How much of a Vote::reason reaches the coordinator.

#ifndef TRIVET_SRC_TXN_VOTE_REASON_H_
#define TRIVET_SRC_TXN_VOTE_REASON_H_

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/strings/str_cat.h"
#include "src/txn/vote_cause.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether the vote's reason is meant for the request's caller, and may
// therefore be longer than Vote::kReasonBytesMax.
inline bool KeepsWholeReason(const Vote& vote) {
  return vote.kind == Vote::kNo &&
         (vote.is_refusal || vote.obstacle == Vote::kFailingCommit);
}

// Cuts `text` to at most `size` bytes, but not inside a character of UTF-8.
inline void CutText(size_t size, std::string* text) {
  if (text->size() <= size) return;
  // A character has at most three continuation bytes.
  const size_t shortest = size - std::min<size_t>(size, 3);
  while (size > shortest && ((*text)[size] & 0xC0) == 0x80) --size;
  text->resize(size);
}

// Cuts `reason` to at most `size` bytes, which end with a note that says so.
// The note is kept even if it is longer than `size`.
inline void CutReason(size_t size, std::string* reason) {
  const std::string mark =
      absl::StrCat("... (cut from ", reason->size(), " to ", size, " bytes)");
  CutText(size - std::min(size, mark.size()), reason);
  *reason += mark;
}

inline void LimitReason(Vote* vote) {
  std::string& reason = vote->reason;
  if (reason.size() <= Vote::kReasonBytesMax) return;
  if (!KeepsWholeReason(*vote)) return CutText(Vote::kReasonBytesMax, &reason);
  const size_t room =
      Vote::kRefusalBytesMax - ReasonWithCause(vote->cause, "").size();
  if (reason.size() > room) CutReason(room, &reason);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_VOTE_REASON_H_
