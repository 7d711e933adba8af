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
  if (!queue_timers_.empty())
    next = std::min(next, queue_timers_.begin()->first.first);
  return next;
}

absl::Status LockQueues::WaitStatus(SessionId session) const {
  if (const Caller* const caller = FindCaller(session))
    return caller->queue->status;
  return QueueOf(session) != nullptr ? absl::OkStatus()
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
  while (!queue_timers_.empty() && queue_timers_.begin()->first.first <= now_) {
    Queue* const queue = queue_timers_.begin()->second;
    WakeAt(kNever, queue);
    MarkDirty(queue);
  }
  // Settle runs before the tick, so that a contender that is no longer needed
  // sends no further attempt.
  Settle();
  table_.Step(now_, Ticked{}, effects_);
  Settle();
}

void LockQueues::Arrive(const LeaseTable::Opened& opened) {
  auto found = queues_.find(opened.lock);
  if (found == queues_.end()) {
    auto fresh = std::make_unique<Queue>();
    fresh->lock = opened.lock;
    fresh->serial = opened.session;
    const std::string_view lock = fresh->lock;
    found = queues_.emplace(lock, std::move(fresh)).first;
  }
  Queue* const queue = found->second.get();
  const bool is_try = !opened.started.wait;
  const bool follows_waiter = !is_try && queue->waiters++ > 0;
  if (!is_try) queue->is_busy = follows_waiter || now_ < queue->linger_until;
  const auto caller = queue->callers.insert(
      queue->callers.end(),
      {opened.session, queue, opened.jitter_seed, is_try, now_,
       is_try ? now_ : opened.started.give_up_at, opened.is_observed});
  callers_.emplace(caller->id, caller);
  queue->last_arrival = now_;
  if (caller->is_observed)
    table_.Observe({caller->id, Observation::Kind::kWait}, effects_);
  MarkDirty(queue);
  if (queue->Holds() || (follows_waiter && !queue->status.ok()))
    return GiveUpAt(caller->give_up_at, &*caller);
  caller->first_attempt = follows_waiter ? 1 : queue->attempts + 1;  // Q3
  caller->progress = backend_->Progress();
  queue->unanswered.push_back(caller->id);
  if (is_try) return;
  GiveUpAt(std::max(caller->give_up_at, now_ + options_.request_timeout),  // Q6
           &*caller);
}

bool LockQueues::OnSessionEvent(const LeaseTable::SessionEvent& routed) {
  if (std::holds_alternative<LeaseMachine::MaybeFreed>(routed.event)) {
    Queue* const queue = QueueOf(routed.session);
    if (queue != nullptr && queue->IsContender(routed.session) &&
        queue->contender.place == Contender::kAwaitsHint)
      queue->contender.place = Contender::kQueued;
  }
  if (!std::holds_alternative<LeaseMachine::Cancelled>(routed.event))
    return true;
  Caller* const caller = FindCaller(routed.session);
  Queue* const queue =
      caller != nullptr ? caller->queue : QueueOf(routed.session);
  if (queue == nullptr) return true;
  // The contender goes on if other callers need it.
  queue->linger_until = MonotonicTime::InfinitePast();
  MarkDirty(queue);
  if (caller != nullptr) Refuse(caller, absl::CancelledError("cancelled"));
  return false;
}

// --- The table's effects -----------------------------------------------------

void LockQueues::Settle() {
  std::vector<LeaseTable::Request>& requests = effects_->requests;
  while (true) {
    for (; next_change_ < effects_->changes.size(); ++next_change_) {
      const LeaseTable::Change& change = effects_->changes[next_change_];
      if (Queue* const queue = QueueOf(change.session)) OnChange(change, queue);
    }
    while (next_request_ < requests.size()) {
      const auto request =
          requests.begin() + static_cast<ptrdiff_t>(next_request_);
      Queue* const queue = QueueOf(request->session);
      if (queue == nullptr || OnRequest(&*request, queue)) {
        ++next_request_;
      } else {
        requests.erase(request);
      }
    }
    if (dirty_.empty()) return;
    Queue* const queue = dirty_.back();
    dirty_.pop_back();
    queue->is_dirty = false;
    Advance(queue);
  }
}

void LockQueues::OnChange(const LeaseTable::Change& change, Queue* queue) {
  const bool is_contender = queue->IsContender(change.session);
  if (change.state == LeaseState::kHeld && !is_contender) return;  // A renewal.
  MarkDirty(queue);
  if (change.state == LeaseState::kAcquiring) return OnAttemptBegun(queue);
  if (change.state == LeaseState::kWaiting) return OnAttemptFailed(queue);
  if (change.state == LeaseState::kHeld) return OnGrant(change, queue);

  bool may_refuse_others = change.state == LeaseState::kReleasing;
  if (is_contender) {
    while (!queue->callers.empty())
      Refuse(&queue->callers.front(), change.why);  // Q4
    // A refused try has left nothing in the store.
    may_refuse_others &= queue->contender.place != Contender::kTries ||
                         queue->state == State::kAsking ||
                         !absl::IsDeadlineExceeded(queue->status);
    queue->BecomeFree();
  } else if (change.session == queue->session) {
    OnLeaseEnded(queue);
  } else {
    --queue->releases;
  }
  if (may_refuse_others) {
    ++queue->releases;
  } else {
    acquisitions_.erase(change.session);
  }
  if (queue->releases == 0 && now_ < queue->yield_until)
    queue->yield_until =
        now_ + (traits_.notifies ? kYieldForHint : kYieldForPoll);
}

void LockQueues::OnAttemptBegun(Queue* queue) {
  ++queue->attempts;
  queue->state = State::kAsking;
  queue->contender.may_meet_release = queue->releases > 0;
  if (queue->contender.may_meet_release) return;
  // Q6: the attempt that answers a try is never cut short.
  for (const SessionId id : queue->unanswered) {
    Caller* const caller = FindCaller(id);
    if (caller != nullptr && caller->is_try) GiveUpAt(kNever, caller);
  }
}

void LockQueues::OnAttemptFailed(Queue* queue) {
  queue->state = State::kWaiting;
  queue->attempt_ended = now_;
  queue->status = table_.WaitStatus(queue->session);
  if (!absl::IsDeadlineExceeded(queue->status))
    return AnswerCallers(kAnswersAll, queue);  // Q4
  if (queue->contender.may_meet_release)
    return AnswerCallers(kAnswersNone, queue);  // Q3
  queue->turn_began = kNever;
  AnswerCallers(queue->attempts, queue);
}

void LockQueues::OnGrant(const LeaseTable::Change& change, Queue* queue) {
  TRIVET_INVARIANT(queue->Contends(), "Q2");
  const bool has_caller = !queue->callers.empty();
  if (has_caller) {  // Q1
    Caller* const first = &queue->callers.front();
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
  queue->state = has_caller ? State::kHeld : State::kUnclaimed;
  queue->turn_began = std::min(queue->turn_began, now_);
  queue->status = held_here_;
  AnswerCallers(kAnswersAll, queue);
}

void LockQueues::OnLeaseEnded(Queue* queue) {
  queue->BecomeFree();
  if (!queue->callers.empty()) queue->status = released_here_;
  if (traits_.fair || queue->callers.empty() ||
      now_ < queue->turn_began + kTurn)
    return;
  queue->turn_began = kNever;
  // OnChange shortens this pause when the release has ended.
  queue->yield_until = now_ + options_.request_timeout;
}

bool LockQueues::OnRequest(LeaseTable::Request* request, Queue* queue) const {
  Contender& contender = queue->contender;
  if (request->request.method == LeaseGroup::Method::kAcquire) {
    if (contender.place == Contender::kTries && queue->waiters > 0)
      contender.place = Contender::kQueued;
    request->intent = {contender.place == Contender::kTries,
                       now_ - contender.since};
  }
  if (request->request.method != LeaseGroup::Method::kAwaitRelease) return true;
  // L6: at most one AwaitRelease may be outstanding. After Advance has sent the
  // machine a hint, the machine asks for another, although the store has not
  // answered the first.
  if (!queue->Contends() || contender.place != Contender::kQueued) return false;
  contender.place = Contender::kAwaitsHint;
  return true;
}

// --- Queues ------------------------------------------------------------------

void LockQueues::Advance(Queue* queue) {
  WakeAt(kNever, queue);
  if (queue->state == State::kUnclaimed)
    Send(queue->session, LeaseMachine::ReleaseRequested{});  // Q1
  if (queue->Holds()) return;
  const bool is_free = queue->state == State::kFree;
  if (queue->callers.empty()) {
    queue->unanswered.clear();
    queue->yield_until = MonotonicTime::InfinitePast();
    if (is_free) queue->status = absl::OkStatus();
    // Q5: the queue lingers after its last caller has left. If it has no
    // contender, it stays only to notice whether another waiter follows soon.
    if (now_ < queue->linger_until && (is_free || queue->is_busy)) {
      WakeAt(queue->linger_until, queue);
    } else if (!is_free) {
      Send(queue->session, LeaseMachine::Cancelled{});
    } else if (queue->releases == 0) {
      queues_.erase(queues_.find(queue->lock));
    }
    return;
  }
  if (queue->state == State::kAsking) return;
  const MonotonicTime next = NextAttempt(*queue);
  if (next > now_) {
    WakeAt(next, queue);
  } else if (is_free) {
    return StartContender(queue);  // Q2
  } else {
    // The hint makes the machine try again now. A machine that is confirming a
    // grant ignores the hint, and follows its own timer.
    Send(queue->session, LeaseMachine::MaybeFreed{});
    if (next_change_ < effects_->changes.size()) return;
  }
  AnswerCallers(kAnswersNone, queue);
}

void LockQueues::StartContender(Queue* queue) {
  const Caller& first = queue->callers.front();
  queue->session = first.id;
  queue->contender = {now_};
  queue->linger_until = MonotonicTime::InfinitePast();
  acquisitions_.emplace(first.id, queue);
  OnAttemptBegun(queue);
  LeaseTable::Opened opened = {first.id, first.jitter_seed, {kNever}};
  opened.is_observed = false;
  table_.Step(now_, std::move(opened), effects_);
}

// Returns when the queue's callers need the next attempt. The contender also
// retries on its own schedule.
MonotonicTime LockQueues::NextAttempt(const Queue& queue) const {
  if (queue.state == State::kFree) return queue.yield_until;
  if (queue.contender.may_meet_release)
    return queue.releases > 0 ? kNever : now_;
  if (!queue.unanswered.empty()) return now_;
  if (traits_.notifies || queue.last_arrival <= queue.contender.since)
    return kNever;
  // After a new caller has arrived, the queue polls as often as that caller
  // would have polled alone.
  return queue.attempt_ended +
         std::max(options_.retry_min, queue.attempt_ended - queue.last_arrival);
}

// --- Callers -----------------------------------------------------------------

void LockQueues::AnswerCallers(uint64_t attempt, Queue* queue) {
  size_t kept = 0;
  for (const SessionId id : queue->unanswered) {
    Caller* const caller = FindCaller(id);
    if (caller == nullptr) continue;
    MonotonicTime end = caller->give_up_at;
    if (caller->first_attempt > attempt) {
      queue->unanswered[kept++] = id;
      end = std::max(end, caller->since + options_.request_timeout);
    } else {
      caller->first_attempt = 0;
    }
    GiveUpAt(end, caller);
  }
  queue->unanswered.resize(kept);
}

void LockQueues::GiveUpAt(MonotonicTime when, Caller* caller) {
  if (when > now_) {
    caller_timers_.erase({std::exchange(caller->timer, when), caller->id});
    if (when != kNever) caller_timers_[{when, caller->id}] = caller;
    return;
  }
  Queue* const queue = caller->queue;
  if (caller->first_attempt != 0 &&
      (queue->status.ok() || absl::IsDeadlineExceeded(queue->status)))
    return RefuseUnanswered(caller);
  const bool may_have_place = traits_.fair || traits_.notifies;
  if (!caller->is_try && may_have_place &&
      absl::IsDeadlineExceeded(queue->status))
    queue->linger_until = now_ + std::min(kLinger, now_ - caller->since);  // Q5
  Refuse(caller, queue->status);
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
                     caller->queue->status.ok()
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
  Queue* const queue = caller->queue;
  if (caller->timer != kNever)
    caller_timers_.erase({caller->timer, caller->id});
  if (!caller->is_try) --queue->waiters;
  // If the contender uses this caller's session, the table removes it later.
  if (!queue->IsContender(caller->id)) effects_->removed.push_back(caller->id);
  queue->callers.erase(callers_.extract(caller->id).mapped());
  MarkDirty(queue);
}

// --- Bookkeeping -------------------------------------------------------------

void LockQueues::Send(SessionId session, LeaseMachine::Event event) {
  table_.Step(now_, LeaseTable::SessionEvent{session, std::move(event)},
              effects_);
}

void LockQueues::MarkDirty(Queue* queue) {
  if (!std::exchange(queue->is_dirty, true)) dirty_.push_back(queue);
}

void LockQueues::WakeAt(MonotonicTime when, Queue* queue) {
  if (queue->timer != kNever)
    queue_timers_.erase({queue->timer, queue->serial});
  queue->timer = when;
  if (when != kNever) queue_timers_[{when, queue->serial}] = queue;
}

LockQueues::Caller* LockQueues::FindCaller(SessionId session) const {
  const auto found = callers_.find(session);
  return found == callers_.end() ? nullptr : &*found->second;
}

LockQueues::Queue* LockQueues::QueueOf(SessionId acquisition) const {
  const auto found = acquisitions_.find(acquisition);
  return found == acquisitions_.end() ? nullptr : found->second;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
