// SPDX-License-Identifier: Apache-2.0
//
// GuardMachine: decides whether a node may trust the shard table that it has
// read, or whether the table was lost or restored from a backup. See the rules
// S32 to S36 in DESIGN.md.
//
// GuardMachine creates the head, and raises the alarm. It also adds the node's
// id to two lists in the head: the nodes that have stored a disk mark (see
// DiskCounter), and the nodes that have answered the alarm.
//
// The node reads the head before each read of the table. GuardMachine writes
// the head with a compare-and-set on the version that was read last, and then
// asks the node to read the head again.

#ifndef TRIVET_SRC_PARTS_SHARDS_RESTORE_GUARD_MACHINE_H_
#define TRIVET_SRC_PARTS_SHARDS_RESTORE_GUARD_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/backoff.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/restore/clearance.h"
#include "src/parts/shards/restore/floor_machine.h"
#include "src/parts/shards/restore/record_machine.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT GuardMachine {
 public:
  struct Read {
    const VersionedValue& head;
    const ShardTable* table;  // Null if the table is missing or damaged.
    uint64_t version;         // The table's version.
    uint64_t known;           // The version that the node had before the read.
    MonotonicTime began;
  };

  GuardMachine(const ShardOptions& options, const std::string& id,
               uint64_t random);

  // An error from Judge or OnDone stops the node.
  absl::StatusOr<Clearance> Judge(const StepContext& context, const Read& read);
  absl::Status OnDone(const StepContext& context, Register which,
                      const absl::StatusOr<VersionedValue>& result);

  // `has_answered` says whether the node's answer to the present alarm is
  // stored.
  void Advance(const StepContext& context, bool has_answered);

  // Raises the alarm. The caller must then forget its table, as it does for
  // Clearance::kHalt. Returns false, and does nothing, if this node has no
  // local store or does not know its cluster's id.
  bool RaiseAlarm(const std::string& cause);

  bool may_read() const { return !floors_.is_reading() && !is_writing_; }
  // Returns whether the machine wants the node to read the head and the table
  // again, and clears that request. The machine asks for a read after it has
  // read floors or the record, and after each write of the head.
  bool TakeWishToRead() { return std::exchange(wants_read_, false); }

  // Whether the table has passed all checks, including the comparison with the
  // node's record.
  bool is_convinced() const { return is_convinced_; }
  bool is_halted() const { return head_.alarm != 0 || !finding_.empty(); }
  // Whether the node is pausing. A stateless node that finds an outdated table
  // raises no alarm. It pauses for `ttl`, and then joins the table that is in
  // the store.
  bool IsPaused(MonotonicTime now) const { return now < paused_until_; }
  bool may_create_table() const { return cluster_ == 0; }
  // Returns the id of the current alarm if the node may answer it now.
  // Otherwise returns 0.
  uint64_t AlarmToAnswer() const;
  bool has_recovered() const { return head_.era != head_.cluster; }
  // Whether the head says that a process with this node's id has stored a disk
  // mark.
  bool had_counter() const { return head_.marked.count(id_) > 0; }
  // Estimates how many nodes may write the head at the same time. The node uses
  // the estimate to choose its pause after a conflicting write.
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
  bool is_head_fresh_ = false;  // `head_` was read after the latest write.
  bool is_writing_ = false;
  absl::Status write_error_;
  // The node's cluster id. It comes from the node's record if there is one, and
  // otherwise from the first head that the node has read.
  uint64_t cluster_ = 0;
  // The cause of an alarm that this node has yet to write to the head.
  std::string finding_;
  // The alarm for which this process has added its id to `head_.answered`.
  uint64_t listed_for_ = 0;
  uint64_t writing_for_ = 0;

  // When the node last read the table, or last finished reading the floors.
  MonotonicTime watched_at_ = MonotonicTime::InfinitePast();
  // The highest floor that the node has read since the last recovery.
  uint64_t floor_ = 0;
  // Whether the node's own floor has been read, and compared with its record.
  bool has_own_floor_ = false;
  bool is_convinced_ = false;
  bool wants_read_ = false;
  MonotonicTime paused_until_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_RESTORE_GUARD_MACHINE_H_
