// SPDX-License-Identifier: Apache-2.0
//
// How a Vote::Cause travels. No message has a field for the cause, so the
// reason of a no vote carries it: a fixed text either is the whole reason, or
// precedes the resource's own words. These texts must never change, and only
// the decoders of messages parse them.

#ifndef TRIVET_SRC_TXN_VOTE_CAUSE_H_
#define TRIVET_SRC_TXN_VOTE_CAUSE_H_

#include <string>
#include <string_view>

#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the no vote for `cause`. If the cause's text is a whole reason, that
// text replaces `detail`.
TRIVET_EXPORT Vote VoteBecause(Vote::Cause cause, std::string detail = {});

// Returns `reason` as a message carries it, and as a caller reads it.
TRIVET_EXPORT std::string ReasonWithCause(Vote::Cause cause,
                                          std::string_view reason);

// The inverse of ReasonWithCause.
TRIVET_EXPORT Vote::Cause TakeCause(std::string* reason);

// Whether `cause` means that the call or the set-up is wrong.
inline bool IsCauseOfMistake(Vote::Cause cause) {
  return cause == Vote::kNoPrepareOnce || cause == Vote::kUnstoredRefusal ||
         cause == Vote::kTooLarge;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_VOTE_CAUSE_H_
