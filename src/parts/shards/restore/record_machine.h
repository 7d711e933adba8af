// SPDX-License-Identifier: Apache-2.0
//
// RecordMachine: maintains the node's record on its disk, and the node's floor
// in the shared store. Both serve to detect and rebuild a shard table that was
// lost or restored from a backup.
//
//   step          action                    next step
//   kReadCounter  read the DiskCounter,     kReadRecord
//                 which names the disk's
//                 node
//   kReadRecord   read the record           kForget if the record is outdated,
//                                           else kIdle
//   kForget       write an empty record     kIdle
//   kIdle         none                      kReadFloor if the floor is unknown;
//                                           kWriteFloor or kWriteRecord if the
//                                           record must be saved
//   kReadFloor    read the floor            kIdle
//   kWriteFloor   raise the floor           kWriteRecord
//   kWriteRecord  write the record          kIdle
//
// The record is outdated if the node's previous process did not maintain it.
//
// An error of the disk stops the node. An error in reading or writing the floor
// leads to kIdle.

#ifndef TRIVET_SRC_PARTS_SHARDS_RESTORE_RECORD_MACHINE_H_
#define TRIVET_SRC_PARTS_SHARDS_RESTORE_RECORD_MACHINE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT RecordMachine {
 public:
  RecordMachine(const ShardOptions& options, std::string id, uint64_t run);

  // Selects the register for the node's floor. The register's key includes
  // `head.era`, an id that changes whenever the table is rebuilt. If
  // `head.cluster` is 0, the machine stops accessing the shared store.
  void Follow(const ClusterHead& head);
  // Works out whether the record must be saved again. Call it with each new
  // table. If `keeps_leftovers` is true, the record keeps listing the copies
  // that the table no longer lists on this node.
  void Observe(const ShardOptions& options, const ShardTable& table,
               bool keeps_leftovers);

  // Records that the shard's leader has tried to send data in the epoch of
  // `stamp`, which shows that the leader is running (S65). Returns whether that
  // epoch differs from the one recorded before.
  bool NoteSender(const ShardStamp& stamp) {
    return std::exchange(sender_epochs_[stamp.shard], stamp.epoch) !=
           stamp.epoch;
  }
  void Advance(const StepContext& context);
  // An error stops the node.
  absl::Status OnDone(const StepContext& context,
                      const absl::StatusOr<VersionedValue>& result);

  // Whether the saved record is up to date for the shard. Only then may the
  // node open, drop, send or receive the shard (S33).
  bool Covers(ShardId shard) const { return !is_unsaved_[shard]; }

  bool is_loaded() const { return step_ >= Step::kIdle; }
  bool is_idle() const { return step_ == Step::kIdle; }
  // saved() returns the record on the disk. That record is empty if the disk
  // belongs to another node, and owner() then returns an error.
  const NodeRecord& saved() const { return saved_; }
  const absl::Status& owner() const { return owner_; }
  bool has_floor() const { return floor_.has_value(); }
  // Whether a process with this id has saved a table, on this or another disk.
  bool has_served() const { return floor_.has_value() && floor_->clock > 0; }
  bool is_ahead_of_floor() const {
    return floor_.has_value() && floor_->clock < saved_.table.clock;
  }
  // Whether the disk was last used with another copy of the store (S52). The
  // floor shows which process was running when the table had a given clock. If
  // a different process has saved the record, that process must have written
  // its floor to another store.
  bool is_forked() const { return is_forked_; }

  // How long the pending read or write of the disk has been running, or zero.
  absl::Duration DiskSilence(MonotonicTime now) const {
    return IsLocalStep() ? now - calling_since_.value_or(now)
                         : absl::ZeroDuration();
  }
  // Returns the error that keeps the record from being read or saved, or OK.
  absl::Status Health(const ShardOptions& options, MonotonicTime now) const;

 private:
  enum class Step {
    kReadCounter,
    kReadRecord,
    kForget,
    kIdle,
    kReadFloor,
    kWriteFloor,
    kWriteRecord
  };

  bool IsLocalStep() const {
    return step_ != Step::kReadFloor && step_ != Step::kWriteFloor;
  }
  void ChooseStep(const StepContext& context);
  ShardEffects::RegisterCall NextCall() const;
  absl::Status OnLoaded(const VersionedValue& stored);
  void OnFloor(MonotonicTime now, const absl::StatusOr<VersionedValue>& result);

  const std::string table_;
  const std::string id_;
  const uint64_t run_;  // Identifies this process.
  Step step_ = Step::kReadCounter;
  // When the pending read or write began. Empty if none is pending.
  std::optional<MonotonicTime> calling_since_;
  absl::Status owner_;
  bool is_record_outdated_ = false;  // See DiskCounter::table_version.

  NodeRecord saved_;
  uint64_t saved_version_ = 0;
  NodeRecord next_;  // The record that is being written.
  // The copies that the record must list for the latest table.
  NodeRecord::Held wanted_;
  // For each shard, whether the saved record is out of date.
  std::vector<bool> is_unsaved_;
  std::map<ShardId, uint64_t> sender_epochs_;
  bool is_any_unsaved_ = false;

  uint64_t cluster_ = 0;
  uint64_t era_ = 0;
  // Whether Follow has selected another floor register since the pending read
  // or write of the floor began. The result is then ignored.
  bool is_outdated_ = false;
  std::optional<NodeFloor> floor_;
  NodeFloor next_floor_;  // The floor that is being written.
  bool is_forked_ = false;
  uint64_t floor_version_ = 0;
  absl::Status floor_error_;
  MonotonicTime retry_at_ = MonotonicTime::InfinitePast();
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_RESTORE_RECORD_MACHINE_H_
