// SPDX-License-Identifier: Apache-2.0
//
// The key hashes against the answers of twemproxy and libmemcached.

#include <cstddef>
#include <cstdint>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "absl/types/span.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
namespace key_hash_test {
namespace {

using ::testing::HasSubstr;

std::map<std::string, KeyHash> Hashes() {
  return {
      {"default", KeyHash::kDefault},  {"md5", KeyHash::kMd5},
      {"fnv1a_64", KeyHash::kFnv1a64}, {"fnv1a_32", KeyHash::kFnv1a32},
      {"fnv1_64", KeyHash::kFnv164},   {"fnv1_32", KeyHash::kFnv132},
      {"murmur", KeyHash::kMurmur},    {"crc32", KeyHash::kCrc32},
      {"crc32a", KeyHash::kCrc32a},    {"one_at_a_time", KeyHash::kOneAtATime}};
}

HashRing::Builder BuilderOf(Placement placement, KeyHash hash) {
  HashRingOptions options;
  options.placement = placement;
  options.key_hash = hash;
  return HashRing::Builder(options);
}

void ExpectOwners(const HashRing& ring, const std::vector<std::string>& keys,
                  const std::string& owners) {
  ASSERT_EQ(owners.size(), keys.size());
  const std::vector<std::string_view> views(keys.begin(), keys.end());
  std::vector<NodeIndex> batch(keys.size());
  ring.LookupBatch(views, absl::MakeSpan(batch));
  std::string singly;
  std::string together;
  for (size_t i = 0; i < keys.size(); ++i) {
    singly += std::to_string(ring.LookupIndex(keys[i]));
    together += std::to_string(batch[i]);
    const RingNode* replicas[2] = {};
    EXPECT_EQ(ring.PreferenceList(keys[i], replicas)[0], &ring.Lookup(keys[i]));
  }
  EXPECT_EQ(singly, owners);
  EXPECT_EQ(together, owners);
}

TEST(RingKeyHash, ChoosesTheOwnersOfTheRealPrograms) {
  std::ifstream file("tests/golden/ring_key_hashes.tsv");
  std::vector<std::string> keys;
  std::vector<RingNode> nodes;
  std::string pool;
  std::string kind;
  int answers = 0;
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    std::string what;
    std::string name;
    words >> what >> name;
    if (what == "key") {
      std::string& key = keys.emplace_back();
      for (size_t at = 0; at < name.size(); at += 2)
        key += static_cast<char>(std::stoi(name.substr(at, 2), nullptr, 16));
    } else if (what == "pool") {
      pool = name;
      words >> kind;
      nodes.clear();
      for (RingNode node; words >> node.id >> node.weight;)
        nodes.push_back(node);
    } else if (what == "owners") {
      SCOPED_TRACE(::testing::Message() << pool << " " << kind << " " << name);
      HashRing::Builder builder =
          BuilderOf(kind == "weighted" ? Placement::kKetamaWeighted
                                       : Placement::kKetamaUnweighted,
                    Hashes().at(name));
      for (const RingNode& node : nodes) builder.Add(node);
      words >> what;
      ExpectOwners(builder.Build().value(), keys, what);
      ++answers;
    }
  }
  EXPECT_EQ(answers, 27);
}

TEST(RingKeyHash, TheFingerprintFollowsTheHashThatIsUsed) {
  std::set<uint64_t> fingerprints;
  for (const Placement placement :
       {Placement::kKetama, Placement::kKetamaUnweighted}) {
    for (const auto& [name, hash] : Hashes())
      fingerprints.insert(
          BuilderOf(placement, hash).Add("a").Build()->Fingerprint());
  }
  EXPECT_EQ(fingerprints.size(), 2 * (Hashes().size() - 1));
}

TEST(RingKeyHash, ADiffHasExactlyTheKeysThatMove) {
  const HashRing before =
      *BuilderOf(Placement::kKetamaWeighted, KeyHash::kMurmur)
           .Add("a")
           .Add("b")
           .Build();
  const HashRing after = *HashRing::Builder(before).Add("c").Build();
  const std::vector<RangeTransfer> plan = Diff(before, after);
  for (int i = 0; i < 300; ++i) {
    const std::string key = "user:" + std::to_string(i);
    std::string owner = before.Lookup(key).id;
    for (const RangeTransfer& transfer : plan) {
      if (transfer.range.Contains(before.TokenOf(key))) owner = transfer.to;
    }
    EXPECT_EQ(after.Lookup(key).id, owner);
  }
}

TEST(RingKeyHash, WhatCannotMatchIsRefused) {
  const auto error = [](Placement placement, KeyHash hash, uint32_t weight) {
    return std::string(
        BuilderOf(placement, hash).Add("a", weight).Build().status().message());
  };
  EXPECT_THAT(error(Placement::kNginx, KeyHash::kMd5, 1),
              HasSubstr("only the ketama"));
  EXPECT_THAT(error(Placement::kKetamaUnweighted, KeyHash::kDefault, 2),
              HasSubstr("use kKetamaWeighted"));
}

}  // namespace
}  // namespace key_hash_test
}  // namespace trivet
