// SPDX-License-Identifier: Apache-2.0

#include "src/shards/node/shard_machine.h"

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
#include "src/shards/assumptions.h"
#include "src/shards/node/copy_machine.h"
#include "src/shards/node/shard_effects.h"
#include "src/shards/node/status_machine.h"
#include "src/shards/node/step_context.h"
#include "src/shards/restore/counter_machine.h"
#include "src/shards/restore/record_machine.h"
#include "src/shards/table/cluster_format.h"
#include "src/shards/table/node_format.h"
#include "src/shards/table/shard_table.h"
#include "src/shards/table/table_format.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

ShardMachine::ShardMachine(std::string id, uint32_t weight,
                           ShardOptions options, uint64_t random,
                           std::string zone)
    : options_(std::move(options)),
      self_{std::move(id), weight},
      weight_(weight),
      first_session_(random / 2 + 1),
      random_(random),
      guard_(options_, self_.id, random_.Next()),
      answer_(AnswerKey(options_.table, self_.id), first_session_),
      counter_(options_, self_.id, random),
      status_(StatusKey(options_.table, self_.id), first_session_),
      zones_(self_.id, std::move(zone)),
      host_(options_, self_.id),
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
  // A node that has stopped still reports why.
  if (stopped_.ok() || std::holds_alternative<RegisterDone>(event))
    std::visit([this](const auto& e) { On(e); }, event);
  if (keeps_leftovers_ && IsMember() && now >= KeepsLeftoversUntil()) {
    keeps_leftovers_ = false;
    ObserveForRecord();
  }
  const StepContext context = Context();
  const bool wants_change = AdvanceCopies(context, event);
  if (keeps_leftovers_ && IsMember()) context.IsDue(KeepsLeftoversUntil());
  AdvanceRegisters(context);
  if (stopped_.ok() && !write_.has_value() && HasLease() && has_table_) {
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
      IsMember() ? std::min(leases_.until, counter_.ServesUntil(options_))
                 : MonotonicTime::InfinitePast();
  effects->stopped = !stopped_.ok();
  effects->members = table_.members.size();
  effects->any_failing = !failing_.empty();
}

void ShardMachine::AdvanceRegisters(const StepContext& context) {
  if (stopped_.ok() && options_.local != nullptr && HasLease() &&
      guard_.is_convinced()) {
    stopped_ =
        counter_.Advance(context, has_table_ && table_grant_ == leases_.grants);
  }
  if (may_report_)
    status_.Advance(context, StatusRole(), [this] { return Notes(); });
  if (!stopped_.ok()) return;
  const uint64_t alarm = counter_.is_idle() ? guard_.AlarmToAnswer() : 0;
  const NodeRecord& record = guard_.record().saved();
  if (HasLease() && alarm != 0) {
    answer_.Advance(context, {alarm}, record, counter_.has_kept_data());
  } else if (HasLease() && has_table_) {
    zones_.Advance(context);
    // A node that only tries its URL must leave no answer in a foreign store.
    if (IsMember() || counter_.is_behind()) {
      answer_.Advance(context,
                      {0, IsMember() ? loss_ : 0, counter_.is_behind()}, record,
                      counter_.has_kept_data());
    }
  }
  guard_.Advance(context, alarm != 0 && answer_.HasAnswered(alarm));
}

StepContext ShardMachine::Context() {
  const MemberIndex me = IsMember() ? me_ : kNoMember;
  const RecordMachine* const record =
      options_.local != nullptr && !guard_.is_headless() ? &guard_.record()
                                                         : nullptr;
  return {options_, table_,   me,     write_.has_value(), now_,
          &wakeup_, effects_, record, keeps_leftovers_,   guard_.had_counter(),
          &late_};
}

// Returns whether one of the copies that `event` concerns wants a change.
bool ShardMachine::AdvanceCopies(const StepContext& context,
                                 const Event& event) {
  absl::Span<CopyMachine> affected(copies_.data(), table_.rows.size());
  const auto* const done = std::get_if<RegisterDone>(&event);
  if (const auto* const call = std::get_if<CallDone>(&event)) {
    affected = affected.subspan(call->shard, 1);
  } else if (const auto* const drained = std::get_if<Drained>(&event)) {
    affected = affected.subspan(drained->shard, 1);
  } else if (std::holds_alternative<Hinted>(event) ||
             std::holds_alternative<Written>(event) ||
             (done != nullptr && done->which != Register::kRecord &&
              has_table_)) {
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
  return wants_change;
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
  return stopped_.ok() && HasLease() && table_.IsLive(me_) &&
         table_.members[me_].session == self_.session;  // S1
}

StatusMachine::Role ShardMachine::StatusRole() const {
  using Role = StatusMachine::Role;
  if (IsMember()) return Role::kMember;
  if (HasLease())
    return stopped_.ok() && IsDiskReady() ? Role::kReady : Role::kWaiting;
  if (!leases_.error.ok()) {
    const bool is_listed = has_entered_ && table_.IsLive(me_) &&
                           table_.members[me_].session == self_.session;
    return is_listed ? Role::kWaiting : Role::kNone;
  }
  // A dead predecessor's lease would have ended by now.
  const bool is_twin = stopped_.ok() && leases_.grants == 0 &&
                       me_ != kNoMember &&
                       now_ > waiting_since_ + 2 * options_.ttl;
  return is_twin ? Role::kTwin : Role::kNone;
}

void ShardMachine::On(const Leases& event) {
  if (event.grants != leases_.grants) {
    self_.session = 0;
    waiting_since_ = now_;
    counter_.OnNewLease();
    answer_.Forget();
    wants_read_ = wants_read_ || options_.local != nullptr || !read_error_.ok();
  }
  leases_ = event;
}

void ShardMachine::On(const RegisterDone& event) {
  if (event.which == Register::kStatus)
    return status_.OnDone(Context(), event.stored);
  if (event.which == Register::kZones)
    return zones_.OnDone(Context(), event.stored);
  if (event.which == Register::kAnswer)
    return answer_.OnDone(Context(), event.stored);
  if (!stopped_.ok()) return;
  if (event.which == Register::kCounter) return OnCounterDone(event.stored);
  if (event.which == Register::kHeadRead) return OnHeadRead(event.stored);
  OnGuardDone(event);
}

void ShardMachine::OnCounterDone(const absl::StatusOr<VersionedValue>& result) {
  const bool was_behind = counter_.is_behind();
  stopped_ = counter_.OnDone(Context(), result);
  // A disk that this store has never known must not stop its cluster.
  const bool is_of_cluster =
      guard_.record().saved().cluster != 0 || counter_.has_risen();
  if (counter_.is_ahead() && is_of_cluster &&  // S35
      guard_.RaiseAlarm(counter_.AheadText())) {
    stopped_ = absl::OkStatus();
    ForgetTable();
    counter_.OnNewLease();
  }
  if (!stopped_.ok() || was_behind != counter_.is_behind()) status_.Hurry();
}

void ShardMachine::OnGuardDone(const RegisterDone& event) {
  stopped_ = guard_.OnDone(Context(), event.which, event.stored);
  if (!stopped_.ok()) status_.Hurry();
  if (event.which == Register::kRecord) {
    if (has_table_) ObserveForRecord();
  } else if (absl::IsAborted(event.stored.status())) {
    ReadAfterConflict(guard_.head().answered.size() +
                      guard_.record().saved().table.members.size());
  } else if (!event.stored.ok()) {
    read_at_ = now_;
    read_pause_ = kStoreRetry;
  }
}

void ShardMachine::On(const Written& event) {
  failing_.OnWrite(now_, event.shard, event.node, event.status);
  failing_.Observe(table_);
}

void ShardMachine::On(const DiskGone& event) {
  stopped_ = LocalStoreError(event.cause);
  status_.Hurry();
}

void ShardMachine::On(const CallDone& event) {
  host_.OnCallDone(now_, event.shard, event.status);
  copies_[event.shard].OnCallDone(now_, event.status.ok(), event.more);
}

void ShardMachine::On(const Drained& event) {
  host_.OnDrained(event.shard, event.drain);
  copies_[event.shard].OnDrained(event.drain);
}

void ShardMachine::On(const WeightSet& event) {
  using Drain = NodeStatus::Drain;
  // Programs without `local` may rely on a restart to end their drain.
  const Drain drain =
      options_.local != nullptr ? Drain::kLasting : Drain::kUntilRestart;
  status_.SetDrain(event.weight == 0 ? drain : Drain::kNone);
  if (event.weight > 0) weight_ = event.weight;
}

void ShardMachine::UpdateWatches() {
  ShardEffects::Sessions sessions;
  for (const ShardMember& member : table_.members) {
    if (has_table_ && leases_.is_keeper && member.session != 0 &&
        member.id != self_.id)
      sessions[member.session] = member.id;
  }
  if (sessions != watched_) effects_->watch = watched_ = std::move(sessions);
}

// Enters, or else ends the predecessor's session, so that live copies strike
// it. A node that waits may hold the keeper's lease, so it does that work too.
void ShardMachine::Join(const StepContext& context) {
  if (table_.IsLive(me_) && !MayGiveWay()) gives_way_ = false;
  const bool yields = counter_.is_behind() || MustYield(context);
  if (!yields && IsDiskReady() && status_.has_counted() && zones_.is_current())
    return Enter();
  if (!yields && !context.IsDue(waiting_since_ + options_.ttl)) return;
  if (!table_.IsLive(me_)) return Plan(context);
  write_ = {table_, now_};
  write_->table.End(me_);  // S15
}

bool ShardMachine::IsDiskReady() const {
  return options_.local == nullptr || counter_.is_proven();
}

// False if all nodes are in a crash loop, and enough of them have left their
// shards already.
bool ShardMachine::OthersCanTakeWrites() const {
  std::set<MemberIndex> holders;
  for (const ShardRow& row : table_.rows) {
    for (const MemberIndex copy : row.copies) {
      if (copy != me_ && table_.IsLive(copy)) holders.insert(copy);
    }
    if (holders.size() >= options_.min_copies) return true;
  }
  return options_.min_copies <= 1;
}

// Whether other nodes have yet to take over shards that this one must not keep.
bool ShardMachine::MustYield(const StepContext& context) const {
  const bool is_looping =
      (status_.is_in_crash_loop() && OthersCanTakeWrites()) || gives_way_;
  if (!is_looping && !counter_.must_yield()) return false;  // S18
  // The keeper starts lost shards elsewhere, if a node is ready for them.
  const bool awaits_keeper =
      is_looping && table_.begin_anew &&
      !context.IsDue(waiting_since_ + options_.ttl + options_.poll);
  return std::any_of(
      table_.rows.begin(), table_.rows.end(), [&](const ShardRow& row) {
        return row.Has(me_) && (awaits_keeper || table_.LiveCopies(row) > 0);
      });
}

// S55. With min_copies=1 the leader can go on alone, so it evicts the others.
bool ShardMachine::MayGiveWay() const {
  return options_.min_copies > 1 &&
         std::all_of(table_.rows.begin(), table_.rows.end(),
                     [&](const ShardRow& row) {
                       return !row.Has(me_) ||
                              table_.LiveCopies(row) > options_.min_copies;
                     });
}

void ShardMachine::Enter() {
  gives_way_ = false;
  ShardTable next = table_;
  self_.session = first_session_ + sessions_++;
  self_.weight = Weight();
  next.Enter(self_, options_.kept_data || has_entered_ || counter_.is_proven());
  if (counter_.must_yield()) next.TakeOver(next.Find(self_.id));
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
  write_ = {std::move(next), now_};
  entered_at_ = now_;
  if (!has_entered_ && table_.Listings(self_.id) > 0)
    late_.Begin(KeepsLeftoversUntil(), now_ + options_.rebuild_after);
  keeps_leftovers_ = options_.local != nullptr && !options_.begin_anew;
  ObserveForRecord();
}

MonotonicTime ShardMachine::KeepsLeftoversUntil() const {
  return entered_at_ + LeftoverRetention(options_);
}

void ShardMachine::ObserveForRecord() {
  if (options_.local != nullptr)
    guard_.record().Observe(options_, table_, keeps_leftovers_);
}

void ShardMachine::ProposeChanges(const StepContext& context,
                                  bool copies_want_change) {
  if (failing_.IsCutOff(context) && MayGiveWay()) {
    gives_way_ = true;
    self_.session = 0;
    failing_.Clear();
    return Join(Context());
  }
  if (!copies_want_change && table_.members[me_].weight == Weight() &&
      !failing_.Evict(context, nullptr))
    return Plan(context);
  ShardTable next = table_;
  next.members[me_].weight = Weight();
  for (CopyMachine& copy : copies_) copy.Change(context, &next);
  failing_.Evict(context, &next);
  write_ = {std::move(next), now_};
}

void ShardMachine::Plan(const StepContext& context) {
  const absl::Duration plan_every =
      table_.version != planned_version_
          ? kFastPoll
          : std::min(options_.poll, absl::Seconds(1));
  if (!leases_.is_keeper || !zones_.is_current() ||
      !context.IsDue(planned_at_ + plan_every))
    return;
  planned_at_ = now_;
  planned_version_ = table_.version;
  ShardTable next = table_;
  if (keeper_.Act(options_, now_, &next, zones_.zones()))
    write_ = {std::move(next), now_};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
