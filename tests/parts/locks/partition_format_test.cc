// SPDX-License-Identifier: Apache-2.0

#include "src/parts/locks/partition_format.h"

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gtest/gtest.h"

namespace trivet {
namespace partition_format_test {
namespace {

using internal::AssignPartitions;

TEST(PartitionFormatTest, TheGoldenNamesAndOwners) {
  std::string text = absl::StrCat(internal::PartitionPrefix("mail"), "\n",
                                  internal::ProcessSlotPrefix("mail"), "\n",
                                  internal::ProcessLabel(24, "web-1:77"), "\n");
  for (const std::set<int>& slots :
       {std::set{0, 1}, {0, 1, 2, 3, 4}, {2, 17, 63}})
    absl::StrAppend(&text, absl::StrJoin(AssignPartitions(slots, 24), " "),
                    "\n");
  absl::StrAppend(&text,
                  internal::ProcessLabel(internal::kCountOfEraser, "web-1:77"),
                  "\n");
  std::ifstream golden("tests/golden/partitions_v1.txt");
  EXPECT_EQ(text, std::string(std::istreambuf_iterator<char>(golden), {}));
  EXPECT_EQ(internal::CountOfProcessLabel("24 partitions: 7 partitions: "), 24);
  EXPECT_EQ(internal::CountOfProcessLabel("24"), std::nullopt);
}

TEST(PartitionFormatTest, SharesAreEvenAndAJoinMovesFew) {
  constexpr int kCount = 256;
  std::set<int> slots = {0};
  for (int size = 2; size <= 12; ++size) {
    const std::vector<int> before = AssignPartitions(slots, kCount);
    slots.insert(size - 1);
    const std::vector<int> after = AssignPartitions(slots, kCount);
    EXPECT_EQ(std::set<int>(after.begin(), after.end()), slots);
    for (const int slot : slots) {
      const auto extra =
          std::count(after.begin(), after.end(), slot) - kCount / size;
      EXPECT_TRUE(extra == 0 || extra == 1) << size;
    }
    int moved = 0;
    for (size_t i = 0; i < after.size(); ++i)
      moved += before[i] != after[i] ? 1 : 0;
    EXPECT_LE(moved, 2 * kCount / size) << size;
  }
}

}  // namespace
}  // namespace partition_format_test
}  // namespace trivet
