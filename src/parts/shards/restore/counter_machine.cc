// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/restore/counter_machine.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/internal/shard_mark_key.h"
#include "src/internal/status.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/restore/record_machine.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

absl::Status ForkedDiskError(const std::string& id) {
  return absl::FailedPreconditionError(absl::StrCat(
      "the disk of ", Quoted(id),
      " was last used with another copy of this store, as in a rehearsal or "
      "before a restore; check the store's URL. If you need no data from this "
      "disk, empty its folder"));
}

}  // namespace

absl::Status LocalStoreError(const absl::Status& cause) {
  // Even a full disk stops the node, because a store is not required to work
  // again after a failed write.
  if (absl::IsResourceExhausted(cause)) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the local store has no room: ", cause.message(),
                     "; no data is lost. Make room, and start the node again "
                     "with this disk"));
  }
  return absl::DataLossError(absl::StrCat(
      "the local store failed: ", cause.ToString(),
      "; remove that cause or replace the disk, and start the node again"));
}

absl::Status SilentDiskError(absl::Duration age) {
  return absl::UnavailableError(
      absl::StrCat("the local store has not answered for ", AgeText(age),
                   "; check the disk"));
}

absl::Status CheckOwner(const DiskCounter& mark, const std::string& table,
                        const std::string& id) {
  if (mark.count <= 1 || (mark.table == table && mark.id == id))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the disk belongs to node ", Quoted(mark.id), " of table ",
                   Quoted(mark.table), ", not to ", Quoted(id), " of ",
                   Quoted(table), "; check the id, the table and the volume"));
}

CounterMachine::CounterMachine(const ShardOptions& options,
                               const std::string& id, uint64_t random)
    : next_{options.table, id},
      new_series_(random | 1U),
      kept_data_(options.kept_data) {}

void CounterMachine::OnNewLease() {
  rounds_ = 0;
  has_entered_ = false;
  if (is_ahead()) disk_ = Disk::kCurrent;
  is_outdated_ = calling_since_.has_value();
  step_ = Step::kReadLocal;
  next_round_ = MonotonicTime::InfinitePast();
}

void CounterMachine::OnEntered() {
  if (std::exchange(has_entered_, true) || !must_yield()) return;
  disk_ = Disk::kCurrent;
  // Start a round at once, which clears `must_yield` in both marks.
  next_round_ = MonotonicTime::InfinitePast();
}

absl::Status CounterMachine::Advance(const StepContext& context,
                                     bool knows_table) {
  if (calling_since_.has_value()) return absl::OkStatus();
  if (step_ == Step::kJudged) {
    absl::Status status = Conclude(context, knows_table);
    if (!status.ok() || step_ == Step::kJudged) return status;
  }
  if (step_ == Step::kReadLocal) {
    if (!context.IsDue(next_round_)) return absl::OkStatus();
    next_round_ = context.now + context.options.poll;
  }
  calling_since_ = context.now;
  ShardEffects::RegisterCall& call = context.effects->registers.emplace_back();
  call.which = Register::kCounter;
  call.is_local = IsLocalStep();
  call.key =
      call.is_local ? kLocalMarkKey : DiskCounterKey(next_.table, next_.id);
  if (step_ >= Step::kWriteLocal) {
    call.write = {call.is_local ? local_version_ : shared_version_,
                  EncodeDiskCounter(next_)};
  }
  return absl::OkStatus();
}

absl::Status CounterMachine::OnDone(
    const StepContext& context, const absl::StatusOr<VersionedValue>& result) {
  calling_since_.reset();
  if (std::exchange(is_outdated_, false)) return absl::OkStatus();
  const bool is_local = IsLocalStep();
  if (!result.ok() && is_local) return LocalStoreError(result.status());
  if (!result.ok()) {
    if (!absl::IsAborted(result.status())) {
      shared_error_ = result.status();
      // While the mark cannot rise, a backup of the disk would look current. So
      // the node stops serving soon after the time `refused_since_` (see
      // ServesUntil). For a permanent error of the write, that time is now. Any
      // other error may be a brief outage of the store, so the node allows two
      // more `ttl`s.
      const bool is_refusal =
          step_ == Step::kWriteShared && IsPermanent(result.status());
      refused_since_ = std::min(
          refused_since_,
          is_refusal ? context.now : context.now + 2 * context.options.ttl);
    }
    step_ = Step::kReadLocal;
    next_round_ = context.now + kStoreRetry;
  } else if (step_ == Step::kWriteLocal) {
    kept_data_ = true;
    step_ = Step::kWriteShared;
  } else if (step_ == Step::kWriteShared) {
    shared_error_ = absl::OkStatus();
    refused_since_ = MonotonicTime::InfiniteFuture();
    if (is_behind()) disk_ = Disk::kCurrent;
    has_risen_ = true;
    ++rounds_;
    step_ = Step::kReadLocal;
    if (!is_proven()) next_round_ = context.now;
  } else {
    absl::StatusOr<DiskCounter> mark = DecodeDiskCounter(*result);
    if (!mark.ok()) {
      return OfRegister(
          is_local ? kLocalMarkKey : DiskCounterKey(next_.table, next_.id),
          mark.status());
    }
    (is_local ? local_ : shared_) = *std::move(mark);
    (is_local ? local_version_ : shared_version_) = result->version;
    step_ = is_local ? Step::kReadShared : Step::kJudged;
    if (!is_local) return Judge(context);
  }
  return absl::OkStatus();
}

CounterMachine::Disk CounterMachine::CompareMarks(
    const StepContext& context) const {
  // Detect that another disk has replaced this disk. While rebuilding a lost
  // table, an operator can declare a node's disk lost. The operator's command
  // can then write a mark with a new series and the count 2 into the register.
  // Only a running node raises that count. So a different series with a count
  // above 2 shows that the node has since run on another disk.
  //
  // The last three conditions rule out other causes of a different series. The
  // store must know that the node has served, this disk must have belonged to a
  // cluster, and this process must not have written the register itself.
  if (local_.series != shared_.series && shared_.count > 2 &&
      context.record != nullptr && context.record->has_served() &&
      context.record->saved().cluster != 0 && !has_risen_)
    return Disk::kReplaced;
  // Being ahead by one is normal, because the node can crash between its write
  // to the disk and its write to the register.
  if (local_.series != shared_.series || local_.count > shared_.count + 1)
    return Disk::kAhead;  // S17
  // A disk without a mark is normal at the node's first start. But other keys
  // in the store may show that the node has run before. The disk is then
  // behind, even if the mark in the register was lost too.
  const bool has_lost_both =  // S53
      local_.count == 0 && context.record != nullptr &&
      (context.record->has_served() || context.had_counter);
  if (!kept_data_ || local_.count < shared_.count || has_lost_both)
    return Disk::kBehind;
  return local_.must_yield && !has_entered_ ? Disk::kAccepted : Disk::kCurrent;
}

absl::Status CounterMachine::Judge(const StepContext& context) {
  // A node increments its mark twice before it serves. So a disk with a count
  // of at most 1 has never served, and can be treated as empty.
  if (local_.series != shared_.series && local_.count <= 1)
    local_ = {next_.table, next_.id, shared_.series};
  const Disk disk = CompareMarks(context);
  if (disk == Disk::kAhead) {
    absl::Status foreign = CheckOwner(local_, next_.table, next_.id);
    if (!foreign.ok()) return foreign;
    disk_ = disk;
    return OtherStoreError();
  }
  if (context.record != nullptr && context.record->is_forked())  // S52
    return ForkedDiskError(next_.id);
  disk_ = disk;
  if (is_behind() && is_proven()) {
    return absl::DataLossError(
        "the disk was replaced while the node ran, or another process has its "
        "id; start the node again");
  }
  // Normally the next successful write of the register clears `shared_error_`.
  // A node whose disk is behind may never make that write, so clear the error
  // here.
  if (is_behind()) shared_error_ = absl::OkStatus();
  // An operator accepts a disk by setting `is_accepted` in the register. Ignore
  // that flag if it was stored before this process first read the register,
  // because it may have been meant for another disk.
  if (!first_version_.has_value()) first_version_ = shared_version_;
  const bool is_accepted =
      shared_.is_accepted && shared_version_ != first_version_;
  if (is_behind() && (is_accepted || context.options.begin_anew))
    disk_ = Disk::kAccepted;
  return absl::OkStatus();
}

// Begins to raise the mark if the node may use this disk. Otherwise the machine
// reads both marks again after `poll`, to see whether an operator has accepted
// the disk.
absl::Status CounterMachine::Conclude(const StepContext& context,
                                      bool knows_table) {
  const ShardTable& table = context.table;
  const uint64_t seen = std::max(local_.table_version, shared_.table_version);
  if (knows_table && compares_versions_ && table.version < seen)
    return TableWentBackError(WentBackText("version", seen, table.version));
  // A node whose disk is behind must wait while the table lists copies on the
  // node. Otherwise the disk's outdated data would count as those copies.
  //
  // If another disk has replaced this disk, the node waits even without listed
  // copies, and so deletes no data. The data may still be current, because the
  // operator may have replaced the disk only in a rehearsal, on a copy of the
  // store.
  const bool waits =
      disk_ == Disk::kReplaced || table.Listings(next_.id) > 0;  // S15
  if (!knows_table || (is_behind() && waits)) {
    if (context.IsDue(next_round_)) step_ = Step::kReadLocal;
    return absl::OkStatus();
  }
  next_.series = shared_.series != 0 ? shared_.series : new_series_;
  next_.count = shared_.count + 1;
  next_.must_yield = must_yield();
  step_ = Step::kWriteLocal;  // S16
  return absl::OkStatus();
}

std::string CounterMachine::AheadText() const {
  return absl::StrCat(
      "the store went back: the mark of ", Quoted(next_.id), " is ",
      local_.count, " on its disk, but ",
      local_.series == shared_.series ? absl::StrCat(shared_.count) : "missing",
      " in the store");
}

absl::Status CounterMachine::OtherStoreError() const {
  if (local_.series != shared_.series) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the disk of ", Quoted(next_.id),
        " belongs to a cluster in another store; check the store's URL, and "
        "whether the store was restored from a backup. If the node has no "
        "shards that you need, start it with an empty disk"));
  }
  return absl::DataLossError(
      AheadText() +
      "; restore the store's latest state, and start the node again");
}

std::string CounterMachine::DescribeDisk() const {
  if (local_.count == 0) return "it has no mark";
  if (disk_ == Disk::kReplaced)
    return "a backup from before a recovery, which it keeps until you empty it";
  if (!kept_data_) return "kept_data is cleared";
  return absl::StrCat("a backup with mark ", local_.count, " of ",
                      shared_.count);
}

absl::Status CounterMachine::Health(const ShardOptions& options,
                                    MonotonicTime now) const {
  if (DiskSilence(now) > options.ttl) return SilentDiskError(DiskSilence(now));
  if (now < ServesUntil(options)) return shared_error_;
  return WithContext(
      "it has stopped serving, because the store refuses its mark",
      shared_error_);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
