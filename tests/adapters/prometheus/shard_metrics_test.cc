// SPDX-License-Identifier: Apache-2.0
//
// The state of a shard node reaches Prometheus.

#include "trivet/adapters/prometheus/shard_metrics.h"

#include <prometheus/collectable.h>  // IWYU pragma: keep
#include <prometheus/text_serializer.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/testing/conformance/memory_registers.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
namespace shard_metrics_test {
namespace {

struct FirstShardIsBroken : ShardHost {
  void Open(const ShardStamp& stamp, std::vector<std::string>,
            Done done) override {
    std::move(done)(stamp.shard == 0 ? absl::InternalError("bad sector")
                                     : absl::OkStatus());
  }
  void Drop(ShardId, Done done) override { std::move(done)(absl::OkStatus()); }
};

TEST(ShardMetricsTest, ExportsCopiesMovesAndErrors) {
  const auto executor = ThreadExecutor::Create().value();
  internal::MemoryRegisters store;
  MemoryLockBackend locks(executor.get());
  FirstShardIsBroken host;
  internal::MemoryRegisters local;
  ShardOptions options = ShardOptions::Durable(&local, 2);
  options.shards = 3;
  options.min_copies = 1;  // This is the safety warning.
  ASSERT_EQ(ShardRouter(&store, "shards").Create(options, kFuture).get(),
            absl::OkStatus());
  options.ttl = absl::Hours(1);
  options.steady = options.poll = absl::Milliseconds(10);
  const auto node = ShardNode::Join(executor.get(), &store, &locks, &host,
                                    {"a", 1, ""}, options)
                        .value();
  Eventually([&] { return node->Counters().failed_opens >= 2; });

  const std::string text = prometheus::TextSerializer().Serialize(
      NewShardMetrics({{"kv", node.get()}})->Collect());
  for (const char* const line :
       {"# TYPE trivet_shards_host_failures_total counter",
        R"(trivet_shards_host_failures_total{name="kv",call="Drop"} 0)",
        R"(trivet_shards_healthy{name="kv"} 1)",
        R"(trivet_shards_safety_warnings{name="kv"} 1)",
        R"(trivet_shards_leads{name="kv"} 3)",
        R"(trivet_shards_host_errors{name="kv"} 1)",
        R"(trivet_shards_cluster_moves{name="kv"} 0)",
        R"(trivet_shards_cluster_short_of_copies{name="kv"} 3)"}) {
    EXPECT_THAT(text, ::testing::HasSubstr(line));
  }
}

}  // namespace
}  // namespace shard_metrics_test
}  // namespace trivet
