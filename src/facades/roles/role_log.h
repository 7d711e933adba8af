// SPDX-License-Identifier: Apache-2.0
//
// RoleLog: where an elected role keeps its log. trivet::elected implements it
// for URLs, and HostRoleLog for ElectedOptions::open_log.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_FACADES_ROLES_ROLE_LOG_H_
#define TRIVET_SRC_FACADES_ROLES_ROLE_LOG_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/backends/locks.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct OpenedLog {
  std::shared_ptr<LogStore> store;
  // Where it is, or "" if that is unknown. A copy has another place.
  std::function<absl::StatusOr<std::string>()> place;
  // PlacedLog::Probe, for a log on a bundled server.
  std::function<void(LogStore::AppendDone)> probe = nullptr;
};

// `name` is that of the role, or of its home log.
class RoleLog {
 public:
  virtual ~RoleLog() = default;

  // kNotFound: the log is missing, and `create` is not set.
  virtual absl::StatusOr<OpenedLog> Open(const std::string& name,
                                         bool create) const = 0;

  // Does not disturb the log's writer. kUnimplemented: that is impossible.
  virtual absl::Status Read(const std::string& name,
                            LogStore::Visitor visit) const = 0;

  // A writer does not notice by itself that its files have been deleted.
  virtual absl::Status CheckFilesRemain(const std::string& name) const = 0;

  // As LogStore::IsShared. It may be false until Open has succeeded.
  virtual bool is_shared() const = 0;

  // Whether an error of Open means that another process has the log open.
  bool IsInUse(const absl::Status& error) const {
    return !is_shared() && absl::IsFailedPrecondition(error);
  }
};

// What ElectedOptions::store provides.
struct RoleStore {
  std::unique_ptr<RoleLog> log;  // Null with ElectedOptions::open_log.
  // Null if the store has no leases.
  std::function<absl::StatusOr<std::unique_ptr<Locks>>(const LocksOptions&)>
      open_locks;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_ROLES_ROLE_LOG_H_
