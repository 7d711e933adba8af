// SPDX-License-Identifier: Apache-2.0
//
// RoleLog: the interface through which an elected role opens and reads its log.
// The library trivet::elected implements it for URLs, and OwnRoleLog
// implements it for ElectedOptions::open_log.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_ROLE_LOG_H_
#define TRIVET_SRC_PARTS_ROLES_ROLE_LOG_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct OpenedLog {
  std::shared_ptr<LogStore> store;
  // Returns the log's location, or "" if that is unknown. A copy of the log has
  // another location.
  std::function<absl::StatusOr<std::string>()> place;
  // Checks that no other process has taken over the log as its writer, and
  // passes an error to the callback if one has; see PlacedLog::Probe. This
  // function is null unless the log is in PostgreSQL or etcd.
  std::function<void(LogStore::AppendDone)> probe = nullptr;
};

// In each method, `name` is the name of a log. A role's main log has the role's
// name. Its second log, NAME.home, records the role's location; see home.h.
class RoleLog {
 public:
  virtual ~RoleLog() = default;

  // Opens the log. Fails with kNotFound if the log is missing and `create` is
  // not set.
  virtual absl::StatusOr<OpenedLog> Open(const std::string& name,
                                         bool create) const = 0;

  // Reads the log without disturbing its writer. Fails with kUnimplemented if
  // this kind of log can be read only by its writer.
  virtual absl::Status Read(const std::string& name,
                            LogStore::Visitor visit) const = 0;

  // Fails if the log's files have been deleted, which the log's writer would
  // not notice by itself.
  virtual absl::Status CheckFilesRemain(const std::string& name) const = 0;

  // Whether several processes can have the log open at once, as with a log on a
  // server; see LogStore::IsShared. Even for such a log, the result may be
  // false until Open has succeeded.
  virtual bool is_shared() const = 0;

  // Whether an error of Open means that another process has the log open.
  bool IsInUse(const absl::Status& error) const {
    return !is_shared() && absl::IsFailedPrecondition(error);
  }
};

// The log and the locks of the store that ElectedOptions::store names.
struct RoleStore {
  std::unique_ptr<RoleLog> log;  // Null if ElectedOptions::open_log is set.
  // Opens the Locks through which the role's lease is taken. This function is
  // null if the store has no leases.
  std::function<absl::StatusOr<std::unique_ptr<Locks>>(const LocksOptions&)>
      open_locks;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_ROLE_LOG_H_
