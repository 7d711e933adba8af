// SPDX-License-Identifier: Apache-2.0
//
// LogMemory: remembers the last durable record that this process has seen in a
// coordinator's log. If the log later lacks that record, the log has been
// reverted to an earlier state, for example from a backup. Such a log is called
// *outdated*, and may lack commits.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_LOG_MEMORY_H_
#define TRIVET_SRC_PARTS_ROLES_LOG_MEMORY_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "src/txn/log_writer.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LogMemory : public std::enable_shared_from_this<LogMemory> {
 public:
  // Returns a wrapper of `log` that updates the remembered record. If `log`
  // lacks that record, the wrapper's Claim fails with kDataLoss. Before it
  // fails, Claim appends a record that marks the log as outdated, so that other
  // processes refuse the log too (rule CO-28 in src/txn/DESIGN.md). `log` must
  // outlive the wrapper.
  std::unique_ptr<LogStore> Watch(LogStore* log, AppendWait wait);

  // Reads the log through `read`, without claiming the log. Returns kDataLoss
  // if the log lacks the remembered record. Returns OK if `read` fails with
  // kUnimplemented.
  absl::Status Verify(
      const std::function<absl::Status(LogStore::Visitor)>& read) const;

 private:
  class Search;
  class WatchedLog;

  struct Record {
    Epoch epoch = 0;
    LogIndex index = 0;  // 0 if no record is remembered.
    std::string bytes;
  };

  Record last() const;
  void Remember(Record record);

  mutable Mutex mu_;
  Record last_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_LOG_MEMORY_H_
