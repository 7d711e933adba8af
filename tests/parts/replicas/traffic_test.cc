// SPDX-License-Identifier: Apache-2.0
//
// Large requests and results on slow and on distant links. All times are
// virtual.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/replicas/rows_test.h"
#include "trivet/parts/replicas/replicated_rows.h"

namespace trivet::embed::replicas {
namespace {

class ReplicaTrafficTest : public RowsTest {
 protected:
  // Each client of a Load keeps one call open, and uses the nodes in rotation.
  struct Load {
    std::string_view via;
    std::string verb;
    size_t size = 0;
    absl::Duration think = {};
    size_t begun = 0;
    int open = 0;
    int done = 0;
    int done_over_links = 0;
    int failed = 0;
    absl::Duration longest = {};
  };

  ReplicaTrafficTest() {
    options.shards.shards = 32;
    options.log_bytes = size_t{4} << 20;
    timeout = absl::Seconds(30);
    Found("abc");
    table_version_ = router.Report().version;
  }
  void TearDown() override { Kill("abc"); }

  // Makes each direction of each link a queue with this rate.
  void SetLinks(int megabits,
                absl::Duration round_trip = absl::Milliseconds(1)) {
    delay = [this, megabits, round_trip](char from, char to,
                                         const std::string& bytes) {
      sent_ += static_cast<double>(bytes.size());
      absl::Duration& free_at = free_at_[{from, to}];
      free_at = std::max(free_at, sim.Elapsed()) +
                absl::Microseconds(8 * bytes.size()) / megabits;
      if (lose_every_ == 0 || ++messages_ % lose_every_ != 0) {
        After(free_at - sim.Elapsed() + round_trip / 2,
              [this, to, copy = bytes] { node(to).Deliver(copy); });
      }
      // The simulator's own network is bypassed, because it reorders messages.
      return absl::InfiniteDuration();
    };
  }

  // Runs `large` beside small reads and writes, and waits for the last answers.
  void RunLoad(Load large, int clients, absl::Duration time) {
    large_ = std::move(large);
    end_ = sim.Elapsed() + time;
    for (int i = 0; i < clients; ++i) Call(large_);
    for (int i = 0; i < 8; ++i) {
      Call(writes_);
      Call(reads_);
    }
    sim.RunFor(time);
    done_in_time_ = large_.done;
    const auto is_idle = [this] {
      return large_.open + writes_.open + reads_.open == 0;
    };
    EXPECT_TRUE(sim.RunUntil(is_idle, 2 * timeout).ok());
    EXPECT_EQ(writes_.failed + reads_.failed, 0);
    EXPECT_TRUE(Settle());
    EXPECT_EQ(router.Report().version, table_version_) << "a copy was evicted";
  }

  void ExpectNoWasteAndNoLongWait() {
    EXPECT_EQ(large_.failed, 0);
    EXPECT_EQ(warnings, "");
    EXPECT_LT(sent_, 1.2 * needed_);
    EXPECT_LT(writes_.longest, absl::Seconds(2));
    EXPECT_LT(reads_.longest, absl::Seconds(2));
  }

  Load large_;
  int done_in_time_ = 0;
  int lose_every_ = 0;

 private:
  void Call(Load& load) {
    if (sim.Elapsed() >= end_) return;
    const size_t number = load.begun++;
    const char via = load.via[number % load.via.size()];
    const std::string row =
        absl::StrCat(load.verb, load.size, "-", number % 500);
    std::string work = absl::StrCat(row, " ", load.verb, " ", load.size);
    const bool is_write = load.verb == "fill";
    const size_t hops =
        (router.Find(row).node == std::string(1, via) ? 0U : 1U) +
        (is_write ? 2U : 0U);
    needed_ += static_cast<double>(hops * load.size);
    ++load.open;
    const auto done = [this, &load, hops, began = sim.Elapsed()](
                          const ReplicatedRows::Result& result) {
      --load.open;
      ++(result.ok() ? load.done : load.failed);
      if (result.ok() && hops > 0) ++load.done_over_links;
      load.longest = std::max(load.longest, sim.Elapsed() - began);
      After(load.think, [this, &load] { Call(load); });
    };
    if (!is_write) return node(via).ReadAsync({row, work}, timeout, done);
    work.append(load.size, ' ');
    node(via).CommitAsync(absl::StrCat(number), {row, work}, timeout, done);
  }

  Load writes_ = {"abc", "fill", 1, absl::Milliseconds(400)};
  Load reads_ = {"abc", "echo", 1, absl::Milliseconds(400)};
  std::map<std::pair<char, char>, absl::Duration> free_at_;
  absl::Duration end_;
  uint64_t table_version_ = 0;
  int messages_ = 0;
  double sent_ = 0;
  double needed_ = 0;
};

// Six links carry 25 results a second each, and a third of the reads are local.
TEST_F(ReplicaTrafficTest, R12_LargeResultsDelayOnlyThemselves) {
  SetLinks(20);
  RunLoad({"abc", "echo", 100'000}, 512, absl::Seconds(20));
  ExpectNoWasteAndNoLongWait();
  EXPECT_GT(done_in_time_, 0.8 * 225 * 20);
}

// Each link from "a" carries 250 rows a second, and two thirds of all rows.
TEST_F(ReplicaTrafficTest, R13_AnImportSendsEachRowOnce) {
  SetLinks(20);
  RunLoad({"a", "fill", 10'000}, 1000, absl::Seconds(20));
  ExpectNoWasteAndNoLongWait();
  EXPECT_GT(done_in_time_, 0.8 * 375 * 20);
}

TEST_F(ReplicaTrafficTest, R12_ASmallWriteOvertakesTheBacklogOfItsShard) {
  SetLinks(20);
  RunLoad({"a", "fill", 50'000}, 600, absl::Seconds(3));
  ExpectNoWasteAndNoLongWait();
}

TEST_F(ReplicaTrafficTest, R12_ResultsThatEachTakeSecondsEvictNoNode) {
  SetLinks(3);
  timeout = absl::Minutes(2);
  RunLoad({"abc", "echo", 1'000'000}, 24, absl::Minutes(1));
  EXPECT_EQ(large_.failed, 0);
}

// Two links carry five results a second each, so the calls would need 20 s.
TEST_F(ReplicaTrafficTest,
       R12_AnOverloadedLinkCarriesResultsThatAreStillWanted) {
  SetLinks(4);
  timeout = absl::Seconds(6);
  RunLoad({"a", "echo", 100'000}, 200, absl::Seconds(40));
  EXPECT_GT(large_.failed, 0);
  EXPECT_GT(large_.done_over_links, 0.8 * 10 * 40);
}

// Without flow control, each client would finish 15 reads a second.
TEST_F(ReplicaTrafficTest, R12_TheWindowGrowsToFillADistantLink) {
  SetLinks(10'000, absl::Milliseconds(100));
  RunLoad({"a", "echo", 100'000}, 64, absl::Seconds(4));
  ExpectNoWasteAndNoLongWait();
  EXPECT_GT(done_in_time_, 0.85 * 64 * 15 * 4);
}

TEST_F(ReplicaTrafficTest, R12_LostPingsDoNotCloseTheWindow) {
  SetLinks(100);
  lose_every_ = 11;
  RunLoad({"a", "echo", 1'000'000}, 2, absl::Seconds(10));
  EXPECT_EQ(large_.failed, 0);
}

using ReplicaMoveTest = RowsTest;

// Each step of the move carries one large row, and takes 0.5 s. A quarter of
// the carried bytes may be written, so a large write delays the next write for
// at most four steps.
TEST_F(ReplicaMoveTest, R6_ALargeRowThatMovesAllowsALargeWrite) {
  options.shards.shards = 1;
  piece_bytes = 2000;
  Found("abc");
  for (int i = 0; i < 60; ++i)
    ASSERT_EQ(Do('b', "k", absl::StrCat("row", i, " fill 20000")), "20000");
  int steps = 0;
  delay = [&](char, char to, const std::string& bytes) {
    if (to != 'd' || bytes.size() < 10'000) return absl::ZeroDuration();
    ++steps;
    return absl::Milliseconds(500);
  };
  Start("d");
  node('a').node()->SetWeight(0);
  ASSERT_TRUE(sim.RunUntil([&] { return steps >= 5; }, absl::Minutes(1)).ok());

  ASSERT_EQ(Do('b', "k", "large fill 20000"), "20000");
  const absl::Duration began = sim.Elapsed();
  EXPECT_EQ(Do('b', "k", "small add"), "1");
  EXPECT_LT(steps, 60) << "the move had already ended";
  EXPECT_LT(sim.Elapsed() - began, absl::Seconds(4));
  EXPECT_TRUE(Settle());
  Kill("abcd");
}

}  // namespace
}  // namespace trivet::embed::replicas
