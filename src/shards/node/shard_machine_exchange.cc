// SPDX-License-Identifier: Apache-2.0
//
// The methods of ShardMachine that read and write the table.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/shards/assumptions.h"
#include "src/shards/node/shard_effects.h"
#include "src/shards/node/shard_machine.h"
#include "src/shards/node/step_context.h"
#include "src/shards/planner/keeper.h"
#include "src/shards/restore/guard_machine.h"
#include "src/shards/table/cluster_format.h"
#include "src/shards/table/node_format.h"
#include "src/shards/table/shard_table.h"
#include "src/shards/table/table_format.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

std::string LayoutText(size_t shards, bool begin_anew) {
  return absl::StrCat("shards=", shards, " begin_anew=", begin_anew);
}

// Adds the live nodes that have to react to a change of the table.
void AddAffected(const ShardTable& before, const ShardTable& after,
                 std::set<std::string>* ids) {
  for (size_t shard = 0; shard < after.rows.size(); ++shard) {
    const ShardRow& old = before.rows[shard];
    const ShardRow& row = after.rows[shard];
    if (old.epoch == row.epoch && old.is_moving() == row.is_moving() &&
        before.LiveCopies(old) == after.LiveCopies(row))
      continue;
    for (const MemberIndex copy : row.copies) {
      if (after.IsLive(copy)) ids->insert(after.members[copy].id);
    }
    if (after.IsLive(row.to)) ids->insert(after.members[row.to].id);
    if (before.IsLive(old.instead)) ids->insert(before.members[old.instead].id);
  }
}

}  // namespace

void ShardMachine::OnHeadRead(const absl::StatusOr<VersionedValue>& head) {
  // Rights that were granted for an earlier release do not cover the head.
  const bool is_denied = absl::IsPermissionDenied(head.status());
  if (is_denied && options_.local != nullptr && !guard_.record().is_loaded()) {
    return On(ReadDone{head.status()});
  }
  if (!head.ok() && (!is_denied || guard_.knows_cluster()))
    return On(ReadDone{OfRegister(HeadKey(options_.table), head.status())});
  guard_.SetHeadless(is_denied);
  counter_.SetSavesVersions(is_denied);
  head_ = head.value_or(VersionedValue());
  effects_->read = true;
}

void ShardMachine::On(const ReadDone& event) {
  const uint64_t known = std::min(
      table_.version, std::exchange(reading_, std::nullopt).value_or(0));
  read_at_ = now_;
  read_error_ = event.stored.status();
  if (!event.stored.ok()) {
    wants_read_ = true;
    read_pause_ = kStoreRetry;
    return;
  }
  const uint64_t version = event.stored->version;
  // False hints must not keep the store busy, nor must those of a large
  // cluster.
  read_pause_ = version > known ? absl::ZeroDuration() : absl::Milliseconds(5);
  if (IsMember() && !any_move_ && !write_.has_value())
    read_pause_ += absl::Milliseconds(table_.members.size());
  if (version != 0 && version >= known && version <= table_.version) {
    Believes({head_, &table_, table_.version, known, reading_since_});
    return;
  }
  absl::StatusOr<ShardTable> table = DecodeShardTable(*event.stored);
  // A read that began before the node created the table finds none.
  if (version == 0 && known == 0 && table_.version != 0) return;
  if (absl::IsUnimplemented(table.status())) {
    stopped_ = table.status();
    return;
  }
  if (!Believes({head_, table.ok() ? &*table : nullptr, version, known,
                 reading_since_}))
    return;
  if (table.ok()) return Adopt(*std::move(table));
  if (version != 0) {
    stopped_ = table.status();
  } else if (!guard_.may_create_table()) {
    read_error_ = MissingTableError();
  } else if (!options_.create_table) {
    read_error_ = table.status();
  } else if (!has_table_) {
    Adopt(NewShardTable(options_));
  }
}

bool ShardMachine::Believes(const GuardMachine::Read& read) {
  using Verdict = GuardMachine::Verdict;
  const absl::StatusOr<Verdict> verdict = guard_.Judge(Context(), read);
  stopped_ = verdict.status();
  if (!verdict.ok()) return false;
  if (*verdict == Verdict::kForget) ForgetTable();
  if (*verdict != Verdict::kBelieve) return false;
  if (guard_.has_recovered()) counter_.OnRecovered();
  if (guard_.is_convinced()) table_grant_ = reading_grant_;
  return true;
}

// The rows stay, so that the copies can close.
void ShardMachine::ForgetTable() {
  keeper_ = ShardKeeper(/*is_after_recovery=*/true);
  if (!std::exchange(has_table_, false)) return;
  table_.version = self_.session = 0;
  has_entered_ = may_report_ = any_move_ = awaits_peer_ = false;
  write_.reset();
  write_error_ = absl::OkStatus();
  counter_.OnNewLease();
  answer_.Forget();
}

// A node proposes one table for each version, so `expected` identifies it.
void ShardMachine::On(const WriteDone& event) {
  if (!write_.has_value()) return;
  if (event.expected != write_->table.version) return;  // S5
  if (event.version.ok()) {
    ShardTable table = std::move(write_->table);
    table.SetStored(*event.version);
    AddAffected(table_, table, &effects_->tell);
    effects_->tell.erase(self_.id);
    return Adopt(std::move(table));
  }
  wants_read_ = true;
  MonotonicTime& send_at = write_->send_at;
  send_at = now_ + kStoreRetry;  // S4
  if (!absl::IsAborted(event.version.status())) {
    write_error_ = event.version.status();
  } else if (!IsMember() || !own_move_) {  // A paused shard must not wait.
    ReadAfterConflict(table_.members.size());
    send_at = read_at_ + kStoreRetry;
  }
}

// Without the pause, the conflicts grow with the square of the rivals.
void ShardMachine::ReadAfterConflict(size_t rivals) {
  constexpr size_t kMillisecondsForEach = 8;
  read_at_ = now_ + absl::Milliseconds(random_.Next() %
                                       (kMillisecondsForEach * rivals + 1));
  read_pause_ = absl::ZeroDuration();
}

absl::Status ShardMachine::CheckLayout(const ShardTable& table) const {
  const std::string has = LayoutText(table.rows.size(), table.begin_anew);
  const std::string wanted = LayoutText(options_.shards, options_.begin_anew);
  if (has != wanted) {
    return absl::FailedPreconditionError(
        absl::StrCat("it has ", has, ", but the options say ", wanted,
                     "; these cannot change, so use the table's"));
  }
  if (table.replicas >= options_.min_copies &&
      table.replicas <= options_.replicas)
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "it has replicas=", table.replicas, ", but the options say min_copies=",
      options_.min_copies, " replicas=", options_.replicas,
      "; start the node with a range that includes the table's number. `trivet "
      "shards set-copies` changes that number"));
}

void ShardMachine::Adopt(ShardTable table) {
  may_report_ = true;
  if (absl::Status layout = CheckLayout(table); !layout.ok()) {
    // With its lease, the node can still write the cause into its status.
    (HasLease() ? stopped_ : read_error_) = std::move(layout);
    return status_.Hurry();
  }
  const bool was_member = IsMember();
  table_ = std::move(table);
  // The wait for a recovery must not count against the time to enter.
  if (!has_table_ && guard_.has_recovered()) waiting_since_ = now_;
  has_table_ = true;
  loss_ = table_.LossDigest();
  write_.reset();
  write_error_ = absl::OkStatus();
  me_ = table_.Find(self_.id);
  if (was_member && !table_.IsLive(me_))
    false_deaths_.Add(now_, leases_.grants);
  if (table_.IsLive(me_)) {
    const bool is_ours =
        table_.members[me_].session - first_session_ < sessions_;
    if (has_entered_ && !is_ours) {
      stopped_ =
          absl::AbortedError("another process has joined as " +
                             Quoted(self_.id) + "; give each node its own id");
    }
    has_entered_ = has_entered_ || is_ours;
    if (table_.members[me_].session == self_.session) counter_.OnEntered();
  }
  any_move_ = own_move_ = awaits_peer_ = false;
  for (const ShardRow& row : table_.rows) {
    if (!table_.IsLive(row.to)) continue;
    any_move_ = true;
    own_move_ = own_move_ || me_ == row.leader() || me_ == row.to;
    if (me_ == (row.is_offered() ? row.leader() : row.to)) awaits_peer_ = true;
  }
  keeper_.Observe(options_, now_, table_);
  keeper_.ObserveEvictions(options_, now_,
                           leases_.is_keeper ? &table_ : nullptr);
  late_.Observe(now_, table_);
  zones_.Observe(table_);
  failing_.Observe(table_);
  ObserveForRecord();
}

// Starts the read and the write that are due.
void ShardMachine::Exchange(const StepContext& context) {
  if (write_.has_value() && context.IsDue(write_->send_at)) {
    write_->send_at = MonotonicTime::InfiniteFuture();
    effects_->write = {write_->table.version, EncodeShardTable(write_->table)};
  }
  absl::Duration pause = options_.poll;
  if (awaits_peer_ || (any_move_ && leases_.is_keeper))
    pause = std::min(pause, kFastPoll);
  if (guard_.is_halted()) pause = std::min(pause, kHaltedPollMax);
  wants_read_ = guard_.TakeWishToRead() || wants_read_;
  if (wants_read_) pause = read_pause_;
  if (reading_.has_value() || !guard_.may_read() ||
      !context.IsDue(read_at_ + pause))
    return;
  reading_ = table_.version;
  reading_since_ = now_;
  reading_grant_ = leases_.grants;
  wants_read_ = false;
  effects_->registers.push_back({Register::kHeadRead, HeadKey(options_.table)});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
