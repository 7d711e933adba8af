// SPDX-License-Identifier: Apache-2.0
//
// The RoleKind of a participant, whose state is its log and its resource.

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/status.h"
#include "src/parts/roles/election.h"
#include "src/parts/roles/home.h"
#include "src/parts/roles/open_role.h"
#include "src/parts/roles/role_format.h"
#include "src/parts/roles/role_kind.h"
#include "src/txn/participant/participant_opening.h"
#include "src/txn/status/describe_pending.h"
#include "src/txn/status/role_problems.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

class ParticipantKind final : public RoleKind {
 public:
  ParticipantKind(std::string name, const Election* election,
                  Resource* resource, RoleOpener<Participant> open)
      : name_(std::move(name)),
        election_(*election),
        resource_(resource),
        open_(std::move(open)) {}

  absl::StatusOr<Home> Locate(std::string place_of_log) const override {
    const absl::StatusOr<Resource::Identity> data = resource_->Identify(name_);
    if (data.ok()) return Home{std::move(place_of_log), data->id, data->place};
    if (absl::IsUnimplemented(data.status()))
      return Home{std::move(place_of_log)};
    return WithContext("its resource", data.status());
  }

  absl::StatusOr<std::unique_ptr<OpenRole>> Open(LogStore* log) override {
    absl::StatusOr<std::unique_ptr<Participant>> role = open_(log);
    if (!role.ok()) return role.status();
    return std::make_unique<OpenRoleOf<Participant>>(*std::move(role));
  }

  // Checks that a standby's resource has the data that the leader uses. The
  // leader records the id and the location of that data; see home.h. A mismatch
  // may be temporary, because the leader may be about to record a new location.
  // So kDataLoss, which would stop this candidate for good, becomes
  // kFailedPrecondition.
  absl::Status CheckState() override {
    const absl::StatusOr<Resource::Identity> data = resource_->Identify(name_);
    if (absl::IsUnimplemented(data.status())) return absl::OkStatus();
    const absl::Status status =
        data.ok() ? HomeLog::CheckData(election_.log(), name_, *data,
                                       election_.options().moved_to)
                  : WithContext("its resource", data.status());
    return absl::IsDataLoss(status)
               ? absl::FailedPreconditionError(status.message())
               : status;
  }

  absl::Status CheckFence() const override {
    return CheckHasFence(resource_, name_);
  }

  // A participant needs a connection to a coordinator, and a connection to
  // another participant does not help it. So only the links to the coordinators
  // that this participant has worked with count.
  absl::Status CheckNeededLinks(const OpenRole& role,
                                const TransportStatus& network) const override {
    const std::set<std::string> coordinators =
        RoleAccess::KnownTo(OpenRoleOf<Participant>::Get(role));
    TransportStatus needed = network;
    needed.links.clear();
    for (const TransportStatus::Link& link : network.links) {
      if (coordinators.count(link.role) > 0) needed.links.push_back(link);
    }
    return CheckReachesAPeer(needed, name_);
  }

  Resource* resource() const override { return resource_; }

 private:
  const std::string name_;
  const Election& election_;
  Resource* const resource_;
  const RoleOpener<Participant> open_;
};

}  // namespace

std::unique_ptr<RoleKind> NewParticipantKind(std::string name,
                                             const Election* election,
                                             Resource* resource,
                                             RoleOpener<Participant> open) {
  return std::make_unique<ParticipantKind>(std::move(name), election, resource,
                                           std::move(open));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
