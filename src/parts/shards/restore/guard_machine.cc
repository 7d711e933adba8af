// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/restore/guard_machine.h"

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
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/parts/shards/assumptions.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/step_context.h"
#include "src/parts/shards/restore/clearance.h"
#include "src/parts/shards/table/cluster_format.h"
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

// Returns a text that says how `table` contradicts the table `earlier`, which
// the node saw before. Returns "" if there is no contradiction.
std::string FindStepBack(const ShardTable& earlier, const ShardTable& table) {
  if (earlier.rows.empty()) return "";
  if (earlier.rows.size() != table.rows.size())
    return "it has another number of shards than before";
  if (table.clock < earlier.clock)
    return WentBackText("epoch", earlier.clock, table.clock);
  for (size_t shard = 0; shard < table.rows.size(); ++shard) {
    if (table.rows[shard].age() < earlier.rows[shard].age())
      return absl::StrCat("it went back to an earlier row for shard ", shard);
  }
  return "";
}

bool HaveNoCommonNode(const ShardTable& a, const ShardTable& b) {
  return !a.members.empty() && !b.members.empty() &&
         std::none_of(a.members.begin(), a.members.end(),
                      [&](const ShardMember& member) {
                        return b.Find(member.id) != kNoMember;
                      });
}

bool LacksCopies(const ShardTable& table) {
  return std::any_of(table.rows.begin(), table.rows.end(),
                     [&](const ShardRow& row) {
                       return table.LiveCopies(row) < table.replicas;
                     });
}

// Returns the members whose floors the node `id` reads. Their number is
// limited, because the total number of reads would otherwise grow with the
// square of the cluster's size. Members that share a shard with the node are
// preferred, because the node acts only on its own shards.
std::set<std::string> Witnesses(const ShardTable& table,
                                const std::string& id) {
  const MemberIndex me = table.Find(id);
  std::set<std::string> ids;
  const auto add = [&](size_t member) {
    if (member != me && ids.size() < kWitnessesMax)
      ids.insert(table.members[member].id);
  };
  for (const ShardRow& row : table.rows) {
    if (!row.Has(me)) continue;
    for (const MemberIndex copy : row.copies) add(copy);
  }
  for (size_t member = 0; member < table.members.size(); ++member) add(member);
  return ids;
}

}  // namespace

GuardMachine::GuardMachine(const ShardOptions& options, const std::string& id,
                           uint64_t random)
    : table_(options.table),
      id_(id),
      has_local_(options.local != nullptr),
      random_(random),
      record_(options, id, random) {}

absl::StatusOr<Clearance> GuardMachine::Judge(const StepContext& context,
                                              const Read& read) {
  is_convinced_ = false;
  absl::StatusOr<Clearance> clearance = JudgeHead(read);
  if (!clearance.ok() || *clearance != Clearance::kServe) return clearance;
  if (IsPaused(context.now)) return Clearance::kWait;
  if (IsSpareFromEarlierEra(read)) {
    return absl::FailedPreconditionError(
        absl::StrCat("the disk of ", Quoted(id_),
                     " has missed a recovery, and holds no shard; empty its "
                     "folder, and start the node again"));
  }
  if (const std::string fault = FindFault(context, read); !fault.empty()) {
    if (context.options.stateless && cluster_ == 0) {
      // A stateless node has no data to protect, so it raises no alarm. It only
      // pauses for `ttl`, the duration of a lease, before it uses the stored
      // table. By then every other node has either noticed the fault too, or
      // lost its lease. So no node still serves under the old table.
      paused_until_ = context.now + context.options.ttl;
      return Forget();
    }
    if (RaiseAlarm(fault)) return Clearance::kHalt;
    if (read.table == nullptr && read.known == 0) return Clearance::kServe;
    return TableWentBackError(fault);
  }
  record_.Follow(head_);
  if (AwaitsFloors(context, read)) return Clearance::kWait;
  is_convinced_ = record_.is_loaded();
  return Clearance::kServe;
}

absl::StatusOr<Clearance> GuardMachine::JudgeHead(const Read& read) {
  absl::StatusOr<ClusterHead> head = DecodeHead(read.head);
  if (!head.ok()) return OfRegister(HeadKey(table_), head.status());
  const ClusterHead before = std::exchange(head_, *std::move(head));
  head_version_ = read.head.version;
  is_head_fresh_ = true;
  if (record_.saved().cluster != 0) cluster_ = record_.saved().cluster;
  if (cluster_ == 0) cluster_ = head_.cluster;
  if (head_.cluster == 0) {
    // The store has no head, so there is no cluster id to compare. If the
    // stored table has no node in common with the table in the record, the
    // stored table belongs to another cluster. Stop only this node, because an
    // alarm would stop that other cluster.
    if (read.table != nullptr &&
        HaveNoCommonNode(*read.table, record_.saved().table))
      return OtherClusterError("another cluster");
    return finding_.empty() ? Clearance::kServe : Clearance::kHalt;
  }
  if (head_.cluster != cluster_)  // S32
    return OtherClusterError("cluster " + ClusterText(head_.cluster));
  const bool is_new_era = before.cluster != 0 && before.era != head_.era;
  if (head_.alarm != 0 || is_new_era) {  // S36
    if (!record_.owner().ok() && head_.alarm != 0) return record_.owner();
    finding_.clear();
    wants_read_ = wants_read_ || head_.alarm == 0;
    return Forget();
  }
  return finding_.empty() ? Clearance::kServe : Clearance::kHalt;
}

// Whether this node has missed a recovery, but has nothing on its disk that the
// recovery needed. That is the case if the disk has no shard, and no table that
// is later than the stored table. Such a node stops without raising the alarm,
// so the cluster keeps running (S41).
bool GuardMachine::IsSpareFromEarlierEra(const Read& read) const {
  if (read.table == nullptr || !has_recovered() ||
      !record_.is_ahead_of_floor() || record_.has_served())
    return false;
  if (record_.saved().HoldsAny()) return false;
  return read.version >= read.known && read.table->clock >= floor_ &&
         FindStepBack(record_.saved().table, *read.table).empty();
}

// Returns why the table in `read` cannot be trusted, or "" (S35). Compares that
// table with the floors, the record and the tables that the node has seen
// before. The table was read after all those values, so a correct table cannot
// be older than any of them.
std::string GuardMachine::FindFault(const StepContext& context,
                                    const Read& read) const {
  if (read.version < read.known)
    return WentBackText("version", read.known, read.version);
  if (cluster_ != 0 && head_.cluster == 0)
    return "the store has no trace of this cluster";
  if (read.table == nullptr) {
    if (cluster_ == 0) return "";
    return read.version == 0 ? "it is missing" : "it is damaged";
  }
  if (read.table->clock < floor_)
    return WentBackText("epoch", floor_, read.table->clock);
  if (record_.is_ahead_of_floor())
    return "the store lacks the floor of this disk, which has missed a "
           "recovery or is newer than the store";
  std::string fault = FindStepBack(record_.saved().table, *read.table);
  if (fault.empty() && context.table.version != 0)
    fault = FindStepBack(context.table, *read.table);
  return fault;
}

// Returns whether the node must read floors before it trusts the table, and
// starts those reads. A node that has not been reading the table regularly
// cannot tell by itself whether the table has reverted to an earlier state.
bool GuardMachine::AwaitsFloors(const StepContext& context, const Read& read) {
  if (!has_local_ || head_.cluster == 0) return false;
  const bool has_watched =
      watched_at_ != MonotonicTime::InfinitePast() &&
      (read.version == context.table.version ||
       context.now < watched_at_ + context.options.poll + context.options.ttl);
  if (has_watched) {  // S34
    watched_at_ = std::max(watched_at_, read.began);
    has_own_floor_ = has_own_floor_ || record_.has_floor();
    return record_.is_loaded() && !has_own_floor_;
  }
  std::vector<std::string> keys = {FloorKey(table_, head_.era, id_)};
  for (const std::string& id : Witnesses(*read.table, id_))
    keys.push_back(FloorKey(table_, head_.era, id));
  floors_.Begin(std::move(keys));
  return true;
}

Clearance GuardMachine::Forget() {
  record_.Follow({});
  watched_at_ = MonotonicTime::InfinitePast();
  floor_ = 0;
  is_convinced_ = has_own_floor_ = false;
  return Clearance::kHalt;
}

uint64_t GuardMachine::AlarmToAnswer() const {
  const uint64_t own = record_.saved().cluster;
  const bool is_ours =
      record_.owner().ok() && (own == 0 || own == head_.cluster);
  return record_.is_idle() && is_ours ? head_.alarm : 0;
}

bool GuardMachine::RaiseAlarm(const std::string& cause) {
  if (!has_local_ || cluster_ == 0) return false;
  finding_ = absl::StrCat(cause, ", as ", Quoted(id_), " found");
  Forget();
  return true;
}

void GuardMachine::Advance(const StepContext& context, bool has_answered) {
  if (!has_local_) return;
  record_.Advance(context);
  floors_.Advance(context);
  if (is_writing_ || !is_head_fresh_) return;
  const std::optional<ClusterHead> next = NextHead(context, has_answered);
  if (!next.has_value()) return;
  is_writing_ = true;
  writing_for_ = head_.alarm;
  context.effects->registers.push_back(
      {Register::kHead, HeadKey(table_),
       ShardEffects::Write{head_version_, EncodeHead(*next)}});
}

std::optional<ClusterHead> GuardMachine::NextHead(const StepContext& context,
                                                  bool has_answered) {
  if (head_.alarm != 0) {
    // Once the node's answer is stored, add its id to `answered`. A restarted
    // process writes the head even if the id is already listed. The head's new
    // version tells a running recovery that the node's answer has changed.
    if (!has_answered || IsListed()) return std::nullopt;
    ClusterHead next = head_;
    next.answered.insert(id_);
    return next;
  }
  if (!finding_.empty()) {
    return ClusterHead{cluster_, head_.era, random_.Next() | 1U,
                       finding_, {},        head_.marked};
  }
  if (!is_convinced_ || context.me == kNoMember || had_counter())
    return std::nullopt;
  const uint64_t cluster = cluster_ != 0 ? cluster_ : random_.Next() | 1U;
  ClusterHead next = {cluster, cluster_ != 0 ? head_.era : cluster};
  for (const ShardMember& member : context.table.members) {
    if (member.id == id_ || head_.marked.count(member.id) > 0)
      next.marked.insert(member.id);
  }
  // `marked` lists the nodes that have used a disk in this cluster. The loop
  // above has copied only those that are still in the table. While shards lack
  // copies, also keep the nodes that have left, because one of their disks may
  // have the best remaining copy.
  if (LacksCopies(context.table) &&
      head_.marked.size() <= next.marked.size() + kAbsentNodesMax)
    next.marked.insert(head_.marked.begin(), head_.marked.end());
  return next;
}

absl::Status GuardMachine::OnDone(
    const StepContext& context, Register which,
    const absl::StatusOr<VersionedValue>& result) {
  if (which == Register::kHead) {
    is_writing_ = is_head_fresh_ = false;
    wants_read_ = true;
    if (result.ok()) listed_for_ = writing_for_;
    write_error_ = absl::IsAborted(result.status())
                       ? absl::OkStatus()
                       : OfRegister(HeadKey(table_), result.status());
  } else if (which == Register::kFloors) {
    floors_.OnDone(result);
    if (floors_.is_reading()) return absl::OkStatus();
    wants_read_ = true;
    if (!floors_.error().ok() || is_halted()) return absl::OkStatus();
    floor_ = std::max(floor_, floors_.highest());
    watched_at_ = context.now;
  } else {
    absl::Status status = record_.OnDone(context, result);
    if (record_.is_ahead_of_floor() || (!is_convinced_ && result.ok()))
      wants_read_ = true;
    return status;
  }
  return absl::OkStatus();
}

absl::Status GuardMachine::OtherClusterError(const std::string& found) const {
  return absl::FailedPreconditionError(absl::StrCat(
      Quoted(id_), " belongs to a cluster in another store: it is of cluster ",
      ClusterText(cluster_), ", and this store has ", found,
      "; check the store's URL. If that cluster has replaced this one by "
      "mistake, run `trivet shards recover URL --cluster ",
      ClusterText(cluster_), "`, and start the node again"));
}

absl::Status GuardMachine::Health(const ShardOptions& options,
                                  MonotonicTime now,
                                  const absl::Status& answer_error) const {
  absl::Status status = record_.Health(options, now);
  status.Update(answer_error);
  status.Update(floors_.error());
  if (is_halted() || !had_counter()) status.Update(write_error_);
  if (!is_halted()) return status;
  const std::string text = AlarmText(head_.alarm != 0 ? head_.cause : finding_);
  // The application may exit when it sees kDataLoss, but a recovery needs this
  // node's answer to the alarm. So report kDataLoss only once that answer is
  // stored.
  if (head_.alarm != 0 && (IsListed() || !has_local_))
    return absl::DataLossError(text);
  return absl::UnavailableError(
      WithRunbookLast(absl::StrCat(text, ". This node has yet to answer",
                                   status.ok() ? "" : ": ", status.message())));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
