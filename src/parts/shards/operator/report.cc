// SPDX-License-Identifier: Apache-2.0

#include "src/parts/shards/operator/report.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/parts/shards/message_text.h"
#include "src/parts/shards/planner/zones.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

class Diagnosis {
 public:
  Diagnosis(const ShardTable& table,
            const std::vector<absl::StatusOr<NodeStatus>>& statuses)
      : table_(table), statuses_(statuses) {}

  void AddNotes(MemberIndex node, std::vector<ShardReport::Note>* notes) const {
    const auto add = [&](std::string kind, std::string text) {
      notes->push_back(
          {table_.members[node].id, std::move(kind), std::move(text)});
    };
    const absl::StatusOr<NodeStatus>& status = statuses_[node];
    const bool is_live = table_.IsLive(node);
    if (!status.ok()) {
      add("no_status", std::string(status.status().message()));
    } else {
      // The status may be from another process of this node than the process
      // that has joined the table. Hide the notes of such a process, except for
      // `not_joined`. That note explains why a new process cannot join.
      bool is_outside = false;
      for (const NodeStatus::Note& note : status->notes) {
        is_outside = is_outside || note.kind == kNotJoinedNote;
        if (IsCurrent(node) || note.kind == kNotJoinedNote)
          add(note.kind, note.text);
      }
      if (is_live && !IsCurrent(node) && !is_outside) {
        add("no_status",
            "reports nothing. Unless it is restarting, it cannot write its "
            "status to the store; check its Health()");
      }
      if (status->twin_beats > 0) {
        add("duplicate_id",
            "two processes have this id, and the second waits to take over; "
            "stop the one without the latest disk, or give it its own id");
      }
    }
    const bool is_ordered =
        status.ok() && status->drain == NodeStatus::Drain::kLasting;
    if (is_live && table_.members[node].weight == 0) {
      add("drain", DrainText(node, is_ordered));
    } else if (is_ordered) {
      add("drain", "is to be drained, and has not read that order yet");
    } else if (is_live && table_.Listings(table_.members[node].id) == 0) {
      add("no_shards", WhyItHasNoShards());
    }
  }

 private:
  // Whether the node's status was written by the process that the table lists.
  bool IsCurrent(MemberIndex node) const {
    return table_.IsLive(node) && statuses_[node].ok() &&
           statuses_[node]->IsOf(table_.members[node].session);
  }

  size_t Takers() const {
    size_t takers = 0;
    for (const ShardMember& member : table_.members)
      takers += member.session != 0 && member.weight > 0 ? 1U : 0U;
    return takers;
  }

  std::string WhyItHasNoShards() const {
    const size_t copies = table_.rows.size() * table_.replicas;
    if (Takers() > copies) {
      return absl::StrCat("has no shards, because they are used up: ", Takers(),
                          " nodes share ", copies, " copies; it is a spare");
    }
    return "has no shards yet; a node gets some once it has been up for "
           "`steady`, which each restart or lost lease doubles, up to 16 times "
           "as long. Other warnings may name a further cause";
  }

  std::string DrainText(MemberIndex node, bool lasts) const {
    if (!table_.begin_anew && table_.LossDigest() != 0) {
      return "is to be drained; keep its disk, which may have what is left of "
             "the shards without a live copy";
    }
    const size_t left = table_.Listings(table_.members[node].id);
    if (left > 0) {
      return absl::StrCat("still has ", CountText(left, "shard"), "; ",
                          WhyCopiesRemain(node));
    }
    return absl::StrCat(
        "has no shards left, and can be stopped",
        lasts ? "; it stays empty until `trivet shards undrain`" : "");
  }

  std::string WhyCopiesRemain(MemberIndex node) const {
    if (const size_t takers = Takers(); takers < table_.replicas) {
      return absl::StrCat("the drain is stuck, because it needs ",
                          CountText(table_.replicas, "live node"),
                          " with a weight above 0, and the cluster has ",
                          takers, "; add or undrain a node");
    }
    for (size_t i = 0; i < statuses_.size(); ++i) {
      if (!IsCurrent(static_cast<MemberIndex>(i))) continue;
      for (const NodeStatus::Note& note : statuses_[i]->notes) {
        if (note.shard.has_value() && *note.shard < table_.rows.size() &&
            table_.rows[*note.shard].Has(node)) {
          return absl::StrCat("the drain is held up on ",
                              Quoted(table_.members[i].id), ": ", note.text);
        }
      }
    }
    if (std::any_of(table_.rows.begin(), table_.rows.end(),
                    [](const ShardRow& row) { return row.is_moving(); }))
      return "moves are under way";
    return "no move is under way now. A node that has just started gets shards "
           "after `steady`, and a failed move is repeated after `avoid_for`";
  }

  const ShardTable& table_;
  const std::vector<absl::StatusOr<NodeStatus>>& statuses_;
};

std::string LettersAndDigits(const std::string& zone) {
  std::string plain;
  for (const char c : zone) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || byte > 0x7F)
      plain += absl::ascii_tolower(byte);
  }
  return plain;
}

void AddZoneNotes(const ShardTable& table, const NodeZones& zones,
                  std::vector<ShardReport::Note>* notes) {
  std::map<std::string, std::vector<std::string>> takers;  // By zone.
  std::map<std::string, std::set<std::string>> spellings;
  size_t without_zone = 0;
  for (const ShardMember& member : table.members) {
    if (member.session == 0 || member.weight == 0) continue;
    const auto zone = zones.find(member.id);
    if (zone == zones.end()) {
      ++without_zone;
      continue;
    }
    takers[zone->second].push_back(member.id);
    spellings[LettersAndDigits(zone->second)].insert(zone->second);
  }
  const size_t count = takers.size() + without_zone;
  for (const auto& [zone, ids] : takers) {
    const std::set<std::string>& alike = spellings[LettersAndDigits(zone)];
    for (const std::string& id : ids) {
      if (alike.size() > 1) {
        notes->push_back(
            {id, "zone_typo",
             absl::StrCat("the zones ", NodesText({alike.begin(), alike.end()}),
                          " look like one, but count as several, so all copies "
                          "of a shard can be there; spell it in one way")});
      }
      if (count < table.replicas && ids.size() > 1) {
        notes->push_back(
            {id, "few_zones",
             absl::StrCat("shards have ", table.replicas, " copies in only ",
                          CountText(count, "zone"),
                          ", so the loss of a zone takes several; add a node "
                          "in another zone")});
      }
    }
  }
}

}  // namespace

ShardReport Summarize(const ShardTable& table, const NodeZones& zones) {
  ShardReport report = {
      table.version, table.rows.size(), table.replicas, {}, {}, {}};
  for (const ShardMember& member : table.members) {
    report.nodes.push_back({member.id, member.weight, member.session != 0});
    if (const auto zone = zones.find(member.id); zone != zones.end())
      report.nodes.back().zone = zone->second;
  }
  report.begin_anew = table.begin_anew;
  const Zones shared(table, zones);
  for (ShardId shard = 0; shard < table.rows.size(); ++shard) {
    const ShardRow& row = table.rows[shard];
    for (const MemberIndex copy : row.copies) ++report.nodes[copy].copies;
    if (!row.copies.empty()) ++report.nodes[row.leader()].leads;
    if (row.is_moving())
      report.moves.push_back(
          {shard, table.members[row.leader()].id, table.members[row.to].id});
    if (const size_t live = table.LiveCopies(row); live < table.replicas)
      report.short_of_copies[shard] = live;
    if (shared.IsCrowded(table, row)) report.crowded.push_back(shard);
    if (!table.IsLost(row)) continue;
    std::vector<std::string> dead = table.IdsOf(row);
    std::sort(dead.begin(), dead.end());
    ++report.waiting_for[dead];
  }
  std::sort(report.nodes.begin(), report.nodes.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  return report;
}

void AddHead(const ClusterHead& head, ShardReport* report) {
  if (head.cluster != 0) report->cluster = ClusterText(head.cluster);
  if (head.alarm == 0) return;
  report->alarm = AlarmText(head.cause);
  report->answered = {head.answered.begin(), head.answered.end()};
}

std::vector<ShardReport::Note> NotesOf(
    const ShardTable& table,
    const std::vector<absl::StatusOr<NodeStatus>>& statuses,
    const absl::StatusOr<NodeZones>& zones) {
  const Diagnosis diagnosis(table, statuses);
  std::vector<ShardReport::Note> notes;
  for (size_t node = 0; node < table.members.size(); ++node)
    diagnosis.AddNotes(static_cast<MemberIndex>(node), &notes);
  for (const ShardMember& member : table.members) {
    if (!zones.ok()) {
      notes.push_back(
          {member.id, kNoZoneNote,
           absl::StrCat("the zones are unknown: ", zones.status().message())});
    } else if (member.session != 0 && !zones->empty() &&
               zones->count(member.id) == 0) {
      notes.push_back(
          {member.id, kNoZoneNote,
           "has no zone, so it counts as a zone of its own; give it "
           "a zone, and set ShardOptions::spread_over_zones"});
    }
  }
  if (zones.ok()) AddZoneNotes(table, *zones, &notes);
  std::stable_sort(
      notes.begin(), notes.end(),
      [](const auto& a, const auto& b) { return a.node < b.node; });
  return notes;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
