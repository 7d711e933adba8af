// SPDX-License-Identifier: Apache-2.0
//
// Placement::kEven is a stable format. Its golden file never changes.

#include "tests/ring/even_golden.h"

#include <cstddef>
#include <vector>

#include "absl/types/span.h"
#include "gtest/gtest.h"
#include "tests/ring/model.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
namespace even_golden {

TEST(RingGolden, EvenV1IsWhatItWas) {
  const std::vector<Ring> rings = Read();
  ASSERT_EQ(rings.size(), kRings);
  for (const Ring& golden : rings) {
    SCOPED_TRACE(golden.key);
    const HashRing ring = MustBuild(golden.nodes, golden.options);
    EXPECT_EQ(ring.Fingerprint(), golden.fingerprint);
    const auto owner_of = [&](Token token) {
      return static_cast<NodeIndex>(&ring.LookupToken(token) -
                                    ring.nodes().data());
    };
    EXPECT_EQ(DigestOf(golden.options.arc_bits, owner_of), golden.digest);
    std::vector<const RingNode*> list(golden.list.size());
    ring.PreferenceList(golden.key, absl::MakeSpan(list));
    for (size_t i = 0; i < list.size(); ++i)
      EXPECT_EQ(*list[i], golden.nodes[golden.list[i]]);
  }
}

}  // namespace even_golden
}  // namespace trivet
