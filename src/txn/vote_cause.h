// SPDX-License-Identifier: Apache-2.0
//
// VoteCause: the reasons of a no vote that are part of the protocol.
//
// Released peers, a host's Resource, and hosts that carry a machine's messages
// themselves all pass these causes only as Vote::reason. So the texts never
// change, and only VoteCauseOf reads them.

#ifndef TRIVET_SRC_TXN_VOTE_CAUSE_H_
#define TRIVET_SRC_TXN_VOTE_CAUSE_H_

#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

enum class VoteCause {
  kOther,          // The reason is only for people.
  kPastThisId,     // The participant is past this id (PA-18).
  kOtherWork,      // The key has committed with other work.
  kKeyIsBusy,      // Another transaction has the key.
  kKeyNotFound,    // A look-up has not found the key.
  kNoPrepareOnce,  // The resource does not support keys.
};

// `reason` is that of a Vote, or of the Outcome that the vote has caused.
TRIVET_EXPORT VoteCause VoteCauseOf(std::string_view reason);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_VOTE_CAUSE_H_
