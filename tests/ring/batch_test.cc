// SPDX-License-Identifier: Apache-2.0
//
// Every variant of LookupBatch against lookups of one key.

#include "src/ring/batch.h"

#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "src/ring/instruction_set.h"
#include "src/ring/md5.h"
#include "src/ring/ring_rep.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
namespace batch_test {
namespace {

using internal::InstructionSet;

// Each key is an allocation of its exact size, so ASan sees a read past its
// end.
class RandomKeys {
 public:
  RandomKeys(size_t count, size_t shortest, size_t longest) {
    std::mt19937 random(static_cast<uint32_t>(count + longest));
    for (size_t i = 0; i < count; ++i) {
      std::vector<char>& key =
          bytes_.emplace_back(shortest + random() % (longest - shortest + 1));
      for (char& byte : key) byte = static_cast<char>(random());
      views_.emplace_back(key.data(), key.size());
    }
  }
  const std::vector<std::string_view>& views() const { return views_; }

 private:
  std::vector<std::vector<char>> bytes_;
  std::vector<std::string_view> views_;
};

HashRing RingOf(Placement placement, const std::string& secret = "") {
  HashRingOptions options;
  options.placement = placement;
  options.secret = secret;
  HashRing::Builder builder(options);
  for (int i = 0; i < 90; ++i) builder.Add(absl::StrCat("10.0.0.", i, ":80"));
  return builder.Build().value();
}

class RingBatch : public testing::TestWithParam<InstructionSet> {
 protected:
  void SetUp() override {
    if (GetParam() > internal::BestInstructionSet())
      GTEST_SKIP() << "this processor or system cannot use AVX2";
  }

  static void ExpectScalarMd5(const RandomKeys& keys) {
    std::vector<uint32_t> expected;
    for (const std::string_view key : keys.views())
      expected.push_back(internal::Md5(key)[0]);
    std::vector<uint32_t> words(expected.size());
    internal::Md5FirstWords(GetParam(), keys.views().data(), words.size(),
                            words.data());
    EXPECT_EQ(words, expected);
  }

  static void ExpectSingleLookups(const HashRing& ring,
                                  const RandomKeys& keys) {
    std::vector<NodeIndex> expected;
    for (const std::string_view key : keys.views())
      expected.push_back(ring.LookupIndex(key));
    std::vector<NodeIndex> owners(expected.size(), ~NodeIndex{0});
    internal::LookUpInBatches(GetParam(), internal::RingAccess::Of(ring),
                              keys.views(), owners.data());
    EXPECT_EQ(owners, expected);
  }
};

TEST_P(RingBatch, Md5EqualsTheScalarOneAtEveryLength) {
  for (size_t size = 0; size <= 400; ++size) {
    SCOPED_TRACE(size);
    ExpectScalarMd5(RandomKeys(16, size, size));
    ExpectScalarMd5(RandomKeys(16, 0, size));
  }
}

TEST_P(RingBatch, EveryPlacementEqualsSingleLookupsAtEveryCount) {
  for (const HashRing& ring :
       {RingOf(Placement::kTrivet), RingOf(Placement::kTrivet, "a secret"),
        RingOf(Placement::kEnvoy), RingOf(Placement::kKetama),
        RingOf(Placement::kKetamaWeighted), RingOf(Placement::kNginx),
        RingOf(Placement::kTwemproxy)}) {
    for (size_t count = 0; count <= 131; ++count) {
      SCOPED_TRACE(count);
      ExpectSingleLookups(ring, RandomKeys(count, 0, 2 * count));
    }
  }
}

// So many keys that some fall past a line's last slot or have a point's suffix.
TEST_P(RingBatch, AmbiguousLinesEqualSingleLookups) {
  ExpectSingleLookups(RingOf(Placement::kTrivet), RandomKeys(200000, 4, 20));
}

INSTANTIATE_TEST_SUITE_P(, RingBatch,
                         testing::Values(InstructionSet::kBaseline,
                                         InstructionSet::kAvx2),
                         [](const auto& set) {
                           return set.param == InstructionSet::kAvx2
                                      ? "Avx2"
                                      : "Baseline";
                         });

}  // namespace
}  // namespace batch_test
}  // namespace trivet
