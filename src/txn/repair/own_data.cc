// SPDX-License-Identifier: Apache-2.0

#include "src/txn/repair/own_data.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/shown.h"
#include "src/internal/status.h"
#include "src/txn/audit/markers.h"
#include "src/txn/participant/logged_branches.h"
#include "src/txn/participant/resource_claim.h"
#include "src/txn/repair/own_log.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

absl::Status OwnData::Open() {
  const auto identity = role_.resource->Identify(role_.name);
  if (identity.ok()) {
    identity_ = *identity;
    if (!DescribeMismatch(log_.owner(), identity_).empty())
      return absl::OkStatus();
  } else if (!absl::IsUnimplemented(identity.status())) {
    return WithContext("Resource::Identify of " + Brief(role_.name),
                       identity.status());
  }
  fenced_ = log_.FenceResource(&self_);
  // These two errors indicate a loss. If the resource has no identity, a
  // rejected fence is the only sign of a lost log. Only RestoreCommit gets here
  // with a resource that has markers.
  if ((absl::IsDataLoss(fenced_) && self_.has_markers) ||
      (absl::IsAborted(fenced_) && !identity.ok()))
    return absl::OkStatus();
  if (!fenced_.ok()) return fenced_;
  if (self_.has_fence) identity_.epoch = log_.epoch();
  const auto ids = Await<absl::StatusOr<std::vector<TxnId>>>(
      options_, "the call",
      [this](auto done) { role_.resource->ListPrepared(std::move(done)); });
  is_listed_ = ids.ok();
  if (ids.ok()) prepared_.insert(ids->begin(), ids->end());
  return WithContext("Resource::ListPrepared of " + Brief(role_.name),
                     ids.status());
}

std::string OwnData::unread() const {
  if (!is_listed_) {
    return "the prepared branches of " + Brief(role_.name) +
           "; put its current log and data back, or call AcceptLoss first";
  }
  if (!ResourceAccess::AnnouncesMarkers(identity_)) return "";
  return "the markers of " + Brief(role_.name) +
         "; derive its wrapper from ResourceWrapper";
}

absl::StatusOr<std::vector<ResourceData::Branch>> OwnData::ListPrepared() {
  std::vector<Branch> branches;
  branches.reserve(prepared_.size());
  for (const TxnId& id : prepared_)
    branches.push_back({id, std::nullopt, std::nullopt});
  return branches;
}

absl::StatusOr<std::string> OwnData::ReviewOtherLoss(bool accept) {
  if (!absl::IsAborted(fenced_)) return std::string();
  std::string loss =
      absl::StrCat("its fence refuses the log's epoch ", log_.epoch(),
                   ", so the log is new or a backup");
  absl::Status status = accept ? PassLostEpochs() : absl::OkStatus();
  if (!status.ok()) return status;
  return loss;
}

// Raises the log's epoch above the resource's. The resource does not reveal its
// epoch, so the log's epoch is doubled until Fence succeeds.
absl::Status OwnData::PassLostEpochs() {
  constexpr Epoch kDoubledMax = Epoch{1} << 61;
  while (absl::IsAborted(fenced_) && log_.epoch() <= kDoubledMax) {
    absl::Status claimed = log_.Amend(2 * log_.epoch() + 1,
                                      [] { return std::vector<TxnRecord>(); });
    if (!claimed.ok()) return claimed;
    fenced_ = log_.FenceResource(&self_);
  }
  return fenced_;
}

bool OwnData::NeedsRestoreCommit(const TxnId& id) {
  const LoggedBranch logged =
      LoggedBranches(log_.records()).branches[KeyOf(id)];
  return prepared_.count(id) > 0 &&
         (logged.prepared.record == nullptr || logged.IsApplied());
}

absl::Status OwnData::RestoreCommit(const TxnId& id, const std::string& work) {
  const TxnKey txn = KeyOf(id);
  const LoggedBranch logged = LoggedBranches(log_.records()).branches[txn];
  const auto refuse = [&](const char* why) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot restore ", Shown(id.ToString()), " at ",
                     Brief(role_.name), ": ", why));
  };
  if (!is_listed_) return refuse("it has a loss; call AcceptLoss first");
  if (self_.has_markers) {
    return refuse(
        "it has markers, so it finishes a commit without a record. If the "
        "coordinator is gone, use ResolveTransaction");
  }
  if (logged.answer() == Decision::kAbort ||
      logged.verdict() == Decision::kAbort)
    return refuse("its log has an abort");
  if (logged.prepared.record != nullptr && logged.prepared.record->work != work)
    return refuse("its log has other work, which InspectTransaction returns");
  // P3: Apply comes first, because the participant acknowledges the commit once
  // it finds the records that are written below.
  if (prepared_.count(id) > 0 ||
      (logged.prepared.record != nullptr && !logged.IsApplied())) {
    const auto applied =
        Await<absl::Status>(options_, "the call", [&](auto done) {
          role_.resource->Apply(id, Decision::kCommit, work, std::move(done));
        });
    if (!applied.ok())
      return WithContext("Resource::Apply of " + Brief(role_.name), applied);
  }
  return log_.Amend(0, [&] {
    std::vector<TxnRecord> records;
    if (log_.records().empty()) records.emplace_back(LogOwner{role_.name});
    records.emplace_back(Resolved{txn, Decision::kCommit});
    records.emplace_back(Applied{txn});
    return records;
  });
}

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet
