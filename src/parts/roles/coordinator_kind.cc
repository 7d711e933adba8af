// SPDX-License-Identifier: Apache-2.0
//
// The RoleKind of a coordinator, whose only state is its log.

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/roles/election.h"
#include "src/parts/roles/log_memory.h"
#include "src/parts/roles/open_role.h"
#include "src/parts/roles/role_format.h"
#include "src/parts/roles/role_kind.h"
#include "src/parts/roles/role_log.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

class CoordinatorKind final : public RoleKind {
 public:
  CoordinatorKind(std::string name, const Election* election,
                  RoleOpener<Coordinator> open)
      : name_(std::move(name)), election_(*election), open_(std::move(open)) {}

  absl::StatusOr<Home> Locate(std::string place_of_log) const override {
    return Home{std::move(place_of_log)};
  }

  absl::StatusOr<std::unique_ptr<OpenRole>> Open(LogStore* log) override {
    std::unique_ptr<LogStore> watched =
        memory_->Watch(log, election_.append_wait());
    is_log_verified_ = !watched->IsShared();
    absl::StatusOr<std::unique_ptr<Coordinator>> role = open_(watched.get());
    if (!role.ok()) return role.status();
    return std::make_unique<OpenRoleOf<Coordinator>>(*std::move(role),
                                                     std::move(watched));
  }

  // After its term, a coordinator checks that the log still has the last record
  // that the coordinator wrote. If the record is missing, the log has been
  // reverted, and this method marks the log as outdated. Only this process can
  // notice the loss, because the next leader does not know where the log should
  // end.
  absl::Status CheckState() override {
    if (is_log_verified_) return absl::OkStatus();
    const RoleLog& role_log = election_.log();
    absl::Status status = memory_->Verify(
        [&](LogStore::Visitor visit) { return role_log.Read(name_, visit); });
    if (absl::IsDataLoss(status)) {
      const absl::StatusOr<OpenedLog> log =
          role_log.Open(name_, /*create=*/false);
      if (!log.ok()) return log.status();
      const auto skip = [](LogIndex, std::string_view) {
        return absl::OkStatus();
      };
      // This claim writes the mark; see LogMemory::Watch.
      status = memory_->Watch(log->store.get(), election_.append_wait())
                   ->Claim(0, skip)
                   .status();
    }
    is_log_verified_ = status.ok();
    return status;
  }

  absl::Status CheckFence() const override { return absl::OkStatus(); }

  absl::Status CheckNeededLinks(
      const OpenRole& /*role*/,
      const TransportStatus& /*network*/) const override {
    return absl::OkStatus();
  }

  Resource* resource() const override { return nullptr; }

 private:
  const std::string name_;
  const Election& election_;
  const RoleOpener<Coordinator> open_;
  const std::shared_ptr<LogMemory> memory_ = std::make_shared<LogMemory>();
  // Whether CheckState has nothing left to check. It becomes false when a term
  // starts on a shared log, which is a log that several processes can open at
  // once. It becomes true when CheckState has verified the log after that term.
  bool is_log_verified_ = true;
};

}  // namespace

std::unique_ptr<RoleKind> NewCoordinatorKind(std::string name,
                                             const Election* election,
                                             RoleOpener<Coordinator> open) {
  return std::make_unique<CoordinatorKind>(std::move(name), election,
                                           std::move(open));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
