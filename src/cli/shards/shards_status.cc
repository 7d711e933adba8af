// SPDX-License-Identifier: Apache-2.0

#include "src/cli/shards/shards_status.h"

#include <unistd.h>

#include <cmath>
#include <cstddef>
#include <map>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/backends/backend_url.h"
#include "src/cli/json_text.h"
#include "src/cli/text.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/host/completion.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_router.h"

namespace trivet {
inline namespace v0_1 {
namespace cli {
namespace {

const char* StateOf(const ShardReport::Member& node) {
  return !node.is_live ? "dead" : node.weight == 0 ? "leaving" : "live";
}

double ShareOf(const ShardReport& report, const ShardReport::Member& node) {
  return static_cast<double>(node.copies) /
         static_cast<double>(report.shards * report.replicas);
}

void PrintShardsJson(const ShardReport& report, std::ostream& out) {
  Json all = {
      {"version", report.version},   {"shards", report.shards},
      {"replicas", report.replicas}, {"nodes", Json::array()},
      {"moves", Json::array()},      {"short_of_copies", Json::array()}};
  for (const auto& node : report.nodes) {
    all["nodes"].push_back({{"id", JsonText(node.id)},
                            {"state", StateOf(node)},
                            {"weight", node.weight},
                            {"copies", node.copies},
                            {"leads", node.leads},
                            {"share", ShareOf(report, node)}});
  }
  for (const auto& move : report.moves)
    all["moves"].push_back({{"shard", move.shard},
                            {"from", JsonText(move.from)},
                            {"to", JsonText(move.to)}});
  for (const auto& [shard, live] : report.short_of_copies)
    all["short_of_copies"].push_back({{"shard", shard}, {"live_copies", live}});
  out << all.dump(2) << "\n";
}

void PrintShardsText(const ShardReport& report, std::ostream& out) {
  std::vector<std::vector<std::string>> rows = {
      {"node", "state", "weight", "copies", "leads", "share"}};
  for (const auto& node : report.nodes) {
    rows.push_back(
        {Shown(node.id), StateOf(node), absl::StrCat(node.weight),
         absl::StrCat(node.copies), absl::StrCat(node.leads),
         absl::StrCat(std::round(1000 * ShareOf(report, node)) / 10, "%")});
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
  int shown = 0;
  for (const auto& [live, shard] : worst_first) {
    if (++shown > 20) {
      out << "  ... --json lists all\n";
      break;
    }
    out << "  shard " << shard << ": " << live << " live\n";
  }
}

}  // namespace

absl::Status ShowShards(const ShardsStatus& command, std::ostream& out) {
  // Opening would create a mistyped file.
  const auto url = internal::ParseBackendUrl(command.url);
  if (url.ok() && url->scheme == "sqlite" &&
      access(url->path.c_str(), F_OK) != 0) {
    return absl::NotFoundError("cannot find the file " + Shown(url->path));
  }
  const auto store = OpenVersionedStore(command.url);
  if (!store.ok()) return store.status();
  ShardRouter router(store->get(), command.table);
  absl::Status read = router.Refresh(kFuture).get();
  if (read.ok())
    (command.json ? PrintShardsJson : PrintShardsText)(router.Report(), out);
  return read;
}

}  // namespace cli
}  // namespace v0_1
}  // namespace trivet
