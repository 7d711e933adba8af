// SPDX-License-Identifier: Apache-2.0
//
// ResourceClaim: the steps of Participant::Open that concern the resource. It
// checks that the resource and the log belong together, and fences the
// resource. DESIGN.md has the rules, under "One log for one resource".
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_PARTICIPANT_RESOURCE_CLAIM_H_
#define TRIVET_SRC_TXN_PARTICIPANT_RESOURCE_CLAIM_H_

#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/log_writer.h"
#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// P8: says why the log of `owner` and the data of `data` do not belong
// together. Empty if they do.
TRIVET_EXPORT std::string DescribeMismatch(const LogOwner& owner,
                                           const Resource::Identity& data);

class ResourceClaim {
 public:
  // Reads the resource's identity. Call it before claiming the log: the claim
  // then finds the record of any epoch that it sees. Does not own `resource`.
  static absl::StatusOr<ResourceClaim> Begin(Resource* resource,
                                             const std::string& participant,
                                             const char* own_remedy = nullptr);

  // Call these two in order. Each returns the record, if any, that must be
  // forced before the next step. `peers` has the names of `claimed`. Fence sets
  // `has_fence` and `has_markers` of `self`.
  using Step = absl::StatusOr<std::optional<LogOwner>>;
  Step Check(const ClaimedLog& claimed);
  Step Fence(const ClaimedLog& claimed, const PeerTable& peers,
             RoleIdentity* self);

  const Resource::Identity& identity() const { return identity_; }

 private:
  ResourceClaim(Resource* resource, std::string participant)
      : resource_(resource), participant_(std::move(participant)) {}

  absl::Status Identify();
  absl::Status Compare(const LogOwner& owner);

  Resource* resource_;
  std::string participant_;
  const char* own_remedy_ = nullptr;  // See DescribeLoss.
  Resource::Identity identity_;       // Without an id if the resource has none.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_PARTICIPANT_RESOURCE_CLAIM_H_
