// SPDX-License-Identifier: Apache-2.0
//
// OwnData: a Resource as a repair sees it through its public methods alone.
//
// Such a resource lists its branches only after Fence. Fencing it with the
// wrong log's epoch would make the right log look like an old backup. So a
// resource that does not match its log is not fenced, and its branches are not
// listed.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_REPAIR_OWN_DATA_H_
#define TRIVET_SRC_TXN_REPAIR_OWN_DATA_H_

#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/repair/own_log.h"
#include "src/txn/repair/resource_data.h"
#include "trivet/config.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

class OwnData final : public ResourceData {
 public:
  // Does not own its arguments. `log` is the log of `role`, and must be open.
  OwnData(const StoppedRole* role, const RepairOptions* options, OwnLog* log)
      : role_(*role), options_(*options), log_(*log) {}

  // Fences the resource and lists its branches, unless a loss prevents that.
  absl::Status Open();

  // Whether committing `id` needs RestoreCommit, because the resource has the
  // branch prepared but the log no longer supplies its work.
  bool NeedsRestoreCommit(const TxnId& id);
  absl::Status RestoreCommit(const TxnId& id, const std::string& work);

  const std::string& participant() const override { return role_.name; }
  std::string place() const override {
    return identity_.place.empty() ? "its resource" : identity_.place;
  }
  std::string unread() const override;
  absl::StatusOr<Resource::Identity> Identify() override { return identity_; }
  absl::StatusOr<std::vector<Branch>> ListPrepared() override;
  absl::Status WithMarkers(
      bool /*may_write*/,
      absl::FunctionRef<absl::Status(ParticipantMarkers&)> /*use*/) override {
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> ReviewOtherLoss(bool accept) override;

 private:
  absl::Status PassLostEpochs();
  TxnKey KeyOf(const TxnId& id) {
    return {log_.peers().Intern(id.coordinator), id.number};
  }

  const StoppedRole& role_;
  const RepairOptions& options_;
  OwnLog& log_;
  // Its id is empty if the resource does not implement Identify.
  Resource::Identity identity_;
  RoleIdentity self_;
  // The result of fencing the resource. After a successful Open, an error here
  // indicates a loss.
  absl::Status fenced_;
  bool is_listed_ = false;
  std::set<TxnId> prepared_;
};

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_REPAIR_OWN_DATA_H_
