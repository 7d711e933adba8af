// SPDX-License-Identifier: Apache-2.0
//
// HomeLog: records the *home* of an elected role. The home is the location of
// the role's log and, for a participant, of its data.
//
// The home lets a process notice that it was started on a copy, such as a
// restored backup. A copy has the same contents as its original, so only the
// location tells them apart. A process that ran on a copy of the log would win
// the election in the copied store, and would decide transactions alongside the
// real leader. A process that ran on a copy of the data would lack the latest
// commits.
//
// The home is the last record of a second log, the home log. Its name is the
// role's name followed by ".home". It gets copied together with the role's log.
// A record starts with one byte for the format's version, which is 1. The three
// fields of Home follow, each preceded by its size as a varint.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_ROLES_HOME_H_
#define TRIVET_SRC_PARTS_ROLES_HOME_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/roles/role_format.h"
#include "src/parts/roles/role_log.h"
#include "src/txn/log_writer.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class HomeLog {
 public:
  // Compares `here`, the locations that this process uses, with the stored
  // home. Returns kDataLoss if a location differs, unless `moved_to` lists the
  // new location.
  static absl::StatusOr<HomeLog> Check(
      const RoleLog& logs, const std::string& role, const Home& here,
      const std::vector<std::string>& moved_to);

  // Checks the data of a participant that is not elected, and only reads the
  // home log. Returns the error that Check or Participant::Open would give for
  // `data` after an election. Returns OK if the stored home cannot be read.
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

#endif  // TRIVET_SRC_PARTS_ROLES_HOME_H_
