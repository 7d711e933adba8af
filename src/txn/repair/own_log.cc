// SPDX-License-Identifier: Apache-2.0

#include "src/txn/repair/own_log.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/shown.h"
#include "src/internal/status.h"
#include "src/txn/coordinator/log_id.h"
#include "src/txn/log_writer.h"
#include "src/txn/participant/logged_branches.h"
#include "src/txn/participant/resource_claim.h"
#include "src/txn/repair/stored_log.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/repair.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

namespace {

// Wraps the host's log so that each append completes, or times out, before
// Append returns. A repair thus cannot hang on a log that never calls back.
class AwaitedLog final : public LogStore {
 public:
  AwaitedLog(const StoppedRole* role, const RepairOptions* options)
      : role_(*role), options_(*options) {}

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override {
    return role_.log->Claim(wanted, visit);
  }

  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    std::move(done)(Await<absl::StatusOr<LogIndex>>(
        options_, "LogStore::Append of " + Brief(role_.name),
        [&](auto appended) {
          role_.log->Append(epoch, std::move(records), durability,
                            std::move(appended));
        }));
  }

  void Trim(Epoch /*epoch*/, LogIndex /*first_needed*/) override {}

 private:
  const StoppedRole& role_;
  const RepairOptions& options_;
};

// Describes the other role to which `record` belongs. Returns "" if the record
// may belong to `role`.
std::string DescribeOtherOwner(const TxnRecord& record,
                               const StoppedRole& role) {
  if (const auto* owner = std::get_if<LogOwner>(&record)) {
    if (owner->participant != role.name)
      return "participant " + Brief(owner->participant);
  } else if (const auto* identity = std::get_if<LogIdentity>(&record)) {
    if (role.resource != nullptr) return "a coordinator, which has no resource";
    if (NamesAnotherOwner(identity->id, role.name))
      return "a coordinator with another name";
  }
  return "";
}

}  // namespace

OwnLog::OwnLog(const StoppedRole* role, const RepairOptions* options)
    : StoredLog(role->name),
      role_(*role),
      store_(std::make_unique<AwaitedLog>(role, options)) {}

absl::Status OwnLog::Open() {
  const absl::Status claimed = Claim(store_.get(), role_.epoch);
  for (const LoggedRecord& logged : records_) {
    const std::string other = DescribeOtherOwner(logged.record, role_);
    if (other.empty()) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the log that was passed for ", Brief(name()), " belongs to ", other,
        "; pass the arguments of the role's Open"));
  }
  return WithContext("claiming the log of " + Brief(name()), claimed);
}

LogOwner OwnLog::owner() const {
  const LogOwner* const last = LoggedBranches(records_).owner.record;
  return last == nullptr ? LogOwner() : *last;
}

absl::Status OwnLog::FenceResource(RoleIdentity* self) {
  auto claim = ResourceClaim::Begin(role_.resource, name());
  if (!claim.ok()) return claim.status();
  ClaimedLog claimed;
  claimed.epoch = epoch_;
  claimed.records = records_;
  const auto record = [this](const ResourceClaim::Step& step) {
    if (!step.ok()) return step.status();
    std::vector<TxnRecord> added;
    if (const std::optional<LogOwner>& next = *step) added.emplace_back(*next);
    return Amend(0, [&] { return added; });
  };
  const absl::Status checked = record(claim->Check(claimed));
  return checked.ok() ? record(claim->Fence(claimed, peers(), self)) : checked;
}

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet
