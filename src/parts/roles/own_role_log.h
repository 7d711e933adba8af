// SPDX-License-Identifier: Apache-2.0
//
// OwnRoleLog: the RoleLog that opens a role's log by calling the user's
// function ElectedOptions::open_log.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_OWN_ROLE_LOG_H_
#define TRIVET_SRC_PARTS_ROLES_OWN_ROLE_LOG_H_

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/status.h"
#include "src/parts/roles/role_log.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/roles/elected.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class OwnRoleLog final : public RoleLog {
 public:
  explicit OwnRoleLog(ElectedOptions::OpenLog open) : open_(std::move(open)) {}

  absl::StatusOr<OpenedLog> Open(const std::string& name,
                                 bool create) const override {
    absl::StatusOr<std::shared_ptr<LogStore>> log = open_(name, create);
    if (!log.ok()) return WithContext("ElectedOptions.open_log", log.status());
    if (*log == nullptr)
      return absl::InvalidArgumentError(
          "ElectedOptions.open_log has returned null; return a log or an "
          "error");
    if ((*log)->IsShared()) is_shared_ = true;
    return OpenedLog{*std::move(log), [] { return std::string(); }};
  }

  absl::Status Read(const std::string& /*name*/,
                    LogStore::Visitor /*visit*/) const override {
    return absl::UnimplementedError("a LogStore is read only by claiming it");
  }
  absl::Status CheckFilesRemain(const std::string& /*name*/) const override {
    return absl::OkStatus();
  }
  bool is_shared() const override { return is_shared_; }

 private:
  const ElectedOptions::OpenLog open_;
  mutable std::atomic<bool> is_shared_{false};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_OWN_ROLE_LOG_H_
