// SPDX-License-Identifier: Apache-2.0
//
// Compares Placement::kEven with brute force, written from src/ring/DESIGN.md.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/ring/instruction_set.h"
#include "src/ring/lookup.h"
#include "src/ring/race.h"
#include "src/ring/ring_rep.h"
#include "tests/ring/model.h"
#include "trivet/ring/bounded_load.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"
#include "trivet/ring/shared_ring.h"

namespace trivet {
namespace even_test {
namespace {

using internal::InstructionSet;
using ::testing::HasSubstr;
using List = std::vector<const RingNode*>;
using Names = std::vector<std::string>;

HashRingOptions Even(uint32_t arc_bits, const char* secret = "") {
  HashRingOptions options;
  options.placement = Placement::kEven;
  options.arc_bits = arc_bits;
  options.secret = secret;
  return options;
}

uint64_t TableEntry(uint64_t i) {
  if (i == 256) return 1 << 30;
  uint64_t x = (256 + i) << 23;
  uint64_t entry = 0;
  for (uint64_t bit = 1 << 29; bit > 0; bit /= 2) {
    x = x * x >> 31;
    if (x >> 32 == 0) continue;
    entry += bit;
    x /= 2;
  }
  return entry;
}

uint64_t Log(uint64_t x) {
  int e = 0;
  while (x >> e > 1) ++e;
  const uint64_t f = (x << (40 - e)) - (uint64_t{1} << 40);
  const uint64_t low = TableEntry(f >> 32);
  const uint64_t high = TableEntry((f >> 32) + 1);
  return (static_cast<uint64_t>(e) << 40) + (low << 10) +
         ((high - low) * (f & 0xffffffff) >> 22);
}

List Order(const HashRing& ring, const HashRingOptions& options, Token token) {
  uint64_t cell = token >> (64 - options.arc_bits);
  if (options.arc_bits < 16) cell <<= 16 - options.arc_bits;
  std::map<std::pair<uint64_t, std::string_view>, const RingNode*> arrivals;
  constexpr uint64_t kTop = uint64_t{32} << 40;
  for (const RingNode& node : ring.nodes()) {
    const uint64_t word = ModelPoint(options.secret, node.id, cell >> 16);
    const uint64_t step = (cell ^ word) * (word >> 16 | 1) % 65536;
    const uint64_t progress = step << 16 | (word >> 32) % 65536;
    const uint64_t clock =
        ((kTop - Log((uint64_t{1} << 32) - progress)) >> 8) + 1;
    arrivals[{Log(clock) + kTop - Log(node.weight), node.id}] = &node;
  }
  List order;
  for (const auto& [time, node] : arrivals) order.push_back(node);
  return order;
}

List Replicas(const List& order, size_t count, bool by_zone) {
  std::map<std::string, size_t> seen;
  std::multimap<size_t, const RingNode*> rounds;
  for (const RingNode* node : order)
    rounds.emplace(by_zone ? seen[node->zone]++ : 0, node);
  List list;
  for (const auto& [round, node] : rounds)
    if (list.size() < count) list.push_back(node);
  return list;
}

void ExpectListsOf(const HashRing& ring, const std::string& key,
                   const List& order) {
  EXPECT_EQ(&ring.Lookup(key), order[0]);
  List walked;
  for (const RingNode& node : ring.Walk(key)) walked.push_back(&node);
  EXPECT_EQ(walked, order);
  for (const size_t count : {0U, 1U, 3U, 7U, 400U}) {
    List into(count);
    EXPECT_EQ(Ids(ring.PreferenceList(key, absl::MakeSpan(into))),
              Ids(Replicas(order, count, false)));
    EXPECT_EQ(Ids(ring.PreferZones(key, absl::MakeSpan(into))),
              Ids(Replicas(order, count, true)));
  }
}

TEST(RingEven, WalksAndListsEqualBruteForce) {
  std::mt19937_64 random(1);  // NOLINT(bugprone-random-generator-seed)
  for (const size_t count : {1U, 2U, 6U, 7U, 17U, 64U, 65U, 300U, 4200U}) {
    for (const uint32_t weight_max : {1U, 4U, UINT32_MAX}) {
      SCOPED_TRACE(::testing::Message() << count << " up to " << weight_max);
      std::vector<RingNode> nodes = RandomNodes(&random, count, weight_max);
      nodes[0].weight = 1;
      nodes[0].zone = "alone";
      const HashRingOptions options = Even(count > 1000        ? 8
                                           : random() % 2 == 0 ? 10
                                                               : 17,
                                           random() % 2 == 0 ? "" : "secret");
      const HashRing ring = MustBuild(nodes, options);
      for (size_t i = 0; i <= 1500 / (count + 50); ++i) {
        const std::string key = std::to_string(random());
        ExpectListsOf(ring, key,
                      Order(ring, options, ModelKeyToken(options.secret, key)));
      }
    }
  }
}

TEST(RingEven, TheTableAndEachScanAgreeWithSorting) {
  std::mt19937_64 random(2);  // NOLINT(bugprone-random-generator-seed)
  for (const uint32_t weight_max : {1U, 1000U}) {
    const HashRing ring =
        MustBuild(RandomNodes(&random, 130, weight_max), Even(17));
    for (const InstructionSet set :
         {InstructionSet::kBaseline, internal::BestInstructionSet()}) {
      const internal::Race race(ring.nodes(),
                                internal::RingAccess::Of(ring).hash, 17, set);
      for (uint32_t arc = 0; arc < 1 << 17; arc += 97) {
        const std::vector<NodeIndex> order = race.OrderAt(arc);
        ASSERT_EQ(&ring.LookupToken(Token{arc} << 47), &ring.nodes()[order[0]]);
        internal::Race::Cursor cursor(race, arc, arc % 12);
        for (size_t i = 0; i < 14; ++i)
          ASSERT_EQ(cursor.Next(), order[i]) << arc;
      }
    }
  }
}

TEST(RingEven, EveryLookupPathAgreesAtEveryKeyLength) {
  std::mt19937_64 random(3);  // NOLINT(bugprone-random-generator-seed)
  std::string bytes(3300, ' ');
  for (char& byte : bytes) byte = static_cast<char>(random());
  std::vector<std::string_view> keys(3000);
  for (size_t i = 0; i < keys.size(); ++i)
    keys[i] = {&bytes[i], i % 2 == 0 ? i % 17 : i % 299};
  for (const HashRingOptions& options :
       {Even(12), Even(12, "secret"), HashRingOptions()}) {
    const HashRing ring = MustBuild(RandomNodes(&random, 40, 2), options);
    std::vector<NodeIndex> owners(keys.size());
    ring.LookupBatch(keys, absl::MakeSpan(owners));
    for (const InstructionSet set :
         {InstructionSet::kBaseline, internal::BestInstructionSet()}) {
      const auto rep = std::make_shared<internal::RingAccess::Rep>(
          internal::RingAccess::Of(ring));
      rep->lookups = internal::LookupsFor(set, *rep);
      const HashRing variant = internal::RingAccess::Make(rep);
      for (size_t i = 0; i < keys.size(); ++i) {
        const RingNode* const owner =
            &ring.LookupToken(ModelKeyToken(options.secret, keys[i]));
        ASSERT_EQ(&ring.nodes()[owners[i]], owner) << i;
        ASSERT_EQ(variant.Lookup(keys[i]), *owner) << i;
        ASSERT_EQ(variant.LookupIndex(keys[i]), owners[i]) << i;
      }
    }
  }
}

bool Has(const Names& ids, const std::string& id) {
  return std::count(ids.begin(), ids.end(), id) > 0;
}

// Maps each new replica to its source, by the rules of ring_diff.h.
std::map<std::string, std::string> Copies(const List& before, const List& after,
                                          size_t count, bool by_zone) {
  const Names had = Ids(Replicas(before, count, by_zone));
  const Names has = Ids(Replicas(after, count, by_zone));
  Names sources;
  for (const Names& preferred : {has, Ids(after), had}) {
    for (const RingNode* node : before)
      if (Has(had, node->id) && Has(preferred, node->id))
        sources.push_back(node->id);
  }
  std::map<std::string, std::string> copies;
  for (const std::string& id : has)
    if (!Has(had, id)) copies[id] = sources[0];
  return copies;
}

TEST(RingEven, DiffEqualsBruteForce) {
  std::mt19937_64 random(4);  // NOLINT(bugprone-random-generator-seed)
  for (uint32_t round = 0; round < 12; ++round) {
    const size_t count = 1 + round % 3 * 2;
    const bool by_zone = round % 2 == 0;
    const std::vector<RingNode> nodes = RandomNodes(&random, 2 + round, 3);
    const HashRingOptions old_options = Even(round == 4 ? 9 : 8);
    const HashRingOptions options = Even(round == 7 ? 9 : 8);
    const HashRing before =
        MustBuild({nodes.begin(), nodes.end() - 1}, old_options);
    const HashRing after = MustBuild({nodes.begin() + 1, nodes.end()}, options);
    const std::vector<RangeTransfer> plan = Diff(
        before, after, count,
        by_zone ? ReplicaPolicy::kPreferZones : ReplicaPolicy::kPreferenceList);
    if (round == 0) {
      EXPECT_EQ(plan.size(), 1U) << "adjacent arcs are merged";
    }
    for (Token half = 0; half < 512; ++half) {  // Both ends of 256 arcs.
      const Token token = ((half + half % 2) << 55) - half % 2;
      std::map<std::string, std::string> copies;
      for (const RangeTransfer& transfer : plan)
        if (transfer.range.Contains(token))
          copies[transfer.to] += transfer.from;
      ASSERT_EQ(copies, Copies(Order(before, old_options, token),
                               Order(after, options, token), count, by_zone))
          << round << " " << token;
    }
  }
}

// The weights turn from equal to unequal and back, which changes the code path.
TEST(RingEven, AChangeMovesNoKeyBetweenOtherNodes) {
  std::mt19937_64 random(5);  // NOLINT(bugprone-random-generator-seed)
  const HashRing first = MustBuild(RandomNodes(&random, 200, 1), Even(16));
  SharedRing shared(first);
  for (const uint32_t weight : {1U, 9U, UINT32_MAX, 2U, 0U}) {
    const HashRing before = shared.Load();
    const auto change = [weight](const HashRing& ring) {
      HashRing::Builder builder(ring);
      if (weight == 1) return builder.Add("x").Build();
      return (weight == 0 ? builder.Remove("x")
                          : builder.Set({"x", weight, ""}))
          .Build();
    };
    ASSERT_TRUE(shared.Update(change).ok());
    const std::vector<RangeTransfer> plan = Diff(before, shared.Load());
    EXPECT_FALSE(plan.empty());
    for (const RangeTransfer& transfer : plan)
      ASSERT_EQ(weight % 2 == 1 ? transfer.to : transfer.from, "x");
  }
  EXPECT_EQ(shared.Load().Fingerprint(), first.Fingerprint());
  EXPECT_TRUE(Diff(first, shared.Load()).empty());
}

TEST(RingEven, BoundedLoadTakesTheFirstNodeWithCapacity) {
  std::mt19937_64 random(6);  // NOLINT(bugprone-random-generator-seed)
  const HashRing ring = MustBuild(RandomNodes(&random, 300, 3), Even(10));
  uint64_t weights = 0;
  for (const RingNode& node : ring.nodes()) weights += node.weight;
  BoundedLoad load = BoundedLoad::Create(ring, 0.25).value();
  std::map<const RingNode*, uint64_t> loads;
  uint64_t total = 0;
  for (const char* const key : {"hot", "hotter"}) {
    const List order = Order(ring, Even(10), ModelKeyToken("", key));
    for (int i = 0; i < 600; ++i) {
      ++total;
      const RingNode* const expected =
          *std::find_if(order.begin(), order.end(), [&](const RingNode* node) {
            return 4 * loads[node] * weights < 5 * total * node->weight;
          });
      ++loads[expected];
      const BoundedLoad::Unit unit = load.Assign(key);
      ASSERT_EQ(unit.id(), expected->id) << total;
    }
  }
}

TEST(RingEven, TheFullestNodeIsNearItsShare) {
  std::mt19937_64 random(7);  // NOLINT(bugprone-random-generator-seed)
  const auto fullest = [&](size_t count) {
    const std::vector<double> shares =
        MustBuild(RandomNodes(&random, count, 1),
                  Even(HashRingOptions().arc_bits))
            .Shares();
    return *std::max_element(shares.begin(), shares.end()) *
           static_cast<double>(count);
  };
  EXPECT_LE(fullest(100), 1.03);
  double sum = 0;
  for (int pool = 0; pool < 4; ++pool) sum += fullest(1000);
  EXPECT_LE(sum / 4, 1.08);
}

TEST(RingEven, SharesFollowLargeWeights) {
  const HashRing ring = MustBuild(
      {{"a", 1000000, ""}, {"b", 29000000, ""}, {"c", 70000000, ""}}, Even(17));
  EXPECT_EQ(ring.vnode_count(), 1U << 17);
  EXPECT_THAT(ring.Shares(), ::testing::Pointwise(::testing::DoubleNear(0.002),
                                                  {0.01, 0.29, 0.7}));
}

TEST(RingEven, TheFingerprintHasOnlyTheOptionsThatCount) {
  const auto of = [](const HashRingOptions& options) {
    return MustBuild({{"a", 1, ""}, {"b", 2, "z"}}, options).Fingerprint();
  };
  HashRingOptions options = Even(8);
  EXPECT_EQ(of(options),
            MustBuild({{"b", 2, "z"}, {"a", 1, ""}}, options).Fingerprint());
  for (const HashRingOptions& other : {Even(9), Even(8, "s"), Vnodes(8)})
    EXPECT_NE(of(options), of(other));
  options.vnodes_per_weight = 8;
  EXPECT_EQ(of(options), of(Even(8)));
  options.placement = Placement::kTrivet;
  EXPECT_EQ(of(options), of(Vnodes(8)));
}

TEST(RingEven, ErrorsNameTheLimits) {
  const auto error = [](const HashRing::Builder& builder) {
    return builder.Build().status().ToString();
  };
  EXPECT_THAT(error(HashRing::Builder(Even(7)).Add("a")),
              HasSubstr("arc_bits is 7; it must be 8 to 24"));
  EXPECT_THAT(error(HashRing::Builder(Even(25)).Add("a")), HasSubstr("is 25"));
  HashRing::Builder builder(Even(8));
  for (int i = 0; i < 65534; ++i) builder.Add(std::to_string(i));
  const HashRing ring = MustBuild(builder);
  EXPECT_EQ(&ring.LookupToken(0), Order(ring, Even(8), 0)[0]);
  EXPECT_THAT(error(HashRing::Builder(ring).Add("a")),
              HasSubstr("65535 nodes; the limit of kEven is 65534"));
}

}  // namespace
}  // namespace even_test
}  // namespace trivet
