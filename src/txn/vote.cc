// SPDX-License-Identifier: Apache-2.0

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/txn/vote_cause.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

Vote VoteWithResult(Vote::Kind kind, std::string result) {
  Vote vote(kind);
  vote.result = std::move(result);
  return vote;
}

Vote VoteWithObstacle(Vote::Obstacle obstacle, std::string reason) {
  Vote vote(Vote::kNo, std::move(reason));
  vote.obstacle = obstacle;
  return vote;
}

}  // namespace

Vote Vote::Yes(std::string result) {
  return VoteWithResult(kYes, std::move(result));
}

Vote Vote::ReadOnly(std::string result) {
  return VoteWithResult(kReadOnly, std::move(result));
}

Vote Vote::Refusal(std::string reason, absl::StatusCode code) {
  Vote vote(kNo, std::move(reason));
  vote.is_refusal = true;
  vote.refusal_code = code;
  return vote;
}

Vote Vote::Conflict(std::string reason) {
  return VoteWithObstacle(kConflict, std::move(reason));
}

Vote Vote::HeldRow(std::string reason) {
  return VoteWithObstacle(kHeldRow, std::move(reason));
}

Vote Vote::Overload(std::string reason) {
  return VoteWithObstacle(kOverload, std::move(reason));
}

Vote Vote::Failure(std::string reason) { return {kNo, std::move(reason)}; }

Vote Vote::StoredRefusal(std::string reason, absl::StatusCode code) {
  Vote vote = Refusal(std::move(reason), code);
  vote.cause = kStoredRefusal;
  return vote;
}

Vote Vote::RepeatedRefusal(std::string reason, absl::StatusCode code) {
  Vote vote = Refusal(std::move(reason), code);
  vote.cause = kRepeatedRefusal;
  return vote;
}

Vote Vote::OtherWork() {
  Vote vote = internal::VoteBecause(kOtherWork);
  vote.refusal_code = absl::StatusCode::kAlreadyExists;
  return vote;
}

Vote Vote::KeyInProgress() {
  Vote vote = internal::VoteBecause(kKeyInProgress);
  vote.obstacle = kConflict;
  return vote;
}

TRIVET_NAMESPACE_END
}  // namespace trivet
