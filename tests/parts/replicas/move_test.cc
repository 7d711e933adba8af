// SPDX-License-Identifier: Apache-2.0
//
// Moves of a shard whose log is too small for the writes during the move.

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/replicas/rows_test.h"
#include "trivet/parts/replicas/replicated_rows.h"

namespace trivet::embed::replicas {
namespace {

class BusyShardTest : public RowsTest {
 protected:
  static constexpr int kRowBytes = 500;

  // The only shard has two replicas, and needs about 40 pieces for a third.
  BusyShardTest() {
    options.shards.shards = 1;
    options.log_bytes = 0;
    piece_bytes = 8000;
    Found("ab");
    for (int i = 0; i < 40; ++i)
      EXPECT_EQ(Do('a', "k", absl::StrCat("row", i, " fill 8000")), "8000");
    leader_ = LeaderOf("busy");
    KeepWriting();
  }
  void TearDown() override {
    is_writing_ = false;
    Kill("abc");
  }

  void KeepWriting() {
    if (!is_writing_) return;
    log_bytes_max_ = std::max(log_bytes_max_, node(leader_).Status().log_bytes);
    node(leader_).CommitAsync(absl::StrCat(++writes_),
                              {"busy", absl::StrCat("busy fill ", kRowBytes)},
                              timeout, [this](const ReplicatedRows::Result&) {
                                After(pause_, [this] { KeepWriting(); });
                              });
  }

  char leader_ = 'a';
  absl::Duration pause_ = absl::Milliseconds(10);
  bool is_writing_ = true;
  int writes_ = 0;
  uint64_t log_bytes_max_ = 0;
};

TEST_F(BusyShardTest, R6_ABusyShardMovesWithoutALog) {
  delay = [](char, char to, const std::string&) {
    return absl::Milliseconds(to == 'c' ? 100 : 0);
  };
  Start("c");
  const auto has_arrived = [this] {
    return node('c').node()->Counters().copies == 1;
  };
  ASSERT_TRUE(sim.RunUntil(has_arrived, absl::Minutes(1)).ok());
  EXPECT_EQ(node('c').Status().full_copies, 1U);
  EXPECT_LT(log_bytes_max_, 2 * piece_bytes);

  sim.RunFor(absl::Seconds(2));
  EXPECT_LT(node(leader_).Status().log_bytes, uint64_t{2} * kRowBytes);
  is_writing_ = false;
  ExpectEqualCopies();
}

TEST_F(BusyShardTest, R6_AMoveThatKeepsRestartingIsReported) {
  pause_ = absl::Milliseconds(300);
  // The link to "c" breaks after every fifth piece, until the leader gives up.
  int pieces = 0;
  uint64_t outages = 0;
  delay = [&](char, char to, const std::string& bytes) {
    if (to != 'c') return absl::ZeroDuration();
    if (bytes.size() > piece_bytes && ++pieces % 5 == 0) ++outages;
    return node(leader_).node()->Counters().failed_pieces < outages
               ? absl::InfiniteDuration()
               : absl::ZeroDuration();
  };
  Start("c");
  const auto is_reported = [this] {
    return absl::StrContains(warnings, "shards.host_failing");
  };
  EXPECT_TRUE(sim.RunUntil(is_reported, absl::Minutes(2)).ok());
  EXPECT_THAT(warnings, ::testing::HasSubstr("of shard 0 to \"c\" has failed"));
  EXPECT_GT(node('c').Status().full_copies, 1U);

  const auto is_unhealthy = [this] {
    return absl::StrContains(node('c').Health().message(), "never finished");
  };
  EXPECT_TRUE(sim.RunUntil(is_unhealthy, absl::Minutes(5)).ok());
  EXPECT_EQ(node(leader_).Health(), absl::OkStatus());
  delay = nullptr;
  const auto is_healthy = [this] { return node('c').Health().ok(); };
  EXPECT_TRUE(sim.RunUntil(is_healthy, absl::Minutes(4)).ok());
}

}  // namespace
}  // namespace trivet::embed::replicas
