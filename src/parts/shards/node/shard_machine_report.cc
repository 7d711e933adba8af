// SPDX-License-Identifier: Apache-2.0
//
// The methods of ShardMachine that describe a node's state to the application
// and to operators.

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/node/shard_machine.h"
#include "src/parts/shards/node/status_machine.h"
#include "src/parts/shards/node/table_queries.h"
#include "src/parts/shards/operator/report.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kOneCopyText[] =
    "has min_copies=1, so it acknowledges writes on one disk while the other "
    "copies are away; ShardOptions::Durable sets a majority";

constexpr char kOtherLocksText[] =
    "is declared dead again and again while it holds its lease, so the nodes "
    "use different lock stores; stop the node whose URL differs";

// The node publishes warnings for operators, called notes, as one value in the
// store. These limits bound the size of that value.
constexpr size_t kHostErrorNotesMax = 5;
constexpr size_t kWaitNotesMax = 10;
constexpr size_t kNoteSizeMax = 1000;

std::string ReadOnlyText(size_t shards, size_t min_copies) {
  return absl::StrCat("refuses writes for ", CountText(shards, "shard"),
                      " with fewer live copies than min_copies, which is ",
                      min_copies,
                      "; if no move is under way, start or add a node, or "
                      "repair a node whose calls fail");
}

bool IsStoreOutage(const absl::Status& error) {
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error);
}

}  // namespace

absl::Status ShardMachine::Health() const {
  absl::Status status = stopped_;
  status.Update(restore_.AlarmHealth(options_, now_));
  status.Update(exchange_.error());
  status.Update(leases_.error);
  status.Update(restore_.DiskHealth(options_, now_));
  if (!IsMember()) {
    status.Update(absl::UnavailableError(Quoted(id_) + " " + WhyNoMember()));
  }
  return OfTable(options_.table, status);
}

std::vector<ShardHostError> ShardMachine::HostErrors() const {
  std::vector<ShardHostError> errors = host_.Errors(now_);
  for (ShardHostError& error : failing_.Errors(now_)) {
    const bool is_shown = std::any_of(errors.begin(), errors.end(),
                                      [&](const ShardHostError& other) {
                                        return other.shard == error.shard;
                                      });
    if (!is_shown) errors.push_back(std::move(error));
  }
  return errors;
}

std::string ShardMachine::WhyNoMember() const {
  if (StatusRole() == StatusMachine::Role::kTwin) {
    return absl::StrCat("has waited for its lease for ",
                        AgeText(now_ - waiting_since_),
                        ", so another process has this id or the lock store is "
                        "down; give each node its own id");
  }
  if (restore_.guard().IsPaused(now_))
    return "has found the table lost or restored, and starts anew after `ttl`";
  if (!HasLease()) return "is waiting for its lease";
  if (restore_.counter().is_behind()) return WhatTheDiskWaitsFor();
  if (restore_.counter().must_yield())
    return "has an accepted disk, and first leaves shards to their live copies";
  if (status_.is_in_crash_loop())
    return "has restarted too often, and first leaves its shards to others";
  if (GivesWay() || stop_by_.has_value()) return sickness_.Describe();
  return "is joining";
}

std::string ShardMachine::WhatTheDiskWaitsFor() const {
  std::set<std::string> others;
  size_t sole_copies = 0;
  for (const ShardRow& row : table_.rows) {
    if (!row.Has(me_)) continue;
    if (row.copies.size() == 1) ++sole_copies;
    for (const MemberIndex copy : row.copies) {
      if (copy != me_) others.insert(table_.members[copy].id);
    }
  }
  std::string text = "has an empty or outdated disk (" +
                     restore_.counter().DescribeDisk() + ")";
  if (!others.empty()) {
    absl::StrAppend(&text, ", and waits for the copies on ",
                    NodesText({others.begin(), others.end()}));
  }
  if (sole_copies > 0) {
    absl::StrAppend(&text, "; its latest disk has the only listed copy of ",
                    CountText(sole_copies, "shard"));
  }
  return text +
         "; check its volume, and if this lasts, see `trivet shards status`";
}

bool ShardMachine::HasLeft() const {
  // A node is asked to leave by setting its weight to 0. A stateless node that
  // is not a member serves no shard, and has no data to hand over. So such a
  // node has left as soon as it is asked to.
  if (options_.stateless && !IsMember()) return Weight() == 0;
  if (!IsMember() || Weight() > 0 || table_.members[me_].weight > 0)
    return false;
  if (options_.stateless && AvailableNodes(table_, {}) == 0) return true;
  // The node has not left while its disk holds any copy. Even a copy that the
  // table does not list may be the last copy of its shard.
  return !restore_.guard().record().saved().HoldsAny() &&
         table_.Listings(id_) == 0 && !status_.is_drain_unsaved();
}

bool ShardMachine::IsReadyToStop() const {
  if (!stop_by_.has_value() || HasStopped()) return HasStopped();
  // A stopping node gives up its shards in the first step without a pending
  // write, unless its copies are needed. So if the node is still a member and
  // no write is pending, its copies are needed, and waiting will not help.
  const bool is_needed = IsMember() && !exchange_.is_writing();
  return is_needed || table_.Listings(id_) == 0 || now_ >= *stop_by_;
}

std::vector<ShardId> ShardMachine::LedShards() const {
  std::vector<ShardId> shards;
  if (!IsMember()) return shards;
  for (ShardId shard = 0; shard < table_.rows.size(); ++shard) {
    const ShardRow& row = table_.rows[shard];
    if (row.IsLedBy(me_)) shards.push_back(shard);
  }
  return shards;
}

std::vector<NodeStatus::Note> ShardMachine::UnsafeOptions() const {
  std::vector<NodeStatus::Note> notes;
  if (has_table_ && table_.replicas < options_.replicas) {
    notes.push_back({kFewerCopiesNote,
                     absl::StrCat("has replicas=", options_.replicas,
                                  ", but the table has ", table_.replicas,
                                  "; `trivet shards set-copies` raises that")});
  }
  if (false_deaths_.GoOn(now_, options_.ttl))
    notes.push_back({kOtherLocksNote, kOtherLocksText});
  if (never_stamps_) {
    notes.push_back(
        {kOneCopyNote,
         "sends no write to the other copies, so a failover loses writes; "
         "ShardNode does not replicate, so send each write to Pass::others() "
         "with Pass::NextStamp(), or use ReplicatedRows"});
  }
  if (!options_.kept_data || options_.begin_anew) return notes;
  if (options_.min_copies == 1 &&
      (has_table_ ? table_.replicas : options_.replicas) > 1)
    notes.push_back({kOneCopyNote, kOneCopyText});
  return notes;
}

std::string ShardMachine::StatusErrorText() const {
  return absl::StrCat(
      "cannot report its status or notice a drain: ",
      OfRegister(StatusKey(options_.table, id_), status_.error()).message());
}

std::string ShardMachine::ZonesErrorText() const {
  return absl::StrCat(
      "cannot publish or read zones, so copies may share one: ",
      OfRegister(ZonesKey(options_.table), zones_.error()).message());
}

std::vector<std::string> ShardMachine::SafetyWarnings() const {
  std::vector<std::string> warnings;
  for (const NodeStatus::Note& note : UnsafeOptions())
    warnings.push_back(Quoted(id_) + " " + note.text);
  // An outage of the store does not affect safety, so only Problems reports it.
  if (!status_.error().ok() && !IsStoreOutage(status_.error()))
    warnings.push_back(Quoted(id_) + " " + StatusErrorText());
  if (!zones_.error().ok() && !IsStoreOutage(zones_.error()))
    warnings.push_back(Quoted(id_) + " " + ZonesErrorText());
  return warnings;
}

std::vector<Problem> ShardMachine::Problems() const {
  // `settled` is the time within which a node normally joins, stops, or takes
  // over a dead node's shards. Some problems are expected during those steps,
  // so they are logged only if they last longer than `settled`.
  const absl::Duration settled = 2 * (options_.ttl + options_.give_up_after);
  std::vector<Problem> problems;
  if (const absl::Status health = Health(); !health.ok()) {
    const bool is_expected =
        (!membership_.has_entered() || stop_by_.has_value()) &&
        exchange_.error().ok();
    const absl::Duration grace = absl::IsDataLoss(health) ? absl::ZeroDuration()
                                 : is_expected            ? settled
                                                          : 2 * kProblemPoll;
    problems.push_back(
        {"unhealthy", LogText(health), "", grace, health.code()});
  } else if (IsStoreOutage(status_.error())) {
    problems.push_back(
        {"status_failing", LogText(status_.error()), "", settled});
  } else if (IsStoreOutage(zones_.error())) {
    problems.push_back({"zones_failing", LogText(zones_.error()), "", settled});
  }
  AddSafetyWarnings(SafetyWarnings(), &problems);
  if (const size_t shards = Counters().read_only; shards > 0)
    problems.push_back(
        {"read_only",
         WithRunbook(runbook::kShardNodeDown,
                     "it " + ReadOnlyText(shards, options_.min_copies)),
         "", settled});
  if (leases_.is_keeper && !table_.begin_anew && table_.LossDigest() != 0) {
    problems.push_back(
        {"waiting",
         WithRunbook(runbook::kShardLastCopyLost,
                     "some shards have copies only on dead nodes"),
         "", settled});
  }
  // Leave out brief failures. They are normal after a change of the table,
  // until the other nodes have read the new table.
  std::vector<ShardHostError> errors =
      host_.Errors(now_, options_.poll + 2 * options_.patience);
  if (errors.empty()) errors = failing_.Errors(now_);
  if (!errors.empty()) {
    problems.push_back({"host_failing",
                        absl::StrCat("calls of the ShardHost fail or hang for ",
                                     CountText(errors.size(), "shard"),
                                     ", such as: ", errors[0].status.message()),
                        "", 2 * kProblemPoll});
  }
  return problems;
}

ShardCounters ShardMachine::Counters() const {
  ShardCounters counters = host_.counters();
  for (const ShardRow& row : table_.rows)
    counters.copies += row.Has(me_) ? 1U : 0U;
  for (const ShardId shard : LedShards()) {
    ++counters.leads;
    if (table_.LiveCopies(table_.rows[shard]) < options_.min_copies)
      ++counters.read_only;
  }
  return counters;
}

ShardReport ShardMachine::Report() const {
  ShardReport report = Summarize(table_, zones_.zones());
  AddHead(restore_.guard().head(), &report);
  if (!status_.error().ok())
    report.notes.push_back({id_, "no_status", StatusErrorText()});
  if (!zones_.error().ok())
    report.notes.push_back({id_, kNoZoneNote, ZonesErrorText()});
  return report;
}

void ShardMachine::AddDelayedStrikesNote(
    std::vector<NodeStatus::Note>* notes) const {
  if (!IsMember()) return;
  size_t for_nodes = 0;
  size_t for_network = 0;
  for (ShardId shard = 0; shard < table_.rows.size(); ++shard) {
    if (table_.NextLeader(table_.rows[shard]) != me_) continue;
    if (copies_[shard].DelaysStrike(options_, table_, now_)) {
      ++for_nodes;
    } else if (sickness_.doubts_network() &&
               copies_[shard].DelaysStrikeIfCutOff(options_, table_, now_)) {
      ++for_network;
    }
  }
  const auto add = [&](size_t shards, const char* cause) {
    if (shards == 0) return;
    notes->push_back(
        {kAwaitsNote,
         absl::StrCat("lets ", CountText(shards, "shard"),
                      " wait for dead nodes for up to rebuild_after, because ",
                      cause)});
  };
  add(for_nodes, "fewer than min_copies nodes are live; start or add a node");
  add(for_network, "it seems to reach no other node; check its network");
}

void ShardMachine::AddLateNodesNote(
    std::vector<NodeStatus::Note>* notes) const {
  if (!IsMember() || now_ >= late_.until()) return;
  std::set<std::string> awaited;
  size_t shards = 0;
  for (const ShardRow& row : table_.rows) {
    if (table_.NextLeader(row) != me_) continue;
    const std::vector<std::string> ids = late_.AwaitedBy(options_, table_, row);
    awaited.insert(ids.begin(), ids.end());
    shards += ids.empty() ? 0U : 1U;
  }
  if (shards == 0) return;
  notes->push_back(
      {kAwaitsNote,
       absl::StrCat("has just restarted, and lets ", CountText(shards, "shard"),
                    " wait for ", NodesText({awaited.begin(), awaited.end()}),
                    " for ", AgeText(late_.until() - now_),
                    " more, as rebuild_after says; start the other nodes")});
}

std::vector<NodeStatus::Note> ShardMachine::Notes() const {
  std::vector<NodeStatus::Note> notes = UnsafeOptions();
  const absl::Status disk = restore_.DiskHealth(options_, now_);
  if (!stopped_.ok()) {
    notes.push_back(
        {kNotJoinedNote, absl::StrCat("has stopped: ", stopped_.message())});
  } else if (!HasLease()) {
    notes.push_back({kNotJoinedNote,
                     absl::StrCat("has lost its lease, and serves nothing: ",
                                  leases_.error.message())});
  } else if (!disk.ok()) {
    notes.push_back({IsMember() ? kHostErrorNote : kNotJoinedNote,
                     absl::StrCat("cannot raise its mark: ", disk.message())});
  } else if (restore_.counter().is_behind() ||
             restore_.counter().must_yield() || GivesWay() ||
             status_.is_in_crash_loop()) {
    notes.push_back({kNotJoinedNote, WhyNoMember()});
  }
  if (!zones_.error().ok()) notes.push_back({kNoZoneNote, ZonesErrorText()});
  if (const size_t shards = Counters().read_only; shards > 0) {
    notes.push_back({kReadOnlyNote, ReadOnlyText(shards, options_.min_copies)});
  }
  AddLateNodesNote(&notes);
  AddDelayedStrikesNote(&notes);
  for (const auto& [id, wait] : keeper_.absences().Waits(now_)) {
    if (!leases_.is_keeper || notes.size() > kWaitNotesMax) break;
    notes.push_back(
        {kAwaitsNote,
         absl::StrCat(
             "lets ", CountText(wait.first, "shard"), " wait for ", Quoted(id),
             " for ", AgeText(wait.second - now_),
             " more, as rebuild_after says; if that node runs, read its "
             "log. Otherwise, to end the wait, start a node "
             "with this id, with any disk")});
  }
  size_t errors = 0;
  for (const ShardHostError& error : HostErrors()) {
    // Leave out brief failures. They are normal after a change of the table,
    // until the other nodes have read the new table.
    if (error.age < options_.patience || ++errors > kHostErrorNotesMax)
      continue;
    notes.push_back(
        {kHostErrorNote, std::string(error.status.message()), error.shard});
  }
  if (errors > kHostErrorNotesMax) {
    notes.push_back({kHostErrorNote,
                     "calls fail or hang for " +
                         CountText(errors - kHostErrorNotesMax, "more shard")});
  }
  for (NodeStatus::Note& note : notes) {
    if (note.text.size() > kNoteSizeMax) note.text.resize(kNoteSizeMax);
  }
  return notes;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
