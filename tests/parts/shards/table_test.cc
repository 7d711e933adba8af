// SPDX-License-Identifier: Apache-2.0
//
// The stored table, and the changes that concern all of its rows.

#include <array>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/parts/shards/table/key_hash.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/parts/shards/table/table_format.h"
#include "tests/parts/shards/table_text.h"
#include "tests/support/hex.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace table_test {
namespace {

using internal::DecodeShardTable;
using internal::EncodeShardTable;

std::string Golden() {
  std::string hex;
  std::ifstream("tests/golden/shard_table_v1.txt") >> hex;
  return BytesFromHex(hex);
}

TEST(ShardTableTest, HasTheGoldenBytes) {
  EXPECT_EQ(EncodeShardTable(TableOf({"ab", "a>b", "acb>b-a", ""}, "c")),
            Golden());
  EXPECT_EQ(EncodeShardTable(DecodeShardTable({Golden(), 9}).value()),
            Golden());
  // XXH3 of no bytes is 0x2d06800538d394c2.
  EXPECT_EQ(internal::ShardOfKey("", 65536), 0x2d06U);
}

TEST(ShardTableTest, RefusesEveryTruncationAndFlippedBit) {
  const std::string golden = Golden();
  for (size_t bit = 0; bit < 8 * golden.size(); ++bit) {
    std::string bytes = golden;
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
    EXPECT_TRUE(absl::IsDataLoss(DecodeShardTable({bytes, 9}).status()));
    EXPECT_TRUE(absl::IsDataLoss(
        DecodeShardTable({golden.substr(0, bit / 8), 9}).status()));
    // With a matching checksum, it is either refused or read exactly.
    bytes.resize(bytes.size() - 4);
    internal::ByteWriter(&bytes).U32(internal::Crc32c(bytes));
    const auto table = DecodeShardTable({bytes, 9});
    EXPECT_TRUE(!table.ok() || EncodeShardTable(*table) == bytes);
    EXPECT_EQ(absl::IsUnimplemented(table.status()), bit < 32);
  }
}

TEST(ShardTableTest, EnterStartsEpochsAndGivesUpLostCopies) {
  const std::vector<std::array<const char*, 3>> before_kept_lost = {
      {"bc", "bc", "bc"},
      {"a", "a*", "a*"},
      {"ab", "ab*", "b*"},
      {"ba", "ba*", "b*"},
      {"bc>a-b", "bc*", "bc*"},
      {"bca>a-b", "bca>a-b*", "bc*"},
      {"abc>c-a", "abc>c-a*", "cb*"},
      {"ba>c-a", "ba>c-a*", "b>c*"}};
  for (const auto& rows : before_kept_lost) {
    for (const bool kept : {true, false}) {
      auto table = TableOf({rows[0]});
      table.Enter({"a", 1, 7}, kept);
      EXPECT_EQ(RowText(table), rows[kept ? 1 : 2]);
    }
  }
}

TEST(ShardTableTest, EndCancelsMovesButKeepsCopiesAndOffers) {
  const std::map<std::string, std::string> rows = {{"ab", "ab"},
                                                   {"a>b", "a*"},
                                                   {"b>a", "b*"},
                                                   {"ba>a-b", "ba>a-b"},
                                                   {"b>c-b", "b>c-b"}};
  for (const auto& [before, after] : rows) {
    auto table = TableOf({before});
    table.End(0);
    EXPECT_EQ(table.RemoveUnused(), !absl::StrContains(after, 'a'));
    EXPECT_EQ(RowText(table), after);
  }
}

TEST(ShardTableSizeTest, TheBoundHoldsForVersionsThatAreTimes) {
  ShardOptions options;
  options.shards = 1000;
  options.replicas = 1;
  for (const int bits : {1, 34, 35, 51, 63}) {
    internal::ShardTable table = TableOf({"a"});
    table.rows[0].epoch = uint64_t{1} << bits;
    table.rows.resize(options.shards, table.rows[0]);
    EXPECT_LE(EncodeShardTable(table).size(),
              internal::ShardTableSizeMax(options, table.members,
                                          table.rows[0].epoch))
        << bits;
  }
}

}  // namespace
}  // namespace table_test
}  // namespace trivet
