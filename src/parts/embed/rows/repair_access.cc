// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/rows/repair_access.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/host_stores.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/rows/stored_markers.h"
#include "src/txn/audit/markers.h"
#include "src/txn/peer_table.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

class KeyValueData final : public internal::ResourceData {
 public:
  KeyValueData(std::shared_ptr<Core> core, std::string resource,
               std::string participant)
      : core_(std::move(core)),
        resource_(std::move(resource)),
        participant_(std::move(participant)) {}

  const std::string& participant() const override { return participant_; }
  std::string place() const override {
    return "the KeyValueStore of " + internal::Quoted(resource_);
  }

  absl::StatusOr<Resource::Identity> Identify() override {
    return core_->journal().Call(
        [&](Edit& edit) -> absl::StatusOr<Resource::Identity> {
          const TermEntry term =
              edit.Read<TermEntry>(KeyOf(Table::kTerm, edit.IdOf(resource_)))
                  .value_or(TermEntry());
          return Resource::Identity{term.id, term.epoch};
        });
  }

  absl::StatusOr<std::vector<Branch>> ListPrepared() override {
    return core_->journal().Call(
        [&](Edit& edit) -> absl::StatusOr<std::vector<Branch>> {
          std::vector<Branch> list;
          for (const BranchEntry* branch :
               core_->branches().List(edit.IdOf(resource_)))
            list.push_back({branch->id, std::nullopt, branch->work});
          return list;
        });
  }

  absl::Status WithMarkers(
      bool /*may_write*/,
      absl::FunctionRef<absl::Status(internal::ParticipantMarkers&)> use)
      override {
    return core_->journal().Call([&](Edit& edit) {
      StoredMarkers markers(&edit, &core_->branches(), edit.IdOf(resource_));
      return use(markers);
    });
  }

  absl::StatusOr<bool> SendsTo(const std::string& node) override {
    if (node == participant_ || !CheckNodeName("", node).ok()) return false;
    return core_->journal().Call([&](Edit& edit) -> absl::StatusOr<bool> {
      if (!edit.Get(KeyOf(Table::kHost)).has_value()) return false;
      for (const BranchEntry* branch :
           core_->branches().List(edit.IdOf(resource_))) {
        if (internal::AddressOf(branch->id.coordinator) != CoordinatorOf(node))
          continue;
        return absl::FailedPreconditionError(
            "rows are locked until the decision of " + branch->id.ToString() +
            "; run both nodes until it is finished. If its node is lost, call "
            "ResolveTransaction, and run this node once");
      }
      return !edit.Get(KeyOfRetired(node)).has_value();
    });
  }

  absl::Status StopSendingTo(const std::string& node) override {
    return core_->journal().Call([&](Edit& edit) {
      edit.Put(KeyOfRetired(node), "");
      return absl::OkStatus();
    });
  }

 private:
  const std::shared_ptr<Core> core_;
  const std::string resource_;
  const std::string participant_;
};

}  // namespace

internal::RepairAccess MakeRepairAccess(std::shared_ptr<Core> core,
                                        std::string resource,
                                        std::string participant) {
  return std::make_shared<KeyValueData>(std::move(core), std::move(resource),
                                        std::move(participant));
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
