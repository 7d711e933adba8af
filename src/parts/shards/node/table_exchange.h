// SPDX-License-Identifier: Apache-2.0
//
// TableExchange: schedules a node's reads and writes of the table, so that at
// most one read and one write are pending. It decides when a request is sent
// and repeated. The ShardMachine interprets the results.
//
// Each read of the table first fetches the head.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_TABLE_EXCHANGE_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_TABLE_EXCHANGE_H_

#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT TableExchange {
 public:
  struct Read {
    // The version of the table that the node had when the read began.
    uint64_t known = 0;
    // The number of the lease that the node held when the read began.
    uint64_t grant = 0;
    MonotonicTime began;
    // The head, as read just before the table.
    VersionedValue head;
  };

  // Starts a read if WantRead has asked for one, or if the last read is `poll`
  // old.
  void AdvanceRead(const StepContext& context, absl::Duration poll,
                   uint64_t grant);
  void OnHead(const StepContext& context, VersionedValue head);
  // Reports the result of the pending read. After a success, the next read
  // waits for at least `pause`.
  const Read& OnRead(const StepContext& context,
                     const absl::StatusOr<VersionedValue>& stored,
                     absl::Duration pause);
  // Records why the node cannot use the result of a successful read.
  void Reject(absl::Status cause) { read_error_ = std::move(cause); }
  void WantRead() { wants_read_ = true; }
  // These methods delay the next read.
  void PauseAfterError(MonotonicTime now);
  void PauseAfterConflict(MonotonicTime now, size_t rivals, uint64_t random);
  void LengthenPause(size_t rivals, uint64_t random);  // For a slow store.

  // Schedules a write of `table`. The compare-and-set expects `table.version`.
  // REQUIRES: no write is pending.
  void Propose(const StepContext& context, ShardTable table);
  void AdvanceWrite(const StepContext& context);
  // Whether a reply of the store belongs to the pending write. `expected` is
  // the version on which the reply's compare-and-set was conditional. That
  // version identifies the write, because a node proposes only one table for
  // each version.
  bool Awaits(uint64_t expected) const;
  // Ends the pending write after its success, and returns the written table.
  ShardTable OnWritten(uint64_t version);
  void OnWriteFailed(MonotonicTime now, const absl::Status& error);
  void RepeatWriteAfterRead() { send_at_ = read_at_ + kStoreRetry; }
  // Abandons the pending write. Call it only once the table's version has
  // changed, because until then the write may still succeed.
  void EndWrite();

  // Whether a write may still take effect.
  bool is_writing() const { return is_writing_; }
  // How long the latest successful read of the head and the table took.
  absl::Duration read_time() const { return read_time_; }
  const absl::Status& read_error() const { return read_error_; }
  const absl::Status& error() const {
    return read_error_.ok() ? write_error_ : read_error_;
  }

 private:
  Read read_;  // The latest read.
  bool is_reading_ = false;
  bool wants_read_ = true;
  MonotonicTime read_at_ = MonotonicTime::InfinitePast();
  // How long after `read_at_` a read that WantRead has asked for may start.
  absl::Duration read_pause_;
  absl::Duration read_time_;
  absl::Status read_error_;

  ShardTable proposal_;
  bool is_writing_ = false;
  MonotonicTime send_at_;
  MonotonicTime sent_at_;
  // The time that the recent conflicting writes took in all.
  absl::Duration lost_time_;
  // The time that the latest conflicting write took.
  absl::Duration write_time_;
  absl::Status write_error_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_TABLE_EXCHANGE_H_
