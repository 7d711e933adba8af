// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/forward/forwarder.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/parts/cluster/forward/messages.h"
#include "src/parts/cluster/forward/owner_link.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/embed/host_node.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "src/txn/outcome.h"
#include "src/txn/vote_cause.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/host.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

// The shortest time between two scans for attempts that must be resent. Each
// scan visits all unanswered attempts, so a separate scan for each attempt
// would take quadratic time.
constexpr absl::Duration kWakeIntervalMin = absl::Milliseconds(10);

// How long an attempt usually waits at most for another to fetch a ticket.
constexpr absl::Duration kTicketWait = absl::Seconds(1);

std::optional<Ticket> TicketIn(
    const absl::StatusOr<internal::Outcome>& outcome) {
  if (!outcome.ok() || outcome->decision != Decision::kCommit)
    return std::nullopt;
  ByGroup results =
      Unseal<ByGroup>(outcome->results.front()).value_or(ByGroup());
  if (results[kTicketGroup].empty()) return std::nullopt;
  return Unseal<Ticket>(results[kTicketGroup].front());
}

// Returns the attempt's outcome if the attempt has committed, or if the user's
// handler has rejected it. Otherwise returns nullopt.
std::optional<internal::Outcome> FinalOutcomeIn(TryAnswer answer,
                                                const std::string& owner) {
  internal::Outcome outcome;
  if (answer.kind == TryAnswer::Kind::kCommitted) {
    outcome.decision = Decision::kCommit;
    outcome.results.push_back(std::move(answer.text));
  } else if (answer.kind == TryAnswer::Kind::kRefused) {
    outcome.decision = Decision::kAbort;
    outcome.is_refusal = true;
    outcome.reason = std::move(answer.text);
    outcome.cause = internal::TakeCause(&outcome.reason);
    outcome.refusal_code = answer.refusal_code;
    outcome.no_voter = owner;
  } else {
    return std::nullopt;
  }
  outcome.id = std::move(answer.id);
  outcome.key_has_committed = answer.key_has_committed;
  return outcome;
}

std::string NoAnswerFrom(const std::string& owner) {
  return "node " + internal::Quoted(owner) +
         " has not answered a forwarded request";
}

}  // namespace

// Serial numbers start at a random value, so that a late answer from before
// this node's restart matches no new attempt.
Forwarder::Forwarder(HostNode* node, const HostOptions& options)
    : node_(node),
      self_(options.name),
      resend_min_(options.coordinator.resend_min),
      resend_max_(options.coordinator.resend_max),
      outbox_(node, Frame::kForwardedTries),
      last_serial_(internal::RandomSeed() / 2) {}

// --- New attempts -----------------------------------------------------------

void Forwarder::RunTry(std::vector<Branch> branches,
                       internal::RunOptions options, internal::RunDone done) {
  if (node_->is_traced() || !IsForOneOtherNode(branches, options)) {
    return node_->RunTryHere(std::move(branches), std::move(options),
                             std::move(done));
  }
  const MonotonicTime now = node_->Now();
  const MonotonicTime deadline = options.EndOfTry(now);
  Try attempt = {std::move(branches), std::move(options), std::move(done), now,
                 deadline};
  if (now >= deadline) return TimeOut(std::move(attempt));
  std::optional<Try> for_two_phases;
  {
    const internal::MutexLock lock(&mu_);
    for_two_phases = Route(std::move(attempt), now);
  }
  if (for_two_phases.has_value())
    RunInTwoPhases(*std::move(for_two_phases), now);
}

std::optional<Forwarder::Try> Forwarder::Route(Try attempt, MonotonicTime now) {
  using Path = OwnerLink::Path;
  OwnerLink& link = links_[attempt.owner()];
  const Path path = is_draining_ ? Path::kTwoPhases : link.Choose(now);
  if (path == Path::kForward) {
    attempt.began = now;
    Forward(std::move(attempt), link);
    return std::nullopt;
  }
  // The ticket of an overloaded owner takes as long as its other answers.
  const MonotonicTime wait_until =
      attempt.began +
      std::max(std::min((attempt.deadline - attempt.began) / 2, kTicketWait),
               2 * link.round_trip());
  if (path == Path::kWait && now < wait_until) {
    WakeAt(std::min(
        {wait_until, attempt.deadline, now + OwnerLink::kFetchInterval}));
    waiting_.push_back(std::move(attempt));
    return std::nullopt;
  }
  link.BeginTwoPhases();
  return attempt;
}

void Forwarder::RouteWaiting() {
  const MonotonicTime now = node_->Now();
  std::vector<Try> for_two_phases;
  std::vector<Try> expired;
  {
    const internal::MutexLock lock(&mu_);
    for (Try& attempt : std::exchange(waiting_, {})) {
      if (now >= attempt.deadline) {
        expired.push_back(std::move(attempt));
      } else if (std::optional<Try> next = Route(std::move(attempt), now)) {
        for_two_phases.push_back(*std::move(next));
      }
    }
  }
  for (Try& attempt : expired) TimeOut(std::move(attempt));
  for (Try& attempt : for_two_phases) RunInTwoPhases(std::move(attempt), now);
}

// F1: only writes are forwarded. A read would gain nothing, because it already
// takes only one round trip and no disk sync.
bool Forwarder::IsForOneOtherNode(const std::vector<Branch>& branches,
                                  const internal::RunOptions& options) const {
  return !options.is_look_up && branches.size() == 1 &&
         branches[0].participant != self_ &&
         static_cast<Verb>(branches[0].work[0]) == Verb::kRun;
}

void Forwarder::Forward(Try attempt, const OwnerLink& link) {
  attempt.message = Seal(
      ForwardedTry{Verb::kForwarded, ++last_serial_, link.ticket(),
                   link.OwnersTimeAt(attempt.deadline), attempt.options.key,
                   attempt.options.trace, attempt.branches.front().work});
  outbox_.Add(attempt.owner(), attempt.message);
  // Wait two round trips before the first resend, so that a distant or busy
  // owner does not get every attempt twice. The wait is capped, so that a lost
  // attempt can still be resent before its deadline. The cap must exceed half
  // of the timeout, which is the backlog that Admission allows. Otherwise each
  // attempt of such a backlog would run twice, and keep the backlog long.
  const absl::Duration patience = std::min(
      2 * link.round_trip(), (attempt.deadline - attempt.began) * 3 / 4);
  attempt.resend_at =
      attempt.began + std::clamp(patience, resend_min_, resend_max_);
  WakeAt(std::min(attempt.resend_at, attempt.deadline));
  unanswered_.emplace_hint(unanswered_.end(), last_serial_, std::move(attempt));
}

void Forwarder::RunInTwoPhases(Try attempt, MonotonicTime now) {
  attempt.options.prepare_timeout = attempt.deadline - now;
  auto take_ticket = [this, began = now, owner = attempt.owner(),
                      done = std::move(attempt.done)](
                         absl::StatusOr<internal::Outcome> outcome) mutable {
    const MonotonicTime end = node_->Now();
    const std::optional<Ticket> ticket = TicketIn(outcome);
    {
      const internal::MutexLock lock(&mu_);
      links_[owner].OnTwoPhases(end, end - began, ticket);
      if (!waiting_.empty()) WakeAt(end);
    }
    std::move(done)(std::move(outcome));
  };
  node_->RunTryHere(std::move(attempt.branches), std::move(attempt.options),
                    std::move(take_ticket));
}

// --- Answers and silence ----------------------------------------------------

bool Forwarder::Receive(const Frame& frame) {
  const std::optional<Bundle> bundle = Unseal<Bundle>(frame.payload);
  if (!bundle.has_value()) return false;
  const MonotonicTime now = node_->Now();
  for (const std::string& message : *bundle) {
    std::optional<TryAnswer> answer = Unseal<TryAnswer>(message);
    if (!answer.has_value()) return false;
    OnAnswer(*std::move(answer), now);
  }
  EndDrains();
  return true;
}

void Forwarder::OnAnswer(TryAnswer answer, MonotonicTime now) {
  Tries::node_type taken;
  std::optional<internal::Outcome> outcome;
  {
    const internal::MutexLock lock(&mu_);
    const auto found = unanswered_.find(answer.serial);
    // Ignore the answer if the attempt was already answered or has timed out.
    if (found == unanswered_.end()) return;
    const Try& sent = found->second;
    links_[sent.owner()].OnAnswer(now, now - sent.began, answer.ticket);
    outcome = FinalOutcomeIn(std::move(answer), sent.owner());
    // An overloaded owner gives up on its queued attempts just before their
    // deadlines, and answers kReturned. Let such attempts time out, because
    // falling back to two-phase commit would only fill the owner's queue with
    // branches that cannot commit in time.
    const bool is_late = sent.deadline - now < (sent.deadline - sent.began) / 8;
    if (!outcome.has_value() && is_late) return;
    if (!outcome.has_value()) links_[sent.owner()].BeginTwoPhases();
    taken = unanswered_.extract(found);
  }
  Try& attempt = taken.mapped();
  if (outcome.has_value()) return std::move(attempt.done)(*std::move(outcome));
  RunInTwoPhases(std::move(attempt), now);
}

// Reports the attempt's outcome as unknown, because the owner may have
// committed the attempt although no answer says so.
void Forwarder::TimeOut(Try attempt) {
  internal::Outcome unknown;
  unknown.reason = NoAnswerFrom(attempt.owner());
  std::move(attempt.done)(std::move(unknown));
}

void Forwarder::WakeAt(MonotonicTime time) {
  if (time >= wake_at_) return;
  wake_at_ = time;
  node_->executor().PostAt(time, [this, time] { ResendOrTimeOut(time); });
}

// F4: an unanswered attempt is sent again. Falling back to two-phase commit
// would double the load of an owner that is merely slow.
void Forwarder::ResendOrTimeOut(MonotonicTime planned_for) {
  const MonotonicTime now = node_->Now();
  std::vector<Try> timed_out;
  {
    const internal::MutexLock lock(&mu_);
    // Ignore a timer that WakeAt has since replaced with an earlier one.
    if (planned_for != wake_at_) return;
    MonotonicTime due = wake_at_ = MonotonicTime::InfiniteFuture();
    for (auto next = unanswered_.begin(); next != unanswered_.end();) {
      Try& attempt = next->second;
      if (now >= attempt.deadline) {
        timed_out.push_back(std::move(attempt));
        next = unanswered_.erase(next);
        continue;
      }
      if (now >= attempt.resend_at) {
        outbox_.Add(attempt.owner(), attempt.message);
        attempt.resend_at = now + std::min(now - attempt.began, resend_max_);
      }
      due = std::min({due, attempt.resend_at, attempt.deadline});
      ++next;
    }
    WakeAt(std::max(due, now + kWakeIntervalMin));
  }
  for (Try& attempt : timed_out) TimeOut(std::move(attempt));
  RouteWaiting();
  EndDrains();
}

// --- Stopping ---------------------------------------------------------------

// F6: runs `done` once no forwarded attempt can commit any more. An attempt
// cannot commit after it has been answered (F3), or after its deadline (F2).
void Forwarder::Drain(Executor::Task done) {
  {
    const internal::MutexLock lock(&mu_);
    is_draining_ = true;
    drains_.push_back(std::move(done));
  }
  RouteWaiting();
  EndDrains();
}

void Forwarder::EndDrains() {
  std::vector<Executor::Task> drains;
  {
    const internal::MutexLock lock(&mu_);
    if (unanswered_.empty()) drains.swap(drains_);
  }
  for (Executor::Task& done : drains) std::move(done)();
}

std::string Forwarder::DescribeUnanswered() const {
  const internal::MutexLock lock(&mu_);
  if (unanswered_.empty()) return "";
  return NoAnswerFrom(unanswered_.begin()->second.owner());
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
