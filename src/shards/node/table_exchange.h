// SPDX-License-Identifier: Apache-2.0
//
// TableExchange: a node's pending read and write of the table, at most one of
// each. It decides when each is sent and repeated, and not what it means.

#ifndef TRIVET_SRC_SHARDS_NODE_TABLE_EXCHANGE_H_
#define TRIVET_SRC_SHARDS_NODE_TABLE_EXCHANGE_H_

#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/shards/node/step_context.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT TableExchange {
 public:
  struct Read {
    uint64_t known = 0;  // The version that the node had when the read began.
    uint64_t grant = 0;  // The lease that it had.
    MonotonicTime began;
    VersionedValue head;  // Each read of the table begins with the head.
  };

  // Starts a read if one is wanted, or if the last is `poll` old.
  void AdvanceRead(const StepContext& context, absl::Duration poll,
                   uint64_t grant);
  void OnHead(const StepContext& context, VersionedValue head);
  // If the read has succeeded, the next begins no sooner than after `pause`.
  const Read& OnRead(const StepContext& context,
                     const absl::StatusOr<VersionedValue>& stored,
                     absl::Duration pause);
  // The read has succeeded, but the node cannot use its result.
  void Reject(absl::Status cause) { read_error_ = std::move(cause); }
  void WantRead() { wants_read_ = true; }
  // These two delay the next read.
  void PauseAfterError(MonotonicTime now);
  void PauseAfterConflict(MonotonicTime now, size_t rivals, uint64_t random);

  // The version of `table` is the expected one. REQUIRES: no write is pending.
  void Propose(const StepContext& context, ShardTable table);
  void AdvanceWrite(const StepContext& context);
  // Whether a reply is for the pending write. A node proposes one table for
  // each version.
  bool Awaits(uint64_t expected) const;
  // Ends the write, and returns its table.
  ShardTable OnWritten(uint64_t version);
  void OnWriteFailed(MonotonicTime now, const absl::Status& error);
  void RepeatWriteAfterRead() { send_at_ = read_at_ + kStoreRetry; }
  // Call it once the version has changed, so that the write can no longer
  // succeed.
  void EndWrite();

  // A write may still take effect.
  bool is_writing() const { return is_writing_; }
  const absl::Status& read_error() const { return read_error_; }
  const absl::Status& error() const {
    return read_error_.ok() ? write_error_ : read_error_;
  }

 private:
  Read read_;  // The latest.
  bool is_reading_ = false;
  bool wants_read_ = true;
  MonotonicTime read_at_ = MonotonicTime::InfinitePast();
  absl::Duration read_pause_;  // From `read_at_` to a read that is wanted.
  absl::Status read_error_;

  ShardTable proposal_;
  bool is_writing_ = false;
  MonotonicTime send_at_;
  absl::Status write_error_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_TABLE_EXCHANGE_H_
