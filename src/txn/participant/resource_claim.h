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

// P8: describes why the log with the record `owner` does not belong to the
// resource with the identity `data`. Returns "" if they belong together.
TRIVET_EXPORT std::string DescribeMismatch(const LogOwner& owner,
                                           const Resource::Identity& data);

class ResourceClaim {
 public:
  // Reads the resource's identity. Call it before claiming the log. Then the
  // claimed log has a LogOwner record for the epoch that was read, even if
  // another process opens the participant meanwhile. Does not own `resource`.
  static absl::StatusOr<ResourceClaim> Begin(Resource* resource,
                                             const std::string& participant,
                                             const char* own_remedy = nullptr);

  // Call Check, and then Fence. If either returns a record, the caller must
  // make it durable before going on. `peers` has the names that `claimed`
  // refers to. Fence sets `has_fence` and `has_markers` of `self`.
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
  // If not null, this text replaces the default advice in messages about lost
  // data.
  const char* own_remedy_ = nullptr;
  // Its id is empty if the resource does not implement Identify.
  Resource::Identity identity_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_PARTICIPANT_RESOURCE_CLAIM_H_
