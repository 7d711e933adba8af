// SPDX-License-Identifier: Apache-2.0

#include "trivet/txn/resource.h"

#include <utility>

#include "absl/functional/any_invocable.h"
#include "src/txn/vote_cause.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// NOLINTNEXTLINE(performance-unnecessary-value-param): overrides keep it.
void Resource::PrepareOnce(const TxnId& /*id*/, KeyedWork /*request*/,
                           absl::AnyInvocable<void(Vote) &&> done) {
  std::move(done)(internal::VoteBecause(Vote::kNoPrepareOnce));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
