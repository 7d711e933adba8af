// SPDX-License-Identifier: Apache-2.0
//
// What a ShardNode logs about a host or a store that blocks.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/testing/conformance/memory_registers.h"
#include "tests/support/manual_executor.h"
#include "tests/support/recorded_log.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace slow_call_test {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;

// The first call of the method that is the parameter takes two seconds.
struct SlowShardCallTest : ::testing::TestWithParam<const char*>, ShardHost {
  struct Store : internal::MemoryRegisters {
    explicit Store(SlowShardCallTest* owner) : test(owner) {}
    void Get(std::string key, Done<VersionedValue> done) override {
      test->OnCall("VersionedStore::Get");
      MemoryRegisters::Get(std::move(key), std::move(done));
    }
    void CompareAndSet(std::string key, uint64_t expected, std::string value,
                       Done<uint64_t> done) override {
      test->OnCall("VersionedStore::CompareAndSet");
      MemoryRegisters::CompareAndSet(std::move(key), expected, std::move(value),
                                     std::move(done));
    }
    SlowShardCallTest* const test;
  };

  void Open(const ShardStamp& /*stamp*/, std::vector<std::string> /*copies*/,
            Done done) override {
    OnCall("ShardHost::Open");
    std::move(done)(absl::OkStatus());
  }
  void Send(const ShardStamp& /*stamp*/, std::string /*to*/,
            Done done) override {
    OnCall("ShardHost::Send");
    std::move(done)(absl::OkStatus());
  }
  void SendAhead(const ShardStamp& /*stamp*/, std::string /*to*/,
                 bool /*first*/, More done) override {
    OnCall("ShardHost::SendAhead");
    std::move(done)(false);
  }
  void Drop(ShardId /*shard*/, Done done) override {
    OnCall("ShardHost::Drop");
    std::move(done)(absl::OkStatus());
  }
  void Tell(std::string /*to*/, uint64_t /*version*/) override {
    OnCall("ShardHost::Tell");
  }

  void OnCall(const std::string& method) {
    if (method == GetParam() && !std::exchange(has_blocked, true))
      executor.JumpBy(absl::Seconds(2));
  }

  std::unique_ptr<ShardNode> Join(const std::string& id) {
    ShardOptions options;
    options.create_table = true;
    options.kept_data = false;
    options.shards = 1;
    options.event_log = &events;
    return ShardNode::Join(&executor, &store, &locks, this, {id, 1, ""},
                           options)
        .value();
  }

  bool has_blocked = false;
  RecordedLog events;
  ManualExecutor executor;
  Store store{this};
  MemoryLockBackend locks{&executor};
};

TEST_P(SlowShardCallTest, IsNamedOnce) {
  const auto first = Join("a");
  executor.AdvanceBy(absl::Minutes(1));
  const auto second = Join("b");
  first->SetWeight(0);
  executor.AdvanceBy(absl::Minutes(5));
  EXPECT_TRUE(first->HasLeft());
  EXPECT_THAT(events.Names(), Contains("shards.slow_call").Times(1));
  EXPECT_THAT(events.Text(),
              HasSubstr(std::string(GetParam()) + " took 2s to return"));
}

INSTANTIATE_TEST_SUITE_P(Methods, SlowShardCallTest,
                         ::testing::Values("VersionedStore::Get",
                                           "VersionedStore::CompareAndSet",
                                           "ShardHost::Open", "ShardHost::Send",
                                           "ShardHost::SendAhead",
                                           "ShardHost::Drop",
                                           "ShardHost::Tell"));

}  // namespace
}  // namespace slow_call_test
}  // namespace trivet
