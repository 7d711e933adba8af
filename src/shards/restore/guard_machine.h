// SPDX-License-Identifier: Apache-2.0
//
// GuardMachine: decides whether a node believes the table that it has read, and
// keeps the register TABLE/head. It founds the head, raises the alarm, and
// enters the node among those that have a mark or have answered. DESIGN.md has
// the rules, S32 to S36.
//
// Each read of the table begins with the head. The guard writes the head only
// on the version that it read last, and then asks for another read.

#ifndef TRIVET_SRC_SHARDS_RESTORE_GUARD_MACHINE_H_
#define TRIVET_SRC_SHARDS_RESTORE_GUARD_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/backoff.h"
#include "src/shards/node/shard_effects.h"
#include "src/shards/node/step_context.h"
#include "src/shards/restore/clearance.h"
#include "src/shards/restore/floor_machine.h"
#include "src/shards/restore/record_machine.h"
#include "src/shards/table/cluster_format.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT GuardMachine {
 public:
  struct Read {
    const VersionedValue& head;
    const ShardTable* table;  // Null if it is missing or damaged.
    uint64_t version;         // Of the table.
    uint64_t known;           // The version that the node had before the read.
    MonotonicTime began;
  };

  GuardMachine(const ShardOptions& options, const std::string& id,
               uint64_t random);

  // An error from one of these two stops the node.
  absl::StatusOr<Clearance> Judge(const StepContext& context, const Read& read);
  absl::Status OnDone(const StepContext& context, Register which,
                      const absl::StatusOr<VersionedValue>& result);

  // `has_answered`: the node's answer to the present alarm is stored.
  void Advance(const StepContext& context, bool has_answered);

  // Stops the cluster. Returns false if this node cannot, because it has no
  // disk or knows no cluster. The node must then act as after kHalt.
  bool RaiseAlarm(const std::string& cause);

  // A node that may not read the head keeps no record, like release 0.7.
  // REQUIRES: it knows no cluster.
  void SetHeadless(bool is_headless) { is_headless_ = is_headless; }
  bool is_headless() const { return is_headless_; }
  bool knows_cluster() const {
    return cluster_ != 0 || record_.saved().cluster != 0;
  }

  bool may_read() const { return !floors_.is_reading() && !is_writing_; }
  // Whether it has new facts, or a failed write to repeat. Resets the answer.
  bool TakeWishToRead() { return std::exchange(wants_read_, false); }

  // The store's table has passed all checks, also those against the disk.
  bool is_convinced() const { return is_convinced_; }
  bool is_halted() const { return head_.alarm != 0 || !finding_.empty(); }
  // A stateless node has found that the table went back, and will start anew.
  bool IsPaused(MonotonicTime now) const { return now < paused_until_; }
  bool may_create_table() const { return cluster_ == 0; }
  // The alarm that the node may answer with its disk now, or 0.
  uint64_t AlarmToAnswer() const;
  bool has_recovered() const { return head_.era != head_.cluster; }
  // The head says that a process with this id has had a mark.
  bool had_counter() const { return head_.marked.count(id_) > 0; }
  // About how many nodes write the head at once.
  size_t rivals() const {
    return head_.answered.size() + record_.saved().table.members.size();
  }
  const ClusterHead& head() const { return head_; }

  RecordMachine& record() { return record_; }
  const RecordMachine& record() const { return record_; }

  absl::Status Health(const ShardOptions& options, MonotonicTime now,
                      const absl::Status& answer_error) const;

 private:
  absl::StatusOr<Clearance> JudgeHead(const Read& read);
  std::string FindFault(const StepContext& context, const Read& read) const;
  bool IsSpareFromEarlierEra(const Read& read) const;
  bool AwaitsFloors(const StepContext& context, const Read& read);
  Clearance Forget();
  bool IsListed() const {
    return listed_for_ == head_.alarm && head_.answered.count(id_) > 0;
  }
  std::optional<ClusterHead> NextHead(const StepContext& context,
                                      bool has_answered);
  absl::Status OtherClusterError(const std::string& found) const;

  const std::string table_;
  const std::string id_;
  const bool has_local_;
  SplitMix64 random_;
  RecordMachine record_;  // Idle without ShardOptions::local.
  FloorMachine floors_;

  ClusterHead head_;  // As last read.
  uint64_t head_version_ = 0;
  bool is_head_fresh_ = false;  // It was read after the latest write.
  bool is_writing_ = false;
  bool is_headless_ = false;
  absl::Status write_error_;
  uint64_t cluster_ = 0;     // From the record, or else from the first head.
  std::string finding_;      // The cause of an alarm that is not stored yet.
  uint64_t listed_for_ = 0;  // This process has added its id to that alarm.
  uint64_t writing_for_ = 0;

  // When the node last saw the table, or the floors in its place.
  MonotonicTime watched_at_ = MonotonicTime::InfinitePast();
  uint64_t floor_ = 0;          // The highest that it has read in this era.
  bool has_own_floor_ = false;  // It was compared with the record.
  bool is_convinced_ = false;
  bool wants_read_ = false;
  MonotonicTime paused_until_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_RESTORE_GUARD_MACHINE_H_
