// SPDX-License-Identifier: Apache-2.0

#include "src/cli/shards/report_text.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <map>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/cli/json_text.h"
#include "src/cli/text.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr size_t kShardsShownMax = 20;

const char* StateOf(const ShardReport::Member& node) {
  return !node.is_live ? "dead" : node.weight == 0 ? "leaving" : "live";
}

double ShareOf(const ShardReport& report, const ShardReport::Member& node) {
  return static_cast<double>(node.copies) /
         static_cast<double>(report.shards * report.replicas);
}

bool HasZones(const ShardReport& report) {
  return std::any_of(report.nodes.begin(), report.nodes.end(),
                     [](const auto& node) { return !node.zone.empty(); });
}

void PrintCrowdedShards(const ShardReport& report, std::ostream& out) {
  const size_t count = report.crowded.size();
  out << "crowded in a zone: " << count << "\n";
  if (count == 0) return;
  out << (count == 1 ? "  shard" : "  shards");
  for (size_t i = 0; i < std::min(count, kShardsShownMax); ++i)
    out << " " << report.crowded[i];
  out << (count > kShardsShownMax ? " ... --json lists all\n" : "\n");
}

// Prints the alarm without the shard table, because the table may be wrong
// during an alarm.
void PrintAlarm(const ShardReport& report, std::ostream& out) {
  out << "ALARM: " << NoteText(report.alarm)
      << "\n\ncluster: " << report.cluster << "\nnodes that have answered:";
  for (const std::string& id : report.answered) out << " " << Shown(id);
  out << (report.answered.empty() ? " none\n" : "\n");
}

// Nodes with the same note share a line.
void PrintNotes(const ShardReport& report, std::ostream& out) {
  std::map<std::string, std::string> nodes_by_text;
  for (const ShardReport::Note& note : report.notes) {
    std::string& nodes = nodes_by_text[note.text];
    absl::StrAppend(&nodes, nodes.empty() ? "" : " ", Shown(note.node));
  }
  if (!report.notes.empty()) out << "\nwarnings:\n";
  for (const ShardReport::Note& note : report.notes) {
    if (const auto line = nodes_by_text.extract(note.text))
      out << "  " << line.mapped() << ": " << NoteText(note.text) << "\n";
  }
}

}  // namespace

std::string NoteText(std::string_view text) {
  const bool is_visible = IsUtf8(text) && !HasInvisibleCharacter(text);
  std::string shown;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte == 0x7F || (byte > 0x7F && !is_visible)) {
      absl::StrAppendFormat(&shown, "\\x%02x", byte);
    } else {
      shown += c;
    }
  }
  return shown;
}

void PrintLostShards(const ShardReport& report, std::ostream& out) {
  if (report.waiting_for.empty()) return;
  if (report.begin_anew) {
    out << "\nShards without an owner start anew on any live node with a "
           "weight above 0.\n";
    return;
  }
  out << "\n";
  for (const auto& [ids, shards] : report.waiting_for) {
    out << shards << (shards == 1 ? " shard waits" : " shards wait")
        << " for one of:";
    for (const std::string& id : ids) out << " " << Shown(id);
    out << "\n";
  }
  out << "Start one of them with its latest disk. If all those disks are lost, "
         "start them\nwith backups or empty disks. Then give the node with the "
         "newest copy to:\ntrivet shards accept URL ID\n";
}

void PrintShardsJson(const ShardReport& report, std::ostream& out) {
  Json all = {
      {"version", report.version},       {"shards", report.shards},
      {"replicas", report.replicas},     {"nodes", Json::array()},
      {"moves", Json::array()},          {"short_of_copies", Json::array()},
      {"waiting_for", Json::array()},    {"notes", Json::array()},
      {"crowded", report.crowded},       {"cluster", report.cluster},
      {"alarm", NoteText(report.alarm)}, {"answered", Json::array()}};
  for (const std::string& id : report.answered)
    all["answered"].push_back(JsonText(id));
  for (const auto& node : report.nodes) {
    all["nodes"].push_back({{"id", JsonText(node.id)},
                            {"state", StateOf(node)},
                            {"weight", node.weight},
                            {"copies", node.copies},
                            {"leads", node.leads},
                            {"share", ShareOf(report, node)},
                            {"zone", JsonText(node.zone)}});
  }
  for (const auto& move : report.moves)
    all["moves"].push_back({{"shard", move.shard},
                            {"from", JsonText(move.from)},
                            {"to", JsonText(move.to)}});
  for (const auto& [shard, live] : report.short_of_copies)
    all["short_of_copies"].push_back({{"shard", shard}, {"live_copies", live}});
  for (const auto& [ids, shards] : report.waiting_for) {
    Json nodes = Json::array();
    for (const std::string& id : ids) nodes.push_back(JsonText(id));
    all["waiting_for"].push_back({{"nodes", nodes}, {"shards", shards}});
  }
  for (const auto& note : report.notes)
    all["notes"].push_back({{"node", JsonText(note.node)},
                            {"kind", NoteText(note.kind)},
                            {"text", NoteText(note.text)}});
  out << all.dump(2) << "\n";
}

void PrintShardsText(const ShardReport& report, std::ostream& out) {
  if (!report.alarm.empty()) return PrintAlarm(report, out);
  std::vector<std::vector<std::string>> rows = {
      {"node", "state", "weight", "copies", "leads", "share"}};
  if (HasZones(report)) rows[0].emplace_back("zone");
  for (const auto& node : report.nodes) {
    rows.push_back(
        {Shown(node.id), StateOf(node), absl::StrCat(node.weight),
         absl::StrCat(node.copies), absl::StrCat(node.leads),
         absl::StrCat(std::round(1000 * ShareOf(report, node)) / 10, "%")});
    if (HasZones(report))
      rows.back().push_back(node.zone.empty() ? "-" : Shown(node.zone));
  }
  out << "shards: " << report.shards << ", replicas: " << report.replicas
      << "\n\n"
      << Columns(rows) << "\nmoves: " << report.moves.size() << "\n";
  for (const auto& move : report.moves)
    out << "  shard " << move.shard << ": " << Shown(move.from) << " -> "
        << Shown(move.to) << "\n";
  out << "short of copies: " << report.short_of_copies.size() << "\n";
  std::multimap<size_t, ShardId> worst_first;
  for (const auto& [shard, live] : report.short_of_copies)
    worst_first.emplace(live, shard);
  size_t shown = 0;
  for (const auto& [live, shard] : worst_first) {
    if (++shown > kShardsShownMax) {
      out << "  ... --json lists all\n";
      break;
    }
    out << "  shard " << shard << ": " << live << " live\n";
  }
  if (HasZones(report)) PrintCrowdedShards(report, out);
  PrintLostShards(report, out);
  PrintNotes(report, out);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
