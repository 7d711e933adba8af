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
#include "trivet/host/executor.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_node.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/shard_host_suite.h"

namespace trivet {
namespace host_suite_test {
namespace {

using ::testing::ElementsAre;

enum class Flaw { kNone, kOpenClears, kMerges, kSkipsAdmit, kNeverDrops };

struct MapHost final : ShardHost {
  void Open(const ShardStamp&, std::vector<std::string>, Done done) override {
    if (flaw == Flaw::kOpenClears) rows.clear();
    std::move(done)(absl::OkStatus());
  }
  void Send(const ShardStamp& stamp, std::string to, Done done) override {
    MapHost& peer = all->at(to);
    const auto pass = peer.node->Admit(stamp);
    if (!pass.ok() && flaw != Flaw::kSkipsAdmit)
      return std::move(done)(pass.status());
    if (flaw != Flaw::kMerges) peer.rows.clear();
    for (const auto& [key, value] : rows) peer.rows[key] = value;
    std::move(done)(absl::OkStatus());
  }
  void Drop(ShardId, Done done) override {
    if (flaw != Flaw::kNeverDrops) rows.clear();
    std::move(done)(absl::OkStatus());
  }

  Flaw flaw = Flaw::kNone;
  ShardNode* node = nullptr;
  std::map<std::string, MapHost>* all = nullptr;
  std::map<std::string, uint64_t> rows;
};

class Maps final : public testing::ShardHostSubject {
 public:
  explicit Maps(Flaw flaw) : flaw_(flaw) {}
  Executor* executor() override { return &executor_; }
  testing::Pace pace() const override { return pace_; }
  ShardHost* AddHost(const std::string& id, ShardNode* node) override {
    MapHost& host = hosts_[id];
    host.flaw = flaw_;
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
  const Flaw flaw_;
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
  EXPECT_THAT(BrokenBy(Flaw::kSkipsAdmit),
              ElementsAre("LateOrderIsRefused", "OtherEpochIsRefused"));
  EXPECT_THAT(BrokenBy(Flaw::kNeverDrops),
              ElementsAre("DropDeletesAndMayRepeat", "FirstPieceStartsAnew"));
}

}  // namespace
}  // namespace host_suite_test
}  // namespace trivet
