// SPDX-License-Identifier: Apache-2.0
//
// ShardHostSuite accepts a correct host and names the flaw of each other one.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/manual_executor.h"
#include "tests/testing/conformance/limit_mistakes.h"
#include "trivet/host/executor.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/shard_host_suite.h"

namespace trivet {
namespace host_suite_test {
namespace {

using ::testing::ElementsAre;

enum class Flaw {
  kNone,
  kOpenClears,
  kMerges,
  kSkipsAdmit,
  kNeverDrops,
  kEpochOf32Bits,
  kOrderInADouble,
  kShardOf8Bits,
  kIdOf254Bytes,
  kSendBlocks,
  kDropBlocks,
};

struct MapHost final : ShardHost {
  void Open(const ShardStamp&, std::vector<std::string>, Done done) override {
    if (flaw == Flaw::kOpenClears) rows.clear();
    std::move(done)(absl::OkStatus());
  }
  void Send(const ShardStamp& stamp, std::string to, Done done) override {
    if (flaw == Flaw::kIdOf254Bytes) to = to.substr(0, 254);
    if (all->count(to) == 0) return std::move(done)(absl::NotFoundError(to));
    disks->Run("Send", [this, stamp, to, reply = std::move(done)]() mutable {
      std::move(reply)(all->at(to).Receive(OnTheWire(stamp), rows));
    });
  }
  void Drop(ShardId shard, Done done) override {
    disks->Run("Drop", [this, shard, reply = std::move(done)]() mutable {
      if (flaw != Flaw::kNeverDrops && shard == 0) rows.clear();
      std::move(reply)(absl::OkStatus());
    });
  }

  ShardStamp OnTheWire(ShardStamp stamp) const {
    if (flaw == Flaw::kEpochOf32Bits) stamp.epoch = In32Bits(stamp.epoch);
    if (flaw == Flaw::kOrderInADouble) stamp.order = InADouble(stamp.order);
    if (flaw == Flaw::kShardOf8Bits) stamp.shard %= 256;
    return stamp;
  }
  absl::Status Receive(const ShardStamp& stamp,
                       const std::map<std::string, uint64_t>& sent) {
    const auto pass = node->Admit(stamp);
    if (!pass.ok() && flaw != Flaw::kSkipsAdmit) return pass.status();
    if (flaw != Flaw::kMerges) rows.clear();
    for (const auto& [key, value] : sent) rows[key] = value;
    return absl::OkStatus();
  }

  HangingStore* disks = nullptr;
  Flaw flaw = Flaw::kNone;
  ShardNode* node = nullptr;
  std::map<std::string, MapHost>* all = nullptr;
  std::map<std::string, uint64_t> rows;
};

class Maps final : public testing::ShardHostSubject {
 public:
  explicit Maps(Flaw flaw) : flaw_(flaw), disks_(BlockingMethodOf(flaw)) {}
  bool HoldUpStore(bool held) override { return disks_.HoldUp(held); }
  bool AcceptsAnyNodeIdAndShard() const override { return true; }
  Executor* executor() override { return &executor_; }
  testing::Pace pace() const override { return pace_; }
  ShardHost* AddHost(const std::string& id, ShardNode* node) override {
    MapHost& host = hosts_[id];
    host.flaw = flaw_;
    host.disks = &disks_;
    host.node = node;
    host.all = &hosts_;
    return &host;
  }
  void Put(const std::string& id, const std::string& key,
           uint64_t value) override {
    hosts_[id].rows[key] = value;
  }
  uint64_t Get(const std::string& id, const std::string& key) override {
    return hosts_[id].rows[key];
  }

 private:
  static const char* BlockingMethodOf(Flaw flaw) {
    if (flaw == Flaw::kSendBlocks) return "Send";
    return flaw == Flaw::kDropBlocks ? "Drop" : "";
  }

  const Flaw flaw_;
  HangingStore disks_;
  std::map<std::string, MapHost> hosts_;
  ManualExecutor executor_;
  const testing::Pace pace_{
      [this](absl::Duration span) { executor_.AdvanceBy(span); }};
};

std::vector<std::string> BrokenBy(Flaw flaw) {
  std::vector<std::string> names;
  for (const auto& tried : testing::TryAll<testing::ShardHostSuite>(
           [&] { return std::make_unique<Maps>(flaw); })) {
    if (tried.finding.kind == testing::Finding::kBroken)
      names.emplace_back(tried.name);
  }
  return names;
}

TEST(ShardHostSuiteTest, FindsEachFlaw) {
  EXPECT_THAT(BrokenBy(Flaw::kNone), ElementsAre());
  EXPECT_THAT(BrokenBy(Flaw::kOpenClears), ElementsAre("OpenKeepsTheData"));
  EXPECT_THAT(BrokenBy(Flaw::kMerges),
              ElementsAre("SendReplaces", "SendOfNothingClears"));
  EXPECT_THAT(
      BrokenBy(Flaw::kSkipsAdmit),
      ElementsAre("LateOrderIsRefused", "OtherEpochIsRefused",
                  "TheLargestStampsStayApart", "TheHighestShardsStayApart"));
  EXPECT_THAT(BrokenBy(Flaw::kNeverDrops),
              ElementsAre("DropDeletesAndMayRepeat", "FirstPieceStartsAnew"));
}

TEST(ShardHostSuiteTest, FindsEachNarrowField) {
  for (const Flaw flaw : {Flaw::kEpochOf32Bits, Flaw::kOrderInADouble})
    EXPECT_THAT(BrokenBy(flaw), ElementsAre("TheLargestStampsStayApart"));
  EXPECT_THAT(BrokenBy(Flaw::kShardOf8Bits),
              ElementsAre("TheHighestShardsStayApart"));
  EXPECT_THAT(BrokenBy(Flaw::kIdOf254Bytes),
              ElementsAre("TheLongestIdsStayApart"));
}

TEST(ShardHostSuiteTest, FindsACallThatBlocks) {
  for (const Flaw flaw : {Flaw::kSendBlocks, Flaw::kDropBlocks})
    EXPECT_THAT(BrokenBy(flaw), ElementsAre("CallsDoNotWaitForTheStore"));
}

}  // namespace
}  // namespace host_suite_test
}  // namespace trivet
