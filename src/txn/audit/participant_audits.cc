// SPDX-License-Identifier: Apache-2.0
//
// Labels such as PA-42 refer to rows of the state table in src/txn/DESIGN.md.

#include "src/txn/audit/participant_audits.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/backoff.h"
#include "src/txn/audit/tally.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

const ParticipantAudits::Auditor* ParticipantAudits::Find(
    PeerId coordinator) const {
  const auto found = auditors_.find(coordinator);
  return found == auditors_.end() ? nullptr : &found->second;
}

// --- What waits -------------------------------------------------------------

bool ParticipantAudits::IsOpenTo(PeerId coordinator) const {  // PA-43
  if (!has_markers_) return true;
  const Auditor* const auditor = Find(coordinator);
  return has_scanned_ && auditor != nullptr && auditor->has_passed;
}

void ParticipantAudits::Distrust(PeerId coordinator, MonotonicTime now) {
  if (!has_markers_) return;
  Auditor& auditor = auditors_[coordinator];
  if (std::exchange(auditor.has_passed, false))
    auditor.is_outrun = auditor.phase != Auditor::Phase::kIdle;
  Want(coordinator, now);
}

absl::Status ParticipantAudits::Hold(PrepareRequest request, TxnNumber horizon,
                                     const absl::Status& scan_error) {
  const TxnKey txn = request.txn;
  Auditor& auditor = auditors_[txn.coordinator];
  const absl::Status& error = has_scanned_ ? auditor.error : scan_error;
  if (!error.ok()) return error;
  Requests& requests = auditor.requests;
  requests.erase(requests.begin(), requests.lower_bound(horizon));
  if (requests.size() < options_.max_in_flight &&
      !requests.contains(txn.number))
    requests[txn.number] = std::move(request);
  return absl::OkStatus();
}

void ParticipantAudits::DropHeld(const TxnKey& txn) {
  if (has_markers_) auditors_[txn.coordinator].requests.erase(txn.number);
}

ParticipantAudits::Requests ParticipantAudits::TakeHeld(PeerId coordinator) {
  return std::exchange(auditors_[coordinator].requests, {});
}

bool ParticipantAudits::HoldVerdict(const TxnKey& txn, MonotonicTime now) {
  if (!has_markers_ || waived_.contains(txn)) return false;
  Auditor& auditor = auditors_[txn.coordinator];
  auditor.verdicts.insert(txn.number);
  auditor.waiver =
      std::max(auditor.waiver.value_or(TxnNumber()), After(txn.number));
  if (!auditor.IsInResource()) next_wakeup_ = auditor.due = now;
  return true;
}

std::vector<TxnKey> ParticipantAudits::EndWaiver(PeerId coordinator,
                                                 Auditor* auditor) {
  if (auditor->waiver == auditor->waived) auditor->waiver.reset();
  std::vector<TxnKey> released;
  absl::btree_set<TxnNumber>& verdicts = auditor->verdicts;
  while (!verdicts.empty() && *verdicts.begin() < auditor->waived) {
    released.push_back({coordinator, *verdicts.begin()});
    waived_.insert(released.back());
    verdicts.erase(verdicts.begin());
  }
  return released;
}

// --- Scans ------------------------------------------------------------------

void ParticipantAudits::AddCoordinator(PeerId coordinator) {
  if (has_markers_) auditors_.try_emplace(coordinator);
}

void ParticipantAudits::OnScanBegun(MonotonicTime now,
                                    const std::set<PeerId>& gone) {
  for (auto& [coordinator, auditor] : auditors_) {
    if (gone.count(coordinator) == 0) {
      auditor.may_advance = true;
      Want(coordinator, now);
    } else if (!auditor.IsInResource() && !auditor.waiver.has_value()) {
      auditor.phase = Auditor::Phase::kIdle;
      auditor.due = auditor.due_afterwards = MonotonicTime::InfiniteFuture();
      auditor.asks = 0;
    }
  }
}

void ParticipantAudits::OnScanPassed() {
  has_scanned_ = true;
  passed_commits_.clear();
}

// --- Evidence from the log --------------------------------------------------

void ParticipantAudits::SetLastCommit(const TxnKey& txn) {
  if (has_markers_) auditors_[txn.coordinator].last_commit = txn.number;
}

std::vector<TxnKey> ParticipantAudits::LastCommits() const {
  std::vector<TxnKey> commits;
  for (const auto& [coordinator, auditor] : auditors_) {
    if (const std::optional<TxnNumber> last = auditor.last_commit)
      commits.push_back({coordinator, *last});
  }
  return commits;
}

void ParticipantAudits::AddPassedCommit(const TxnKey& txn) {
  if (has_markers_) passed_commits_.insert(txn);
}

// --- Audits -----------------------------------------------------------------

void ParticipantAudits::Want(PeerId coordinator, MonotonicTime when) {
  if (!has_markers_) return;
  Auditor& auditor = auditors_[coordinator];
  MonotonicTime& at = auditor.phase == Auditor::Phase::kIdle
                          ? auditor.due
                          : auditor.due_afterwards;
  at = std::min(at, when);
  next_wakeup_ = std::min(next_wakeup_, auditor.due);
}

void ParticipantAudits::NoteAsked(Auditor* auditor, MonotonicTime now) {
  auditor->phase = Auditor::Phase::kAsked;
  auditor->asked_at = now;
  auditor->due = now + BackoffDelay(options_.inquire_min, options_.inquire_max,
                                    auditor->asks++, jitter_.Next());
  next_wakeup_ = std::min(next_wakeup_, auditor->due);
}

bool ParticipantAudits::Hurry(PeerId coordinator, MonotonicTime now) {
  Auditor& auditor = auditors_[coordinator];
  if (auditor.has_passed || auditor.IsInResource() || auditor.waiver ||
      now < auditor.asked_at + options_.apply_retry_min)
    return false;
  NoteAsked(&auditor, now);
  return true;
}

// A participant with markers always asks for a statement, by setting `seen`.
HorizonRequest ParticipantAudits::RequestTo(PeerId coordinator,
                                            TxnNumber horizon) const {
  if (!has_markers_) return {coordinator};
  const Auditor* const auditor = Find(coordinator);
  return {coordinator,
          auditor == nullptr ? horizon : std::max(auditor->seen, horizon)};
}

bool ParticipantAudits::WantForTerm(PeerId coordinator, TxnNumber first,
                                    MonotonicTime now) {
  if (!has_markers_) return true;
  Auditor& auditor = auditors_[coordinator];
  if (auditor.agreed_next >= first) return true;
  auditor.awaited_term = first;
  // Do not interrupt a running audit. The coordinator will repeat its request.
  if (auditor.IsInResource()) return false;
  // Reset the backoff, because no coordinator may have been running when the
  // earlier requests were sent.
  auditor.asks = 0;
  next_wakeup_ = auditor.due = now;
  return false;
}

std::optional<TxnNumber> ParticipantAudits::TakePassedTerm(PeerId coordinator) {
  Auditor& auditor = auditors_[coordinator];
  if (auditor.awaited_term > auditor.agreed_next) return std::nullopt;
  return std::exchange(auditor.awaited_term, std::nullopt);
}

// PA-42: a pending waiver goes first. Otherwise the coordinator is asked for a
// statement, or the last commit is checked if the coordinator is silent.
std::vector<PeerId> ParticipantAudits::RunDue(
    MonotonicTime now, std::vector<ParticipantMachine::Audit>* calls) {
  std::vector<PeerId> to_ask;
  if (now < next_wakeup_) return to_ask;
  next_wakeup_ = MonotonicTime::InfiniteFuture();
  for (auto& [coordinator, auditor] : auditors_) {
    if (now < auditor.due) {
      next_wakeup_ = std::min(next_wakeup_, auditor.due);
    } else if (auditor.waiver.has_value()) {
      auditor.phase = Auditor::Phase::kWaiving;
      auditor.due = MonotonicTime::InfiniteFuture();
      auditor.waived = *auditor.waiver;
      AuditRequest request;
      request.waive_below = auditor.waived;
      calls->push_back({coordinator, std::move(request)});
    } else if (auditor.phase == Auditor::Phase::kAsked &&
               auditor.asks >= Auditor::kAsksWithoutAnswer) {  // PA-52
      auditor.phase = Auditor::Phase::kChecking;
      auditor.due = MonotonicTime::InfiniteFuture();
      AuditRequest request;
      request.last_commit = auditor.last_commit;
      calls->push_back({coordinator, std::move(request)});
    } else {
      NoteAsked(&auditor, now);
      to_ask.push_back(coordinator);
    }
  }
  return to_ask;
}

std::optional<AuditRequest> ParticipantAudits::OnStatement(
    HorizonNotice notice) {
  if (!has_markers_) return std::nullopt;
  Auditor& auditor = auditors_[notice.coordinator];
  if (auditor.phase != Auditor::Phase::kAsked) return std::nullopt;
  auditor.phase = Auditor::Phase::kRunning;
  auditor.due = MonotonicTime::InfiniteFuture();
  auditor.asks = 0;
  auditor.stated_next.reset();
  if (notice.statement) auditor.stated_next = notice.statement->next;
  AuditRequest request;
  request.horizon = notice.horizon;
  request.statement = std::move(notice.statement);
  request.last_commit = auditor.last_commit;
  auditor.was_to_advance = std::exchange(auditor.may_advance, false);
  if (auditor.was_to_advance) request.advance_to = notice.horizon;
  return request;
}

bool ParticipantAudits::IsInResource(PeerId coordinator) const {
  const Auditor* const auditor = Find(coordinator);
  return auditor != nullptr && auditor->IsInResource();
}

bool ParticipantAudits::IsAnyInResource() const {
  return std::any_of(auditors_.begin(), auditors_.end(), [](const auto& entry) {
    return entry.second.IsInResource();
  });
}

bool ParticipantAudits::IsAheadOfStatement(PeerId coordinator,
                                           TxnNumber seen) const {
  const Auditor* const auditor = Find(coordinator);
  return auditor != nullptr && seen > auditor->stated_next.value_or(seen);
}

std::vector<TxnKey> ParticipantAudits::OnAudited(
    PeerId coordinator, const absl::StatusOr<AuditResult>& result,
    MonotonicTime now) {
  Auditor& auditor = auditors_[coordinator];
  const Auditor::Phase phase =
      std::exchange(auditor.phase, Auditor::Phase::kIdle);
  auditor.error = result.status();
  if (phase == Auditor::Phase::kChecking) {
    next_wakeup_ = auditor.due = now;
    return {};
  }
  auditor.due =
      std::exchange(auditor.due_afterwards, MonotonicTime::InfiniteFuture());
  std::vector<TxnKey> released;
  bool has_passed = false;
  if (result.ok() && phase == Auditor::Phase::kWaiving) {
    released = EndWaiver(coordinator, &auditor);
  } else if (result.ok()) {
    auditor.seen = result->seen;
    // If the data is ahead of the statement, the audit is repeated. Its next
    // HorizonRequest shows the coordinator that its log may be outdated
    // (CO-35).
    const bool is_ahead =
        !auditor.has_passed && IsAheadOfStatement(coordinator, auditor.seen);
    has_passed = result->is_conclusive && !is_ahead && !auditor.is_outrun;
    if (result->is_conclusive && auditor.stated_next >= auditor.seen)
      auditor.agreed_next = auditor.stated_next.value_or(TxnNumber());
  }
  auditor.is_outrun = false;
  if (has_passed) {
    auditor.has_passed = true;
    auditor.tries = 0;
  } else {
    auditor.may_advance = auditor.may_advance || auditor.was_to_advance;
    auditor.due =
        now + BackoffDelay(options_.apply_retry_min, options_.apply_retry_max,
                           auditor.tries++, jitter_.Next());
  }
  if (result.ok() && auditor.waiver.has_value()) auditor.due = now;
  next_wakeup_ = std::min(next_wakeup_, auditor.due);
  return released;
}

std::vector<ParticipantMachine::Audited> ParticipantAudits::Failed() const {
  std::vector<ParticipantMachine::Audited> failed;
  for (const auto& [coordinator, auditor] : auditors_) {
    if (auditor.asks >= Auditor::kAsksWithoutAnswer) {
      failed.push_back(
          {coordinator, absl::DeadlineExceededError("it does not answer")});
    } else if (!auditor.error.ok()) {
      failed.push_back(
          {coordinator, absl::UnavailableError(auditor.error.message())});
    }
  }
  return failed;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
