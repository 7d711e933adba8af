// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/prometheus/shard_metrics.h"

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/adapters/prometheus/scrape.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

class ShardScrape : public internal::Scrape {
 public:
  ShardScrape() : Scrape("trivet_shards_") {}

  void Add(const std::string& name, const ShardNode& node) {
    SetLabels({{"name", name}});
    Sample("healthy", "1 if Health() is OK.", node.Health().ok());
    Sample("safety_warnings", "Settings that can lose data.",
           node.SafetyWarnings().size());
    const ShardCounters counters = node.Counters();
    Sample("copies", "Shards that this node has.", counters.copies);
    Sample("leads", "Shards that this node leads.", counters.leads);
    Sample("read_only", "Of those, the shards with fewer than min_copies.",
           counters.read_only);
    AddCalls("Open", counters.opens, counters.failed_opens);
    AddCalls("SendAhead", counters.pieces, counters.failed_pieces);
    AddCalls("Send", counters.sends, counters.failed_sends);
    AddCalls("Drop", counters.drops, counters.failed_drops);
    AddErrors(node.HostErrors());
    AddCluster(node.Report());
  }

 private:
  void AddCalls(const char* call, uint64_t all, uint64_t failed) {
    Sample("host_calls_total", "Finished calls of the host.", all,
           {{"call", call}});
    Sample("host_failures_total", "Failed calls of the host.", failed,
           {{"call", call}});
  }

  void AddErrors(const std::vector<ShardHostError>& errors) {
    absl::Duration oldest;
    for (const auto& error : errors) oldest = std::max(oldest, error.age);
    Sample("host_errors", "Shards with a call that fails or hangs.",
           errors.size());
    Sample("oldest_host_error_seconds", "Age of the oldest such error.",
           absl::ToDoubleSeconds(oldest));
  }

  void AddCluster(const ShardReport& report) {
    size_t live = 0;
    size_t lost = 0;
    for (const auto& member : report.nodes) live += member.is_live ? 1U : 0U;
    for (const auto& [dead, shards] : report.waiting_for) lost += shards;
    Sample("cluster_shards", "Shards in the table.", report.shards);
    Sample("cluster_live_nodes", "Live nodes in the table.", live);
    Sample("cluster_moves", "Moves under way.", report.moves.size());
    Sample("cluster_short_of_copies", "Shards with too few live copies.",
           report.short_of_copies.size());
    Sample("cluster_crowded", "Shards that could be spread over more zones.",
           report.crowded.size());
    Sample("cluster_waiting", "Shards with copies only on dead nodes.", lost);
  }
};

class ShardMetrics final : public prometheus::Collectable {
 public:
  explicit ShardMetrics(std::map<std::string, const ShardNode*> nodes)
      : nodes_(std::move(nodes)) {}

  std::vector<prometheus::MetricFamily> Collect() const override {
    ShardScrape scrape;
    for (const auto& [name, node] : nodes_) scrape.Add(name, *node);
    return scrape.Families();
  }

 private:
  const std::map<std::string, const ShardNode*> nodes_;
};

}  // namespace

std::shared_ptr<prometheus::Collectable> NewShardMetrics(
    std::map<std::string, const ShardNode*> nodes) {
  return std::make_shared<ShardMetrics>(std::move(nodes));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
