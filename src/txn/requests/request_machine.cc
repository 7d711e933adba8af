// SPDX-License-Identifier: Apache-2.0
//
// Labels such as RQ-1 refer to the rules in src/txn/DESIGN.md.

#include "src/txn/requests/request_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/quoted.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/admission.h"
#include "src/txn/requests/request_line.h"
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
// A participant that votes no is probed only after this many rounds, because a
// mere conflict between transactions rarely lasts longer.
constexpr uint32_t kRoundsBeforeProbe = 2;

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

// Returns the pause before the next try. It is longer if a held row or a
// failing commit was the obstacle, because neither goes away quickly.
absl::Duration PauseAfter(const absl::StatusOr<Outcome>& outcome,
                          uint32_t round, bool is_late, uint64_t random) {
  int first_ms = 2;
  if (outcome.ok() && outcome->obstacle == Vote::kFailingCommit) first_ms = 100;
  if (outcome.ok() && outcome->obstacle == Vote::kHeldRow) {
    // A request that is running out of time gets a short pause. Otherwise newer
    // requests, whose backoff is still short, would keep taking the row first.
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
  while (true) {
    if (!timers_.empty() && timers_.begin()->first <= now) {
      OnDue(&requests_.at(timers_.begin()->second));
    } else if (!moved_lines_.empty()) {
      AdvanceLine(moved_lines_.extract(moved_lines_.begin()).value());
    } else {
      break;
    }
  }
  AdvanceProbes();
  if (!awaiting_term_.empty() && next_standby_check_ <= now) {
    next_standby_check_ = MonotonicTime::InfiniteFuture();
    effects->check_standby = true;
  }
}

MonotonicTime RequestMachine::NextWakeup() const {
  if (timers_.empty()) return MonotonicTime::InfiniteFuture();
  MonotonicTime due = timers_.begin()->first;
  for (const auto& [name, probe] : probes_) {
    if (!probe.waiting.empty()) due = std::min(due, probe.due);
  }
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
  request.line = std::move(event.line);
  if (!request.line.empty())
    lines_.try_emplace(request.line, usual_try_).first->second.Join();
  BeginRound(&request);
}

// RQ-7: the new participants apply from the request's next round, which begins
// at once unless a try is running.
void RequestMachine::On(Rerouted event) {
  const auto found = requests_.find(event.call);
  if (found == requests_.end()) return;
  Request& request = found->second;
  request.next_lane = std::move(event.participants);
  request.round = 0;
  if (request.stage != Stage::kTrying) Enter(&request, Stage::kPausing, now_);
}

void RequestMachine::On(Answered event) {
  for (const auto& [participant, probe] : probes_) {
    if (event.call == 0 && event.serial == probe.serial)
      return EndProbe(participant, event.outcome);
  }
  const auto found = requests_.find(event.call);
  if (found == requests_.end() || found->second.serial != event.serial) return;
  if (found->second.stage == Stage::kTrying)
    EndTry(&found->second, std::move(event.outcome));
}

void RequestMachine::On(const LinksChecked& event) {
  for (Request* const next : Release(&awaiting_links_, /*ends_outage=*/false)) {
    Request& request = *next;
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
  if (!health_.ok()) {
    for (auto& [participant, probe] : probes_) {
      while (!probe.waiting.empty())
        Pause(&requests_.at(*probe.waiting.begin()), absl::ZeroDuration());
    }
    return;
  }
  for (Request* const request : Release(&awaiting_term_, /*ends_outage=*/true))
    BeginRound(request);
}

// RQ-5: ends all requests except those with a running try, because that try can
// still commit while its coordinator drains.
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
      request->cause = probes_.at(request->to_probe.back()).cause;
      return Expire(request);
    case Stage::kInLine:
      request->cause =
          JoinCauses("it has waited behind other requests in line " +
                         Quoted(request->line),
                     request->cause);
      return Expire(request);
    case Stage::kQueued:
      return KeepQueued(request);
    case Stage::kTrying:
      if (now_ < request->deadline + kGrace) {
        // RQ-8: the try is slow, so it loses its place in the line and runs on.
        FreePlaceInLine(*request);
        return Enter(request, Stage::kTrying, request->deadline + kGrace);
      }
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
  // Duplicates are removed, because a request must not wait twice for the same
  // participant's probe.
  participants.erase(std::unique(participants.begin(), participants.end()),
                     participants.end());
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

// RQ-3: if a participant may be down, the request first waits for a probe of
// it. A try would lock rows at the other participants until it timed out. A
// probe locks no rows, and also makes the transport reconnect.
void RequestMachine::ProbeOrQueue(Request* request) {
  if (now_ >= request->deadline) return Expire(request);
  if (!request->to_probe.empty())
    return Enter(request, Stage::kProbing, request->deadline);
  if (request->line.empty()) return Queue(request);
  Enter(request, Stage::kInLine, request->deadline);
}

// RQ-4: empties `waiting`, and returns its requests in the order in which they
// should go on. Those that have used half of their time come last, newest
// first. After an outage, the requests also start gradually. If the whole
// backlog started at once, or its oldest requests first, their timeouts would
// look like another outage.
std::vector<RequestMachine::Request*> RequestMachine::Release(
    std::set<uint64_t>* waiting, bool ends_outage) {
  std::vector<Request*> order;
  std::vector<Request*> late;
  for (const uint64_t call : *waiting) {
    Request& request = requests_.at(call);
    if (ends_outage)
      request.lane->second.admission.StartSlowly(waiting->size());
    (now_ < request.half_time ? order : late).push_back(&request);
  }
  waiting->clear();
  order.insert(order.end(), late.rbegin(), late.rend());
  return order;
}

// RQ-3: sends the probes that are due, one at a time for each participant. With
// one probe for each request, a participant that has just come back would be
// too busy to answer any of them in time.
void RequestMachine::AdvanceProbes() {
  for (auto& [participant, probe] : probes_) {
    if (probe.waiting.empty() || now_ < probe.due) continue;
    if (probe.serial != 0) ++probe.failures;
    if (probe.cause.empty())
      probe.cause = "participant " + Quoted(participant) + " does not answer";
    const absl::Duration timeout =
        std::min(requests_.at(*probe.waiting.rbegin()).per_try,
                 kFirstProbe * (probe.failures + 1));
    probe.serial = ++last_probe_;
    probe.due = now_ + timeout + kGrace;
    effects_->tries.push_back({0, probe.serial, timeout, participant});
  }
}

void RequestMachine::EndProbe(const std::string& participant,
                              const absl::StatusOr<Outcome>& outcome) {
  Probe& probe = probes_.at(participant);
  if (!IsFinal(outcome)) {
    // A no vote also marks the participant as silent. If its database is down,
    // a participant votes no at first, and stops answering when its term ends.
    // New requests must already be probing it by then, instead of locking rows.
    silent_.insert(participant);
    probe = {std::move(probe.waiting), 0, now_ + kPauseAfterProbe,
             probe.failures + 1, CauseOf(outcome)};
    return;
  }
  silent_.erase(participant);
  for (Request* const request : Release(&probe.waiting, probe.failures > 0)) {
    Enter(request, Stage::kPausing, now_);
    request->to_probe.pop_back();
    ProbeOrQueue(request);
  }
  probes_.erase(probes_.find(participant));
}

// RQ-8: gives the line's free places to waiting requests. If others are
// waiting, a request with too little time left is rejected. Otherwise, in a
// long line, every request would get its turn too late, and none would commit.
void RequestMachine::AdvanceLine(const std::string& name) {
  const auto found = lines_.find(name);
  if (found == lines_.end()) return;
  const RequestLine& line = found->second;
  while (const std::optional<uint64_t> call = line.Next()) {
    Request* const request = &requests_.at(*call);
    const std::vector<std::string>& participants = request->lane->first;
    const auto is_silent = [this](const std::string& one) {
      return silent_.count(one) > 0;
    };
    if (!health_.ok() ||
        (participants.size() > 1 &&
         std::any_of(participants.begin(), participants.end(), is_silent))) {
      BeginRound(request);
    } else if (line.waiting() > 1 &&
               now_ > std::max(request->half_time,
                               request->deadline - 2 * line.usual_try())) {
      Finish(request, Finished::kOverloaded,
             absl::ResourceExhaustedError(absl::StrCat(
                 line.waiting(), " requests wait in line ", Quoted(name))));
    } else {
      Queue(request);
    }
  }
  if (line.is_empty()) lines_.erase(found);
}

void RequestMachine::FreePlaceInLine(const Request& request) {
  if (request.line.empty()) return;
  lines_.at(request.line).StepAside(request.rank());
  moved_lines_.insert(request.line);
}

void RequestMachine::Queue(Request* request) {
  Lane& lane = request->lane->second;
  request->answers_before = lane.admission.answers();
  KeepQueued(request);
  Admit(&lane);
}

// RQ-4: runs when a request enters the queue, and whenever its timer fires
// there, which first happens when half of its time is used. If other tries were
// answered while the request waited, the service is overloaded, and the request
// is rejected because too little time would remain for its try. Otherwise the
// request waits on.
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

// Returns the queued request that may start now, or null. A request that has
// used half of its time would probably time out, so the others go first.
RequestMachine::Request* RequestMachine::NextToAdmit(const Lane& lane) {
  if (lane.queue.empty() && lane.late.empty()) return nullptr;
  if (lane.admission.HasRoom())
    return &requests_.at(lane.queue.empty() ? lane.late.back()
                                            : lane.queue.front());
  // RQ-4: the limit is reached, but the running requests may be timing out
  // because their own work is slow, and not because of overload. To find out,
  // start a request that has timed out less often than all of them.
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
      // The pause is over at once, so the request expires within this step.
      Pause(&request, absl::ZeroDuration());
      request.cause = lane->admission.cause();
      continue;
    }
    // RQ-2: a try must time out by its request's deadline. Otherwise it could
    // commit after the caller has repeated the request and got a refusal.
    const absl::Duration timeout =
        std::min(request.per_try, request.deadline - now_);
    request.ticket = lane->admission.Enter(now_, timeout);
    lane->time_outs.insert(request.time_outs);
    MonotonicTime due = request.deadline + kGrace;
    if (!request.line.empty())
      due = std::min(due, now_ + lines_.at(request.line).Patience());
    Enter(&request, Stage::kTrying, due);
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
  if (outcome.ok() && IsFinal(outcome)) {
    usual_try_ = took;
    if (!request->line.empty()) lines_.at(request->line).set_usual_try(took);
  }
  // A try that ends just before its timeout also counts as timed out. A branch
  // that waits long for a row gives up slightly early, so that its vote can
  // name the row, and that is just as much a sign of overload.
  const bool is_late = took >= request->ticket.timeout * 7 / 8;
  LeaveLane(request, EndingOf(outcome, is_late), cause);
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
    // A try that the request's deadline has cut short says little, so it does
    // not replace an earlier cause.
    request->cause = cause;
  }
  Pause(request, PauseAfter(outcome, request->round, now_ >= request->half_time,
                            random_.Next()));
  // This comes after Pause, because a request's rank must not change while the
  // request has a place in its line.
  ++request->failed_tries;
}

// RQ-3: records which participants must be probed before further tries. If
// other tries of this lane were answered meanwhile, the participants are only
// busy, and need no probe.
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
  // A participant has newly fallen silent. The queued requests start over, so
  // that they probe it before they run.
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
  if (!request->line.empty()) lines_.at(request->line).Leave();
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
  if (stage == Stage::kProbing)
    probes_[request->to_probe.back()].waiting.insert(request->call);
  if (request->line.empty()) return;
  RequestLine& line = lines_.at(request->line);
  if (stage == Stage::kInLine) line.Wait(request->rank());
  if (stage == Stage::kQueued || stage == Stage::kTrying)
    line.TakePlace(request->rank());
}

void RequestMachine::LeaveStage(Request* request) {
  awaiting_term_.erase(request->call);
  awaiting_links_.erase(request->call);
  if (request->stage == Stage::kProbing)
    probes_.at(request->to_probe.back()).waiting.erase(request->call);
  FreePlaceInLine(*request);
  if (request->stage != Stage::kQueued) return;
  Lane& lane = request->lane->second;
  (std::exchange(request->is_late, false) ? lane.late : lane.queue)
      .erase(request->place);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
