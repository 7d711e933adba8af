// SPDX-License-Identifier: Apache-2.0
//
// When a participant with markers audits its coordinators. The resource makes
// the comparison; see tally.h.

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/auditor.h"
#include "src/txn/participant_state.h"
#include "src/txn/tally.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

bool ParticipantState::IsOpenTo(PeerId coordinator) const {  // PA-43
  if (!has_markers_) return true;
  const auto peer = peers_.find(coordinator);
  return has_scanned_ && peer != peers_.end() &&
         peer->second.auditor.has_passed;
}

void ParticipantState::WantAudit(PeerId coordinator, MonotonicTime when) {
  if (!has_markers_) return;
  Auditor& auditor = peers_[coordinator].auditor;
  auditor.Want(when);
  audit_at_ = std::min(audit_at_, auditor.due);
}

void ParticipantState::WantWaiver(const TxnKey& txn) {  // PA-46
  Auditor& auditor = peers_[txn.coordinator].auditor;
  auditor.waiver =
      std::max(auditor.waiver.value_or(TxnNumber()), After(txn.number));
  if (!auditor.IsInResource()) audit_at_ = auditor.due = now_;
}

void ParticipantState::Distrust(PeerId coordinator) {
  Auditor& auditor = peers_[coordinator].auditor;
  if (std::exchange(auditor.has_passed, false))
    auditor.is_outrun = auditor.phase != Auditor::Phase::kIdle;
  WantAudit(coordinator, now_);
}

void ParticipantState::AskForStatement(PeerId coordinator, Peer* peer) {
  Auditor& auditor = peer->auditor;
  Send(coordinator, HorizonRequestTo(coordinator, *peer));
  auditor.phase = Auditor::Phase::kAsked;
  auditor.asked_at = now_;
  auditor.due =
      AfterBackoff(options_.inquire_min, options_.inquire_max, auditor.asks++);
  audit_at_ = std::min(audit_at_, auditor.due);
}

void ParticipantState::RunDueAudits(Audits* audits) {  // PA-42
  if (now_ < audit_at_) return;
  audit_at_ = MonotonicTime::InfiniteFuture();
  for (auto& [coordinator, peer] : peers_) {
    Auditor& auditor = peer.auditor;
    if (now_ < auditor.due) {
      audit_at_ = std::min(audit_at_, auditor.due);
    } else if (auditor.waiver.has_value()) {
      auditor.phase = Auditor::Phase::kWaiving;
      auditor.due = MonotonicTime::InfiniteFuture();
      auditor.waived = *auditor.waiver;
      AuditRequest request;
      request.waive_below = auditor.waived;
      audits->push_back({coordinator, std::move(request)});
    } else if (auditor.phase == Auditor::Phase::kAsked &&
               auditor.asks >= Auditor::kAsksWithoutAnswer) {  // PA-52
      auditor.phase = Auditor::Phase::kChecking;
      auditor.due = MonotonicTime::InfiniteFuture();
      AuditRequest request;
      request.last_commit = auditor.last_commit;
      audits->push_back({coordinator, std::move(request)});
    } else {
      AskForStatement(coordinator, &peer);
    }
  }
}

void ParticipantState::OnStatement(HorizonNotice notice, Audits* audits) {
  Auditor& auditor = peers_[notice.coordinator].auditor;
  if (auditor.phase != Auditor::Phase::kAsked) return;
  auditor.phase = Auditor::Phase::kRunning;
  auditor.due = MonotonicTime::InfiniteFuture();
  auditor.asks = 0;
  auditor.stated_next.reset();
  if (notice.statement) auditor.stated_next = notice.statement->next;
  AuditRequest request;
  request.horizon = notice.horizon;
  request.statement = std::move(notice.statement);
  request.last_commit = auditor.last_commit;
  if (auditor.may_advance) request.advance_to = notice.horizon;
  for (const auto& [txn, branch] : branches_) {
    if (txn.coordinator != notice.coordinator || branch->applied) continue;
    request.advance_to = std::min(request.advance_to, txn.number);
    if (absl::IsDataLoss(branch->apply_error))
      request.lost.push_back(txn.number);
  }
  std::sort(request.lost.begin(), request.lost.end());
  audits->push_back({notice.coordinator, std::move(request)});
}

void ParticipantState::EndAudit(PeerId coordinator,
                                const absl::StatusOr<AuditResult>& result) {
  Auditor& auditor = peers_[coordinator].auditor;
  const Auditor::Phase phase =
      std::exchange(auditor.phase, Auditor::Phase::kIdle);
  auditor.error = result.status();
  if (phase == Auditor::Phase::kChecking) {
    audit_at_ = auditor.due = now_;
    return;
  }
  auditor.due =
      std::exchange(auditor.due_afterwards, MonotonicTime::InfiniteFuture());
  bool has_passed = false;
  if (result.ok() && phase == Auditor::Phase::kWaiving) {
    if (auditor.waiver == auditor.waived) auditor.waiver.reset();
  } else if (result.ok()) {
    auditor.seen = result->seen;
    // The next request shows the coordinator that it may be outdated (CO-35).
    const bool is_ahead = !auditor.has_passed && auditor.stated_next &&
                          auditor.seen > *auditor.stated_next;
    has_passed = result->is_conclusive && !is_ahead && !auditor.is_outrun;
  }
  auditor.is_outrun = false;
  if (has_passed) {
    auditor.has_passed = true;
    auditor.may_advance = false;
    auditor.tries = 0;
  } else {
    auditor.due = AfterBackoff(options_.apply_retry_min,
                               options_.apply_retry_max, auditor.tries++);
  }
  if (result.ok() && auditor.waiver.has_value()) auditor.due = now_;
  audit_at_ = std::min(audit_at_, auditor.due);
}

std::vector<ParticipantMachine::Audited> ParticipantState::FailedAudits()
    const {
  std::vector<ParticipantMachine::Audited> failed;
  for (const auto& [coordinator, peer] : peers_) {
    if (peer.auditor.asks >= Auditor::kAsksWithoutAnswer) {
      failed.push_back(
          {coordinator, absl::DeadlineExceededError("it does not answer")});
    } else if (!peer.auditor.error.ok()) {
      failed.push_back(
          {coordinator, absl::UnavailableError(peer.auditor.error.message())});
    }
  }
  return failed;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
