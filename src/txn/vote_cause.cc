// SPDX-License-Identifier: Apache-2.0

#include "src/txn/vote_cause.h"

#include <string_view>

#include "src/txn/below_horizon.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

VoteCause VoteCauseOf(std::string_view reason) {
  if (reason == kBelowHorizon) return VoteCause::kPastThisId;
  if (reason == Resource::kOtherWork) return VoteCause::kOtherWork;
  if (reason == Resource::kKeyInProgress) return VoteCause::kKeyIsBusy;
  if (reason == RunOptions::kKeyNotFound) return VoteCause::kKeyNotFound;
  if (reason == Resource::kNoPrepareOnce) return VoteCause::kNoPrepareOnce;
  return VoteCause::kOther;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
