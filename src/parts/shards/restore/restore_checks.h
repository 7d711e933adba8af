// SPDX-License-Identifier: Apache-2.0
//
// RestoreChecks: decides whether the store or this node's disk has gone back in
// time, for example to a backup. It runs the other state machines of this
// folder, and combines their results into a Clearance. If a method returns an
// error instead of a Clearance, the node stops permanently.
//
// A `grant` is a number that identifies one lease of the node.

#ifndef TRIVET_SRC_PARTS_SHARDS_RESTORE_RESTORE_CHECKS_H_
#define TRIVET_SRC_PARTS_SHARDS_RESTORE_RESTORE_CHECKS_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/restore/answer_machine.h"
#include "src/parts/shards/restore/clearance.h"
#include "src/parts/shards/restore/counter_machine.h"
#include "src/parts/shards/restore/guard_machine.h"
#include "src/parts/shards/restore/record_machine.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT RestoreChecks {
 public:
  // `process` identifies this process to the operator's commands; it is the
  // process's first ShardMember::session. `run` and `series` are random
  // numbers, from which the ids in the node's record and mark are taken.
  RestoreChecks(const ShardOptions& options, const std::string& id,
                uint64_t process, uint64_t run, uint64_t series);

  // If JudgeTable or OnDone returns kHalt, the node must forget its table.
  // `grant` identifies the lease under which the node began to read the table.
  absl::StatusOr<Clearance> JudgeTable(const StepContext& context,
                                       const GuardMachine::Read& read,
                                       uint64_t grant);
  absl::StatusOr<Clearance> OnDone(
      const StepContext& context, Register which,
      const absl::StatusOr<VersionedValue>& result);
  // Says whether the node's disk is current. The node may join the table only
  // if the result is kServe.
  Clearance JudgeDisk() const;

  // Restarts the check of the disk, and publishes the node's state for
  // operators again. Call it if another process may have changed this node's
  // registers, for example after a lost lease.
  void StartOver();
  void OnEntered() { counter_.OnEntered(); }
  // Call it with each new table, and when StepContext::keeps_leftovers changes.
  void Observe(const StepContext& context);
  void OnSender(const StepContext& context, const ShardStamp& stamp) {
    if (guard_.record().NoteSender(stamp)) Observe(context);
  }

  // REQUIRES: the node has the lease `grant`.
  absl::Status AdvanceCounter(const StepContext& context, bool has_table,
                              uint64_t grant);
  void Advance(const StepContext& context, bool has_table, bool has_lease);
  bool TakeWishToRead() { return guard_.TakeWishToRead(); }

  // AlarmHealth says why the cluster has stopped. DiskHealth says why this node
  // cannot raise its mark or save its record.
  absl::Status AlarmHealth(const ShardOptions& options,
                           MonotonicTime now) const;
  absl::Status DiskHealth(const ShardOptions& options, MonotonicTime now) const;

  absl::Duration DiskSilence(MonotonicTime now) const {
    return std::max(counter_.DiskSilence(now),
                    guard_.record().DiskSilence(now));
  }

  // Returns the machine that saves the node's record, or null if the node keeps
  // no record.
  const RecordMachine* record() const {
    return has_local_ ? &guard_.record() : nullptr;
  }
  const GuardMachine& guard() const { return guard_; }
  const CounterMachine& counter() const { return counter_; }

 private:
  absl::StatusOr<Clearance> OnCounterDone(
      const StepContext& context, const absl::StatusOr<VersionedValue>& result);

  const bool has_local_;
  GuardMachine guard_;
  AnswerMachine answer_;
  CounterMachine counter_;  // Idle without ShardOptions::local.
  // The lease under which the table last passed all checks.
  uint64_t table_grant_ = 0;
  // ShardTable::LossDigest of the latest table: a hash of the shards that have
  // no live copy.
  uint64_t loss_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_RESTORE_RESTORE_CHECKS_H_
