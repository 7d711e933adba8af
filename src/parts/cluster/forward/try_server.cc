// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/forward/try_server.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/cluster/store/tickets.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "src/txn/outcome.h"
#include "src/txn/vote_cause.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

TryAnswer AnswerFor(absl::StatusOr<internal::Outcome> outcome) {
  TryAnswer answer;
  if (!outcome.ok()) return answer;
  if (outcome->decision == Decision::kCommit) {
    answer.kind = TryAnswer::Kind::kCommitted;
    answer.text = std::move(outcome->results.front());
  } else if (outcome->is_refusal) {
    answer.kind = TryAnswer::Kind::kRefused;
    answer.text = internal::ReasonWithCause(outcome->cause, outcome->reason);
  }
  answer.id = std::move(outcome->id);
  answer.key_has_committed = outcome->key_has_committed;
  answer.refusal_code = outcome->refusal_code;
  return answer;
}

}  // namespace

bool TryServer::Receive(const Frame& frame) {
  std::optional<Bundle> bundle = Unseal<Bundle>(frame.payload);
  if (!bundle.has_value()) return false;
  for (std::string& message : *bundle) {
    if (!Serve(frame, std::move(message))) return false;
  }
  return true;
}

bool TryServer::Serve(const Frame& frame, std::string message) {
  std::optional<ForwardedTry> attempt = Unseal<ForwardedTry>(message);
  if (!attempt.has_value()) return false;
  TryId id = {frame.from, attempt->serial};
  {
    // F4: drop duplicates of a running attempt, which would only add to the
    // load of a slow store.
    const internal::MutexLock lock(&mu_);
    if (!running_.insert(id).second) return true;
  }
  const MonotonicTime now = node_->Now();
  const absl::Duration time_left = keeper_->tickets().TimeLeft(*attempt);
  if (time_left <= absl::ZeroDuration()) {
    Answer(id, attempt->key, internal::Outcome());
    return true;
  }
  internal::RunOptions options;
  options.prepare_timeout = time_left;
  options.answer_by = now + time_left;
  options.key = attempt->key;
  options.trace = std::move(attempt->trace);
  std::vector<Branch> branches;
  branches.push_back({frame.to, std::move(message)});
  node_->RunTryHere(
      std::move(branches), std::move(options),
      [this, served = std::move(id), key = std::move(attempt->key)](
          absl::StatusOr<internal::Outcome> outcome) {
        Answer(served, key, std::move(outcome));
      });
  return true;
}

void TryServer::Answer(const TryId& id, const std::string& key,
                       absl::StatusOr<internal::Outcome> outcome) {
  TryAnswer answer = AnswerFor(std::move(outcome));
  Tickets& tickets = keeper_->tickets();
  // F3: no duplicate of the attempt may commit after this answer. A duplicate
  // carries the attempt's Ticket, and runs only while that ticket is valid. So
  // revoke the ticket if the answer is kReturned (not committed).
  //
  // The other answers need no revocation here. After kCommitted, the stored
  // idempotency key prevents a second commit. After kRefused (a rejection by
  // the user's handler), the Keeper has already revoked the ticket.
  if (answer.kind == TryAnswer::Kind::kReturned) tickets.RevokeFor(key);
  answer.serial = id.second;
  answer.ticket = tickets.Issue();
  answers_.Add(id.first, Seal(answer));
  const internal::MutexLock lock(&mu_);
  running_.erase(id);
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
