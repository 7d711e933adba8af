// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/node/shard_machine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/internal/quoted.h"
#include "src/parts/shards/assumptions.h"
#include "src/parts/shards/node/copy_machine.h"
#include "src/parts/shards/node/membership.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/status_machine.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/node/table_exchange.h"
#include "src/parts/shards/node/table_queries.h"
#include "src/parts/shards/planner/keeper.h"
#include "src/parts/shards/restore/clearance.h"
#include "src/parts/shards/restore/counter_machine.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

ShardMachine::ShardMachine(std::string id, uint32_t weight,
                           ShardOptions options, uint64_t random,
                           std::string zone)
    : options_(std::move(options)),
      id_(std::move(id)),
      weight_(weight),
      membership_(random / 2 + 1),
      random_(random),
      restore_(options_, id_, membership_.process(), random_.Next(), random),
      status_(StatusKey(options_.table, id_), membership_.process()),
      zones_(id_, std::move(zone)),
      host_(options_, id_),
      failing_(options_) {
  for (ShardId shard = 0; shard < options_.shards; ++shard)
    copies_.emplace_back(shard);
}

void ShardMachine::Step(MonotonicTime now, Event&& event, Effects* effects) {
  now_ = now;
  waiting_since_ = std::min(waiting_since_, now);
  effects_ = effects;
  const size_t first_gate = effects->gates.size();
  const size_t first_call = effects->calls.size();
  // A node that has stopped still handles the results of register calls, so
  // that it can write into its status why it has stopped.
  if (stopped_.ok() || std::holds_alternative<RegisterDone>(event))
    std::visit([this](const auto& e) { On(e); }, event);
  if (keeps_leftovers_until_.has_value() && IsMember() &&
      now >= *keeps_leftovers_until_) {
    keeps_leftovers_until_.reset();
    restore_.Observe(Context());
  }
  const StepContext context = Context();
  const bool wants_change = AdvanceCopies(context, event);
  if (keeps_leftovers_until_.has_value() && IsMember())
    context.IsDue(*keeps_leftovers_until_);
  if (options_.on_lost != nullptr) context.IsDue(leases_.until);  // S57
  AdvanceRegisters(context);
  if (stopped_.ok() && !exchange_.is_writing() && HasLease() && has_table_) {
    if (IsMember()) {
      ProposeChanges(context, wants_change);
    } else {
      Join(context);
    }
  }
  if (stopped_.ok()) Exchange(context);
  TrackHost(first_gate, first_call);
  effects->version = table_.version;
  effects->serve_until =
      IsMember()
          ? std::min(leases_.until, restore_.counter().ServesUntil(options_))
          : MonotonicTime::InfinitePast();
  effects->stopped = !stopped_.ok();
  effects->members = table_.members.size();
  effects->any_failing = !failing_.empty() || sickness_.awaits_delivery();
}

void ShardMachine::AdvanceRegisters(const StepContext& context) {
  if (stopped_.ok() && HasLease())
    stopped_ = restore_.AdvanceCounter(context, has_table_, leases_.grants);
  if (may_report_)
    status_.Advance(context, StatusRole(), [this] { return Notes(); });
  if (!stopped_.ok()) return;
  if (HasLease() && has_table_ && options_.spread_over_zones)
    zones_.Advance(context, leases_.is_keeper);
  restore_.Advance(context, has_table_, HasLease());
}

StepContext ShardMachine::Context() {
  const MemberIndex me = IsMember() ? me_ : kNoMember;
  if (me != kNoMember) {
    const uint64_t session = table_.members[me].session;
    TRIVET_INVARIANT(membership_.IsLatest(session, leases_.grants), "S1");
  }
  return {options_,
          table_,
          me,
          exchange_.is_writing(),
          now_,
          &wakeup_,
          effects_,
          restore_.record(),
          keeps_leftovers_until_.has_value(),
          restore_.guard().had_counter(),
          &late_,
          sends_,
          sickness_.is_stranded(),
          sickness_.doubts_network(),
          exchange_.read_time()};
}

// Advances the CopyMachines that `event` affects. Returns whether any of them
// needs a change of the table.
bool ShardMachine::AdvanceCopies(const StepContext& context,
                                 const Event& event) {
  if (const auto* const call = std::get_if<CallDone>(&event))
    return AdvanceCopy(context, call->shard);
  if (const auto* const drained = std::get_if<Drained>(&event))
    return AdvanceCopy(context, drained->shard);
  const auto* const done = std::get_if<RegisterDone>(&event);
  if (std::holds_alternative<Hinted>(event) ||
      std::holds_alternative<Written>(event) ||
      std::holds_alternative<DataRefused>(event) ||
      (done != nullptr && done->which != Register::kRecord && has_table_))
    return false;
  wakeup_ = MonotonicTime::InfiniteFuture();
  UpdateWatches(context);
  bool wants_change = false;
  for (auto at = awake_.begin(); at != awake_.end();) {
    wants_change = AdvanceCopy(context, *at) || wants_change;
    const ShardRow& row = table_.rows[*at];
    at = copies_[*at].is_idle() && !Concerns(table_, row, me_)
             ? awake_.erase(at)
             : std::next(at);
  }
  return wants_change;
}

bool ShardMachine::AdvanceCopy(const StepContext& context, ShardId shard) {
  copies_[shard].Advance(context);
  return copies_[shard].WantsChange(context);
}

void ShardMachine::TrackHost(size_t first_gate, size_t first_call) {
  for (size_t i = first_gate; i < effects_->gates.size(); ++i) {
    if (const auto* gate = std::get_if<ShardEffects::Gate>(&effects_->gates[i]))
      host_.OnGate(now_, *gate);
  }
  for (size_t i = first_call; i < effects_->calls.size(); ++i)
    host_.OnCall(now_, effects_->calls[i]);
}

bool ShardMachine::IsMember() const {
  return stopped_.ok() && HasLease() &&
         membership_.Is(Membership::State::kMember);
}

StatusMachine::Role ShardMachine::StatusRole() const {
  using Role = StatusMachine::Role;
  if (IsMember()) return Role::kMember;
  if (HasLease())
    return stopped_.ok() && restore_.JudgeDisk() == Clearance::kServe
               ? Role::kReady
               : Role::kWaiting;
  if (!leases_.error.ok()) {
    const bool is_listed = membership_.Is(Membership::State::kMember);
    return is_listed ? Role::kWaiting : Role::kNone;
  }
  // If this node's previous process had died, its lease would have expired
  // within two ttls. After a longer wait, a running process with the same id
  // must be holding the lease.
  const bool is_twin = stopped_.ok() && leases_.grants == 0 &&
                       me_ != kNoMember &&
                       now_ > waiting_since_ + 2 * options_.ttl;
  return is_twin ? Role::kTwin : Role::kNone;
}

void ShardMachine::On(const Leases& event) {
  if (event.grants != leases_.grants) {
    membership_.On(Membership::Event::kLeaseEnded);  // S1
    waiting_since_ = now_;
    restore_.StartOver();
    if (options_.local != nullptr || !exchange_.read_error().ok())
      exchange_.WantRead();
  }
  leases_ = event;
}

void ShardMachine::On(const RegisterDone& event) {
  if (event.which == Register::kStatus)
    return status_.OnDone(Context(), event.stored);
  if (event.which == Register::kZones)
    return zones_.OnDone(Context(), event.stored);
  if (!stopped_.ok()) return;
  if (event.which == Register::kHeadRead) return OnHeadRead(event.stored);
  OnCheckDone(event);
}

void ShardMachine::OnCheckDone(const RegisterDone& event) {
  const bool was_behind = restore_.counter().is_behind();
  Obey(restore_.OnDone(Context(), event.which, event.stored));
  if (!stopped_.ok() || was_behind != restore_.counter().is_behind())
    status_.Hurry();
  if (event.which == Register::kRecord && has_table_)
    restore_.Observe(Context());
  // After a call of the kind kHead or kFloors, `restore_` asks for a new read
  // of the table, and that read can make it repeat the call. So if the call has
  // failed, delay the read. Otherwise the node would retry without a pause.
  if (event.which != Register::kHead && event.which != Register::kFloors)
    return;
  if (absl::IsAborted(event.stored.status())) {
    exchange_.PauseAfterConflict(now_, restore_.guard().rivals(),
                                 random_.Next());
  } else if (!event.stored.ok()) {
    exchange_.PauseAfterError(now_);
  }
}

void ShardMachine::OnHeadRead(const absl::StatusOr<VersionedValue>& stored) {
  if (!stored.ok())
    return On(ReadDone{OfRegister(HeadKey(options_.table), stored.status())});
  exchange_.OnHead(Context(), *stored);
}

void ShardMachine::On(const ReadDone& event) {
  // While no shard moves, a member pauses between its reads of the table, for
  // longer in a larger cluster. Otherwise every hint that the table may have
  // changed (the event Hinted) would cause a read, and the nodes would overload
  // the store.
  const bool is_idle =
      IsMember() && moves_ == MovePart::kNoMoves && !exchange_.is_writing();
  const TableExchange::Read& read =
      exchange_.OnRead(Context(), event.stored,
                       absl::Milliseconds(is_idle ? table_.members.size() : 0));
  if (!event.stored.ok()) return;
  const uint64_t version = event.stored->version;
  if (version != 0 && version >= read.known && version <= table_.version) {
    Believes(read, &table_, table_.version);
    return;
  }
  absl::StatusOr<ShardTable> table = DecodeShardTable(*event.stored);
  // This read began before the node created the table, so its empty result is
  // outdated.
  if (version == 0 && read.known == 0 && table_.version != 0) return;
  if (absl::IsUnimplemented(table.status())) {
    stopped_ = table.status();
    return;
  }
  if (!Believes(read, table.ok() ? &*table : nullptr, version)) return;
  if (table.ok()) return Adopt(*std::move(table));
  if (version != 0) {
    stopped_ = table.status();
  } else if (!restore_.guard().may_create_table()) {
    exchange_.Reject(MissingTableError());
  } else if (!options_.create_table) {
    exchange_.Reject(table.status());
  } else if (!has_table_) {
    Adopt(NewShardTable(options_));
  }
}

bool ShardMachine::Believes(const TableExchange::Read& read,
                            const ShardTable* table, uint64_t version) {
  const absl::StatusOr<Clearance> clearance = restore_.JudgeTable(
      Context(), {read.head, table, version, read.known, read.began},
      read.grant);
  Obey(clearance);
  return clearance.ok() && *clearance == Clearance::kServe;
}

void ShardMachine::Obey(const absl::StatusOr<Clearance>& clearance) {
  stopped_ = clearance.status();
  if (clearance.ok() && *clearance == Clearance::kHalt) ForgetTable();
}

// Stops trusting the table, because the store may have been lost or restored.
// The table's rows are kept, because the CopyMachines need them to close their
// shards.
void ShardMachine::ForgetTable() {
  keeper_ = ShardKeeper(/*is_after_recovery=*/true);
  if (!std::exchange(has_table_, false)) return;
  table_.version = 0;
  forgotten_clock_ = std::max(forgotten_clock_, table_.clock);
  membership_.On(Membership::Event::kTableForgotten);
  may_report_ = false;
  moves_ = MovePart::kNoMoves;
  exchange_.EndWrite();
  restore_.StartOver();
}

void ShardMachine::On(const WriteDone& event) {
  if (!exchange_.Awaits(event.expected)) return;
  if (event.version.ok()) {
    ShardTable table = exchange_.OnWritten(*event.version);
    AddAffected(table_, table, &effects_->tell);
    effects_->tell.erase(id_);
    return Adopt(std::move(table));
  }
  exchange_.OnWriteFailed(now_, event.version.status());
  // Back off after a conflict, unless this node sends or receives a shard. That
  // shard may be paused until the write succeeds.
  if (absl::IsAborted(event.version.status()) &&
      (!IsMember() || moves_ < MovePart::kActs)) {
    const uint64_t random = random_.Next();
    exchange_.PauseAfterConflict(now_, table_.members.size(), random);
    // After an outage, all nodes try to join at once, so a node that is joining
    // pauses for longer.
    if (!IsMember()) exchange_.LengthenPause(table_.members.size(), random);
    exchange_.RepeatWriteAfterRead();
  }
}

void ShardMachine::Adopt(ShardTable table) {
  may_report_ = true;
  if (const absl::Status layout = CheckLayout(options_, table); !layout.ok()) {
    // Stop the node only once it has its lease. Without the lease, the node
    // could not write the cause into its status.
    if (HasLease()) stopped_ = layout;
    exchange_.Reject(layout);
    return status_.Hurry();
  }
  const bool was_member = IsMember();
  const ShardTable before = std::exchange(table_, std::move(table));
  // Join marks this node as dead if the node has not joined within `ttl` after
  // `waiting_since_`. The node may just have waited for an operator to rebuild
  // a lost table. That wait must not count, so reset `waiting_since_`.
  if (!has_table_ && restore_.guard().has_recovered()) waiting_since_ = now_;
  has_table_ = true;
  exchange_.EndWrite();
  me_ = table_.Find(id_);
  const uint64_t session = me_ != kNoMember ? table_.members[me_].session : 0;
  if (was_member && session == 0) false_deaths_.Add(now_, leases_.grants);
  if (!membership_.Observe(session)) {
    stopped_ = absl::AbortedError("another process has joined as " +
                                  Quoted(id_) + "; give each node its own id");
  }
  if (membership_.Is(Membership::State::kMember)) restore_.OnEntered();
  for (ShardId shard = 0; shard < table_.rows.size(); ++shard) {
    // At first, any shard may have data from an earlier process.
    if (before.rows.empty() || Concerns(table_, table_.rows[shard], me_))
      awake_.insert(shard);
  }
  moves_ = PartInMoves(table_, me_);
  sends_ = CountSends(table_, me_);
  keeper_.Observe(options_, now_, table_);
  keeper_.ObserveEvictions(options_, now_,
                           leases_.is_keeper ? &table_ : nullptr);
  evictions_.Observe(before, table_, id_, zones_.zones());
  late_.Observe(now_, table_);
  zones_.Observe(table_);
  failing_.Observe(table_);
  restore_.Observe(Context());
}

// Starts a read or a write of the table, if one is due.
void ShardMachine::Exchange(const StepContext& context) {
  exchange_.AdvanceWrite(context);
  absl::Duration poll = options_.poll;
  if (moves_ == MovePart::kAwaitsPeer || now_ < stop_by_.value_or(now_) ||
      (moves_ != MovePart::kNoMoves && leases_.is_keeper))
    poll = std::min(poll, kFastPoll);
  if (restore_.guard().is_halted()) poll = std::min(poll, kHaltedPollMax);
  if (restore_.TakeWishToRead()) exchange_.WantRead();
  if (restore_.guard().may_read())
    exchange_.AdvanceRead(context, poll, leases_.grants);
}

void ShardMachine::On(const Written& event) {
  if (event.status.ok() && event.node != id_) sickness_.OnDelivered();
  failing_.OnWrite(now_, event.shard, event.node, event.status);
  failing_.Observe(table_);
}

void ShardMachine::On(const StopPlanned&) {
  stop_by_ = stop_by_.value_or(now_ + options_.ttl);
  sickness_.OnPlannedStop();
}

void ShardMachine::On(const DiskGone& event) {
  stopped_ = LocalStoreError(event.cause);
  status_.Hurry();
}

void ShardMachine::On(const CallDone& event) {
  host_.OnCallDone(now_, event.shard, event.status);
  CopyMachine& copy = copies_[event.shard];
  const ShardRow& row = table_.rows[event.shard];
  const bool ok = event.status.ok();
  if (copy.is_opening()) {
    sickness_.OnOpenDone(now_, event.shard, row.IsLedBy(me_),
                         ok && !copy.is_partial());
  }
  if (ok && (copy.is_sending() || event.more)) sickness_.OnDelivered();
  copy.OnCallDone(now_, ok, event.more);
  if (copy.HaveAllPartialOpensFailed(row)) sickness_.OnPartialOpensFailed();
  if (options_.min_copies > 1 && copy.HasFailedToSend(row))
    sickness_.OnMoveFailed(now_, table_.members[row.to].session);
}

void ShardMachine::On(const Drained& event) {
  host_.OnDrained(event.shard, event.drain);
  copies_[event.shard].OnDrained(event.drain);
}

void ShardMachine::On(const WeightSet& event) {
  using Drain = NodeStatus::Drain;
  // The weight 0 drains the node. The drain outlasts a restart only if the node
  // has ShardOptions::local, because programs without that option may rely on a
  // restart to end the drain.
  const Drain drain =
      options_.local != nullptr ? Drain::kLasting : Drain::kUntilRestart;
  status_.SetDrain(event.weight == 0 ? drain : Drain::kNone);
  if (event.weight > 0) weight_ = event.weight;
}

// The keeper watches the leases of all other nodes. A leader also watches the
// leases of peers on which its writes fail, to tell a dead peer from a fault of
// its own. The leader cannot rely on the table to show the peer's death. If the
// keeper has died as well, the table shows that death too late.
void ShardMachine::UpdateWatches(const StepContext& context) {
  ShardEffects::Sessions sessions;
  for (const ShardMember& member : table_.members) {
    if (has_table_ && member.session != 0 && member.id != id_ &&
        (leases_.is_keeper || failing_.IsFailing(context, member.id)))
      sessions[member.session] = member.id;
  }
  if (sessions != watched_) effects_->watch = watched_ = std::move(sessions);
}

// Writes the node's new session to the table, if the node may join. Otherwise
// ends the node's previous session, so that live nodes can remove this node's
// copies from their shards. A node that waits to join may hold the keeper's
// lease, so this method also plans moves.
void ShardMachine::Join(const StepContext& context) {
  if (stop_by_.has_value() && !table_.IsLive(me_)) return Plan(context);
  const bool stays_away = GivesWay() && StaysAway(context);
  const Clearance disk = restore_.JudgeDisk();
  const bool yields =
      stays_away || disk == Clearance::kHalt || MustYield(context);
  if (!yields && disk == Clearance::kServe && status_.has_counted() &&
      zones_.has_published())
    return Enter();
  if (!yields && !context.IsDue(waiting_since_ + options_.ttl)) return;
  if (!table_.IsLive(me_)) return Plan(context);
  ShardTable next = table_;
  next.End(me_);  // S15
  // The weight 0 tells the keeper that the coming restart is no fault.
  if (stop_by_.has_value()) next.members[me_].weight = 0;
  exchange_.Propose(Context(), std::move(next));
}

// Whether this node must delay joining the table until other nodes have taken
// over its shards.
bool ShardMachine::MustYield(const StepContext& context) const {
  const bool is_looping = (status_.is_in_crash_loop() &&
                           OthersCanTakeWrites(options_, table_, me_)) ||
                          GivesWay();
  if (!is_looping && !restore_.counter().must_yield()) return false;  // S18
  // With the option `begin_anew`, a shard that has no live copy restarts empty
  // on other nodes. Give the keeper time to restart this node's shards in that
  // way.
  const bool awaits_keeper =
      is_looping && table_.begin_anew &&
      !context.IsDue(waiting_since_ + options_.ttl + options_.poll);
  return std::any_of(
      table_.rows.begin(), table_.rows.end(), [&](const ShardRow& row) {
        return row.Has(me_) && (awaits_keeper || table_.LiveCopies(row) > 0);
      });
}

void ShardMachine::GiveWay() {
  membership_.On(Membership::Event::kFellSick);
  failing_.Clear();
  const StepContext context = Context();
  for (const ShardId shard : awake_) copies_[shard].Advance(context);
  Join(context);
}

bool ShardMachine::StaysAway(const StepContext& context) {
  if (!table_.IsLive(me_) && restore_.DiskSilence(now_) > options_.ttl)
    return true;
  sickness_.ReturnSoonIfAllAreAway(context);
  if (sickness_.IsNeeded(context, me_) ||
      (!table_.IsLive(me_) && sickness_.IsStillListed(context, me_))) {
    sickness_.OnEarlyReturn();
    membership_.On(Membership::Event::kResumed);
    return false;
  }
  // A node that has ended its session because of a fault normally waits until
  // `away_until` before it joins again, so that it gets no shards meanwhile. A
  // node with the weight 0 gets no shards anyway, so it need not wait. It must
  // join again to finish its drain.
  return table_.IsLive(me_) ||
         (Weight() > 0 && !context.IsDue(sickness_.away_until()));
}

void ShardMachine::Enter() {
  sickness_.OnEnter();
  ShardTable next = table_;
  if (options_.stateless && forgotten_clock_ > 0)
    next.RaiseEpochsAbove(forgotten_clock_);  // S37
  next.Enter({id_, Weight(), membership_.Propose(leases_.grants)},
             options_.kept_data || membership_.has_entered() ||
                 restore_.counter().is_proven());
  if (restore_.counter().must_yield()) next.TakeOver(next.Find(id_));
  const size_t size = ShardTableSizeMax(options_, next.members,
                                        std::max(table_.version, table_.clock));
  if (me_ == kNoMember &&
      (size > options_.table_size_max || next.members.size() >= kNoMember)) {
    stopped_ = absl::ResourceExhaustedError(absl::StrCat(
        "with ", next.members.size(), " nodes it could reach ", size,
        " bytes, and table_size_max is ", options_.table_size_max,
        "; use fewer nodes or shorter ids"));
    return;
  }
  exchange_.Propose(Context(), std::move(next));
  const MonotonicTime declared_by = now_ + DeathNoticeTime(options_);
  if (!membership_.has_entered() && table_.Listings(id_) > 0)
    late_.Begin(declared_by, now_ + options_.rebuild_after);
  if (options_.local != nullptr && !options_.begin_anew)  // S50
    keeps_leftovers_until_ = declared_by;
  restore_.Observe(Context());
}

void ShardMachine::ProposeChanges(const StepContext& context,
                                  bool copies_want_change) {
  if (sickness_.Diagnose(context, failing_, evictions_,
                         restore_.DiskSilence(now_)))
    return GiveWay();  // S55
  // Build a new context, because Diagnose may have changed `is_stranded` or
  // `doubts_network` since `context` was built.
  StepContext changing = Context();
  if (changing.is_stranded != context.is_stranded ||
      changing.doubts_network != context.doubts_network) {
    copies_want_change = std::any_of(
        copies_.begin(), copies_.end(),
        [&](const CopyMachine& copy) { return copy.WantsChange(changing); });
  }
  if (!copies_want_change && table_.members[me_].weight == Weight() &&
      !failing_.Evict(context, nullptr))
    return Plan(context);
  ShardTable next = table_;
  next.members[me_].weight = Weight();
  for (const ShardId shard : awake_)
    changing.sends += copies_[shard].Change(changing, &next) ? 1U : 0U;
  failing_.Evict(context, &next);
  for (const ShardId shard : awake_) copies_[shard].BeforeWrite(context, next);
  exchange_.Propose(Context(), std::move(next));
}

void ShardMachine::Plan(const StepContext& context) {
  const absl::Duration plan_every =
      table_.version != planned_version_
          ? kFastPoll
          : std::min(options_.poll, absl::Seconds(1));
  const bool awaits_zones = options_.spread_over_zones && !zones_.is_current();
  if (!leases_.is_keeper || awaits_zones ||
      !context.IsDue(planned_at_ + plan_every))
    return;
  planned_at_ = now_;
  planned_version_ = table_.version;
  ShardTable next = table_;
  if (keeper_.Act(options_, now_, &next, zones_.zones()))
    exchange_.Propose(Context(), std::move(next));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
