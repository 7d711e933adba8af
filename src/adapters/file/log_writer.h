// SPDX-License-Identifier: Apache-2.0
//
// FileLogWriter: the file log's fencing and batching, without the thread that
// FileLogStore adds.
//
//   Take, Take, ...   rejects each append or adds it to the batch
//   Finish            writes the batch, syncs and marks it if any append is
//                     forced, and finalizes the results
//
// The first error stops the log until it is claimed again.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_FILE_LOG_WRITER_H_
#define TRIVET_SRC_ADAPTERS_FILE_LOG_WRITER_H_

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/file/log_files.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT FileLogWriter {
 public:
  FileLogWriter(std::unique_ptr<LogFiles> files, size_t record_size_max)
      : record_size_max_(record_size_max), files_(std::move(files)) {}

  // Like LogStore::Claim, but the caller visits the records.
  absl::StatusOr<LogFiles::Retained> Claim(Epoch wanted);

  struct Batch {
    std::vector<absl::StatusOr<LogIndex>> results;  // In the order of Take.
    bool any_accepted = false;
    bool forced = false;  // Whether the batch needs a sync.
    absl::Status written;
  };
  void Take(Epoch epoch, const std::vector<std::string>& records,
            Durability durability, Batch* batch);

  // Writes without syncing. Optional before Finish: it lets a simulation pass
  // time between the write and the sync.
  void Flush(Batch* batch);
  void Finish(Batch* batch);

  // As LogStore::Trim.
  void Trim(Epoch epoch, LogIndex first_needed);

  Epoch epoch() const { return epoch_; }  // 0 before the first Claim.
  size_t record_size_max() const { return record_size_max_; }
  FileLogStats stats() const;

 private:
  absl::StatusOr<LogIndex> Add(Epoch epoch,
                               const std::vector<std::string>& records);

  const size_t record_size_max_;
  const std::unique_ptr<LogFiles> files_;
  Epoch epoch_ = 0;       // The epoch that may append.
  absl::Status stopped_;  // Why nothing may be appended until the next claim.
  FileLogStats counts_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_FILE_LOG_WRITER_H_
