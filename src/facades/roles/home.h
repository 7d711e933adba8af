// SPDX-License-Identifier: Apache-2.0
//
// Home: the places where a role's log and its data belong.
//
// A copy has the ids and epochs of its original, so only its place tells it
// apart. A candidate on a copy of the log wins the copy's lease and decides
// beside the real leader. One on a copy of the data lacks the latest commits.
//
// The home is the last record of a second log, NAME.home, which is copied along
// with the first. A record has the version 1 as a byte, and then the three
// fields below, each after its size as a varint.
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
  // kDataLoss: `here` is not the stored home, and `moved_to` does not list the
  // place that differs.
  static absl::StatusOr<HomeLog> Check(
      const RoleLog& logs, const std::string& role, const Home& here,
      const std::vector<std::string>& moved_to);

  // For a standby: returns the error that Check or Participant::Open would give
  // for `data`. OK if the home cannot be read.
  static absl::Status CheckData(const RoleLog& logs, const std::string& role,
                                const Resource::Identity& data,
                                const std::vector<std::string>& moved_to);

  // Makes `here` the home, and closes the log. Call it once, when the role has
  // accepted its log and data.
  absl::Status Settle(const AppendWait& wait);

 private:
  explicit HomeLog(std::shared_ptr<LogStore> log) : log_(std::move(log)) {}

  std::shared_ptr<LogStore> log_;
  Epoch epoch_ = 0;
  std::string unwritten_;  // The record of `here`, unless it is the last one.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_ROLES_HOME_H_
