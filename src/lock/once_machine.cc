// SPDX-License-Identifier: Apache-2.0

#include "src/lock/once_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/lock/lease_group.h"
#include "src/lock/once_mark.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The longest time between the reads of a waiter.
constexpr absl::Duration kReadPauseMax = absl::Seconds(30);

std::string StartOf(int64_t period, absl::Duration length) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ",
                          absl::UnixEpoch() + period * length,
                          absl::UTCTimeZone());
}

}  // namespace

OnceMachine::OnceMachine(LeaseKey key, const Job& job,
                         const LeaseOptions& options, uint64_t jitter_seed)
    : LeaseGroup(std::move(key), options, jitter_seed), job_(job) {}

void OnceMachine::Step(MonotonicTime now, PartId part, Event&& event,
                       Effects* effects) {
  BeginStep(now, effects);
  if (std::holds_alternative<MarkDoneRequested>(event)) {
    OnMarkDoneRequested();
  } else if (const auto sent = sent_.extract(part); sent.empty()) {
    Deliver(part, std::move(event));
  } else if (const absl::Status reply = OnReply(sent.mapped(), event);
             reply.ok()) {
    unanswered_.reset(sent.mapped());
  } else {
    const std::string name = MarkName(key().lock, job_.length, sent.mapped());
    error_ = WithContext("the mark " + Quoted(name), reply);
    resend_at_ = std::min(
        resend_at_, now + BackoffDelay(options().retry_min, options().retry_max,
                                       failures_++, Random()));
  }
  if (IsPending() || is_marking_done_) Advance();
  EndStep();
}

absl::Status OnceMachine::wait_status() const {
  if (!IsPending() || !timed_out_.ok()) return absl::OkStatus();
  if (!had_lock_) return Of(lock_).machine.wait_status();
  return error_.ok() ? error_ : absl::UnavailableError(error_.message());
}

void OnceMachine::OnMarkDoneRequested() {
  if (is_marking_done_) return;  // One answer serves both.
  if (!job_.until_success) {
    effects().marked_done = absl::OkStatus();
  } else if (state() != LeaseState::kHeld) {
    effects().marked_done =
        absl::FailedPreconditionError("the lease has ended");
  } else {
    is_marking_done_ = true;
    StartReading(options().ttl);
  }
}

absl::Status OnceMachine::OnReply(size_t place, const Event& event) {
  if (const auto* const read = std::get_if<Inspected>(&event)) {
    if (!read->reply.ok()) return read->reply.status();
    const std::optional<LeaseHolder>& holder = *read->reply;
    marks_[place].reset();
    if (!holder.has_value()) return absl::OkStatus();
    absl::StatusOr<OnceMark> mark = OnceMark::Decode(holder->owner);
    if (mark.ok()) marks_[place] = *mark;
    return mark.status();
  }
  const auto& plain = std::get<LeaseMachine::Event>(event);
  if (const auto* const write = std::get_if<LeaseMachine::Acquired>(&plain)) {
    was_granted_ = write->reply.ok() && write->reply->has_value();
    return write->reply.status();
  }
  return std::get<LeaseMachine::Released>(plain).reply.status();
}

// --- Decisions ---------------------------------------------------------------

void OnceMachine::Advance() {
  if (timed_out_.ok()) FollowLock();
  if (phase_ == Phase::kIdle) return;
  if (unanswered_.none()) {
    OnPhaseDone();
  } else if (IsPermanent(error_) || now() >= limit_at_) {
    OnPhaseFailed();
  } else if (now() >= resend_at_) {
    SendUnanswered();
  }
  if (phase_ != Phase::kIdle) WakeAt(std::min(resend_at_, limit_at_));
}

void OnceMachine::FollowLock() {
  if (lock_ == kWhole)
    lock_ = StartPart(key().lock, key().owner, PatientDeadline());
  const Part& lock = Of(lock_);
  if (lock.IsHeld()) {
    if (!std::exchange(had_lock_, true)) StartReading(options().ttl);
  } else if (had_lock_) {  // O2
    Conclude(Unrecorded("the lease ended before the period was recorded"));
  } else if (lock.IsWaiting()) {
    // The holder may be running this very period, and for a long time.
    if (phase_ != Phase::kIdle || now() < read_at_ ||
        !absl::IsDeadlineExceeded(lock.machine.wait_status()))
      return;
    read_at_ =
        now() + BackoffDelay(std::min(options().retry_min, kReadPauseMax),
                             kReadPauseMax, reads_++, Random());
    StartReading(options().request_timeout);
  } else if (absl::IsDeadlineExceeded(lock.why)) {
    timed_out_ = lock.why;
    StartReading(options().request_timeout);
  } else {
    Conclude(lock.why);
  }
}

void OnceMachine::OnPhaseFailed() {
  if (IsPermanent(error_)) return Conclude(error_);
  if (!timed_out_.ok()) return Conclude(timed_out_);
  if (!had_lock_) return Enter(Phase::kIdle);  // The wait goes on.
  Conclude(Unrecorded(error_.ok() ? "the backend did not answer in time"
                                  : std::string(error_.message())));
}

// A caller that retried after kUnavailable would skip its own period in
// silence.
absl::Status OnceMachine::Unrecorded(const std::string& why) const {
  if (phase_ != Phase::kWrite || is_marking_done_)
    return absl::UnavailableError(why);
  return absl::AbortedError(
      why + "; the period may count as done, although the job has not run");
}

void OnceMachine::OnPhaseDone() {
  if (phase_ == Phase::kRead) return OnRead();
  if (phase_ == Phase::kWithdraw) {
    places_.pop_back();
    return TryNextPlace();
  }
  if (phase_ == Phase::kEvict) {
    marks_[places_.back()].reset();
    return Enter(Phase::kWrite);
  }
  if (!was_granted_) return Enter(Phase::kWithdraw);
  // O3. If a release is lost, the next writer evicts that mark.
  for (size_t place = 0; place < kMarkPlaces; ++place) {
    if (marks_[place].has_value()) Send(Phase::kEvict, place);
  }
  Conclude(absl::OkStatus());
}

void OnceMachine::OnRead() {
  places_.clear();
  for (size_t place = 0; place < kMarkPlaces; ++place) places_.push_back(place);
  std::stable_sort(places_.begin(), places_.end(), [this](size_t a, size_t b) {
    return marks_[b]
        .value_or(OnceMark())
        .IsOlderThan(marks_[a].value_or(OnceMark()));
  });
  own_ = marks_[places_.front()].value_or(OnceMark());  // O1
  if (own_.Has(job_.period)) {
    return Conclude(is_marking_done_
                        ? absl::OkStatus()
                        : absl::AlreadyExistsError("the period is done"));
  }
  if (job_.period < own_.first_known) {
    return Conclude(absl::OutOfRangeError(absl::StrCat(
        "the period from ", StartOf(job_.period, job_.length),
        " may be done, because the job's record begins at ",
        StartOf(own_.first_known, job_.length),
        "; check the hosts' clocks, or give the job another name")));
  }
  if (!timed_out_.ok()) return Conclude(timed_out_);
  if (!had_lock_) return Enter(Phase::kIdle);
  if (job_.until_success && !is_marking_done_)
    return Conclude(absl::OkStatus());
  if (own_.generation > 0) places_.erase(places_.begin());  // O3
  ++own_.generation;
  own_.token = Of(lock_).machine.fencing_token().value;
  own_.lease_id = LeaseIdOf(NewPartId());  // O4
  own_.Add(job_.period);
  TryNextPlace();
}

void OnceMachine::TryNextPlace() {
  if (places_.empty()) {
    return Conclude(absl::UnavailableError(absl::StrCat(
        "other clients block the leases ",
        Quoted(MarkName(key().lock, job_.length, 0)),
        " to .2, which record the job's runs; retry, or give the job another "
        "name")));
  }
  Enter(marks_[places_.back()].has_value() ? Phase::kEvict : Phase::kWrite);
}

void OnceMachine::Conclude(absl::Status status) {
  Enter(Phase::kIdle);
  if (std::exchange(is_marking_done_, false)) {
    effects().marked_done = std::move(status);
  } else if (status.ok()) {
    Hold(lock_, Of(lock_).machine.fencing_token());
  } else {
    GiveUp(std::move(status));
  }
}

// --- Requests ----------------------------------------------------------------

void OnceMachine::StartReading(absl::Duration limit) {
  limit_at_ = now() + limit;
  Enter(Phase::kRead);
}

// Replies to the requests of earlier phases no longer count.
void OnceMachine::Enter(Phase phase) {
  phase_ = phase;
  sent_.clear();
  error_ = absl::OkStatus();
  failures_ = 0;
  unanswered_.reset();
  if (phase == Phase::kIdle) return;
  phase == Phase::kRead ? unanswered_.set() : unanswered_.set(places_.back());
  SendUnanswered();
}

void OnceMachine::SendUnanswered() {
  resend_at_ = now() + options().request_timeout;
  for (size_t place = 0; place < kMarkPlaces; ++place) {
    if (unanswered_[place]) Send(phase_, place);
  }
}

void OnceMachine::Send(Phase phase, size_t place) {
  const OnceMark mark =
      phase == Phase::kEvict ? marks_[place].value_or(own_) : own_;
  const PartId part = NewPartId();
  sent_[part] = place;
  Method method = Method::kRelease;
  if (phase == Phase::kRead) method = Method::kInspect;
  if (phase == Phase::kWrite) method = Method::kAcquire;
  auto mark_key = std::make_shared<const LeaseKey>(LeaseKey{
      MarkName(key().lock, job_.length, place), mark.lease_id, mark.Encode()});
  effects().requests.push_back(
      {{part, method, now() + options().request_timeout},
       {part, std::move(mark_key), job_.length + kMarkRetention}});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
