// SPDX-License-Identifier: Apache-2.0
//
// ShardNode on real threads: passes against moves, and bad tables.

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/shards/table/table_format.h"
#include "src/testing/conformance/memory_registers.h"
#include "tests/support/fork.h"
#include "tests/support/real_time.h"
#include "tests/support/recorded_log.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/process_log.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace node_test {
namespace {

using ::testing::HasSubstr;

// All nodes share one unguarded counter, which only a pass may touch.
struct ShardNodeTest : ::testing::Test, ShardHost {
  ShardNodeTest() {
    options.create_table = true;
    options.kept_data = false;
    options.shards = 1;
    options.ttl = absl::Hours(1);
    options.steady = options.poll = absl::Milliseconds(10);
  }
  void Open(const ShardStamp&, std::vector<std::string>, Done done) override {
    EXPECT_FALSE(executor->MayBlock());
    std::move(done)(absl::OkStatus());
  }
  void Send(const ShardStamp&, std::string, Done done) override {
    EXPECT_EQ(counter % 2, 0U);
    std::move(done)(absl::OkStatus());
  }
  void Drop(ShardId, Done done) override {
    ++drops;
    std::move(done)(absl::OkStatus());
  }
  absl::StatusOr<std::unique_ptr<ShardNode>> Join(
      const std::string& id, const std::string& zone = "") {
    return ShardNode::Join(executor.get(), &store, &locks, this, {id, 1, zone},
                           options);
  }
  std::unique_ptr<ShardNode> Leader() {
    auto node = Join("a").value();
    Eventually([&] { return node->Read("", 0).status().ok(); });
    return node;
  }
  void ExpectError(ShardNode& node, const char* text) {
    Eventually([&] {
      return absl::StrContains(node.Health().ToString(), text) &&
             !node.Write("", 0).status().ok();
    });
    EXPECT_EQ(drops, 0);
  }
  void Overwrite(const std::string& value) {
    store.CompareAndSet("shards", store.Load("shards").version, value,
                        [](const auto& version) { EXPECT_TRUE(version.ok()); });
  }

  struct Store : internal::MemoryRegisters {
    void Get(std::string key,
             VersionedStore::Done<VersionedValue> done) override {
      MemoryRegisters::Get(is_lost ? "" : key, std::move(done));
    }
    std::atomic<bool> is_lost{false};
  } store;
  ShardOptions options;
  uint64_t counter = 0;
  std::atomic<int> drops{0};
  const std::unique_ptr<ThreadExecutor> executor =
      ThreadExecutor::Create().value();
  MemoryLockBackend locks{executor.get()};
};

TEST_F(ShardNodeTest, WritesNeverOverlapAMove) {
  const std::array nodes = {Leader(), Join("b").value()};
  std::atomic<bool> done{false};
  const auto write = [&](size_t i) {
    for (; !done; std::this_thread::yield()) {
      const auto pass = nodes[i]->Write("key", 0);
      if (!pass.ok()) continue;
      EXPECT_EQ(counter++ % 2, 0U);
      std::this_thread::yield();
      ++counter;
    }
  };
  std::array threads = {std::thread(write, 0), std::thread(write, 1)};
  for (size_t move = 0; move < 10; ++move) {
    nodes[move % 2]->SetWeight(0);
    nodes[1 - move % 2]->SetWeight(1);
    Eventually([&] { return nodes[move % 2]->HasLeft(); });
  }
  done = true;
  for (std::thread& thread : threads) thread.join();
}

TEST_F(ShardNodeTest, RefusesBadRequestsAndAPassMayOutliveIt) {
  auto node = Leader();
  EXPECT_TRUE(absl::IsUnavailable(node->Read("", 1000).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(node->Admit({1, 1, 1}).status()));
  EXPECT_TRUE(InChild([&] { return !node->Write("", 0).status().ok(); }));
  ShardNode::Pass pass = node->Write("", 0).value();
  pass = node->Write("", 0).value();
  const ShardNode::ReadPass read = node->Read("", 0).value();
  node = nullptr;
  const uint64_t order = pass.NextStamp().order;
  EXPECT_EQ(pass.NextStamp().order, order + 1);
}

// Grants an hour for any ttl, until it is cut off.
class GenerousBackend final : public LockBackendWrapper {
 public:
  using LockBackendWrapper::LockBackendWrapper;

  void Acquire(const LeaseKey& key, absl::Duration, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    if (is_cut_off_) return std::move(done)(absl::UnavailableError("cut off"));
    target()->Acquire(key, absl::Hours(1), deadline, std::move(done));
  }
  void Renew(const LeaseKey& key, absl::Duration, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    if (is_cut_off_) return std::move(done)(absl::UnavailableError("cut off"));
    target()->Renew(key, absl::Hours(1), deadline, std::move(done));
  }
  void CutOff() { is_cut_off_ = true; }

 private:
  std::atomic<bool> is_cut_off_{false};
};

TEST_F(ShardNodeTest, ItServesForOneTtlHoweverLongTheGrant) {
  options.ttl = absl::Milliseconds(500);
  GenerousBackend generous(&locks);
  const auto node = ShardNode::Join(executor.get(), &store, &generous, this,
                                    {"a", 1, ""}, options)
                        .value();
  ASSERT_TRUE(Eventually([&] { return node->Read("", 0).status().ok(); }));
  LetTimePass(options.ttl);  // For a renewal.
  generous.CutOff();
  LetTimePass(options.ttl);
  EXPECT_FALSE(node->Read("", 0).status().ok());
}

TEST_F(ShardNodeTest, ADamagedTableStopsIt) {
  const auto node = Leader();
  Overwrite("junk");
  ExpectError(*node, "is damaged");
  ExpectError(*Join("b").value(), "DATA_LOSS");
  EXPECT_EQ(store.Load("shards").value, "junk");
}

TEST_F(ShardNodeTest, ALostTableIsNotReplaced) {
  const auto node = Leader();
  store.is_lost = true;
  ExpectError(*node, "went back from version");
  options.create_table = false;
  ExpectError(*Join("b").value(), "run `trivet shards create`");
}

TEST_F(ShardNodeTest, ASuccessorWithItsIdStopsIt) {
  const auto node = Leader();
  auto table = internal::DecodeShardTable(store.Load("shards")).value();
  table.Enter({"a", 1, 1}, true);
  Overwrite(internal::EncodeShardTable(table));
  ExpectError(*node, "another process has joined");
}

TEST_F(ShardNodeTest, RefusesAnotherLayoutAndAFullTable) {
  const auto node = Leader();
  options.shards = 2;
  ExpectError(*Join("b").value(), "it has shards=1 ");
  options.shards = 1;
  options.table_size_max = 300;
  ExpectError(*Join(std::string(200, 'b')).value(), "table_size_max is 300");
  EXPECT_TRUE(absl::IsInvalidArgument(Join("").status()));
  EXPECT_THAT(Join("b", std::string(256, 'z')).status().ToString(),
              HasSubstr("the node's zone"));
  options.min_copies = 2;
  EXPECT_THAT(Join("b").status().ToString(), HasSubstr("min_copies"));
  options.min_copies = 1;
  options.shards = 100;
  EXPECT_THAT(Join("b").status().ToString(), HasSubstr("use fewer shards"));
  EXPECT_TRUE(node->Read("", 0).status().ok());
}

TEST_F(ShardNodeTest, RefusesDataOnDiskWithoutLocal) {
  ShardOptions begins_anew;
  begins_anew.begin_anew = true;
  begins_anew.replicas = 2;
  for (const ShardOptions& unsafe :
       {ShardOptions(), ShardOptions::Durable(nullptr, 2), begins_anew}) {
    options = unsafe;
    const absl::Status refusal = Join("a").status();
    EXPECT_TRUE(absl::IsInvalidArgument(refusal));
    EXPECT_THAT(refusal.message(), HasSubstr("use ShardOptions::Durable"));
  }
  options.replicas = 1;  // No other copy can be erased.
  EXPECT_EQ(Join("a").status(), absl::OkStatus());
}

TEST_F(ShardNodeTest, RefusesToCreateTheTableForDataOnDisk) {
  internal::MemoryRegisters local;
  options = ShardOptions::Durable(&local, 1);
  options.create_table = true;
  for (const bool kept_data : {true, false}) {
    options.kept_data = kept_data;
    const absl::Status refusal = Join("a").status();
    EXPECT_TRUE(absl::IsInvalidArgument(refusal));
    EXPECT_THAT(refusal.message(), HasSubstr("trivet shards create"));
  }
  EXPECT_EQ(store.Load("shards").version, 0U);
}

TEST_F(ShardNodeTest, ServesDataInMemoryWithoutLocal) {
  options.begin_anew = true;
  options.replicas = 2;
  EXPECT_EQ(Leader()->Write("", 0).status(), absl::OkStatus());
}

TEST_F(ShardNodeTest, LogsToTheProcessLogByDefault) {
  const auto events = std::make_shared<RecordedLog>();
  RedirectProcessLog([events](const LogEvent& event) { events->Write(event); });
  const auto node = Leader();
  Overwrite("junk");
  EXPECT_TRUE(events->Await("shards.stopped"));
  RedirectProcessLog(nullptr);
}

}  // namespace
}  // namespace node_test
}  // namespace trivet
