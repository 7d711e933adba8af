// SPDX-License-Identifier: Apache-2.0

#include "src/lock/jobs/job_exchange.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/lock/backend_checks.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/job_record.h"
#include "src/lock/lease_group.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Duration JobRecordTtl(const LockBackendTraits& store) {
  if (store.keeps_job_records) return kStoreTtlMax;
  return std::min(store.ttl_max, kStoreTtlMax);
}

JobExchange::JobExchange(absl::Duration period, const LockBackendTraits& store)
    : period_(period),
      is_store_fair_(store.fair && !store.keeps_job_records),
      record_ttl_(JobRecordTtl(store)) {}

void JobExchange::Read(LeaseGroup* group, Extras extras, absl::Duration limit) {
  extras_ = extras;
  limit_at_ = group->now() + limit;
  Enter(group, Phase::kRead);
}

void JobExchange::ReadAgainWithClock(LeaseGroup* group) {
  extras_.clock = true;
  Enter(group, Phase::kRead);
}

void JobExchange::Write(LeaseGroup* group, JobRecord successor) {
  const bool has_newest = own_.generation > 0;
  if (has_newest) places_.erase(places_.begin());  // O3
  const bool may_be_short =
      has_newest && is_store_fair_ && own_.lease_id != unrenewable_;
  own_ = std::move(successor);
  if (may_be_short) {
    Enter(group, Phase::kProtect);  // O5
  } else {
    TryNextPlace(group);
  }
}

void JobExchange::Stop() {
  phase_ = Phase::kIdle;
  sent_.clear();
  error_ = absl::OkStatus();
  failures_ = 0;
  unanswered_.reset();
}

MonotonicTime JobExchange::NextWakeup() const {
  return std::min(resend_at_, limit_at_);
}

std::optional<absl::Time> JobExchange::StoreTime(MonotonicTime now) const {
  if (!store_time_.has_value()) return std::nullopt;
  return *store_time_ + (now - store_time_at_);
}

bool JobExchange::TakeReply(LeaseGroup* group, PartId part,
                            const LeaseGroup::Event& event) {
  const auto sent = sent_.extract(part);
  if (sent.empty()) return false;
  const size_t place = sent.mapped();
  const absl::Status reply = OnReply(place, event, group->now());
  if (reply.ok()) {
    unanswered_.reset(place);
    return true;
  }
  const std::string name = JobPlaceName(group->key().lock, period_, place);
  error_ = WithContext(
      place == kClock ? "the store's clock" : "the mark " + Quoted(name),
      reply);
  resend_at_ = std::min(
      resend_at_, group->now() + BackoffDelay(group->options().retry_min,
                                              group->options().retry_max,
                                              failures_++, group->Random()));
  return true;
}

absl::Status JobExchange::OnReply(size_t place, const LeaseGroup::Event& event,
                                  MonotonicTime now) {
  if (const auto* const read = std::get_if<LeaseGroup::Inspected>(&event))
    return read->reply.ok() ? OnInspected(place, *read->reply)
                            : read->reply.status();
  if (const auto* const clock = std::get_if<LeaseGroup::ClockRead>(&event)) {
    if (absl::IsUnimplemented(clock->reply.status())) return absl::OkStatus();
    if (clock->reply.ok()) store_time_ = *clock->reply;
    if (clock->reply.ok()) store_time_at_ = now;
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

absl::Status JobExchange::OnInspected(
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

JobExchange::Result JobExchange::Advance(LeaseGroup* group) {
  if (unanswered_.none()) return OnPhaseDone(group);
  if (IsPermanent(error_) || group->now() >= limit_at_) return Result::kFailed;
  if (group->now() >= resend_at_) {
    // If the store has answered other requests, it is only slow, and has not
    // lost these requests. They are then not sent again.
    const bool is_slow = group->HasProgressed(&progress_seen_) && error_.ok();
    resend_at_ = group->now() + group->options().request_timeout;
    if (!is_slow) SendUnanswered(group);
  }
  return Result::kPending;
}

JobExchange::Result JobExchange::OnPhaseDone(LeaseGroup* group) {
  switch (phase_) {
    case Phase::kIdle:
    case Phase::kRead:
      FindNewest();
      return Result::kRead;
    case Phase::kProtect:
      if (was_granted_) return TryNextPlace(group);
      unrenewable_ = records_[newest_].value_or(own_).lease_id;
      return Enter(group, Phase::kRead);
    case Phase::kEvict:
      records_[places_.back()].reset();
      return Enter(group, Phase::kWrite);
    case Phase::kWithdraw:
      places_.pop_back();
      return TryNextPlace(group);
    case Phase::kWrite:
      if (!was_granted_) return Enter(group, Phase::kWithdraw);
      if (is_store_fair_) return Enter(group, Phase::kExtend);  // O5
      break;
    case Phase::kExtend:
      if (!was_granted_) return Result::kExpired;
      break;
  }
  // O3: the old records are released only now. If a release is lost, the next
  // writer evicts that record.
  for (size_t place = 0; place < kRecordPlaces; ++place) {
    if (records_[place].has_value()) Send(group, Phase::kEvict, place);
  }
  return Result::kWritten;
}

void JobExchange::FindNewest() {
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
}

JobExchange::Result JobExchange::TryNextPlace(LeaseGroup* group) {
  if (places_.empty()) return Result::kBlocked;
  return Enter(group, records_[places_.back()].has_value() ? Phase::kEvict
                                                           : Phase::kWrite);
}

JobExchange::Result JobExchange::Enter(LeaseGroup* group, Phase phase) {
  Stop();
  phase_ = phase;
  if (phase == Phase::kRead) {
    for (size_t place = 0; place < kClock; ++place)
      unanswered_[place] = place < kRecordPlaces || extras_.notes;
    unanswered_[kClock] = extras_.clock;
  } else {
    unanswered_.set(phase == Phase::kProtect ? newest_ : places_.back());
  }
  group->HasProgressed(&progress_seen_);
  resend_at_ = group->now() + group->options().request_timeout;
  SendUnanswered(group);
  return Result::kPending;
}

void JobExchange::SendUnanswered(LeaseGroup* group) {
  for (size_t place = 0; place <= kClock; ++place) {
    if (unanswered_[place]) Send(group, phase_, place);
  }
}

void JobExchange::Send(LeaseGroup* group, Phase phase, size_t place) {
  if (place == kClock) {
    sent_[group->Ask(Method::kReadClock, {group->key().lock, "", ""})] = place;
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
  const absl::Duration ttl = is_short ? group->options().ttl : record_ttl_;
  sent_[group->Ask(method,
                   {JobPlaceName(group->key().lock, period_, place),
                    record.lease_id, record.Encode()},
                   ttl)] = place;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
