// SPDX-License-Identifier: Apache-2.0
//
// RestoreChecks: decides whether the store or this node's disk has gone back in
// time. It runs the other state machines of this folder, and combines their
// results into a Clearance. If a method returns an error instead of a
// Clearance, the node stops permanently.

#ifndef TRIVET_SRC_SHARDS_RESTORE_RESTORE_CHECKS_H_
#define TRIVET_SRC_SHARDS_RESTORE_RESTORE_CHECKS_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/shards/node/shard_effects.h"
#include "src/shards/node/step_context.h"
#include "src/shards/restore/answer_machine.h"
#include "src/shards/restore/clearance.h"
#include "src/shards/restore/counter_machine.h"
#include "src/shards/restore/guard_machine.h"
#include "src/shards/restore/record_machine.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT RestoreChecks {
 public:
  // `process` is the first session of this process. `run` and `series` are
  // random.
  RestoreChecks(const ShardOptions& options, const std::string& id,
                uint64_t process, uint64_t run, uint64_t series);

  // Takes the result of reading the head, and returns the head with which to
  // judge the next table. An error fails only this read, and does not stop the
  // node.
  absl::StatusOr<VersionedValue> OnHead(
      const ShardOptions& options, const absl::StatusOr<VersionedValue>& head);
  // If JudgeTable or OnDone returns kHalt, the node must forget its table.
  // `grant` identifies the lease under which the read began.
  absl::StatusOr<Clearance> JudgeTable(const StepContext& context,
                                       const GuardMachine::Read& read,
                                       uint64_t grant);
  absl::StatusOr<Clearance> OnDone(
      const StepContext& context, Register which,
      const absl::StatusOr<VersionedValue>& result);
  // The node may write its session to the table only if this returns kServe.
  Clearance JudgeDisk() const;

  // Call it if another process may have changed this node's registers, for
  // example after a lost lease.
  void StartOver();
  void OnEntered() { counter_.OnEntered(); }
  // Call it with each new table, and when StepContext::keeps_leftovers changes.
  void Observe(const StepContext& context);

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

  // Null if the node keeps no record.
  const RecordMachine* record() const {
    return has_local_ && !guard_.is_headless() ? &guard_.record() : nullptr;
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
  uint64_t loss_ = 0;  // The table's LossDigest.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_RESTORE_RESTORE_CHECKS_H_
