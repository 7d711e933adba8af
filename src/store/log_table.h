// SPDX-License-Identifier: Apache-2.0
//
// LogTable: the storage of a log in a database. A log consists of a head (see
// LogHead) and of batches of records. The key of a batch is the index of its
// first record.
//
//   batch  "TVL1" | u64 first index | (varint size, record)... | u32 CRC-32C
//
// Numbers are little-endian, and the checksum covers all bytes before it.

#ifndef TRIVET_SRC_STORE_LOG_TABLE_H_
#define TRIVET_SRC_STORE_LOG_TABLE_H_

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The size limit in bytes for a single record, and for the records of a batch
// together. It is below the 1.5 MiB that etcd accepts in a request by default.
inline constexpr size_t kLogBatchSizeMax = size_t{1280} << 10;
inline constexpr int kLogBatchesPerRead = 16;
inline constexpr size_t kLogNameSizeMax = 512;

struct LogHead {
  // Parses three decimal numbers. Returns kDataLoss if they do not form a valid
  // head.
  static absl::StatusOr<LogHead> Parse(const std::string& epoch,
                                       const std::string& first,
                                       const std::string& next);

  Epoch epoch = 0;
  LogIndex first = 1;  // The retained records are [first, next).
  LogIndex next = 1;
};

// Each method is one blocking, linearizable and durable operation. A write
// returns false if its condition does not hold, and is never retried.
// Thread-compatible.
class LogTable {
 public:
  virtual ~LogTable() = default;

  virtual std::string name() const = 0;  // For error messages.

  // Stores LogHead(), if there is no head.
  virtual absl::StatusOr<bool> Create() = 0;

  // Sets the epoch to `to`, if it is `from`.
  virtual absl::StatusOr<bool> SwapEpoch(Epoch from, Epoch to) = 0;

  // Stores the head `to`, deletes the batches before to.first, and stores
  // `batch`, unless it is empty, at from.next. The condition is that the stored
  // head has the same `epoch` and `next` as `from`.
  virtual absl::StatusOr<bool> Write(const LogHead& from, const LogHead& to,
                                     const std::string& batch) = 0;

  // Returns kNotFound if the log does not exist.
  virtual absl::StatusOr<LogHead> ReadHead() = 0;

  // Returns up to kLogBatchesPerRead batches at or after `from`, in order.
  virtual absl::StatusOr<std::vector<std::string>> ReadBatches(
      LogIndex from) = 0;

  // Returns a string that identifies the log's location. A copy of the log in
  // another database or cluster returns a different string.
  virtual absl::StatusOr<std::string> Place() = 0;

  // Adds the log's name to an error.
  absl::Status Named(const absl::Status& status) const;

 protected:
  static absl::Status NoSuchLog(const std::string& where) {
    return absl::NotFoundError(
        "it does not exist in " + where +
        "; check the name and the server, or create it for the first start");
  }
};

// Encodes as many of `records` as fit in a batch, and removes them from the
// span.
std::string TakeLogBatch(LogIndex first,
                         absl::Span<const std::string>* records);

// A consistent copy of a log.
struct LogSnapshot {
  // Reads the whole log without changing it. Returns kDataLoss if a batch is
  // damaged or missing.
  static absl::StatusOr<LogSnapshot> Read(LogTable* table);

  absl::Status Visit(LogStore::Visitor visit) const;

  LogHead head;
  std::deque<LogIndex> batch_starts;
  std::vector<std::string> records;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_LOG_TABLE_H_
