// SPDX-License-Identifier: Apache-2.0
//
// How PostgresResource and SqliteResource store a refusal with its request key.
//
// Refusals have a table of their own, trivet_refusal, because release 0.13
// takes every row of trivet_request for a commit. That release also ignores
// trivet_refusal, so it can prepare and commit a key that was refused. A
// look-up therefore reports a refusal only if the key is neither prepared nor
// committed.

#ifndef TRIVET_SRC_PARTS_DATABASES_RESOURCE_SQL_REFUSALS_H_
#define TRIVET_SRC_PARTS_DATABASES_RESOURCE_SQL_REFUSALS_H_

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether `vote` is a refusal of the work by the user's SQL, rather than the
// result of looking up its key.
inline bool IsRefusalOfWork(const Vote& vote) {
  return vote.is_refusal && vote.cause == Vote::kNoCause;
}

// The columns `code` and `reason` of trivet_refusal.
struct RefusalColumns {
  static RefusalColumns Of(const Vote& refusal) {
    return {static_cast<int>(refusal.refusal_code),
            refusal.reason.substr(0, Vote::kRefusalBytesMax)};
  }

  int code = 0;
  std::string reason;
};

// The vote for a request whose key has the stored refusal `first`.
inline Vote VoteRefusedBefore(bool is_same_work, RefusalColumns first) {
  if (!is_same_work) return Vote::OtherWork();
  return Vote::RepeatedRefusal(std::move(first.reason),
                               static_cast<absl::StatusCode>(first.code));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RESOURCE_SQL_REFUSALS_H_
