// SPDX-License-Identifier: Apache-2.0
//
// HomeLog: records the home of a role, which is the location of its log and of
// its data.
//
// A copy of a log or of the data has the same ids and epochs as its original,
// so only the location tells them apart. A candidate that runs on a copy of the
// log wins the lease in the copied store, and then decides transactions
// alongside the real leader. A candidate that runs on a copy of the data lacks
// the latest commits.
//
// The home is the last record of a second log, NAME.home, which gets copied
// together with the role's log. A record starts with one byte for the format's
// version, which is 1. The three fields of Home follow, each preceded by its
// size as a varint.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_FACADES_ROLES_HOME_H_
#define TRIVET_SRC_FACADES_ROLES_HOME_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/facades/role_format.h"
#include "src/facades/roles/role_log.h"
#include "src/txn/log_writer.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class HomeLog {
 public:
  // Compares `here` with the stored home. Returns kDataLoss if a location
  // differs, unless `moved_to` lists the new location.
  static absl::StatusOr<HomeLog> Check(
      const RoleLog& logs, const std::string& role, const Home& here,
      const std::vector<std::string>& moved_to);

  // Checks a standby's data. Returns the error that Check or Participant::Open
  // would give for `data`. Returns OK if the stored home cannot be read.
  static absl::Status CheckData(const RoleLog& logs, const std::string& role,
                                const Resource::Identity& data,
                                const std::vector<std::string>& moved_to);

  // Stores the locations that were passed to Check as the role's home, and
  // closes the home log. Call it once, after the role has opened its log and
  // data without an error.
  absl::Status Settle(const AppendWait& wait);

 private:
  explicit HomeLog(std::shared_ptr<LogStore> log) : log_(std::move(log)) {}

  std::shared_ptr<LogStore> log_;
  Epoch epoch_ = 0;
  // The record for Settle to append. Empty if the home is unchanged.
  std::string unwritten_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_ROLES_HOME_H_
