// SPDX-License-Identifier: Apache-2.0

#include "src/txn/participant/resource_claim.h"

#include <algorithm>
#include <map>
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
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/txn/audit/markers.h"
#include "src/txn/audit/tally.h"
#include "src/txn/log_writer.h"
#include "src/txn/participant/logged_branches.h"
#include "src/txn/peer_table.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

LogOwner LastOwner(const ClaimedLog& claimed) {
  LogOwner last;
  for (const LoggedRecord& logged : claimed.records) {
    if (const auto* owner = std::get_if<LogOwner>(&logged.record))
      last = *owner;
  }
  return last;
}

// Returns, for each coordinator, an id above all branches that the log has
// seen. If the previous term wrote no markers, audits skip the branches below
// that id.
std::vector<TxnId> WaiversFor(const ClaimedLog& claimed,
                              const PeerTable& peers) {
  const LoggedBranches log(claimed.records);
  std::map<PeerId, TxnNumber> ends;
  for (const auto& [coordinator, last] : log.horizons)
    ends[coordinator] = last.record->horizon;
  for (const auto& [txn, branch] : log.branches)
    ends[txn.coordinator] = std::max(ends[txn.coordinator], After(txn.number));
  std::vector<TxnId> waivers;
  waivers.reserve(ends.size());
  for (const auto& [coordinator, end] : ends)
    waivers.push_back({peers.Name(coordinator), end});
  return waivers;
}

}  // namespace

std::string DescribeMismatch(const LogOwner& owner,
                             const Resource::Identity& data) {
  if (owner.resource.empty()) {
    if (data.epoch == 0) return "";
    return "the resource has been used with another log; check the log's "
           "location, and that its disk is mounted";
  }
  if (owner.resource != data.id) {
    return "the log belongs to another resource; check the location of both, "
           "and that the resource's data was not lost";
  }
  if (data.epoch > owner.epoch_max) {
    return absl::StrCat("the resource is at epoch ", data.epoch,
                        " and the log at ", owner.epoch_max,
                        ", so the log is a backup, or the participant has "
                        "since run on one; put the current log back");
  }
  if (data.epoch >= owner.epoch_min) return "";
  return absl::StrCat("the resource is at epoch ", data.epoch, " but was at ",
                      owner.epoch_min,
                      ", so it is a backup or a clone, or the participant has "
                      "since run on one; use the current data");
}

absl::StatusOr<ResourceClaim> ResourceClaim::Begin(
    Resource* resource, const std::string& participant,
    const char* own_remedy) {
  ResourceClaim claim(resource, participant);
  claim.own_remedy_ = own_remedy;
  absl::Status status = claim.Identify();
  if (!status.ok() && !absl::IsUnimplemented(status)) return status;
  return claim;
}

ResourceClaim::Step ResourceClaim::Check(const ClaimedLog& claimed) {
  if (identity_.id.empty()) return std::nullopt;
  if (absl::Status same = Compare(LastOwner(claimed)); !same.ok()) return same;
  return LogOwner{participant_, identity_.id, identity_.epoch, claimed.epoch};
}

ResourceClaim::Step ResourceClaim::Fence(const ClaimedLog& claimed,
                                         const PeerTable& peers,
                                         RoleIdentity* self) {
  absl::Status status = ResourceAccess::FenceWithMarkers(
      resource_, participant_, claimed.epoch, WaiversFor(claimed, peers));
  self->has_markers = !absl::IsUnimplemented(status);
  if (!self->has_markers)
    status = resource_->Fence(participant_, claimed.epoch);  // P7
  self->has_fence = !absl::IsUnimplemented(status);
  if (!self->has_fence) return std::nullopt;
  if (absl::IsDataLoss(status)) {
    status = WithContext("participant " + Quoted(participant_), status);
    return own_remedy_ != nullptr
               ? status
               : WithRunbook(runbook::kParticipantDataLost, status);
  }
  if (!status.ok()) {
    return WithContext(
        absl::StrCat("fencing the resource of participant ",
                     Quoted(participant_), " at epoch ", claimed.epoch),
        status);
  }
  if (identity_.id.empty()) return std::nullopt;
  return LogOwner{participant_, identity_.id, claimed.epoch, claimed.epoch};
}

absl::Status ResourceClaim::Identify() {
  absl::StatusOr<Resource::Identity> identity =
      resource_->Identify(participant_);
  const absl::Status status = identity.ok()
                                  ? CheckSize("its id", identity->id, 1, 256)
                                  : identity.status();
  if (status.ok()) identity_ = *std::move(identity);
  return WithContext(
      "identifying the resource of participant " + Quoted(participant_),
      status);
}

// P8: fails unless the resource belongs to the log whose last record of
// ownership is `owner`.
absl::Status ResourceClaim::Compare(const LogOwner& owner) {
  if (owner.resource == identity_.id && identity_.epoch < owner.epoch_min) {
    // The identity may be outdated, because another process may have opened the
    // participant between Begin and the claim of the log.
    absl::Status again = Identify();
    if (!again.ok() ||
        (identity_.id == owner.resource && identity_.epoch >= owner.epoch_min))
      return again;
  }
  const std::string mismatch = DescribeMismatch(owner, identity_);
  if (mismatch.empty()) return absl::OkStatus();
  return absl::DataLossError(DescribeLoss(
      runbook::kParticipantDataLost,
      absl::StrCat("participant ", Quoted(participant_), ": ", mismatch),
      ". If there is no better one, run `trivet txn accept` with "
      "the logs and the databases, or call AcceptLoss",
      own_remedy_));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
