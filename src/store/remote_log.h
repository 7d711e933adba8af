// SPDX-License-Identifier: Apache-2.0
//
// A LogStore over a LogTable, shared by PostgreSQL and etcd.
//
// Claim swaps the epoch and then reads the log. Every write is conditional on
// the epoch, so Claim sees every record that the previous writer will ever
// write. One thread writes the queued appends together. A trim has no request
// of its own, and takes effect with the next write.

#ifndef TRIVET_SRC_STORE_REMOTE_LOG_H_
#define TRIVET_SRC_STORE_REMOTE_LOG_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/store/log_table.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PlacedLog : public LogStore {
 public:
  virtual absl::StatusOr<std::string> Place() = 0;  // See LogTable.

  // Makes an empty append, which fails if another writer has claimed the log.
  // REQUIRES: Claim has succeeded.
  virtual void Probe(AppendDone done) = 0;
};

// The result of opening a table. If it is an error, the functions below return
// that error.
using OpenedLogTable = absl::StatusOr<std::unique_ptr<LogTable>>;

// Opens the log. With `create`, creates the log first, and fails if it already
// exists. Unlike CreateRemoteLog and OpenRemoteLog, this function leaves the
// mark of Permanent (see src/internal/status.h) on its errors.
absl::StatusOr<std::unique_ptr<PlacedLog>> OpenPlacedLog(OpenedLogTable table,
                                                         bool create);

absl::StatusOr<std::unique_ptr<LogStore>> CreateRemoteLog(OpenedLogTable table);
absl::StatusOr<std::unique_ptr<LogStore>> OpenRemoteLog(OpenedLogTable table);
absl::Status ReadRemoteLog(const OpenedLogTable& table,
                           LogStore::Visitor visit);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_REMOTE_LOG_H_
