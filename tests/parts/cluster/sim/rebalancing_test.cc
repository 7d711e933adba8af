// SPDX-License-Identifier: Apache-2.0
//
// The rate of small requests while all groups move from node "a" to node "b".
// Their clients use node "c", which owns no group. All times are virtual, and
// --gtest_output=xml records each rate.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/sim/sim_cluster.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/testing/fault_options.h"

namespace trivet::embed {
namespace {

class Rebalancing {
 public:
  struct Counts {
    int commits = 0;
    int failures = 0;
  };

  explicit Rebalancing(absl::Duration round_trip = absl::Milliseconds(100))
      : round_trip_(round_trip), world_(NetworkWith(round_trip)) {
    world_.options.groups = GroupRule::FirstFields(1, ':');
    // The payload is "SIZE ROW".
    world_.options.host.work = [](Rows& rows, const std::string& work) {
      rows.Put(work.substr(work.find(' ') + 1),
               std::string(std::stoul(work), 'x'));
      return "";
    };
    world_.Start("abc");
    EXPECT_EQ(world_.Await(GiveAllTo("a", 1)), absl::OkStatus());
  }

  SimCluster& world() { return world_; }

  void AddIdleRows(int count, size_t size) {
    KeyValueStore::Writes rows;
    for (int i = 0; i < count; ++i)
      rows[absl::StrCat("idle", i)] = std::string(size, 'x');
    EXPECT_EQ(world_.store('a').WriteAndSync(rows), absl::OkStatus());
  }

  // These clients take turns on `rows` rows of one group.
  void AddHeavyClients(int count, int rows, size_t size) {
    for (int i = 0; i < count; ++i) {
      RunClient('a', round_trip_ / 2, &heavy_, [this, rows, size] {
        return Part{"heavy", absl::StrCat(size, " heavy:", calls_ % rows)};
      });
    }
  }

  // Starts the small requests, measures their usual rate, and begins the
  // change.
  void Begin() {
    for (int i = 0; i < 10; ++i) {
      RunClient('c', absl::ZeroDuration(), &light_, [this] {
        const std::string group = absl::StrCat("light", calls_ % 1000);
        return Part{group, "1 " + group};
      });
    }
    world_.sim().RunFor(5 * round_trip_);
    ResetCounts();
    world_.sim().RunFor(10 * round_trip_);
    usual_rate_ = Rate();
    ResetCounts();
    change_ = GiveAllTo("b", 2);
  }

  void ExpectSmallRequestsToKeepTheirRate() {
    EXPECT_EQ(world_.sim().RunUntil(
                  [this] { return world_['a'].OwnerOf("heavy") == "b"; },
                  absl::Minutes(1)),
              absl::OkStatus());
    EXPECT_GT(Rate(), 0.8 * usual_rate_);
    ::testing::Test::RecordProperty(
        "percent_of_usual_rate", static_cast<int>(100 * Rate() / usual_rate_));
    is_running_ = false;
    world_.sim().RunFor(kRequestTimeout);
    EXPECT_EQ(light_.failures, 0);
    EXPECT_EQ(world_.Await(change_), absl::OkStatus());
  }

  const Counts& heavy() const { return heavy_; }

  bool HasLogged(const std::string& text) const {
    std::string log;
    for (const LogEvent& event : world_.events) log += event.ToString();
    return absl::StrContains(log, text);
  }

 private:
  static constexpr absl::Duration kRequestTimeout = absl::Seconds(5);

  static testing::FaultOptions NetworkWith(absl::Duration round_trip) {
    testing::FaultOptions faults;
    faults.delay_min = faults.delay_max = round_trip / 2;
    return faults;
  }

  Later<absl::Status> GiveAllTo(const std::string& owner, uint64_t version) {
    NodeList list = {version, {{"a", 0}, {"c", 0}}};
    list.nodes[owner] = 1;
    return SimCluster::Begin<absl::Status>([&](const auto& done) {
      world_['c'].SetNodesAsync(list, absl::Minutes(2), done);
    });
  }

  void RunClient(char via, absl::Duration pause, Counts* counts,
                 const std::function<Part()>& next) {
    world_.After(pause, [this, via, pause, counts, next] {
      if (!is_running_) return;
      ++calls_;
      world_[via].CommitAsync(
          absl::StrCat(calls_), {next()}, kRequestTimeout,
          [this, via, pause, counts, next](const Cluster::Results& results) {
            ++(results.ok() ? counts->commits : counts->failures);
            RunClient(via, pause, counts, next);
          });
    });
  }

  void ResetCounts() {
    light_ = heavy_ = {};
    counted_since_ = world_.sim().Elapsed();
  }
  double Rate() {
    return light_.commits /
           absl::ToDoubleSeconds(world_.sim().Elapsed() - counted_since_);
  }

  const absl::Duration round_trip_;
  bool is_running_ = true;
  int calls_ = 0;
  Counts light_;
  Counts heavy_;
  absl::Duration counted_since_;
  double usual_rate_ = 0;
  Later<absl::Status> change_;
  SimCluster world_;  // It is last, because its destructor runs callbacks.
};

void CheckHeavyGroup(int clients, int rows, size_t size) {
  Rebalancing test;
  test.AddIdleRows(1000, 10'000);
  test.AddHeavyClients(clients, rows, size);
  test.Begin();
  test.ExpectSmallRequestsToKeepTheirRate();
  EXPECT_GT(test.heavy().commits, 2 * clients);
  EXPECT_FALSE(test.HasLogged("change_waiting"));
}

TEST(ClusterRebalancingTest, ABusyRowOf20KbDelaysNoOtherGroup) {
  CheckHeavyGroup(/*clients=*/4, /*rows=*/1, 20'000);
}

TEST(ClusterRebalancingTest, ABusyRowOf200KbDelaysNoOtherGroup) {
  CheckHeavyGroup(/*clients=*/4, /*rows=*/1, 200'000);
}

TEST(ClusterRebalancingTest, ABusyRowDelaysNoOtherGroupOnAFastNetwork) {
  Rebalancing test(absl::Milliseconds(2));
  test.AddIdleRows(3000, 10'000);
  test.AddHeavyClients(/*count=*/4, /*rows=*/1, 200'000);
  test.Begin();
  test.ExpectSmallRequestsToKeepTheirRate();
}

TEST(ClusterRebalancingTest, AGroupThatOutrunsTheCopyDelaysOnlyItself) {
  CheckHeavyGroup(/*clients=*/4, /*rows=*/101, 100'000);
}

TEST(ClusterRebalancingTest, ABusyRowOfManyPagesDelaysNoOtherGroup) {
  CheckHeavyGroup(/*clients=*/1, /*rows=*/1, 5'000'000);
}

TEST(ClusterRebalancingTest, AHugeIdleRowDelaysNoOtherGroup) {
  Rebalancing test(absl::Milliseconds(40));
  test.AddIdleRows(1, 50'000'000);
  test.Begin();
  test.ExpectSmallRequestsToKeepTheirRate();
  EXPECT_FALSE(test.HasLogged("change_waiting"));
}

TEST(ClusterRebalancingTest, AStalledCopyIsLoggedAndBlocksNoWrite) {
  Rebalancing test;
  SimCluster& world = test.world();
  world.drops = [](const Frame& frame) { return frame.payload.size() > 65536; };
  test.AddIdleRows(100, 10'000);
  test.Begin();
  world.sim().RunFor(absl::Seconds(12));
  EXPECT_THAT(world['a'].Status().waits_for,
              ::testing::HasSubstr("messages of 257 KiB"));
  EXPECT_TRUE(test.HasLogged("change_waiting"));
  world.drops = nullptr;
  test.ExpectSmallRequestsToKeepTheirRate();
}

}  // namespace
}  // namespace trivet::embed
