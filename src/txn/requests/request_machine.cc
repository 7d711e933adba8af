// SPDX-License-Identifier: Apache-2.0

#include "src/txn/requests/request_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/txn/requests/admission.h"
#include "src/txn/requests/results.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr absl::Duration kFirstProbe = absl::Milliseconds(250);
constexpr absl::Duration kPauseAfterProbe = absl::Milliseconds(25);
constexpr absl::Duration kLastWaitInQueue = absl::Milliseconds(10);
constexpr absl::Duration kPauseOfLateRequest = absl::Milliseconds(200);
constexpr uint32_t kRoundsBeforeHurry = 4;
constexpr uint32_t kDoubtedRefusalsMax = 4;
constexpr uint32_t kRoundsBeforeProbe = 2;  // A conflict rarely lasts longer.

// RQ-1: whether trying again would give the same answer.
bool IsFinal(const absl::StatusOr<Outcome>& outcome) {
  if (outcome.ok())
    return outcome->decision == Decision::kCommit || outcome->is_refusal;
  return absl::IsInvalidArgument(outcome.status()) ||
         absl::IsNotFound(outcome.status());
}

Admission::Ending EndingOf(const absl::StatusOr<Outcome>& outcome,
                           bool is_late) {
  if (outcome.ok() ? outcome->obstacle == Vote::kOverload
                   : absl::IsResourceExhausted(outcome.status()))
    return Admission::kTurnedAway;
  if (outcome.ok() && IsFinal(outcome)) return Admission::kAnswered;
  return is_late ? Admission::kTimedOut : Admission::kFailed;
}

// Neither a held row nor a failing commit will change soon.
absl::Duration PauseAfter(const absl::StatusOr<Outcome>& outcome,
                          uint32_t round, bool is_late, uint64_t random) {
  int first_ms = 2;
  if (outcome.ok() && outcome->obstacle == Vote::kFailingCommit) first_ms = 100;
  if (outcome.ok() && outcome->obstacle == Vote::kHeldRow) {
    // Newer requests for the row pause briefly, and would pass a late one.
    if (is_late && round >= kRoundsBeforeHurry) return kPauseOfLateRequest;
    first_ms = 500;
  }
  return BackoffDelay(absl::Milliseconds(first_ms), absl::Seconds(2), round,
                      random);
}

}  // namespace

void RequestMachine::Effects::Clear() {
  finished.clear();
  tries.clear();
  check_links = check_standby = false;
}

void RequestMachine::Step(MonotonicTime now, Event&& event, Effects* effects) {
  now_ = now;
  effects_ = effects;
  std::visit([this](auto& one) { this->On(std::move(one)); }, event);
  while (!timers_.empty() && timers_.begin()->first <= now)
    OnDue(&requests_.at(timers_.begin()->second));
  if (!awaiting_term_.empty() && next_standby_check_ <= now) {
    next_standby_check_ = MonotonicTime::InfiniteFuture();
    effects->check_standby = true;
  }
}

MonotonicTime RequestMachine::NextWakeup() const {
  if (timers_.empty()) return MonotonicTime::InfiniteFuture();
  const MonotonicTime due = timers_.begin()->first;
  return awaiting_term_.empty() ? due : std::min(due, next_standby_check_);
}

// --- Events -----------------------------------------------------------------

void RequestMachine::On(Submitted event) {
  Request& request = requests_[event.call];
  request.call = event.call;
  request.lane = JoinLane(std::move(event.participants));
  request.deadline = event.deadline;
  request.half_time = now_ + (event.deadline - now_) / 2;
  request.per_try = event.per_try;
  BeginRound(&request);
}

// RQ-7
void RequestMachine::On(Rerouted event) {
  const auto found = requests_.find(event.call);
  if (found == requests_.end()) return;
  Request& request = found->second;
  request.next_lane = std::move(event.participants);
  request.round = 0;
  if (request.stage != Stage::kTrying) Enter(&request, Stage::kPausing, now_);
}

void RequestMachine::On(Answered event) {
  const auto found = requests_.find(event.call);
  if (found == requests_.end() || found->second.serial != event.serial) return;
  Request* const request = &found->second;
  if (request->stage == Stage::kTrying)
    return EndTry(request, std::move(event.outcome));
  if (request->stage != Stage::kProbing) return;
  if (IsFinal(event.outcome)) {
    silent_.erase(request->to_probe.back());
    request->to_probe.pop_back();
    return ProbeOrQueue(request);
  }
  request->cause = CauseOf(event.outcome);
  FailProbe(request);
}

void RequestMachine::On(const LinksChecked& event) {
  for (const uint64_t call : std::exchange(awaiting_links_, {})) {
    Request& request = requests_.at(call);
    for (const std::string& participant : request.lane->first) {
      if (event.cut_off.count(participant) + silent_.count(participant) != 0 ||
          participant == request.failing)
        request.to_probe.push_back(participant);
    }
    ProbeOrQueue(&request);
  }
}

void RequestMachine::On(const StandbyChecked& event) {
  next_standby_check_ = event.refusal.ok() ? now_ + standby_poll_ : now_;
  if (event.refusal.ok()) return;
  for (const uint64_t call : std::exchange(awaiting_term_, {}))
    Finish(&requests_.at(call), Finished::kNotServed, event.refusal);
}

void RequestMachine::On(HealthChanged event) {
  health_ = std::move(event.health);
  if (!health_.ok()) return;
  for (const uint64_t call : std::exchange(awaiting_term_, {}))
    BeginRound(&requests_.at(call));
}

// RQ-5: a running try can still commit while its coordinator drains.
void RequestMachine::On(const Closed& event) {
  closed_.Update(event.why);
  for (auto next = requests_.begin(); next != requests_.end();) {
    Request& request = next++->second;
    if (request.stage != Stage::kTrying)
      Finish(&request, Finished::kNotServed, closed_);
  }
}

void RequestMachine::OnDue(Request* request) {
  Lane& lane = request->lane->second;
  switch (request->stage) {
    case Stage::kAwaitingTerm:
      if (!health_.message().empty())
        request->cause = std::string(health_.message());
      return Expire(request);
    case Stage::kAwaitingLinks:
      return Expire(request);
    case Stage::kProbing:
      return FailProbe(request);
    case Stage::kQueued:
      return KeepQueued(request);
    case Stage::kTrying:
      LeaveLane(request, Admission::kFailed, "");
      Admit(&lane);
      return Expire(request);
    case Stage::kPausing:
      return BeginRound(request);
  }
}

// --- Stages -----------------------------------------------------------------

RequestMachine::Lanes::iterator RequestMachine::JoinLane(
    std::vector<std::string> participants) {
  std::sort(participants.begin(), participants.end());
  const auto lane = lanes_.try_emplace(std::move(participants)).first;
  ++lane->second.requests;
  return lane;
}

void RequestMachine::BeginRound(Request* request) {
  if (const auto next = std::exchange(request->next_lane, std::nullopt)) {
    if (!next->ok())
      return Finish(request, Finished::kNotServed, next->status());
    const auto old = std::exchange(request->lane, JoinLane(**next));
    if (--old->second.requests == 0) lanes_.erase(old);
  }
  if (!closed_.ok()) return Finish(request, Finished::kNotServed, closed_);
  if (now_ >= request->deadline) return Expire(request);
  if (!health_.ok())
    return Enter(request, Stage::kAwaitingTerm, request->deadline);
  request->to_probe.clear();
  if (request->lane->first.size() < 2) return ProbeOrQueue(request);
  Enter(request, Stage::kAwaitingLinks, request->deadline);
  effects_->check_links = true;
}

// RQ-3: a try would lock rows at the other participants until its timeout. A
// look-up locks none, and also makes the transport connect again.
void RequestMachine::ProbeOrQueue(Request* request) {
  const absl::Duration left = request->deadline - now_;
  if (left <= absl::ZeroDuration()) return Expire(request);
  if (request->to_probe.empty()) {
    Lane& lane = request->lane->second;
    request->answers_before = lane.admission.answers();
    KeepQueued(request);
    return Admit(&lane);
  }
  const absl::Duration timeout =
      std::min({request->per_try, left, kFirstProbe * (request->round + 1)});
  Enter(request, Stage::kProbing, now_ + timeout + kGrace);
  effects_->tries.push_back(
      {request->call, ++request->serial, timeout, request->to_probe.back()});
}

// RQ-3. A participant whose database is down votes no at first, and falls
// silent when its term ends. New requests must be probing it by then.
void RequestMachine::FailProbe(Request* request) {
  silent_.insert(request->to_probe.back());
  Pause(request, kPauseAfterProbe);
}

// RQ-4: if half of its time has passed while others were answered, a later try
// would have too little.
void RequestMachine::KeepQueued(Request* request) {
  Lane& lane = request->lane->second;
  const absl::Duration left = request->deadline - now_;
  if (lane.admission.answers() != request->answers_before) {
    return Finish(
        request, Finished::kOverloaded,
        absl::ResourceExhaustedError(absl::StrCat(
            "the service is overloaded: ", lane.admission.running(),
            " requests run and ", lane.queue.size() + lane.late.size() - 1,
            " more wait, since ", lane.admission.cause())));
  }
  if (left <= absl::ZeroDuration()) {
    request->cause = lane.admission.cause();
    return Expire(request);
  }
  Enter(request, Stage::kQueued,
        now_ < request->half_time
            ? request->half_time
            : now_ + (left > kLastWaitInQueue ? left / 2 : left));
  if (now_ >= request->half_time && !std::exchange(request->is_late, true))
    lane.late.splice(lane.late.end(), lane.queue, request->place);
}

// A late request would probably time out, so it runs only if no other waits.
RequestMachine::Request* RequestMachine::NextToAdmit(const Lane& lane) {
  if (lane.queue.empty() && lane.late.empty()) return nullptr;
  if (lane.admission.HasRoom())
    return &requests_.at(lane.queue.empty() ? lane.late.back()
                                            : lane.queue.front());
  // RQ-4: the running requests may be slow by themselves. Only another one can
  // tell that from overload.
  const uint32_t fewest = *lane.time_outs.begin();
  if (fewest == 0) return nullptr;
  for (const std::list<uint64_t>* const waiting : {&lane.queue, &lane.late}) {
    for (const uint64_t call : *waiting) {
      if (requests_.at(call).time_outs < fewest) return &requests_.at(call);
    }
  }
  return nullptr;
}

void RequestMachine::Admit(Lane* lane) {
  while (Request* const next = NextToAdmit(*lane)) {
    Request& request = *next;
    if (now_ >= request.deadline) {
      Pause(&request, absl::ZeroDuration());  // That ends it in this step.
      request.cause = lane->admission.cause();
      continue;
    }
    // RQ-2: a try that outlived its call could commit after the next call's
    // refusal.
    const absl::Duration timeout =
        std::min(request.per_try, request.deadline - now_);
    request.ticket = lane->admission.Enter(now_, timeout);
    lane->time_outs.insert(request.time_outs);
    Enter(&request, Stage::kTrying, request.deadline + kGrace);
    effects_->tries.push_back(
        {request.call, ++request.serial, timeout, std::nullopt});
  }
}

void RequestMachine::LeaveLane(Request* request, Admission::Ending ending,
                               const std::string& cause) {
  Lane& lane = request->lane->second;
  lane.admission.Leave(request->ticket, ending, now_, cause);
  lane.time_outs.erase(lane.time_outs.find(request->time_outs));
  if (ending == Admission::kTimedOut) ++request->time_outs;
}

void RequestMachine::EndTry(Request* request, absl::StatusOr<Outcome> outcome) {
  Lane& lane = request->lane->second;
  const absl::Duration took = now_ - request->ticket.begin;
  const std::string cause = CauseOf(outcome);
  LeaveLane(request, EndingOf(outcome, took >= request->ticket.timeout), cause);
  if (outcome.ok()) NoteWhoFailed(request, *outcome);
  Admit(&lane);
  if (IsFinal(outcome))
    return Finish(request, Finished::kAnswer, std::move(outcome));
  if (!closed_.ok()) return Finish(request, Finished::kNotServed, closed_);
  if (outcome.ok() && outcome->obstacle == Vote::kFailingCommit &&
      ++request->doubted_refusals == kDoubtedRefusalsMax)  // RQ-6
    return Finish(request, Finished::kDoubted, absl::AbortedError(cause));
  if (took >= request->per_try) {
    request->cause_of_time_out =
        absl::StrCat(cause, " (prepare_timeout is ",
                     absl::FormatDuration(request->per_try), ")");
    request->cause.clear();
  } else if (now_ < request->deadline ||
             (request->cause.empty() && request->cause_of_time_out.empty())) {
    request->cause = cause;  // A try that was cut short says less.
  }
  Pause(request, PauseAfter(outcome, request->round, now_ >= request->half_time,
                            random_.Next()));
}

// RQ-3. A participant that has answered other tries meanwhile is only busy.
void RequestMachine::NoteWhoFailed(Request* request, const Outcome& outcome) {
  auto& [participants, lane] = *request->lane;
  request->failing.clear();
  if (IsFinal(outcome)) {
    if (silent_.empty() || outcome.is_refusal) return;
    for (const std::string& name : participants) silent_.erase(name);
    return;
  }
  if (participants.size() < 2 ||
      lane.admission.answers() != request->ticket.answers)
    return;
  if (request->round >= kRoundsBeforeProbe &&
      outcome.obstacle == Vote::kNoObstacle)
    request->failing = outcome.no_voter;
  const size_t known = silent_.size();
  silent_.insert(outcome.silent.begin(), outcome.silent.end());
  if (silent_.size() == known) return;
  // Those in the queue have not probed it.
  for (const std::list<uint64_t>* const waiting : {&lane.queue, &lane.late}) {
    while (!waiting->empty())
      Pause(&requests_.at(waiting->front()), absl::ZeroDuration());
  }
}

void RequestMachine::Pause(Request* request, absl::Duration pause) {
  ++request->round;
  Enter(request, Stage::kPausing, std::min(request->deadline, now_ + pause));
}

void RequestMachine::Expire(Request* request) {
  Finish(request, Finished::kExpired,
         absl::DeadlineExceededError(
             JoinCauses(request->cause, request->cause_of_time_out)));
}

void RequestMachine::Finish(Request* request, Finished::Kind kind,
                            absl::StatusOr<Outcome> result) {
  const uint64_t call = request->call;
  effects_->finished.push_back({call, kind, std::move(result)});
  timers_.erase({request->due, call});
  LeaveStage(request);
  if (--request->lane->second.requests == 0) lanes_.erase(request->lane);
  requests_.erase(call);
}

void RequestMachine::Enter(Request* request, Stage stage, MonotonicTime due) {
  timers_.erase({request->due, request->call});
  timers_.emplace(due, request->call);
  request->due = due;
  if (request->stage == stage) return;
  LeaveStage(request);
  request->stage = stage;
  if (stage == Stage::kAwaitingTerm) awaiting_term_.insert(request->call);
  if (stage == Stage::kAwaitingLinks) awaiting_links_.insert(request->call);
  if (stage == Stage::kQueued) {
    auto& queue = request->lane->second.queue;
    request->place = queue.insert(queue.end(), request->call);
  }
}

void RequestMachine::LeaveStage(Request* request) {
  awaiting_term_.erase(request->call);
  awaiting_links_.erase(request->call);
  if (request->stage != Stage::kQueued) return;
  Lane& lane = request->lane->second;
  (std::exchange(request->is_late, false) ? lane.late : lane.queue)
      .erase(request->place);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
