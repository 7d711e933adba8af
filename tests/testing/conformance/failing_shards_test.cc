// SPDX-License-Identifier: Apache-2.0
//
// ShardHostSuite on hosts that fail; see failing_calls.h.

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "tests/testing/conformance/failing_calls.h"
#include "trivet/host/executor.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/testing/conformance/shard_host_suite.h"

namespace trivet::failing_calls {
namespace {

// Sends a whole shard at once.
struct FailingShardHost final : ShardHost {
  void Open(const ShardStamp&, std::vector<std::string>, Done done) override {
    if (calls->Failed(done)) return;
    is_open = true;
    std::move(done)(absl::OkStatus());
  }
  void SendAhead(const ShardStamp&, std::string, bool, More done) override {
    if (!calls->Failed(done)) std::move(done)(false);
  }
  void Send(const ShardStamp& stamp, std::string to, Done done) override {
    if (calls->Failed(done)) return;
    FailingShardHost& receiver = all->at(to);
    const auto pass = receiver.node->Admit(stamp);
    if (pass.ok()) receiver.rows = rows;
    std::move(done)(pass.status());
  }
  void Drop(ShardId shard, Done done) override {
    if (calls->Failed(done)) return;
    if (shard == 0) rows.clear();
    std::move(done)(absl::OkStatus());
  }

  FailingCalls* calls = nullptr;
  ShardNode* node = nullptr;
  std::map<std::string, FailingShardHost>* all = nullptr;
  std::map<std::string, uint64_t> rows;
  bool is_open = false;
};

class FailingShards : public FailingSubject<testing::ShardHostSubject> {
 public:
  using Suite = testing::ShardHostSuite;
  static constexpr std::array kFailures = {Failure::kError,
                                           Failure::kException};
  using FailingSubject::FailingSubject;

  Executor* executor() override { return loop(); }
  bool AcceptsAnyNodeIdAndShard() const override { return true; }
  bool SetWire(Wire) override { return has_hooks(); }
  ShardHost* AddHost(const std::string& id, ShardNode* node) override {
    FailingShardHost& host = hosts_[id];
    host.calls = &calls();
    host.node = node;
    host.all = &hosts_;
    return &host;
  }
  void Put(const std::string& id, const std::string& key,
           uint64_t value) override {
    RowsOf(id)[key] = value;
  }
  uint64_t Get(const std::string& id, const std::string& key) override {
    return RowsOf(id)[key];
  }

 private:
  std::map<std::string, uint64_t>& RowsOf(const std::string& id) {
    EXPECT_TRUE(hosts_[id].is_open);
    return hosts_[id].rows;
  }

  std::map<std::string, FailingShardHost> hosts_;
};

// Each wait for an answer is slow, because the nodes poll all the while.
struct SilentShards final : FailingShards {
  static constexpr std::array kFailures = {Failure::kSilence};
  using FailingShards::FailingShards;
};

// Each run starts its own nodes, so this reaches fewer calls than elsewhere.
TEST(FailingShardsTest, FirstCalls) { Sweep<FailingShards>({4, 3, false}); }
TEST(FailingShardsTest, AllCalls) {
  Sweep<FailingShards>(kAllCalls);
  SweepPromise<SilentShards>("DropDeletesAndMayRepeat", kAllCalls);
}

TEST(FailingShardsTest, AMissingHookHidesNoFailure) {
  ExpectBrokenWithoutHooks<FailingShards>("LatePieceIsRefused");
  ExpectBrokenWithoutHooks<FailingShards>("InterruptedWriteIsFinished");
}

TEST(FailingShardsTest, TheErrorOfAWriteIsShown) {
  struct FailsWrites final : FailingShards {
    using FailingShards::FailingShards;
    absl::Status Write(const std::string&, const std::string&,
                       uint64_t) override {
      return OwnError();
    }
  };
  ExpectBrokenByOwnError<FailsWrites>("InterruptedWriteIsFinished", {});
  ExpectBrokenByOwnError<FailsWrites>("OpenSpreadsTheHighestWrite", {});
}

}  // namespace
}  // namespace trivet::failing_calls
