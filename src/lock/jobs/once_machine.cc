// SPDX-License-Identifier: Apache-2.0

#include "src/lock/jobs/once_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/lock/grace_period.h"
#include "src/lock/jobs/job_exchange.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/job_record.h"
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
      exchange_(job.period(), store) {}

void OnceMachine::Step(MonotonicTime now, PartId part, Event&& event,
                       Effects* effects) {
  BeginStep(now, effects);
  if (const auto* const done = std::get_if<MarkDoneRequested>(&event)) {
    OnMarkDoneRequested(done->failure);
  } else if (!exchange_.TakeReply(this, part, event)) {
    const bool was_writing = IsPending() && MayBeUsedUp();
    const auto* const acquired = std::get_if<LeaseMachine::Acquired>(
        std::get_if<LeaseMachine::Event>(&event));
    if (acquired != nullptr && IsGraceRefusal(acquired->reply.status()))
      in_grace_at_ = now;
    Deliver(part, std::move(event));
    if (was_writing && !IsPending())
      effects->why = absl::CancelledError(Unrecorded("cancelled").message());
  }
  if (IsPending() || is_marking_done_) Advance();
  EndStep();
}

absl::Status OnceMachine::wait_status() const {
  if (!IsPending() || !timed_out_.ok()) return absl::OkStatus();
  if (!had_lock_) return Of(lock_).machine.wait_status();
  const absl::Status& error = exchange_.error();
  return error.ok() ? error : absl::UnavailableError(error.message());
}

void OnceMachine::OnMarkDoneRequested(const std::string& failure) {
  // The write that is under way answers this request too.
  if (is_marking_done_) return;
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

void OnceMachine::Advance() {
  if (note_ != kWhole && !Of(note_).IsWaiting() && !Of(note_).IsHeld())
    note_ = kWhole;
  if (timed_out_.ok()) FollowLock();
  if (!exchange_.IsIdle()) FollowExchange();
  if (!exchange_.IsIdle()) WakeAt(exchange_.NextWakeup());
}

void OnceMachine::FollowExchange() {
  switch (exchange_.Advance(this)) {
    case JobExchange::Result::kPending:
      return;
    case JobExchange::Result::kRead:
      return OnRead();
    case JobExchange::Result::kWritten:
      has_marked_done_ = is_marking_done_ && run_.result == JobRun::kSucceeded;
      return Conclude(absl::OkStatus());
    case JobExchange::Result::kFailed:
      return OnExchangeFailed();
    case JobExchange::Result::kExpired:
      return Conclude(Unrecorded("the new mark has expired"));
    case JobExchange::Result::kBlocked:
      return Conclude(absl::UnavailableError(absl::StrCat(
          "the run cannot be recorded, because late writes block the leases ",
          Quoted(JobPlaceName(key().lock, job_.period(), 0)),
          " to .2 until they expire; retry after the ttl")));
  }
}

void OnceMachine::FollowLock() {
  if (lock_ == kWhole) {
    began_ = now();
    lock_ = StartPart(key().lock, key().owner, PatientDeadline());
  }
  const Part& lock = Of(lock_);
  if (lock.IsHeld()) {
    // A write that times out may still record the period as done, although the
    // job has not run. So a busy store gets the rest of the caller's timeout,
    // but at least one ttl and at most ten.
    const absl::Duration limit =
        std::clamp(give_up_at() - now(), options().ttl, 10 * options().ttl);
    if (!std::exchange(had_lock_, true)) StartReading(limit);
  } else if (had_lock_) {  // O2
    if (is_marking_done_ || exchange_.HasSentWrite() || !HasTimeLeft())
      return Conclude(
          Unrecorded("the lease ended before the run was recorded"));
    had_lock_ = false;
    exchange_.Stop();
    lock_ = StartPart(key().lock, key().owner, give_up_at());
  } else if (lock.IsWaiting()) {
    // A waiter reads the records from time to time, because the holder may be
    // running this same period, and may keep the lock for a long time.
    if (!exchange_.IsIdle() || now() < read_at_ ||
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

void OnceMachine::OnExchangeFailed() {
  const absl::Status& error = exchange_.error();
  if (IsPermanent(error)) return Conclude(error);
  if (!timed_out_.ok()) return Conclude(timed_out_);
  if (!had_lock_) return exchange_.Stop();  // The wait goes on.
  Conclude(Unrecorded(error.ok() ? "the backend did not answer in time"
                                 : std::string(error.message())));
}

bool OnceMachine::MayBeUsedUp() const {
  return exchange_.MayHaveWritten() && !is_marking_done_ && !job_.until_success;
}

// Returns kAborted if the write may have used up the period. After kUnavailable
// the caller would retry, find the period done, and silently skip its run.
absl::Status OnceMachine::Unrecorded(const std::string& why) const {
  if (!MayBeUsedUp()) return absl::UnavailableError(why);
  return absl::AbortedError(
      why + "; the period may count as done, although the job has not run");
}

void OnceMachine::OnRead() {
  const JobRecord& newest = exchange_.record();
  if (!is_marking_done_) {
    period_ = PeriodOf(job_.is_interval ? TimeNow(job_.at) : job_.at);
    const bool needs_clock =
        period_ < newest.first_known ||
        (had_lock_ && newest.ranges.size() >= JobRecord::kRangesMin);
    if (needs_clock && !newest.Has(period_) &&
        !std::exchange(reads_clock_, true))
      return exchange_.ReadAgainWithClock(this);
    OutwaitTheWinner();
    if (absl::Status why = WhyNotToRun(); !why.ok())
      return Conclude(std::move(why));
    if (!had_lock_) {
      ShowPeriod();
      return exchange_.Stop();
    }
    run_ = {TimeNow(job_.called_at), JobRun::kStarted, key().owner};
    // The record must keep the current period. Without the store's clock, it is
    // unknown whether this host's clock or the previous run's is right, so the
    // record keeps the periods of both.
    present_ = {PeriodOf(run_.start),
                PeriodOf(JobRun::In(newest.lease_id).value_or(run_).start)};
  }
  JobRecord successor = BuildRecord();
  successor.Shorten(present_);
  exchange_.Write(this, std::move(successor));
}

// When several callers start together, one takes the lock, and the others
// should find its record instead of timing out. So they wait a little longer,
// because on a distant store the write takes a few times as long as their read.
void OnceMachine::OutwaitTheWinner() {
  if (!patient_until_.has_value())
    patient_until_ = began_ + std::min(5 * (now() - began_), options().ttl);
  if (timed_out_.ok() || now() >= *patient_until_) return;
  timed_out_ = absl::OkStatus();
  lock_ = StartPart(key().lock, key().owner, *patient_until_);
}

absl::Status OnceMachine::WhyNotToRun() {
  const JobRecord& newest = exchange_.record();
  const auto start_of = [this](int64_t period) {
    return UtcText(absl::UnixEpoch() + period * job_.length);
  };
  if (job_.is_interval && !newest.ranges.empty()) {
    // A start that is far in the future came from a wrong clock, and is
    // ignored.
    const absl::Time start = absl::FromUnixMillis(newest.ranges.begin()->first);
    const absl::Duration since = absl::FromUnixMillis(period_) - start;
    // The interval is measured up to the time of the call, because the caller
    // may have waited for a run that took longer than the interval.
    const absl::Duration at_the_call = since - (now() - began_);
    if (since > -job_.length && at_the_call < job_.length)
      return Skipped(
          absl::StrCat(job_.until_success ? "a successful run" : "a run",
                       " started at ", UtcText(start), ", less than ",
                       absl::FormatDuration(job_.length), " ago"));
  } else if (newest.Has(period_)) {
    return Skipped("the period from " + start_of(period_) + " is done");
  }
  // A clock that was ahead can push `first_known` beyond the present. The
  // periods around the present may still run then, because the record never
  // drops them.
  const int64_t present = PeriodOf(TimeNow(job_.called_at));
  const bool is_spared = present < newest.first_known &&
                         period_ >= present - 1 && period_ <= present + 1;
  if (period_ < newest.first_known && !is_spared) {
    return absl::OutOfRangeError(absl::StrCat(
        "nothing was run: the job's record begins at ",
        start_of(newest.first_known),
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
  const JobRecord& newest = exchange_.record();
  const JobExchange::Notes& notes = exchange_.notes();
  const int64_t own = PeriodOf(job_.at);
  const int64_t latest =
      std::max_element(notes.begin(), notes.end())->value_or(own);
  // A note announces another caller's period (see job_record.h), but that
  // caller's clock may be ahead. So an interval job ignores a note until the
  // note's period has begun on the local clock. A periodic job ignores notes
  // until its own period has ended.
  const int64_t present = PeriodOf(job_.at + (now() - began_));
  if (job_.is_interval) {
    // A caller that started at nearly the same time is not a later caller. It
    // counts as one only after a ttl, by which time the holder's record exists.
    // That ttl begins after a grace period, during which there is no holder.
    return latest > own && latest <= present && !had_lock_ &&
           (absl::Milliseconds(latest - own) >= job_.length ||
            now() - std::max(began_, in_grace_at_) >= options().ttl);
  }
  if (!first_seen_.has_value()) first_seen_ = newest;
  if (present == own) return false;
  if (latest > own) return true;
  // A later period counts only if it was recorded during this wait. One that
  // was there before came from a clock that was ahead.
  const JobRecord& before = *first_seen_;
  return std::any_of(newest.ranges.begin(), newest.ranges.end(),
                     [&](const auto& range) {
                       return range.second > own && !before.Has(range.second);
                     });
}

// An overtaken caller normally gets an error. If it reported a skipped run,
// no error would show that the holder hangs and that the job no longer runs.
absl::Status OnceMachine::Overtaken() const {
  std::string why =
      "this run is missed, because a later caller waits or has run";
  if (const std::optional<JobRun> last =
          JobRun::In(exchange_.record().lease_id)) {
    const absl::Duration age = TimeNow(job_.called_at) - last->start;
    if (job_.is_interval && absl::AbsDuration(age) < job_.length)
      return Skipped("a later caller waits for the result of the current run");
    absl::StrAppend(&why, "; the last run began ",
                    absl::FormatDuration(absl::Trunc(age, absl::Seconds(1))),
                    " ago, at ", last->Describe());
  }
  return absl::DeadlineExceededError(
      WithRunbook(runbook::kLockStuck, why + "; someone else held the lock"));
}

absl::Status OnceMachine::Skipped(const std::string& why) const {
  const std::optional<JobRun> last = JobRun::In(exchange_.record().lease_id);
  return absl::AlreadyExistsError(
      last.has_value() ? why + "; the last run began at " + last->Describe()
                       : why);
}

// Announces this caller's period in a note, which makes the waiters for earlier
// periods give up. A caller that will not wait itself therefore writes no note.
void OnceMachine::ShowPeriod() {
  const JobExchange::Notes& notes = exchange_.notes();
  const int64_t own = PeriodOf(job_.at);
  if (job_.is_explicit || note_ != kWhole || !HasTimeLeft() ||
      std::find(notes.begin(), notes.end(), own) != notes.end())
    return;
  for (size_t note = 0; note < kNotePlaces && note_ == kWhole; ++note) {
    if (notes[note].has_value()) continue;
    note_ =
        StartPart(JobPlaceName(key().lock, job_.period(), kRecordPlaces + note),
                  EncodeNote(own), now());
  }
}

JobRecord OnceMachine::BuildRecord() {
  JobRecord next = exchange_.record();  // O1
  ++next.generation;
  next.token = Of(lock_).machine.fencing_token().value;
  next.lease_id = LeaseIdOf(NewPartId()) + run_.AsSuffix();  // O4
  if (job_.until_success && run_.result != JobRun::kSucceeded) return next;
  if (job_.is_interval) next.ranges.clear();
  if (!next.Has(period_)) next.Add(period_);
  return next;
}

void OnceMachine::Conclude(absl::Status status) {
  exchange_.Stop();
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
  return exchange_.StoreTime(now()).value_or(at_the_call + (now() - began_));
}

int64_t OnceMachine::PeriodOf(absl::Time time) const {
  return (time - absl::UnixEpoch()) /
         (job_.is_interval ? absl::Milliseconds(1) : job_.length);
}

void OnceMachine::StartReading(absl::Duration limit) {
  const bool reads_notes = reads_ > 0 && !job_.is_explicit && !is_marking_done_;
  exchange_.Read(this, {reads_notes, reads_clock_}, limit);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
