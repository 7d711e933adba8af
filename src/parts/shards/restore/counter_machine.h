// SPDX-License-Identifier: Apache-2.0
//
// CounterMachine: compares the mark on a node's disk with the mark in
// TABLE/disk/ID, to prove that the disk is the one that the node used last.
//
// While the node holds its lease, it compares and increments both marks in
// rounds:
//
//   step          action              next step
//   kReadLocal    read the disk       kReadShared
//   kReadShared   read the register   kJudged
//   kJudged       none                kWriteLocal
//   kWriteLocal   write the disk      kWriteShared
//   kWriteShared  write the register  kReadLocal, in the next round
//
// While the node must wait, kJudged instead returns to kReadLocal after the
// time `poll`. The node waits until it has read the shard table. With a disk
// that is behind, it also waits while the table lists copies on this node.
//
// The node stops if its disk fails, or belongs to another node or cluster.
// After an error of the register, or with a new lease, the round starts again.

#ifndef TRIVET_SRC_PARTS_SHARDS_RESTORE_COUNTER_MACHINE_H_
#define TRIVET_SRC_PARTS_SHARDS_RESTORE_COUNTER_MACHINE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/table/node_format.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

absl::Status LocalStoreError(const absl::Status& cause);
absl::Status SilentDiskError(absl::Duration age);
// Fails if `mark` shows that its disk has served another node or table.
absl::Status CheckOwner(const DiskCounter& mark, const std::string& table,
                        const std::string& id);

class TRIVET_EXPORT CounterMachine {
 public:
  CounterMachine(const ShardOptions& options, const std::string& id,
                 uint64_t random);

  // Discards the proof that the disk is current, and starts a new one. Another
  // process may have used this node's id since the previous lease.
  void OnNewLease();
  void OnEntered();
  // Stops comparing the table's version with the version stored in the mark.
  // Call it if an operator has rebuilt the table, because the new table may be
  // in another store, with unrelated versions.
  void OnRecovered() { compares_versions_ = false; }

  // An error from OnDone or Advance stops the node.
  absl::Status OnDone(const StepContext& context,
                      const absl::StatusOr<VersionedValue>& result);
  // `knows_table` says whether the table was read under the present lease.
  // REQUIRES: the node has its lease.
  absl::Status Advance(const StepContext& context, bool knows_table);

  // Whether two rounds were completed under this lease. A crash can leave a
  // disk's mark one ahead of the register, so after only one round another disk
  // of this node could still match the register.
  bool is_proven() const { return rounds_ >= 2; }  // S16
  // Whether this process has ever written its mark to the register.
  bool has_risen() const { return has_risen_; }
  // Returns the time at which the node must stop serving because the store
  // refuses to write its mark. While the mark does not rise, a backup of the
  // disk has the same mark as the disk. The backup would therefore look
  // current, although it lacks the latest writes.
  MonotonicTime ServesUntil(const ShardOptions& options) const {
    return refused_since_ + options.poll;
  }
  bool is_behind() const {
    return disk_ == Disk::kBehind || disk_ == Disk::kReplaced;
  }
  // Whether OnDone has failed because the register's mark is older than the
  // disk's mark, or is missing.
  bool is_ahead() const { return disk_ == Disk::kAhead; }
  std::string AheadText() const;
  bool is_idle() const { return !calling_since_.has_value(); }
  // Whether the data on the disk is as new as its mark says.
  bool has_kept_data() const { return kept_data_; }
  // Whether the node must give up each shard that has a live copy on another
  // node. This is required after an operator has accepted the node's outdated
  // disk.
  bool must_yield() const { return disk_ == Disk::kAccepted; }

  // Says why the disk is behind, for example that it is empty or a backup.
  std::string DescribeDisk() const;

  // How long the pending read or write of the disk has been running, or zero.
  absl::Duration DiskSilence(MonotonicTime now) const {
    return IsLocalStep() ? now - calling_since_.value_or(now)
                         : absl::ZeroDuration();
  }
  // Returns the error that keeps the mark from rising, or OK.
  absl::Status Health(const ShardOptions& options, MonotonicTime now) const;

 private:
  enum class Step {
    kReadLocal,
    kReadShared,
    kJudged,
    kWriteLocal,
    kWriteShared
  };

  // The result of the latest comparison of the two marks.
  enum class Disk {
    kCurrent,
    kBehind,    // The disk is older than the register.
    kReplaced,  // Behind, and the node has since run on another disk.
    // The disk was behind, but the node may use it. The state becomes kCurrent
    // once the node joins the table.
    kAccepted,
    kAhead  // The disk is newer than the register, or has another series.
  };

  bool IsLocalStep() const {
    return step_ == Step::kReadLocal || step_ == Step::kWriteLocal;
  }
  Disk CompareMarks(const StepContext& context) const;
  absl::Status Judge(const StepContext& context);
  absl::Status Conclude(const StepContext& context, bool knows_table);
  absl::Status OtherStoreError() const;

  DiskCounter next_;  // The mark that this round writes.
  // The marks as this round has read them, and their registers' versions.
  DiskCounter local_;
  DiskCounter shared_;
  uint64_t local_version_ = 0;
  uint64_t shared_version_ = 0;
  // The version of the shared register when this process first read it.
  std::optional<uint64_t> first_version_;
  // A random value for DiskCounter::series, the id that tells this mark from
  // those of other clusters. It is used only if the register has no mark yet.
  const uint64_t new_series_;
  // While this flag is false, the disk counts as behind, whatever mark it has.
  // The flag starts as ShardOptions::kept_data, and becomes true once this
  // process has written a new mark to the disk.
  bool kept_data_;

  Step step_ = Step::kReadLocal;
  // When the pending read or write began. Empty if none is pending.
  std::optional<MonotonicTime> calling_since_;
  // Whether the pending read or write began under an earlier lease. Its result
  // is then ignored.
  bool is_outdated_ = false;
  MonotonicTime next_round_ = MonotonicTime::InfinitePast();
  uint64_t rounds_ = 0;  // Rounds completed under this lease.
  Disk disk_ = Disk::kCurrent;
  bool compares_versions_ = true;
  bool has_entered_ = false;  // The node has joined the table under this lease.
  // The register's latest error. Cleared once the mark rises again.
  absl::Status shared_error_;
  MonotonicTime refused_since_ = MonotonicTime::InfiniteFuture();
  bool has_risen_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_RESTORE_COUNTER_MACHINE_H_
