// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/restore/restore_checks.h"

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/restore/clearance.h"
#include "src/parts/shards/restore/guard_machine.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

RestoreChecks::RestoreChecks(const ShardOptions& options, const std::string& id,
                             uint64_t process, uint64_t run, uint64_t series)
    : has_local_(options.local != nullptr),
      guard_(options, id, run),
      answer_(AnswerKey(options.table, id), process),
      counter_(options, id, series) {}

absl::StatusOr<Clearance> RestoreChecks::JudgeTable(
    const StepContext& context, const GuardMachine::Read& read,
    uint64_t grant) {
  absl::StatusOr<Clearance> clearance = guard_.Judge(context, read);
  if (!clearance.ok() || *clearance != Clearance::kServe) return clearance;
  if (guard_.has_recovered()) counter_.OnRecovered();
  if (guard_.is_convinced()) table_grant_ = grant;
  return clearance;
}

Clearance RestoreChecks::JudgeDisk() const {
  if (counter_.is_behind()) return Clearance::kHalt;
  return !has_local_ || counter_.is_proven() ? Clearance::kServe
                                             : Clearance::kWait;
}

absl::StatusOr<Clearance> RestoreChecks::OnDone(
    const StepContext& context, Register which,
    const absl::StatusOr<VersionedValue>& result) {
  if (which == Register::kCounter) return OnCounterDone(context, result);
  if (which == Register::kAnswer) {
    answer_.OnDone(context, result);
  } else if (absl::Status status = guard_.OnDone(context, which, result);
             !status.ok()) {
    return status;
  }
  return Clearance::kWait;
}

absl::StatusOr<Clearance> RestoreChecks::OnCounterDone(
    const StepContext& context, const absl::StatusOr<VersionedValue>& result) {
  absl::Status status = counter_.OnDone(context, result);
  // A disk whose mark is ahead of the stored mark suggests that the store has
  // gone back in time. But raise the alarm only if the disk is known to belong
  // to this cluster. Otherwise a node that was given the wrong store's URL
  // could stop another cluster.
  const bool is_of_cluster =
      guard_.record().saved().cluster != 0 || counter_.has_risen();
  if (counter_.is_ahead() && is_of_cluster &&  // S35
      guard_.RaiseAlarm(counter_.AheadText())) {
    counter_.OnNewLease();
    return Clearance::kHalt;
  }
  if (!status.ok()) return status;
  return Clearance::kWait;
}

void RestoreChecks::StartOver() {
  counter_.OnNewLease();
  answer_.Forget();
}

void RestoreChecks::Observe(const StepContext& context) {
  loss_ = context.table.LossDigest();
  if (has_local_)
    guard_.record().Observe(context.options, context.table,
                            context.keeps_leftovers);
}

absl::Status RestoreChecks::AdvanceCounter(const StepContext& context,
                                           bool has_table, uint64_t grant) {
  if (!has_local_ || !guard_.is_convinced()) return absl::OkStatus();
  return counter_.Advance(context, has_table && table_grant_ == grant);
}

void RestoreChecks::Advance(const StepContext& context, bool has_table,
                            bool has_lease) {
  const uint64_t alarm = counter_.is_idle() ? guard_.AlarmToAnswer() : 0;
  const NodeRecord& record = guard_.record().saved();
  const bool is_member = context.me != kNoMember;
  if (has_lease && alarm != 0) {
    answer_.Advance(context, {alarm}, record, counter_.has_kept_data());
  } else if (has_lease && has_table && (is_member || counter_.is_behind())) {
    // Without an alarm, a node publishes its state for operators only if it has
    // joined the table, or its disk is outdated. A node that was given the
    // wrong store's URL therefore publishes nothing in another cluster's store.
    answer_.Advance(context, {0, is_member ? loss_ : 0, counter_.is_behind()},
                    record, counter_.has_kept_data());
  }
  guard_.Advance(context, alarm != 0 && answer_.HasAnswered(alarm));
}

absl::Status RestoreChecks::AlarmHealth(const ShardOptions& options,
                                        MonotonicTime now) const {
  return guard_.is_halted() ? guard_.Health(options, now, answer_.error())
                            : absl::OkStatus();
}

absl::Status RestoreChecks::DiskHealth(const ShardOptions& options,
                                       MonotonicTime now) const {
  absl::Status status = counter_.Health(options, now);
  if (!guard_.is_halted())
    status.Update(guard_.Health(options, now, absl::OkStatus()));
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
