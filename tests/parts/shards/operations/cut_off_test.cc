// SPDX-License-Identifier: Apache-2.0
//
// One node reaches the store but no peer, and something else happens at the
// same moment. The other nodes can always meet min_copies, so writes must
// return.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/operations/cluster.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace operations {
namespace cut_off_test {
namespace {

enum class Peer { kRuns, kRestarts, kReboots, kDies, kHasDied, kJoins };

struct Case {
  std::string nodes;
  uint32_t replicas;
  uint32_t shards;
  size_t victim;  // An index into `nodes`. The next node is the peer.
  bool restarts;  // The victim does.
  Peer peer;
};

std::vector<Case> Cases(uint32_t replicas, uint32_t shards) {
  std::vector<Case> cases;
  for (const std::string nodes : {"abc", "abcd"}) {
    for (size_t victim = 0; victim < 3; ++victim) {
      const auto add = [&](bool restarts, Peer peer) {
        cases.push_back({nodes, replicas, shards, victim, restarts, peer});
      };
      add(true, Peer::kRuns);
      add(false, Peer::kRestarts);
      add(false, Peer::kJoins);
      if (replicas < 3) continue;
      add(false, Peer::kReboots);
      if (nodes.size() < 4) continue;
      add(false, Peer::kDies);
      add(false, Peer::kHasDied);
      add(true, Peer::kDies);
    }
  }
  return cases;
}

std::string NameOf(const ::testing::TestParamInfo<Case>& info) {
  constexpr const char* kPeers[] = {"Runs", "Restarts", "Reboots",
                                    "Dies", "HasDied",  "Joins"};
  const Case& one = info.param;
  return absl::StrCat(one.nodes, "_", one.nodes.substr(one.victim, 1),
                      one.restarts ? "Restarts" : "", "_Peer",
                      kPeers[static_cast<size_t>(one.peer)]);
}

struct ShardCutOffTest : ShardOperationsTest,
                         ::testing::WithParamInterface<Case> {};

TEST_P(ShardCutOffTest, WritesReturn) {
  const auto& [nodes, replicas, shards, index, restarts, fate] = GetParam();
  const std::string victim = nodes.substr(index, 1);
  const std::string peer = nodes.substr((index + 1) % nodes.size(), 1);
  options = ShardOptions::Durable(nullptr, replicas);
  options.shards = shards;
  options.create_table = notes_writes = notes_own_writes = equalizes_two = true;
  Begin(nodes, replicas);

  if (fate != Peer::kRuns && fate != Peer::kJoins) Kill(peer);
  if (fate == Peer::kHasDied) Wait(absl::Seconds(12));
  machines[victim[0]].is_cut_off = true;
  if (restarts) {
    Kill(victim);
    Start(victim);
  }
  if (fate == Peer::kRestarts) Start(peer);
  if (fate == Peer::kJoins) Start("n");

  // A node that has just restarted waits for rebuild_after before it leaves a
  // shard with one copy.
  const int limit = replicas == 3 ? 44 : 80;
  const int reboot = fate == Peer::kReboots ? 30 : 0;
  for (int second = 0; Write(2) < kKeys || second < reboot; second += 2) {
    ASSERT_LT(second, limit) << Notes();
    if (reboot > 0 && second == reboot) Start(peer);
    Wait(absl::Seconds(2));
  }
  EXPECT_EQ(Readable(2), kKeys);
}

// With few shards, a node has the least evidence of which node is cut off.
INSTANTIATE_TEST_SUITE_P(ThreeShards, ShardCutOffTest,
                         ::testing::ValuesIn(Cases(3, 3)), NameOf);
INSTANTIATE_TEST_SUITE_P(TwoReplicas, ShardCutOffTest,
                         ::testing::ValuesIn(Cases(2, 3)), NameOf);
INSTANTIATE_TEST_SUITE_P(OneShard, ShardCutOffTest,
                         ::testing::ValuesIn(Cases(3, 1)), NameOf);
INSTANTIATE_TEST_SUITE_P(ManyShards, ShardCutOffTest,
                         ::testing::ValuesIn(Cases(3, 24)), NameOf);

}  // namespace
}  // namespace cut_off_test
}  // namespace operations
}  // namespace trivet
