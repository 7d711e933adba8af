// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/restore/record_machine.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/shard_mark_key.h"
#include "src/parts/shards/assumptions.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/restore/counter_machine.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// Returns the entry that NodeRecord::held must have for the shard, once the
// node `me` has opened, received or dropped its copy as `row` requires. The
// entry is the epoch in which the copy was last opened, 0 if it was never
// opened, or empty if there is no copy. `held` is the present entry.
std::optional<uint64_t> HeldAfter(const ShardOptions& options,
                                  const ShardTable& table, const ShardRow& row,
                                  MemberIndex me,
                                  std::optional<uint64_t> held) {
  if (row.Has(me)) return row.is_offered() ? held : row.epoch;
  if (row.to == me)
    return ReusesLeftovers(options, table) ? held.value_or(0) : 0;
  return table.NeedsLeftovers(row) ? held : std::nullopt;
}

// Whether the record was saved while the node used another copy of the store.
//
// The floor lists each process with the clock of the first table that the
// process saved. So the list shows which process was running when the table had
// the record's clock. If the node has only ever used this store, the record
// names that process, even if the disk is a backup. If one process replaced
// another at exactly that clock, the record may name either process.
bool IsOfOtherHistory(const NodeRecord& record, const NodeFloor& floor) {
  if (!record.HoldsAny()) return false;
  for (auto run = floor.runs.rbegin(); run != floor.runs.rend(); ++run) {
    if (run->id == record.run) return false;
    if (run->first_clock < record.table.clock) return true;
  }
  return false;
}

}  // namespace

RecordMachine::RecordMachine(const ShardOptions& options, std::string id,
                             uint64_t run)
    : table_(options.table),
      id_(std::move(id)),
      run_(run),
      is_unsaved_(options.shards, true) {}

void RecordMachine::Follow(const ClusterHead& head) {
  if (head.cluster == cluster_ && head.era == era_) return;
  cluster_ = head.cluster;
  era_ = head.era;
  floor_.reset();
  is_forked_ = false;
  floor_error_ = absl::OkStatus();
  is_outdated_ = !IsLocalStep();
}

void RecordMachine::Observe(const ShardOptions& options,
                            const ShardTable& table, bool keeps_leftovers) {
  const MemberIndex me = table.Find(id_);
  is_unsaved_.assign(table.rows.size(), true);
  is_any_unsaved_ = false;
  if (me == kNoMember) return;
  wanted_.resize(table.rows.size());
  for (ShardId shard = 0; shard < table.rows.size(); ++shard) {
    const ShardRow& row = table.rows[shard];
    const std::optional<uint64_t> held = saved_.HeldEpoch(shard);
    wanted_[shard] = HeldAfter(options, table, row, me, held);
    if (keeps_leftovers && !wanted_[shard].has_value()) wanted_[shard] = held;
    if (wanted_[shard] == 0U && held > 0U && !table.begin_anew &&
        sender_epochs_[shard] != row.epoch)
      wanted_[shard] = held;  // S65
    // A change of the row requires a save only if this node has a copy of the
    // shard. The exception is the last step of a move, in which the old leader
    // has stopped the shard's writes and offers the lead to this node. The node
    // can take the lead without a new record, and a save would prolong the
    // pause of the writes.
    const bool matters =
        held.has_value() && (row.to != me || !row.is_offered());
    is_unsaved_[shard] =
        saved_.table.rows.size() != table.rows.size() ||
        wanted_[shard] != held ||
        (matters && saved_.table.rows[shard].age() != row.age());
    is_any_unsaved_ = is_any_unsaved_ || is_unsaved_[shard];
  }
}

void RecordMachine::Advance(const StepContext& context) {
  if (calling_since_.has_value()) return;
  if (is_idle()) ChooseStep(context);
  if (is_idle()) return;
  calling_since_ = context.now;
  context.effects->registers.push_back(NextCall());
}

void RecordMachine::ChooseStep(const StepContext& context) {
  if (cluster_ == 0 || !context.IsDue(retry_at_)) return;
  if (!floor_.has_value()) {
    step_ = Step::kReadFloor;
  } else if (is_any_unsaved_ && context.me != kNoMember &&
             !is_ahead_of_floor()) {
    next_ = {cluster_, context.table, wanted_, run_};
    next_floor_ = {std::max(floor_->clock, next_.table.clock), floor_->runs};
    std::vector<NodeFloor::Run>& runs = next_floor_.runs;
    const bool is_new_run = runs.empty() || runs.back().id != run_;
    if (is_new_run) runs.push_back({run_, next_.table.clock});
    if (runs.size() > kFloorRunsMax) runs.erase(runs.begin());
    step_ = is_new_run || floor_->clock < next_.table.clock
                ? Step::kWriteFloor  // S33
                : Step::kWriteRecord;
  }
}

ShardEffects::RegisterCall RecordMachine::NextCall() const {
  ShardEffects::RegisterCall call = {Register::kRecord, kLocalRecordKey};
  call.is_local = IsLocalStep();
  if (step_ == Step::kReadCounter) call.key = kLocalMarkKey;
  if (!call.is_local) call.key = FloorKey(table_, era_, id_);
  if (step_ == Step::kWriteFloor)
    call.write = {floor_version_, EncodeFloor(next_floor_)};
  if (step_ == Step::kForget || step_ == Step::kWriteRecord)
    call.write = {saved_version_, EncodeRecord(next_)};
  return call;
}

absl::Status RecordMachine::OnDone(
    const StepContext& context, const absl::StatusOr<VersionedValue>& result) {
  calling_since_.reset();
  if (!IsLocalStep()) {
    OnFloor(context.now, result);
    return absl::OkStatus();
  }
  if (!result.ok()) return LocalStoreError(result.status());
  if (!is_loaded() && step_ != Step::kForget) return OnLoaded(*result);
  saved_ = std::exchange(next_, {});
  saved_version_ = result->version;
  step_ = Step::kIdle;
  return absl::OkStatus();
}

absl::Status RecordMachine::OnLoaded(const VersionedValue& stored) {
  if (step_ == Step::kReadCounter) {
    const absl::StatusOr<DiskCounter> mark = DecodeDiskCounter(stored);
    if (!mark.ok()) return OfRegister(kLocalMarkKey, mark.status());
    owner_ = CheckOwner(*mark, table_, id_);
    is_record_outdated_ = mark->table_version != 0;
    step_ = owner_.ok() ? Step::kReadRecord : Step::kIdle;
    return absl::OkStatus();
  }
  absl::StatusOr<NodeRecord> record = DecodeRecord(stored);
  if (!record.ok()) return OfRegister(kLocalRecordKey, record.status());
  saved_version_ = stored.version;
  if (is_record_outdated_ && record->has_table()) {
    next_ = {record->cluster};
    step_ = Step::kForget;
  } else {
    saved_ = *std::move(record);
    step_ = Step::kIdle;
  }
  return absl::OkStatus();
}

void RecordMachine::OnFloor(MonotonicTime now,
                            const absl::StatusOr<VersionedValue>& result) {
  const bool was_writing =
      std::exchange(step_, Step::kIdle) == Step::kWriteFloor;
  if (std::exchange(is_outdated_, false)) return;
  absl::StatusOr<NodeFloor> floor = next_floor_;
  if (!result.ok()) floor = result.status();
  if (result.ok() && !was_writing) floor = DecodeFloor(*result);
  if (result.ok() && absl::IsDataLoss(floor.status()))
    floor = NodeFloor();  // Treat a damaged floor as a missing one.
  floor_error_ = absl::IsAborted(floor.status())
                     ? absl::OkStatus()
                     : OfRegister(FloorKey(table_, era_, id_), floor.status());
  if (!floor.ok()) {
    floor_.reset();
    if (!floor_error_.ok()) retry_at_ = now + kStoreRetry;
    return;
  }
  is_forked_ = saved_.run != run_ && IsOfOtherHistory(saved_, *floor);
  floor_ = *std::move(floor);
  floor_version_ = result->version;
  if (was_writing) step_ = Step::kWriteRecord;
}

absl::Status RecordMachine::Health(const ShardOptions& options,
                                   MonotonicTime now) const {
  const absl::Duration age = DiskSilence(now);
  return age > options.ttl ? SilentDiskError(age) : floor_error_;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
