// SPDX-License-Identifier: Apache-2.0
//
// The stored state of simulated logs, which outlives their writers.

#ifndef TRIVET_SRC_TESTING_SIMULATOR_LOG_FILE_H_
#define TRIVET_SRC_TESTING_SIMULATOR_LOG_FILE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Process;

// The records of one log, and the epoch that may write it.
struct SharedFile {
  Epoch epoch = 0;
  LogIndex first = 1;
  std::deque<std::string> records;
  uint64_t claims = 0;  // Ordinals for Dice.
  uint64_t appends = 0;
  uint64_t trims = 0;

  LogIndex last() const { return first + records.size() - 1; }

  void Add(std::vector<std::string> more) {
    for (std::string& record : more) records.push_back(std::move(record));
  }
  void CutAfter(LogIndex index) {
    while (last() > index) records.pop_back();
  }
  void CutBefore(LogIndex index) {
    while (!records.empty() && first < index) {
      records.pop_front();
      ++first;
    }
  }
  absl::Status Visit(LogStore::Visitor visit) const {
    for (size_t i = 0; i < records.size(); ++i) {
      absl::Status status = visit(first + i, records[i]);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }
};

// A file on a disk with a page cache.
//
//   first ........ synced ........ acked ........ last
//   <------------------->                survives a power loss
//   <----------------------------------> survives a crash
//
// In either case an arbitrary prefix of the rest survives too.
struct LocalFile : SharedFile {
  LogIndex synced = 0;
  LogIndex acked = 0;       // Reported to the process.
  uint64_t generation = 0;  // Incremented by a crash, to cancel pending I/O.
};

// Returns whether a Trim by `process` may cut `file`, and traces it if so.
// False if the process is dead or fenced, or on a trim_ignored fault. `hash` is
// the log's location for Dice.
bool AcceptTrim(Process* process, std::string_view log, uint64_t hash,
                Epoch epoch, LogIndex first_needed, SharedFile* file);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_SIMULATOR_LOG_FILE_H_
