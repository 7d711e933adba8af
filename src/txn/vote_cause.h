// SPDX-License-Identifier: Apache-2.0
//
// VoteCause: the reasons of a no vote that are part of the protocol.
//
// Participants, a host's Resource, and hosts that carry a machine's messages
// themselves can pass these causes only as text in Vote::reason. So those texts
// must never change, and only VoteCauseOf parses them.

#ifndef TRIVET_SRC_TXN_VOTE_CAUSE_H_
#define TRIVET_SRC_TXN_VOTE_CAUSE_H_

#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

enum class VoteCause {
  kOther,          // The reason is only for people.
  kPastThisId,     // The id is below the horizon, or reused (PA-18, PA-47).
  kOtherWork,      // The key has committed with other work.
  kKeyIsBusy,      // Another transaction has the key.
  kKeyNotFound,    // A look-up has not found the key.
  kNoPrepareOnce,  // The resource does not support keys.
};

// `reason` is a Vote::reason, or the Outcome::reason that was copied from it.
TRIVET_EXPORT VoteCause VoteCauseOf(std::string_view reason);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_VOTE_CAUSE_H_
