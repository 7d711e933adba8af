// SPDX-License-Identifier: Apache-2.0
//
// Diff with ReplicaPolicy::kPreferZones, against PreferZones key by key.

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "tests/ring/model.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
namespace zone_diff_test {
namespace {

std::set<std::string> Holders(const HashRing& ring, const std::string& key,
                              size_t replicas) {
  std::vector<const RingNode*> nodes(replicas);
  const auto ids = Ids(ring.PreferZones(key, absl::MakeSpan(nodes)));
  return {ids.begin(), ids.end()};
}

// Counts the keys for which `plan` does not make exactly the missing copies,
// each from a node that has one.
int WrongKeys(const HashRing& before, const HashRing& after, size_t replicas,
              const std::vector<RangeTransfer>& plan, int keys) {
  int wrong = 0;
  for (int i = 0; i < keys; ++i) {
    const std::string key = "key" + std::to_string(i);
    const Token token = before.TokenOf(key);
    const std::set<std::string> had = Holders(before, key, replicas);
    std::set<std::string> missing = Holders(after, key, replicas);
    for (const std::string& id : had) missing.erase(id);
    bool exact = true;
    for (const RangeTransfer& transfer : plan) {
      if (!transfer.range.Contains(token)) continue;
      exact = exact && had.count(transfer.from) == 1 &&
              missing.erase(transfer.to) == 1;
    }
    if (!exact || !missing.empty()) ++wrong;
  }
  return wrong;
}

TEST(RingZoneDiff, OnlyTheZoneAwarePlanMakesEveryCopy) {
  HashRing::Builder builder;
  for (int i = 0; i < 6; ++i) {
    builder.Add("n" + std::to_string(i), 1, i % 2 == 0 ? "west" : "east");
  }
  const HashRing before = MustBuild(builder);
  const HashRing after = MustBuild(builder.Add("n6", 1, "west"));
  const auto plan = Diff(before, after, 2, ReplicaPolicy::kPreferZones);
  EXPECT_EQ(WrongKeys(before, after, 2, plan, 10'000), 0);
  EXPECT_GT(
      WrongKeys(before, after, 2,
                Diff(before, after, 2, ReplicaPolicy::kPreferenceList), 1000),
      0);
}

template <typename... Arguments>
constexpr auto Compiles(int)
    -> decltype(Diff(std::declval<Arguments>()...).empty()) {
  return true;
}
template <typename...>
constexpr bool Compiles(...) {
  return false;
}

// A default policy would plan too few copies for the users of the other one.
TEST(RingZoneDiff, APlanForReplicasNeedsThePolicy) {
  EXPECT_FALSE((Compiles<HashRing, HashRing, size_t>(0)));
  EXPECT_TRUE((Compiles<HashRing, HashRing, size_t, ReplicaPolicy>(0)));
}

// Two of these differ in members, weights and zones.
HashRing RandomRing(internal::SplitMix64* random, Placement placement) {
  HashRingOptions options = Vnodes(2);
  options.placement = placement;
  options.ring_size_min = options.ring_size_max =
      8;  // Some nodes get no point.
  HashRing::Builder builder(options);
  const uint64_t zones = 1 + random->Next() % 5;
  for (int i = 0; i < 12; ++i) {
    if (i > 0 && random->Next() % 4 == 0) continue;
    const auto weight = static_cast<uint32_t>(1 + random->Next() % 2);
    builder.Add("n" + std::to_string(i), weight,
                std::string(random->Next() % zones, 'z'));
  }
  return MustBuild(builder);
}

TEST(RingZoneDiff, MatchesBruteForceOnRandomRings) {
  for (uint64_t seed = 0; seed < 330; ++seed) {
    internal::SplitMix64 random(seed);
    const Placement placement =
        seed % 3 == 0 ? Placement::kEnvoy : Placement::kTrivet;
    const HashRing before = RandomRing(&random, placement);
    const HashRing after = RandomRing(&random, placement);
    const size_t replicas = seed % 11;
    const auto plan =
        Diff(before, after, replicas, ReplicaPolicy::kPreferZones);
    ASSERT_EQ(WrongKeys(before, after, replicas, plan, 150), 0) << seed;
  }
}

}  // namespace
}  // namespace zone_diff_test
}  // namespace trivet
