// SPDX-License-Identifier: Apache-2.0
//
// The methods of ShardMachine that describe its state.

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/shards/message_text.h"
#include "src/shards/node_format.h"
#include "src/shards/report.h"
#include "src/shards/shard_machine.h"
#include "src/shards/shard_table.h"
#include "src/shards/status_machine.h"
#include "src/shards/table_format.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kNoLocalText[] =
    "keeps data without ShardOptions::local, so a start with an empty disk or "
    "a wrong store can erase the good copies; set that option";

// These bound the size of the status register.
constexpr size_t kHostErrorNotesMax = 5;
constexpr size_t kWaitNotesMax = 10;
constexpr size_t kNoteSizeMax = 1000;

}  // namespace

absl::Status ShardMachine::Health() const {
  absl::Status status = stopped_;
  status.Update(read_error_);
  status.Update(write_error_);
  status.Update(leases_.error);
  status.Update(mark_.Health(options_, now_));
  if (!IsMember()) {
    status.Update(
        absl::UnavailableError(Quoted(self_.id) + " " + WhyNoMember()));
  }
  return OfTable(options_.table, status);
}

std::string ShardMachine::WhyNoMember() const {
  if (StatusRole() == StatusMachine::Role::kTwin) {
    return absl::StrCat("has waited for its lease for ",
                        AgeText(now_ - waiting_since_),
                        ", so another process has this id or the lock store is "
                        "down; give each node its own id");
  }
  if (!HasLease()) return "is waiting for its lease";
  if (mark_.is_behind()) return WhatTheDiskWaitsFor();
  if (mark_.must_yield())
    return "has an accepted disk, and first leaves shards to their live copies";
  if (status_.is_in_crash_loop())
    return "has restarted too often, and first leaves its shards to others";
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
  std::string text =
      "has an empty or outdated disk (" + mark_.DescribeDisk() + ")";
  if (!others.empty()) {
    absl::StrAppend(&text, ", and waits for the copies on ",
                    NodesText({others.begin(), others.end()}));
  }
  if (sole_copies > 0) {
    absl::StrAppend(&text, "; its latest disk has the only copy of ",
                    CountText(sole_copies, "shard"));
  }
  return text +
         "; check its volume, and if this lasts, see `trivet shards status`";
}

bool ShardMachine::HasLeft() const {
  return IsMember() && Weight() == 0 && table_.members[me_].weight == 0 &&
         table_.Listings(self_.id) == 0 && !status_.is_drain_unsaved();
}

std::vector<ShardId> ShardMachine::LedShards() const {
  std::vector<ShardId> shards;
  if (!IsMember()) return shards;
  for (ShardId shard = 0; shard < table_.rows.size(); ++shard) {
    const ShardRow& row = table_.rows[shard];
    if (row.leader() == me_ && !row.is_offered()) shards.push_back(shard);
  }
  return shards;
}

bool ShardMachine::LacksLocal() const {
  return options_.local == nullptr && options_.kept_data &&
         !options_.begin_anew;
}

std::string ShardMachine::ZonesErrorText() const {
  return absl::StrCat(
      "cannot publish or read zones, so copies may share one: ",
      OfRegister(ZonesKey(options_.table), zones_.error()).message());
}

std::vector<std::string> ShardMachine::SafetyWarnings() const {
  std::vector<std::string> warnings;
  if (LacksLocal()) warnings.push_back(Quoted(self_.id) + " " + kNoLocalText);
  if (!status_.error().ok()) {
    warnings.push_back(absl::StrCat(
        Quoted(self_.id), " cannot report its status or notice a drain: ",
        OfRegister(StatusKey(options_.table, self_.id), status_.error())
            .message()));
  }
  if (!zones_.error().ok())
    warnings.push_back(Quoted(self_.id) + " " + ZonesErrorText());
  return warnings;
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
  return Summarize(table_, zones_.zones());
}

std::vector<NodeStatus::Note> ShardMachine::Notes() const {
  std::vector<NodeStatus::Note> notes;
  if (LacksLocal()) notes.push_back({kNoLocalNote, kNoLocalText});
  const absl::Status disk = mark_.Health(options_, now_);
  if (!stopped_.ok()) {
    notes.push_back(
        {kNotJoinedNote, absl::StrCat("has stopped: ", stopped_.message())});
  } else if (!disk.ok()) {
    notes.push_back({IsMember() ? kHostErrorNote : kNotJoinedNote,
                     absl::StrCat("cannot raise its mark: ", disk.message())});
  } else if (mark_.is_behind() || mark_.must_yield() ||
             status_.is_in_crash_loop()) {
    notes.push_back({kNotJoinedNote, WhyNoMember()});
  }
  if (!zones_.error().ok()) notes.push_back({kNoZoneNote, ZonesErrorText()});
  if (const size_t shards = Counters().read_only; shards > 0) {
    notes.push_back(
        {kReadOnlyNote,
         absl::StrCat("refuses writes for ", CountText(shards, "shard"),
                      " with fewer live copies than min_copies, which is ",
                      options_.min_copies,
                      "; if no move is under way, start or add a node")});
  }
  for (const auto& [id, wait] : keeper_.absences().Waits(now_)) {
    if (!leases_.is_keeper || notes.size() > kWaitNotesMax) break;
    notes.push_back(
        {kAwaitsNote,
         absl::StrCat("lets ", CountText(wait.first, "shard"), " wait for ",
                      Quoted(id), " for ", AgeText(wait.second - now_),
                      " more, as rebuild_after says; to end that, start a node "
                      "with this id, with any disk")});
  }
  size_t errors = 0;
  for (const ShardHostError& error : HostErrors()) {
    // Calls fail for a moment whenever a peer has an older table.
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
