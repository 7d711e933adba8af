// SPDX-License-Identifier: Apache-2.0
//
// RoleLog: where ElectedOptions::store keeps the log of one role.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_FACADES_ELECTED_ROLE_LOG_H_
#define TRIVET_SRC_FACADES_ELECTED_ROLE_LOG_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/facades/urls/stores.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct OpenedLog {
  std::unique_ptr<LogStore> store;
  // Where it is. A copy has another place.
  std::function<absl::StatusOr<std::string>()> place;
  // PlacedLog::Probe. Null for files, which no other process can claim.
  std::function<void(LogStore::AppendDone)> probe = nullptr;
};

class RoleLog {
 public:
  // kInvalidArgument: `store` is malformed, or cannot keep a log.
  static absl::StatusOr<RoleLog> At(const std::string& store, std::string name);

  // Creates a missing log if `create`, and otherwise reports it.
  absl::Status SetUp(bool create) const;

  absl::StatusOr<OpenedLog> Open() const { return Open(name_, false); }

  // These do not disturb the log's writer.
  absl::Status Read(LogStore::Visitor visit) const {
    return Read(name_, visit);
  }
  absl::Status ReadHomeLog(LogStore::Visitor visit) const;

  // Creates it if it is missing. See home.h.
  absl::StatusOr<std::unique_ptr<LogStore>> OpenHomeLog() const;

  // A writer does not notice by itself that its files have been deleted.
  absl::Status CheckFilesRemain() const;

  // Whether an error of Open means that another process has the log open.
  bool IsInUse(const absl::Status& error) const {
    return !is_shared() && absl::IsFailedPrecondition(error);
  }

  bool is_shared() const { return folder_.empty(); }
  bool has_leases() const { return row_->has_leases(); }

 private:
  RoleLog(const Store* row, StoreUrl url, std::string name)
      : row_(row),
        url_(std::move(url)),
        folder_(row->log_folder ? row->log_folder(url_) : ""),
        name_(std::move(name)) {}

  absl::StatusOr<OpenedLog> Open(const std::string& name, bool create) const;
  absl::Status Read(const std::string& name, LogStore::Visitor visit) const;

  const Store* row_;
  StoreUrl url_;
  std::string folder_;  // Of a log in files.
  std::string name_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_ELECTED_ROLE_LOG_H_
