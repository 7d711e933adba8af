// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_keys.h"

#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "gtest/gtest.h"

namespace trivet {
namespace redis_keys_test {
namespace {

// Each line: layout, lock, slot, keys.
TEST(RedisKeysTest, ClusterKeysMatchTheGoldenFile) {
  std::ifstream golden("tests/golden/redis_cluster_keys_v1.txt");
  int lines = 0;
  for (std::string line; std::getline(golden, line); ++lines) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    const internal::RedisKeys layout{words[0] == "plain", /*cluster=*/true};
    const std::vector<std::string> keys = layout.Of(words[1], 4);
    EXPECT_EQ(keys, std::vector<std::string>(words.begin() + 3, words.end()));
    for (const std::string& key : keys) {
      EXPECT_EQ(internal::RedisSlotOf(key), std::stoi(words[2])) << key;
    }
  }
  EXPECT_EQ(lines, 18);
}

TEST(RedisKeysTest, PrefixedNamesMatchTheGoldenFile) {
  const internal::RedisKeys layout{false, false, "shop:trivet:"};
  std::vector<std::string> names = layout.Of("job", 4);
  names.push_back(layout.ChannelPrefix());
  std::ifstream golden("tests/golden/redis_prefixed_keys_v1.txt");
  for (const std::string& name : names) {
    std::string line;
    std::getline(golden, line);
    EXPECT_EQ(name, line);
  }
}

}  // namespace
}  // namespace redis_keys_test
}  // namespace trivet
