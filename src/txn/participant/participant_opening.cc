// SPDX-License-Identifier: Apache-2.0

#include "src/txn/participant/participant_opening.h"

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/txn/codec.h"
#include "src/txn/log_writer.h"
#include "src/txn/participant/resource_claim.h"
#include "src/txn/peer_table.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

bool BelongsToParticipant(const TxnRecord& record) {
  return !std::holds_alternative<LogIdentity>(record) &&
         !std::holds_alternative<CommitDecided>(record) &&
         !std::holds_alternative<Ended>(record);
}

// Checks that `records` belong to participant `name`. With another
// participant's log it would inquire under the wrong name, receive an abort
// (CO-16), and roll back a committed branch.
absl::Status CheckParticipantOwns(const std::vector<LoggedRecord>& records,
                                  const std::string& name) {
  bool owned = false;
  for (const LoggedRecord& logged : records) {
    const auto* owner = std::get_if<LogOwner>(&logged.record);
    if (owner == nullptr) continue;
    if (owner->participant != name) {
      return absl::DataLossError(absl::StrCat(
          "record ", logged.index, " assigns the log to participant ",
          Quoted(owner->participant),
          "; check the name and the log's location"));
    }
    owned = true;
  }
  if (owned || records.empty()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "no owner record among its ", records.size(), " records from index ",
      records.front().index, "; the log is damaged"));
}

absl::Status SharedLogNeedsFence() {
  return absl::FailedPreconditionError(
      "with a shared log, as in PostgreSQL or etcd, the resource must "
      "implement Resource::Fence; a deposed process could otherwise roll back "
      "its successor's branches");
}

}  // namespace

absl::Status CheckHasFence(Resource* resource, const std::string& participant) {
  return absl::IsUnimplemented(resource->Fence(participant, 0))
             ? SharedLogNeedsFence()
             : absl::OkStatus();
}

std::string ParticipantOpening::owner() const {
  return "participant " + Quoted(name_);
}

ResourceClaim::Step ParticipantOpening::Claim() {
  absl::Status valid = options_.Validate();
  valid.Update(CheckSize("name", name_, 1, PeerTable::kNameBytesMax));
  if (valid.ok()) {
    valid = CheckRecordSize(*log_, "ParticipantOptions.max_work_bytes",
                            options_.max_work_bytes,
                            options_.max_work_bytes + 1024);
  }
  if (!valid.ok()) return valid;
  absl::StatusOr<ResourceClaim> begun =
      ResourceClaim::Begin(resource_, name_, own_remedy_);
  if (!begun.ok()) return begun.status();
  resource_claim_ = std::make_unique<ResourceClaim>(*std::move(begun));
  // This check precedes the claim, which would depose a running process. A
  // resource with an identity is spared the call, because it should have Fence
  // too. Advance notices if it has not.
  if (log_->IsShared() && resource_claim_->identity().id.empty()) {
    if (absl::Status fit = CheckHasFence(resource_, name_); !fit.ok())
      return fit;
  }
  absl::StatusOr<ClaimedLog> claimed =
      ClaimLog(log_, 0, owner(), BelongsToParticipant, &peers_);
  if (!claimed.ok()) return claimed.status();
  claimed_ = *std::move(claimed);
  const absl::Status own = CheckParticipantOwns(claimed_.records, name_);
  if (!own.ok()) return LogReplayError(owner(), own);
  self_ = {name_, peers_.Intern(name_), claimed_.epoch};
  return resource_claim_->Check(claimed_);
}

absl::StatusOr<std::string> ParticipantOpening::Advance() {
  while (!has_fenced_) {
    has_fenced_ = resource_claim_ != nullptr;
    const ResourceClaim::Step step =
        has_fenced_ ? resource_claim_->Fence(claimed_, peers_, &self_)
                    : Claim();
    if (!step.ok()) return step.status();
    if (has_fenced_ && !self_.has_fence && log_->IsShared())
      return SharedLogNeedsFence();
    if (const std::optional<LogOwner>& record = *step) {
      appending_ = *record;
      return EncodeRecord(appending_, peers_);
    }
  }
  return "";
}

absl::Status ParticipantOpening::NoteAppend(
    const absl::StatusOr<LogIndex>& index) {
  if (index.ok()) claimed_.records.push_back({*index, appending_});
  return LogReplayError(owner(), index.status());
}

absl::StatusOr<std::unique_ptr<Participant>> ParticipantOpening::Await(
    const AppendWait& wait) {
  while (true) {
    absl::StatusOr<std::string> record = Advance();
    if (!record.ok()) return record.status();
    if (record->empty()) return Start();
    absl::Status appended = NoteAppend(
        AppendAndWait(log_, claimed_.epoch, *std::move(record), wait));
    if (!appended.ok()) return appended;
  }
}

// Runs each step as a task on the executor. After an append, either its
// completion or its timeout posts the next task, whichever comes first.
class ParticipantOpening::Background
    : public std::enable_shared_from_this<Background> {
 public:
  Background(std::unique_ptr<ParticipantOpening> opening,
             Participant::OpenDone done)
      : executor_(opening->executor_),
        keeps_running_(executor_->KeepRunning()),
        opening_(std::move(opening)),
        done_(std::move(done)) {}

  void Step() {
    absl::StatusOr<std::string> record = opening_->Advance();
    if (!record.ok()) return Finish(record.status());
    if (record->empty()) return Finish(opening_->Start());
    const int append = settled_appends_;
    // The timer owns this object, and the log's callback has only a weak
    // pointer. So a log that outlives the executor can still call back safely.
    executor_->PostAt(executor_->Now() + AppendWait().timeout,
                      [self = shared_from_this(), append] {
                        self->Settle(append,
                                     AppendIsOverdue(AppendWait().timeout));
                      });
    opening_->log_->Append(opening_->claimed_.epoch, {*std::move(record)},
                           Durability::kForced,
                           [weak = weak_from_this(),
                            append](const absl::StatusOr<LogIndex>& index) {
                             if (const auto self = weak.lock())
                               self->Settle(append, index);
                           });
  }

 private:
  void Settle(int append, const absl::StatusOr<LogIndex>& index) {
    if (!settled_appends_.compare_exchange_strong(append, append + 1)) return;
    executor_->Post([self = shared_from_this(), index] {
      const absl::Status appended = self->opening_->NoteAppend(index);
      if (!appended.ok()) return self->Finish(appended);
      self->Step();
    });
  }

  void Finish(absl::StatusOr<std::unique_ptr<Participant>> result) {
    const std::shared_ptr<void> keeps_running = std::move(keeps_running_);
    opening_ = nullptr;
    std::exchange(done_, nullptr)(std::move(result));
  }

  Executor* const executor_;
  std::shared_ptr<void> keeps_running_;
  std::unique_ptr<ParticipantOpening> opening_;
  Participant::OpenDone done_;
  std::atomic<int> settled_appends_{0};
};

void ParticipantOpening::Run(std::unique_ptr<ParticipantOpening> opening,
                             Participant::OpenDone done) {
  Executor* const executor = opening->executor_;
  executor->Post([steps = std::make_shared<Background>(
                      std::move(opening), std::move(done))] { steps->Step(); });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
