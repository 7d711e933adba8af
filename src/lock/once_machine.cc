// SPDX-License-Identifier: Apache-2.0

#include "src/lock/once_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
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
#include "src/lock/backend_checks.h"
#include "src/lock/job_names.h"
#include "src/lock/job_record.h"
#include "src/lock/lease_group.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

OnceMachine::OnceMachine(LeaseKey key, const Job& job,
                         const LockBackendTraits& store,
                         const LeaseOptions& options, uint64_t jitter_seed)
    : LeaseGroup(std::move(key), options, jitter_seed),
      job_(job),
      is_store_fair_(store.fair),
      record_ttl_(std::min(store.ttl_max, kStoreTtlMax)) {}

void OnceMachine::Step(MonotonicTime now, PartId part, Event&& event,
                       Effects* effects) {
  BeginStep(now, effects);
  if (const auto* const done = std::get_if<MarkDoneRequested>(&event)) {
    OnMarkDoneRequested(done->failure);
  } else if (const auto sent = sent_.extract(part); sent.empty()) {
    const bool was_writing = IsPending() && MayBeUsedUp();
    Deliver(part, std::move(event));
    if (was_writing && !IsPending())
      effects->why = absl::CancelledError(Unrecorded("cancelled").message());
  } else if (const absl::Status reply = OnReply(sent.mapped(), event);
             reply.ok()) {
    unanswered_.reset(sent.mapped());
  } else {
    const std::string name =
        JobPlaceName(key().lock, job_.period(), sent.mapped());
    error_ = WithContext(sent.mapped() == kClock ? "the store's clock"
                                                 : "the mark " + Quoted(name),
                         reply);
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

void OnceMachine::OnMarkDoneRequested(const std::string& failure) {
  if (is_marking_done_) return;  // One answer serves both.
  const bool matters = job_.until_success && failure.empty();
  if (state() != LeaseState::kHeld && matters) {
    effects().marked_done =
        absl::FailedPreconditionError("the lease has ended");
  } else if (state() != LeaseState::kHeld || has_marked_done_) {
    effects().marked_done = absl::OkStatus();
  } else {
    const bool is_reserved =
        failure == JobRun::kSucceeded || failure == JobRun::kStarted;
    run_.result = failure.empty() ? JobRun::kSucceeded
                  : is_reserved   ? "error"
                                  : failure;
    is_marking_done_ = true;
    reads_clock_ = false;
    StartReading(matters ? options().ttl : 2 * options().request_timeout);
  }
}

absl::Status OnceMachine::OnReply(size_t place, const Event& event) {
  if (const auto* const read = std::get_if<Inspected>(&event))
    return read->reply.ok() ? OnInspected(place, *read->reply)
                            : read->reply.status();
  if (const auto* const clock = std::get_if<ClockRead>(&event)) {
    if (absl::IsUnimplemented(clock->reply.status())) return absl::OkStatus();
    if (clock->reply.ok()) store_time_ = *clock->reply;
    if (clock->reply.ok()) store_time_at_ = now();
    return clock->reply.status();
  }
  const auto& plain = std::get<LeaseMachine::Event>(event);
  const auto note_grant = [this](const auto& reply) {
    was_granted_ = reply.ok() && reply->has_value();
    return reply.status();
  };
  if (const auto* const write = std::get_if<LeaseMachine::Acquired>(&plain))
    return note_grant(write->reply);
  if (const auto* const renewal = std::get_if<LeaseMachine::Renewed>(&plain))
    return note_grant(renewal->reply);
  return std::get<LeaseMachine::Released>(plain).reply.status();
}

absl::Status OnceMachine::OnInspected(
    size_t place, const std::optional<LeaseHolder>& holder) {
  if (place >= kRecordPlaces) {
    notes_[place - kRecordPlaces] =
        DecodeNote(holder.value_or(LeaseHolder()).owner);
    return absl::OkStatus();
  }
  records_[place].reset();
  if (!holder.has_value()) return absl::OkStatus();
  absl::StatusOr<JobRecord> record = JobRecord::Decode(holder->owner);
  if (record.ok()) records_[place] = *record;
  return record.status();
}

// --- Decisions ---------------------------------------------------------------

void OnceMachine::Advance() {
  if (note_ != kWhole && !Of(note_).IsWaiting() && !Of(note_).IsHeld())
    note_ = kWhole;
  if (timed_out_.ok()) FollowLock();
  if (phase_ == Phase::kIdle) return;
  if (unanswered_.none()) {
    OnPhaseDone();
  } else if (IsPermanent(error_) || now() >= limit_at_) {
    OnPhaseFailed();
  } else if (now() >= resend_at_) {
    // A store that is heard from is slow, and has not lost the requests.
    const bool is_slow = HasProgressed(&progress_seen_) && error_.ok();
    resend_at_ = now() + options().request_timeout;
    if (!is_slow) SendUnanswered();
  }
  if (phase_ != Phase::kIdle) WakeAt(std::min(resend_at_, limit_at_));
}

void OnceMachine::FollowLock() {
  if (lock_ == kWhole) {
    began_ = now();
    lock_ = StartPart(key().lock, key().owner, PatientDeadline());
  }
  const Part& lock = Of(lock_);
  if (lock.IsHeld()) {
    // Giving up may use up the period, so a busy store gets the caller's time.
    const absl::Duration limit =
        std::clamp(give_up_at() - now(), options().ttl, 10 * options().ttl);
    if (!std::exchange(had_lock_, true)) StartReading(limit);
  } else if (had_lock_) {  // O2
    if (is_marking_done_ || phase_ >= Phase::kWrite || !HasTimeLeft())
      return Conclude(
          Unrecorded("the lease ended before the run was recorded"));
    had_lock_ = false;
    Enter(Phase::kIdle);
    lock_ = StartPart(key().lock, key().owner, give_up_at());
  } else if (lock.IsWaiting()) {
    // The holder may be running this very period, and for a long time.
    if (phase_ != Phase::kIdle || now() < read_at_ ||
        !absl::IsDeadlineExceeded(lock.machine.wait_status()))
      return;
    const absl::Duration pause_max = std::min(job_.length, absl::Seconds(30));
    read_at_ = now() + BackoffDelay(std::min(options().retry_min, pause_max),
                                    pause_max, reads_++, Random());
    StartReading(2 * options().request_timeout);
  } else if (absl::IsDeadlineExceeded(lock.why)) {
    timed_out_ = lock.why;
    StartReading(2 * options().request_timeout);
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

bool OnceMachine::MayBeUsedUp() const {
  return (phase_ == Phase::kWrite || phase_ == Phase::kExtend) &&
         !is_marking_done_ && !job_.until_success;
}

// A caller that retried after kUnavailable would skip its own period in
// silence.
absl::Status OnceMachine::Unrecorded(const std::string& why) const {
  if (!MayBeUsedUp()) return absl::UnavailableError(why);
  return absl::AbortedError(
      why + "; the period may count as done, although the job has not run");
}

void OnceMachine::OnPhaseDone() {
  switch (phase_) {
    case Phase::kIdle:
    case Phase::kRead:
      return OnRead();
    case Phase::kProtect:
      if (was_granted_) return TryNextPlace();
      unrenewable_ = records_[newest_].value_or(own_).lease_id;
      return Enter(Phase::kRead);
    case Phase::kEvict:
      records_[places_.back()].reset();
      return Enter(Phase::kWrite);
    case Phase::kWithdraw:
      places_.pop_back();
      return TryNextPlace();
    case Phase::kWrite:
      if (!was_granted_) return Enter(Phase::kWithdraw);
      if (is_store_fair_) return Enter(Phase::kExtend);  // O5
      break;
    case Phase::kExtend:
      if (!was_granted_)
        return Conclude(Unrecorded("the new mark has expired"));
      break;
  }
  // O3. If a release is lost, the next writer evicts that record.
  for (size_t place = 0; place < kRecordPlaces; ++place) {
    if (records_[place].has_value()) Send(Phase::kEvict, place);
  }
  has_marked_done_ = is_marking_done_ && run_.result == JobRun::kSucceeded;
  Conclude(absl::OkStatus());
}

void OnceMachine::OnRead() {
  places_.clear();
  for (size_t place = 0; place < kRecordPlaces; ++place)
    places_.push_back(place);
  std::stable_sort(places_.begin(), places_.end(), [this](size_t a, size_t b) {
    return records_[b]
        .value_or(JobRecord())
        .IsOlderThan(records_[a].value_or(JobRecord()));
  });
  newest_ = places_.front();
  own_ = records_[newest_].value_or(JobRecord());  // O1
  if (!is_marking_done_) {
    period_ = PeriodOf(job_.is_interval ? TimeNow(job_.at) : job_.at);
    const bool needs_clock =
        period_ < own_.first_known ||
        (had_lock_ && own_.ranges.size() >= JobRecord::kRangesMin);
    if (needs_clock && !own_.Has(period_) && !std::exchange(reads_clock_, true))
      return Enter(Phase::kRead);
    OutwaitTheWinner();
    if (absl::Status why = WhyNotToRun(); !why.ok())
      return Conclude(std::move(why));
    if (!had_lock_) {
      ShowPeriod();
      return Enter(Phase::kIdle);
    }
    run_ = {TimeNow(job_.called_at), JobRun::kStarted, key().owner};
    // Without the store's clock, either of the last two hosts may be right.
    present_ = {PeriodOf(run_.start),
                PeriodOf(JobRun::In(own_.lease_id).value_or(run_).start)};
  }
  const bool has_newest = own_.generation > 0;
  if (has_newest) places_.erase(places_.begin());  // O3
  const bool may_be_short =
      has_newest && is_store_fair_ && own_.lease_id != unrenewable_;
  BuildRecord();
  own_.Shorten(present_);
  if (may_be_short) return Enter(Phase::kProtect);  // O5
  TryNextPlace();
}

// Of the callers that start together, one takes the lock and the others should
// find its record. On a distant store, it takes a few times as long to write
// that as they took to read.
void OnceMachine::OutwaitTheWinner() {
  if (!patient_until_.has_value())
    patient_until_ = began_ + std::min(5 * (now() - began_), options().ttl);
  if (timed_out_.ok() || now() >= *patient_until_) return;
  timed_out_ = absl::OkStatus();
  lock_ = StartPart(key().lock, key().owner, *patient_until_);
}

absl::Status OnceMachine::WhyNotToRun() {
  const auto start_of = [this](int64_t period) {
    return UtcText(absl::UnixEpoch() + period * job_.length);
  };
  if (job_.is_interval && !own_.ranges.empty()) {
    // A start far in the future is from a clock that was wrong.
    const absl::Time start = absl::FromUnixMillis(own_.ranges.begin()->first);
    const absl::Duration since = absl::FromUnixMillis(period_) - start;
    // A run that has overlapped this call may have outlasted the interval.
    const absl::Duration at_the_call = since - (now() - began_);
    if (since > -job_.length && at_the_call < job_.length)
      return Skipped(
          absl::StrCat(job_.until_success ? "a successful run" : "a run",
                       " started at ", UtcText(start), ", less than ",
                       absl::FormatDuration(job_.length), " ago"));
  } else if (own_.Has(period_)) {
    return Skipped("the period from " + start_of(period_) + " is done");
  }
  // A clock that was ahead has filled the record, which never drops the
  // present.
  const int64_t present = PeriodOf(TimeNow(job_.called_at));
  const bool is_spared = present < own_.first_known && period_ >= present - 1 &&
                         period_ <= present + 1;
  if (period_ < own_.first_known && !is_spared) {
    return absl::OutOfRangeError(absl::StrCat(
        "nothing was run: the job's record begins at ",
        start_of(own_.first_known),
        ", so it cannot tell whether the period from ", start_of(period_),
        " has run; check the time of the call and this host's clock. To run "
        "it anyway, take the plain lock; `trivet lock reset` forgets all "
        "runs"));
  }
  if (IsOvertaken()) return Overtaken();
  return timed_out_;
}

bool OnceMachine::IsOvertaken() {
  if (job_.is_explicit || reads_ == 0) return false;
  const int64_t own = PeriodOf(job_.at);
  const int64_t latest =
      std::max_element(notes_.begin(), notes_.end())->value_or(own);
  // A caller whose clock is ahead is not later.
  const int64_t present = PeriodOf(job_.at + (now() - began_));
  if (job_.is_interval) {
    // Callers that start together find the holder's record within a ttl.
    return latest > own && latest <= present && !had_lock_ &&
           (absl::Milliseconds(latest - own) >= job_.length ||
            now() - began_ >= options().ttl);
  }
  if (!first_seen_.has_value()) first_seen_ = own_;
  if (present == own) return false;
  if (latest > own) return true;
  // A later period that was there before is from a clock that was ahead.
  const JobRecord& before = *first_seen_;
  return std::any_of(own_.ranges.begin(), own_.ranges.end(),
                     [&](const auto& range) {
                       return range.second > own && !before.Has(range.second);
                     });
}

// A skip would hide that the holder hangs, and that no run takes place.
absl::Status OnceMachine::Overtaken() const {
  std::string why =
      "this run is missed, because a later caller waits or has run";
  if (const std::optional<JobRun> last = JobRun::In(own_.lease_id)) {
    const absl::Duration age = TimeNow(job_.called_at) - last->start;
    if (job_.is_interval && absl::AbsDuration(age) < job_.length)
      return Skipped("a later caller waits for the result of the current run");
    absl::StrAppend(&why, "; the last run began ",
                    absl::FormatDuration(absl::Trunc(age, absl::Seconds(1))),
                    " ago, at ", last->Describe());
  }
  return absl::DeadlineExceededError(why + "; someone else held the lock");
}

absl::Status OnceMachine::Skipped(const std::string& why) const {
  const std::optional<JobRun> last = JobRun::In(own_.lease_id);
  return absl::AlreadyExistsError(
      last.has_value() ? why + "; the last run began at " + last->Describe()
                       : why);
}

// A caller that will not wait must not make others leave.
void OnceMachine::ShowPeriod() {
  const int64_t own = PeriodOf(job_.at);
  if (job_.is_explicit || note_ != kWhole || !HasTimeLeft() ||
      std::find(notes_.begin(), notes_.end(), own) != notes_.end())
    return;
  for (size_t note = 0; note < kNotePlaces && note_ == kWhole; ++note) {
    if (notes_[note].has_value()) continue;
    note_ =
        StartPart(JobPlaceName(key().lock, job_.period(), kRecordPlaces + note),
                  EncodeNote(own), now());
  }
}

void OnceMachine::BuildRecord() {
  ++own_.generation;
  own_.token = Of(lock_).machine.fencing_token().value;
  own_.lease_id = LeaseIdOf(NewPartId()) + run_.AsSuffix();  // O4
  if (job_.until_success && run_.result != JobRun::kSucceeded) return;
  if (job_.is_interval) own_.ranges.clear();
  if (!own_.Has(period_)) own_.Add(period_);
}

void OnceMachine::TryNextPlace() {
  if (places_.empty()) {
    return Conclude(absl::UnavailableError(absl::StrCat(
        "the run cannot be recorded, because late writes block the leases ",
        Quoted(JobPlaceName(key().lock, job_.period(), 0)),
        " to .2 until they expire; retry after the ttl")));
  }
  Enter(records_[places_.back()].has_value() ? Phase::kEvict : Phase::kWrite);
}

void OnceMachine::Conclude(absl::Status status) {
  Enter(Phase::kIdle);
  note_ = kWhole;
  if (std::exchange(is_marking_done_, false)) {
    const bool matters =
        job_.until_success && run_.result == JobRun::kSucceeded;
    effects().marked_done = matters ? std::move(status) : absl::OkStatus();
  } else if (status.ok()) {
    Hold(lock_, Of(lock_).machine.fencing_token());
  } else {
    GiveUp(std::move(status));
  }
}

absl::Time OnceMachine::TimeNow(absl::Time at_the_call) const {
  return store_time_.has_value() ? *store_time_ + (now() - store_time_at_)
                                 : at_the_call + (now() - began_);
}

int64_t OnceMachine::PeriodOf(absl::Time time) const {
  return (time - absl::UnixEpoch()) /
         (job_.is_interval ? absl::Milliseconds(1) : job_.length);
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
  if (phase == Phase::kRead) {
    const bool reads_notes =
        reads_ > 0 && !job_.is_explicit && !is_marking_done_;
    for (size_t place = 0; place < kClock; ++place)
      unanswered_[place] = place < kRecordPlaces || reads_notes;
    unanswered_[kClock] = reads_clock_;
  } else {
    unanswered_.set(phase == Phase::kProtect ? newest_ : places_.back());
  }
  HasProgressed(&progress_seen_);
  resend_at_ = now() + options().request_timeout;
  SendUnanswered();
}

void OnceMachine::SendUnanswered() {
  for (size_t place = 0; place <= kClock; ++place) {
    if (unanswered_[place]) Send(phase_, place);
  }
}

void OnceMachine::Send(Phase phase, size_t place) {
  if (place == kClock) {
    sent_[Ask(Method::kReadClock, {key().lock, "", ""})] = place;
    return;
  }
  const bool is_old = phase == Phase::kEvict || phase == Phase::kProtect;
  const JobRecord record = is_old ? records_[place].value_or(own_) : own_;
  Method method = Method::kRelease;
  if (phase == Phase::kRead) method = Method::kInspect;
  if (phase == Phase::kWrite) method = Method::kAcquire;
  if (phase == Phase::kProtect || phase == Phase::kExtend)
    method = Method::kRenew;
  const bool is_short = phase == Phase::kWrite && is_store_fair_;  // O5
  sent_[Ask(method,
            {JobPlaceName(key().lock, job_.period(), place), record.lease_id,
             record.Encode()},
            is_short ? options().ttl : record_ttl_)] = place;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
