// SPDX-License-Identifier: Apache-2.0
//
// RoleKind: all that differs between the terms of a coordinator and those of a
// participant.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_ROLES_ROLE_KIND_H_
#define TRIVET_SRC_PARTS_ROLES_ROLE_KIND_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/roles/election.h"
#include "src/parts/roles/open_role.h"
#include "src/parts/roles/role_format.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RoleKind {
 public:
  virtual ~RoleKind() = default;

  // Returns where the role's state is, if its log is in `place_of_log`.
  virtual absl::StatusOr<Home> Locate(std::string place_of_log) const = 0;

  // Opens the role for a new term. `log` must outlive the result.
  virtual absl::StatusOr<std::unique_ptr<OpenRole>> Open(LogStore* log) = 0;

  // Returns OK if the role's state would let this candidate serve. It is called
  // between terms.
  virtual absl::Status CheckState() = 0;

  // Fails if the role has a resource that does not implement Resource::Fence.
  virtual absl::Status CheckFence() const = 0;

  // Fails if `role` needs particular peers, and reaches none of them.
  // REQUIRES: Open has returned `role`.
  virtual absl::Status CheckNeededLinks(
      const OpenRole& role, const TransportStatus& network) const = 0;

  // Returns null if the role has no resource.
  virtual Resource* resource() const = 0;
};

// Creates a term's Coordinator or Participant on a log.
template <typename Role>
using RoleOpener =
    std::function<absl::StatusOr<std::unique_ptr<Role>>(LogStore*)>;

// `election` and `resource` must outlive the results.
std::unique_ptr<RoleKind> NewCoordinatorKind(std::string name,
                                             const Election* election,
                                             RoleOpener<Coordinator> open);
std::unique_ptr<RoleKind> NewParticipantKind(std::string name,
                                             const Election* election,
                                             Resource* resource,
                                             RoleOpener<Participant> open);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_ROLE_KIND_H_
