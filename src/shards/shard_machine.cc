// SPDX-License-Identifier: Apache-2.0

#include "src/shards/shard_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "src/internal/quoted.h"
#include "src/shards/copy_machine.h"
#include "src/shards/shard_effects.h"
#include "src/shards/shard_table.h"
#include "src/shards/table_format.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

constexpr absl::Duration kFastPoll = absl::Milliseconds(50);
constexpr absl::Duration kStoreRetry = absl::Milliseconds(200);

std::string LayoutText(size_t shards, uint32_t replicas, bool begin_anew) {
  return absl::StrCat("shards=", shards, " replicas=", replicas,
                      " begin_anew=", begin_anew);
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

ShardMachine::ShardMachine(std::string id, uint32_t weight,
                           ShardOptions options, uint64_t random)
    : options_(std::move(options)),
      self_{std::move(id), weight},
      first_session_(random / 2 + 1) {
  for (ShardId shard = 0; shard < options_.shards; ++shard)
    copies_.emplace_back(shard);
}

void ShardMachine::Step(MonotonicTime now, Event&& event, Effects* effects) {
  now_ = now;
  effects_ = effects;
  if (stopped_.ok()) std::visit([this](const auto& e) { On(e); }, event);
  const CopyContext context = {
      options_, table_, IsMember() ? me_ : kNoMember, write_.has_value(), now,
      &wakeup_, effects};
  absl::Span<CopyMachine> affected(copies_.data(), table_.rows.size());
  if (const auto* const call = std::get_if<CallDone>(&event)) {
    affected = affected.subspan(call->shard, 1);
  } else if (const auto* const drained = std::get_if<Drained>(&event)) {
    affected = affected.subspan(drained->shard, 1);
  } else if (std::holds_alternative<Hinted>(event)) {
    affected = {};
  } else {
    wakeup_ = MonotonicTime::InfiniteFuture();
    UpdateWatches();
  }
  bool wants_change = false;
  for (CopyMachine& copy : affected) {
    copy.Advance(context);
    wants_change = copy.WantsChange(context) || wants_change;
  }
  if (stopped_.ok() && !write_.has_value() && now < leases_.until &&
      !table_.rows.empty()) {
    if (IsMember()) {
      ProposeChanges(context, wants_change);
    } else {
      Enter();
    }
  }
  if (stopped_.ok()) Exchange(context);
  effects->version = table_.version;
  effects->serve_until =
      IsMember() ? leases_.until : MonotonicTime::InfinitePast();
  effects->stopped = !stopped_.ok();
}

bool ShardMachine::IsMember() const {
  return stopped_.ok() && now_ < leases_.until && table_.IsLive(me_) &&
         table_.members[me_].session == self_.session;  // S1
}

void ShardMachine::On(const Leases& event) {
  if (event.grants != leases_.grants) self_.session = 0;
  leases_ = event;
}

void ShardMachine::On(const ReadDone& event) {
  const uint64_t known = std::exchange(reading_, std::nullopt).value_or(0);
  read_at_ = now_;
  read_error_ = event.stored.status();
  if (!event.stored.ok()) {
    wants_read_ = true;
    read_pause_ = kStoreRetry;
    return;
  }
  const uint64_t version = event.stored->version;
  // False hints must not keep the store busy.
  read_pause_ = version > known ? absl::ZeroDuration() : absl::Milliseconds(5);
  if (version < known) {
    stopped_ = absl::DataLossError(
        absl::StrCat("it went back from version ", known, " to ", version,
                     "; restore its latest value before you restart a node"));
  }
  if (version <= table_.version && !table_.rows.empty()) return;
  if (version == 0 && options_.create_table) {
    return Adopt({0,
                  options_.replicas,
                  options_.begin_anew,
                  {},
                  std::vector<ShardRow>(options_.shards)});
  }
  absl::StatusOr<ShardTable> table = DecodeShardTable(*event.stored);
  if (table.ok()) return Adopt(*std::move(table));
  (version == 0 ? read_error_ : stopped_) = table.status();
}

// A node proposes one table for each version, so `expected` identifies it.
void ShardMachine::On(const WriteDone& event) {
  if (!write_.has_value()) return;
  if (event.expected != write_->table.version) return;  // S5
  if (event.version.ok()) {
    ShardTable table = std::move(write_->table);
    table.version = *event.version;
    AddAffected(table_, table, &effects_->tell);
    effects_->tell.erase(self_.id);
    return Adopt(std::move(table));
  }
  wants_read_ = true;
  write_->send_at = now_ + kStoreRetry;  // S4
  if (!absl::IsAborted(event.version.status()))
    write_error_ = event.version.status();
}

void ShardMachine::Adopt(ShardTable table) {
  const std::string has =
      LayoutText(table.rows.size(), table.replicas, table.begin_anew);
  const std::string wanted =
      LayoutText(options_.shards, options_.replicas, options_.begin_anew);
  if (has != wanted) {
    stopped_ = absl::FailedPreconditionError(
        absl::StrCat("it has ", has, ", but the options say ", wanted,
                     "; these cannot change, so use the table's"));
    return;
  }
  table_ = std::move(table);
  write_.reset();
  write_error_ = absl::OkStatus();
  me_ = table_.Find(self_.id);
  if (table_.IsLive(me_)) {
    const bool is_ours =
        table_.members[me_].session - first_session_ < sessions_;
    if (has_entered_ && !is_ours) {
      stopped_ =
          absl::AbortedError("another process has joined as " +
                             Quoted(self_.id) + "; give each node its own id");
    }
    has_entered_ = has_entered_ || is_ours;
  }
  any_move_ = awaits_peer_ = false;
  for (const ShardRow& row : table_.rows) {
    if (!table_.IsLive(row.to)) continue;
    any_move_ = true;
    if (me_ == (row.is_offered() ? row.leader() : row.to)) awaits_peer_ = true;
  }
  keeper_.Observe(options_, now_, table_);
}

void ShardMachine::UpdateWatches() {
  ShardEffects::Sessions sessions;
  for (const ShardMember& member : table_.members) {
    if (leases_.is_keeper && member.session != 0 && member.id != self_.id)
      sessions[member.session] = member.id;
  }
  if (sessions != watched_) effects_->watch = watched_ = std::move(sessions);
}

void ShardMachine::Enter() {
  ShardTable next = table_;
  self_.session = first_session_ + sessions_++;
  next.Enter(self_, options_.kept_data || has_entered_);
  const size_t size = ShardTableSizeMax(options_, next.members);
  if (me_ == kNoMember &&
      (size > options_.table_size_max || next.members.size() >= kNoMember)) {
    stopped_ = absl::ResourceExhaustedError(absl::StrCat(
        "with ", next.members.size(), " nodes it could reach ", size,
        " bytes, and table_size_max is ", options_.table_size_max,
        "; use fewer nodes or shorter ids"));
    return;
  }
  write_ = {std::move(next), now_};
}

void ShardMachine::ProposeChanges(const CopyContext& context,
                                  bool copies_want_change) {
  bool changed =
      copies_want_change || table_.members[me_].weight != self_.weight;
  const absl::Duration plan_every =
      table_.version != planned_version_
          ? kFastPoll
          : std::min(options_.poll, absl::Seconds(1));
  const bool plans =
      !changed && leases_.is_keeper && context.IsDue(planned_at_ + plan_every);
  if (!changed && !plans) return;
  ShardTable next = table_;
  if (plans) {
    planned_at_ = now_;
    planned_version_ = table_.version;
    changed = keeper_.Act(options_, now_, &next);
  } else {
    next.members[me_].weight = self_.weight;
    for (CopyMachine& copy : copies_) copy.Change(context, &next);
  }
  if (changed) write_ = {std::move(next), now_};
}

// Starts the read and the write that are due.
void ShardMachine::Exchange(const CopyContext& context) {
  if (write_.has_value() && context.IsDue(write_->send_at)) {
    write_->send_at = MonotonicTime::InfiniteFuture();
    effects_->write = {write_->table.version, EncodeShardTable(write_->table)};
  }
  absl::Duration pause = options_.poll;
  if (awaits_peer_ || (any_move_ && leases_.is_keeper))
    pause = std::min(pause, kFastPoll);
  if (wants_read_) pause = read_pause_;
  if (reading_.has_value() || !context.IsDue(read_at_ + pause)) return;
  reading_ = table_.version;
  wants_read_ = false;
  effects_->read = true;
}

absl::Status ShardMachine::Health() const {
  absl::Status status = stopped_;
  status.Update(read_error_);
  status.Update(write_error_);
  status.Update(leases_.error);
  if (!IsMember()) {
    status.Update(absl::UnavailableError(
        Quoted(self_.id) +
        (now_ < leases_.until ? " is joining" : " is waiting for its lease")));
  }
  return OfTable(options_.table, status);
}

bool ShardMachine::HasLeft() const {
  return IsMember() && self_.weight == 0 && table_.members[me_].weight == 0 &&
         std::none_of(table_.rows.begin(), table_.rows.end(),
                      [this](const ShardRow& row) {
                        return row.Has(me_) || row.to == me_;
                      });
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
