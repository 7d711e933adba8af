// SPDX-License-Identifier: Apache-2.0

#include "src/lock/lock_queues.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/lock/lease_group.h"
#include "src/lock/lease_table.h"
#include "src/lock/observation.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_machine.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr absl::Duration kLinger = absl::Seconds(1);  // Q5

// On a store without a queue, a client with waiting callers would always win
// the lock again after its own release. So after kTurn of consecutive grants,
// it leaves the lock free for long enough that another client can get a hint,
// or can poll.
constexpr absl::Duration kTurn = absl::Seconds(1);
constexpr absl::Duration kYieldForHint = absl::Milliseconds(10);
constexpr absl::Duration kYieldForPoll = absl::Milliseconds(150);

constexpr uint64_t kAnswersAll = std::numeric_limits<uint64_t>::max();
constexpr uint64_t kAnswersNone = 0;

}  // namespace

void LockQueues::Effects::Clear() {
  LeaseTable::Effects::Clear();
  answers.clear();
}

void LockQueues::Step(MonotonicTime now, Event&& event, Effects* effects) {
  now_ = now;
  effects_ = effects;
  next_change_ = effects->changes.size();
  next_request_ = effects->requests.size();
  // The timers run first, so that the event meets no expired lease or wait.
  if (NextWakeup() <= now) RunTimers();
  if (std::holds_alternative<Ticked>(event)) return;
  const auto* const opened = std::get_if<LeaseTable::Opened>(&event);
  const auto* const routed = std::get_if<LeaseTable::SessionEvent>(&event);
  if (opened != nullptr && opened->group == nullptr) {
    Arrive(*opened);
  } else if (routed == nullptr || OnSessionEvent(*routed)) {
    table_.Step(now, std::move(event), effects);
  }
  Settle();
}

MonotonicTime LockQueues::NextWakeup() const {
  MonotonicTime next = table_.NextWakeup();
  if (!caller_timers_.empty())
    next = std::min(next, caller_timers_.begin()->first.first);
  if (!line_timers_.empty())
    next = std::min(next, line_timers_.begin()->first.first);
  return next;
}

absl::Status LockQueues::WaitStatus(SessionId session) const {
  if (const Caller* const caller = FindCaller(session))
    return caller->line->status;
  return LineOf(session) != nullptr ? absl::OkStatus()
                                    : table_.WaitStatus(session);
}

std::vector<Observation> LockQueues::FinalObservations(
    MonotonicTime now) const {
  std::vector<Observation> all = table_.FinalObservations(now);
  for (const auto& [id, caller] : callers_) {
    if (!caller->is_observed) continue;
    all.push_back({id, Observation::Kind::kGiveUp, now - caller->since,
                   absl::CancelledError("the LockClient was destroyed")});
  }
  std::sort(all.begin(), all.end(),
            [](const Observation& a, const Observation& b) {
              return a.session < b.session;
            });
  return all;
}

// --- Events ------------------------------------------------------------------

void LockQueues::RunTimers() {
  while (!caller_timers_.empty() && caller_timers_.begin()->first.first <= now_)
    GiveUpAt(now_, caller_timers_.begin()->second);
  while (!line_timers_.empty() && line_timers_.begin()->first.first <= now_) {
    Line* const line = line_timers_.begin()->second;
    WakeAt(kNever, line);
    MarkDirty(line);
  }
  // Settle runs before the tick, so that a contender that is no longer needed
  // sends no further attempt.
  Settle();
  table_.Step(now_, Ticked{}, effects_);
  Settle();
}

void LockQueues::Arrive(const LeaseTable::Opened& opened) {
  auto found = lines_.find(opened.lock);
  if (found == lines_.end()) {
    auto fresh = std::make_unique<Line>();
    fresh->lock = opened.lock;
    fresh->serial = opened.session;
    const std::string_view lock = fresh->lock;
    found = lines_.emplace(lock, std::move(fresh)).first;
  }
  Line* const line = found->second.get();
  const bool is_try = !opened.started.wait;
  const bool follows_waiter = !is_try && line->waiters++ > 0;
  if (!is_try) line->is_busy = follows_waiter || now_ < line->linger_until;
  const auto caller = line->callers.insert(
      line->callers.end(),
      {opened.session, line, opened.jitter_seed, is_try, now_,
       is_try ? now_ : opened.started.give_up_at, opened.is_observed});
  callers_.emplace(caller->id, caller);
  line->last_arrival = now_;
  if (caller->is_observed)
    table_.Observe({caller->id, Observation::Kind::kWait}, effects_);
  MarkDirty(line);
  if (line->Holds() || (follows_waiter && !line->status.ok()))
    return GiveUpAt(caller->give_up_at, &*caller);
  caller->first_attempt = follows_waiter ? 1 : line->attempts + 1;  // Q3
  caller->progress = backend_->Progress();
  line->unanswered.push_back(caller->id);
  if (is_try) return;
  GiveUpAt(std::max(caller->give_up_at, now_ + options_.request_timeout),  // Q6
           &*caller);
}

bool LockQueues::OnSessionEvent(const LeaseTable::SessionEvent& routed) {
  if (std::holds_alternative<LeaseMachine::MaybeFreed>(routed.event)) {
    Line* const line = LineOf(routed.session);
    if (line != nullptr && line->IsContender(routed.session) &&
        line->contender.place == Contender::kAwaitsHint)
      line->contender.place = Contender::kQueued;
  }
  if (!std::holds_alternative<LeaseMachine::Cancelled>(routed.event))
    return true;
  Caller* const caller = FindCaller(routed.session);
  Line* const line = caller != nullptr ? caller->line : LineOf(routed.session);
  if (line == nullptr) return true;
  // The contender goes on if other callers need it.
  line->linger_until = MonotonicTime::InfinitePast();
  MarkDirty(line);
  if (caller != nullptr) Refuse(caller, absl::CancelledError("cancelled"));
  return false;
}

// --- The table's effects -----------------------------------------------------

void LockQueues::Settle() {
  std::vector<LeaseTable::Request>& requests = effects_->requests;
  while (true) {
    for (; next_change_ < effects_->changes.size(); ++next_change_) {
      const LeaseTable::Change& change = effects_->changes[next_change_];
      if (Line* const line = LineOf(change.session)) OnChange(change, line);
    }
    while (next_request_ < requests.size()) {
      const auto request =
          requests.begin() + static_cast<ptrdiff_t>(next_request_);
      Line* const line = LineOf(request->session);
      if (line == nullptr || OnRequest(&*request, line)) {
        ++next_request_;
      } else {
        requests.erase(request);
      }
    }
    if (dirty_.empty()) return;
    Line* const line = dirty_.back();
    dirty_.pop_back();
    line->is_dirty = false;
    Advance(line);
  }
}

void LockQueues::OnChange(const LeaseTable::Change& change, Line* line) {
  const bool is_contender = line->IsContender(change.session);
  if (change.state == LeaseState::kHeld && !is_contender) return;  // A renewal.
  MarkDirty(line);
  if (change.state == LeaseState::kAcquiring) return OnAttemptBegun(line);
  if (change.state == LeaseState::kWaiting) return OnAttemptFailed(line);
  if (change.state == LeaseState::kHeld) return OnGrant(change, line);

  bool may_refuse_others = change.state == LeaseState::kReleasing;
  if (is_contender) {
    while (!line->callers.empty())
      Refuse(&line->callers.front(), change.why);  // Q4
    // A refused try has left nothing in the store.
    may_refuse_others &= line->contender.place != Contender::kTries ||
                         line->state == State::kAsking ||
                         !absl::IsDeadlineExceeded(line->status);
    line->BecomeFree();
  } else if (change.session == line->session) {
    OnLeaseEnded(line);
  } else {
    --line->releases;
  }
  if (may_refuse_others) {
    ++line->releases;
  } else {
    acquisitions_.erase(change.session);
  }
  if (line->releases == 0 && now_ < line->yield_until)
    line->yield_until =
        now_ + (traits_.notifies ? kYieldForHint : kYieldForPoll);
}

void LockQueues::OnAttemptBegun(Line* line) {
  ++line->attempts;
  line->state = State::kAsking;
  line->contender.may_meet_release = line->releases > 0;
  if (line->contender.may_meet_release) return;
  // Q6: the attempt that answers a try is never cut short.
  for (const SessionId id : line->unanswered) {
    Caller* const caller = FindCaller(id);
    if (caller != nullptr && caller->is_try) GiveUpAt(kNever, caller);
  }
}

void LockQueues::OnAttemptFailed(Line* line) {
  line->state = State::kWaiting;
  line->attempt_ended = now_;
  line->status = table_.WaitStatus(line->session);
  if (!absl::IsDeadlineExceeded(line->status))
    return AnswerCallers(kAnswersAll, line);  // Q4
  if (line->contender.may_meet_release)
    return AnswerCallers(kAnswersNone, line);  // Q3
  line->turn_began = kNever;
  AnswerCallers(line->attempts, line);
}

void LockQueues::OnGrant(const LeaseTable::Change& change, Line* line) {
  TRIVET_INVARIANT(line->Contends(), "Q2");
  const bool has_caller = !line->callers.empty();
  if (has_caller) {  // Q1
    Caller* const first = &line->callers.front();
    if (first->id != change.session)
      effects_->answers.push_back(
          {first->id, absl::OkStatus(), change.session});
    if (!first->is_observed)
      table_.Observe({first->id, Observation::Kind::kWait}, effects_);
    table_.Observe({first->id, Observation::Kind::kGrant, now_ - first->since,
                    absl::OkStatus(), change.token},
                   effects_);
    table_.ObserveLease(change.session, now_);
    Remove(first);
  }
  line->state = has_caller ? State::kHeld : State::kUnclaimed;
  line->turn_began = std::min(line->turn_began, now_);
  line->status = held_here_;
  AnswerCallers(kAnswersAll, line);
}

void LockQueues::OnLeaseEnded(Line* line) {
  line->BecomeFree();
  if (!line->callers.empty()) line->status = released_here_;
  if (traits_.fair || line->callers.empty() || now_ < line->turn_began + kTurn)
    return;
  line->turn_began = kNever;
  // OnChange shortens this pause when the release has ended.
  line->yield_until = now_ + options_.request_timeout;
}

bool LockQueues::OnRequest(LeaseTable::Request* request, Line* line) const {
  Contender& contender = line->contender;
  if (request->request.method == LeaseGroup::Method::kAcquire) {
    if (contender.place == Contender::kTries && line->waiters > 0)
      contender.place = Contender::kQueued;
    request->intent = {contender.place == Contender::kTries,
                       now_ - contender.since};
  }
  if (request->request.method != LeaseGroup::Method::kAwaitRelease) return true;
  // L6: at most one AwaitRelease may be outstanding. After Advance has sent the
  // machine a hint, the machine asks for another, although the store has not
  // answered the first.
  if (!line->Contends() || contender.place != Contender::kQueued) return false;
  contender.place = Contender::kAwaitsHint;
  return true;
}

// --- Lines -------------------------------------------------------------------

void LockQueues::Advance(Line* line) {
  WakeAt(kNever, line);
  if (line->state == State::kUnclaimed)
    Send(line->session, LeaseMachine::ReleaseRequested{});  // Q1
  if (line->Holds()) return;
  const bool is_free = line->state == State::kFree;
  if (line->callers.empty()) {
    line->unanswered.clear();
    line->yield_until = MonotonicTime::InfinitePast();
    if (is_free) line->status = absl::OkStatus();
    // Q5: the line lingers after its last caller has left. If it has no
    // contender, it stays only to notice whether another waiter follows soon.
    if (now_ < line->linger_until && (is_free || line->is_busy)) {
      WakeAt(line->linger_until, line);
    } else if (!is_free) {
      Send(line->session, LeaseMachine::Cancelled{});
    } else if (line->releases == 0) {
      lines_.erase(lines_.find(line->lock));
    }
    return;
  }
  if (line->state == State::kAsking) return;
  const MonotonicTime next = NextAttempt(*line);
  if (next > now_) {
    WakeAt(next, line);
  } else if (is_free) {
    return StartContender(line);  // Q2
  } else {
    // The hint makes the machine try again now. A machine that is confirming a
    // grant ignores the hint, and follows its own timer.
    Send(line->session, LeaseMachine::MaybeFreed{});
    if (next_change_ < effects_->changes.size()) return;
  }
  AnswerCallers(kAnswersNone, line);
}

void LockQueues::StartContender(Line* line) {
  const Caller& first = line->callers.front();
  line->session = first.id;
  line->contender = {now_};
  line->linger_until = MonotonicTime::InfinitePast();
  acquisitions_.emplace(first.id, line);
  OnAttemptBegun(line);
  LeaseTable::Opened opened = {first.id, first.jitter_seed, {kNever}};
  opened.is_observed = false;
  table_.Step(now_, std::move(opened), effects_);
}

// Returns when the line's callers need the next attempt. The contender also
// retries on its own schedule.
MonotonicTime LockQueues::NextAttempt(const Line& line) const {
  if (line.state == State::kFree) return line.yield_until;
  if (line.contender.may_meet_release) return line.releases > 0 ? kNever : now_;
  if (!line.unanswered.empty()) return now_;
  if (traits_.notifies || line.last_arrival <= line.contender.since)
    return kNever;
  // After a new caller has arrived, the line polls as often as that caller
  // would have polled alone.
  return line.attempt_ended +
         std::max(options_.retry_min, line.attempt_ended - line.last_arrival);
}

// --- Callers -----------------------------------------------------------------

void LockQueues::AnswerCallers(uint64_t attempt, Line* line) {
  size_t kept = 0;
  for (const SessionId id : line->unanswered) {
    Caller* const caller = FindCaller(id);
    if (caller == nullptr) continue;
    MonotonicTime end = caller->give_up_at;
    if (caller->first_attempt > attempt) {
      line->unanswered[kept++] = id;
      end = std::max(end, caller->since + options_.request_timeout);
    } else {
      caller->first_attempt = 0;
    }
    GiveUpAt(end, caller);
  }
  line->unanswered.resize(kept);
}

void LockQueues::GiveUpAt(MonotonicTime when, Caller* caller) {
  if (when > now_) {
    caller_timers_.erase({std::exchange(caller->timer, when), caller->id});
    if (when != kNever) caller_timers_[{when, caller->id}] = caller;
    return;
  }
  Line* const line = caller->line;
  if (caller->first_attempt != 0 &&
      (line->status.ok() || absl::IsDeadlineExceeded(line->status)))
    return RefuseUnanswered(caller);
  const bool may_have_place = traits_.fair || traits_.notifies;
  if (!caller->is_try && may_have_place &&
      absl::IsDeadlineExceeded(line->status))
    line->linger_until = now_ + std::min(kLinger, now_ - caller->since);  // Q5
  Refuse(caller, line->status);
}

// Q3, Q6. No attempt has shown that the lock is held, so the code must not be
// kDeadlineExceeded.
void LockQueues::RefuseUnanswered(Caller* caller) {
  if (backend_->Progress() != caller->progress) {
    const absl::Duration waited =
        absl::Trunc(now_ - caller->since, absl::Milliseconds(100));
    return Refuse(caller,
                  absl::UnavailableError(absl::StrCat(
                      "the store answers, but this call was still in the queue "
                      "of requests after ",
                      absl::FormatDuration(waited),
                      "; allow more time, or make fewer calls at once")),
                  /*is_store_busy=*/true);
  }
  Refuse(caller, absl::UnavailableError(
                     caller->line->status.ok()
                         ? "the backend did not answer: timed out"
                         : "the backend did not answer in time, after an "
                           "earlier request for this lock"));
}

void LockQueues::Refuse(Caller* caller, absl::Status why, bool is_store_busy) {
  TRIVET_INVARIANT(!why.ok(), "a caller gives up only after an answer");
  if (caller->is_observed) {
    table_.Observe({caller->id, Observation::Kind::kGiveUp,
                    now_ - caller->since, why, FencingToken(), is_store_busy},
                   effects_);
  }
  effects_->answers.push_back({caller->id, std::move(why)});
  Remove(caller);
}

void LockQueues::Remove(Caller* caller) {
  Line* const line = caller->line;
  if (caller->timer != kNever)
    caller_timers_.erase({caller->timer, caller->id});
  if (!caller->is_try) --line->waiters;
  // If the contender uses this caller's session, the table removes it later.
  if (!line->IsContender(caller->id)) effects_->removed.push_back(caller->id);
  line->callers.erase(callers_.extract(caller->id).mapped());
  MarkDirty(line);
}

// --- Bookkeeping -------------------------------------------------------------

void LockQueues::Send(SessionId session, LeaseMachine::Event event) {
  table_.Step(now_, LeaseTable::SessionEvent{session, std::move(event)},
              effects_);
}

void LockQueues::MarkDirty(Line* line) {
  if (!std::exchange(line->is_dirty, true)) dirty_.push_back(line);
}

void LockQueues::WakeAt(MonotonicTime when, Line* line) {
  if (line->timer != kNever) line_timers_.erase({line->timer, line->serial});
  line->timer = when;
  if (when != kNever) line_timers_[{when, line->serial}] = line;
}

LockQueues::Caller* LockQueues::FindCaller(SessionId session) const {
  const auto found = callers_.find(session);
  return found == callers_.end() ? nullptr : &*found->second;
}

LockQueues::Line* LockQueues::LineOf(SessionId acquisition) const {
  const auto found = acquisitions_.find(acquisition);
  return found == acquisitions_.end() ? nullptr : found->second;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
