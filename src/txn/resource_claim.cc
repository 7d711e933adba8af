// SPDX-License-Identifier: Apache-2.0

#include "src/txn/resource_claim.h"

#include <string>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/txn/codec.h"
#include "src/txn/log_writer.h"
#include "src/txn/peer_table.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/txn_effects.h"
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

}  // namespace

absl::StatusOr<ResourceClaim> ResourceClaim::Begin(
    Resource* resource, const std::string& participant) {
  ResourceClaim claim(resource, participant);
  absl::Status status = claim.Identify();
  if (!status.ok() && !absl::IsUnimplemented(status)) return status;
  return claim;
}

absl::StatusOr<bool> ResourceClaim::Finish(LogStore* log, ClaimedLog* claimed) {
  const bool has_identity = !identity_.id.empty();
  absl::Status status;
  if (has_identity) status = Compare(LastOwner(*claimed));
  if (has_identity && status.ok())
    status = Record(identity_.epoch, log, claimed);
  if (!status.ok()) return status;
  status = resource_->Fence(participant_, claimed->epoch);  // P7
  if (absl::IsUnimplemented(status)) return false;
  status = WithContext(
      absl::StrCat("fencing the resource of participant ", Quoted(participant_),
                   " at epoch ", claimed->epoch),
      status);
  if (status.ok() && has_identity)
    status = Record(claimed->epoch, log, claimed);
  if (!status.ok()) return status;
  return true;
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

// P8
absl::Status ResourceClaim::Compare(const LogOwner& owner) {
  if (owner.resource.empty()) {
    if (identity_.epoch == 0) return absl::OkStatus();
    return Mismatch(
        "the resource has been used with another log; check the log's "
        "location, and that its disk is mounted");
  }
  if (owner.resource != identity_.id) {
    return Mismatch(
        "the log belongs to another resource; check the location of both, and "
        "that the resource's data was not lost");
  }
  if (identity_.epoch > owner.epoch_max) {
    return Mismatch(absl::StrCat(
        "the resource is at epoch ", identity_.epoch, " and the log at ",
        owner.epoch_max, ", so the log is a backup; put the current log back"));
  }
  if (identity_.epoch >= owner.epoch_min) return absl::OkStatus();
  // Another process may have opened between Begin and the claim.
  absl::Status again = Identify();
  if (!again.ok() ||
      (identity_.id == owner.resource && identity_.epoch >= owner.epoch_min))
    return again;
  return Mismatch(absl::StrCat(
      "the resource is at epoch ", identity_.epoch, " but was at ",
      owner.epoch_min, ", so it is a backup or a clone; use the current data"));
}

absl::Status ResourceClaim::Record(Epoch epoch_min, LogStore* log,
                                   ClaimedLog* claimed) const {
  const LogOwner owner = {participant_, identity_.id, epoch_min,
                          claimed->epoch};
  const auto index = Block<absl::StatusOr<LogIndex>>([&](auto done) {
    log->Append(claimed->epoch, {EncodeRecord(owner, PeerTable())},
                Durability::kForced, std::move(done));
  });
  if (index.ok()) claimed->records.push_back({*index, owner});
  return LogReplayError("participant " + Quoted(participant_), index.status());
}

absl::Status ResourceClaim::Mismatch(const std::string& what) const {
  return absl::DataLossError(
      absl::StrCat("participant ", Quoted(participant_), ": ", what));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
