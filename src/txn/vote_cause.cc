// SPDX-License-Identifier: Apache-2.0

#include "src/txn/vote_cause.h"

#include <string>
#include <string_view>
#include <utility>

#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

struct CauseText {
  Vote::Cause cause;
  std::string_view text;
  bool is_whole_reason;
};

constexpr CauseText kCauseTexts[] = {
    {Vote::kOtherWork, "the key was used for other work", true},
    {Vote::kKeyInProgress, "another transaction with this key is in progress",
     true},
    {Vote::kKeyNotFound, "the key has not committed", true},
    {Vote::kNoPrepareOnce,
     "the resource does not implement PrepareOnce, which a request key needs",
     true},
    {Vote::kPastThisId, "finished long ago", true},
    {Vote::kRepeatedRefusal,
     "this repeats an earlier refusal under the same key, so a new attempt "
     "needs a new key: ",
     false},
    {Vote::kUnstoredRefusal,
     "the resource must store a refusal with its key, and then vote "
     "Vote::StoredRefusal; see Resource::PrepareOnce. It has only voted: ",
     false},
    {Vote::kTooLarge, "the branch is too large: ", false},
};

// Returns null for a cause that does not travel.
const CauseText* FindCauseText(Vote::Cause cause) {
  for (const CauseText& known : kCauseTexts) {
    if (known.cause == cause) return &known;
  }
  return nullptr;
}

}  // namespace

Vote VoteBecause(Vote::Cause cause, std::string detail) {
  const CauseText* const known = FindCauseText(cause);
  if (known != nullptr && known->is_whole_reason) detail = known->text;
  Vote vote(Vote::kNo, std::move(detail));
  vote.cause = cause;
  vote.is_refusal = cause != Vote::kKeyInProgress && cause != Vote::kPastThisId;
  return vote;
}

std::string ReasonWithCause(Vote::Cause cause, std::string_view reason) {
  const CauseText* const known = FindCauseText(cause);
  if (known == nullptr) return std::string(reason);
  std::string text(known->text);
  if (!known->is_whole_reason) text += reason;
  return text;
}

Vote::Cause TakeCause(std::string* reason) {
  for (const CauseText& known : kCauseTexts) {
    if (known.is_whole_reason) {
      if (*reason == known.text) return known.cause;
    } else if (reason->compare(0, known.text.size(), known.text) == 0) {
      reason->erase(0, known.text.size());
      return known.cause;
    }
  }
  return Vote::kNoCause;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
