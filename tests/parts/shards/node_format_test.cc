// SPDX-License-Identifier: Apache-2.0
//
// The stored forms of a node's mark, status, floor, record and answer, and of
// the zones and the head.

#include "src/parts/shards/table/node_format.h"

#include <cstddef>
#include <fstream>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "src/internal/shard_mark_key.h"
#include "src/parts/shards/table/cluster_format.h"
#include "src/parts/shards/table/frame.h"
#include "tests/parts/shards/table_text.h"
#include "tests/support/hex.h"

namespace trivet {
namespace node_format_test {
namespace {

using internal::NodeStatus;

struct ShardNodeFormatTest : ::testing::Test {
  ShardNodeFormatTest() {
    std::ifstream("tests/golden/shard_node_v1.txt") >> mark >> status;
    mark = BytesFromHex(mark);
    status = BytesFromHex(status);
    std::ifstream("tests/golden/shard_zones_v1.txt") >> zones;
    zones = BytesFromHex(zones);
    std::ifstream cluster("tests/golden/shard_cluster_v1.txt");
    for (std::string* const value : {&head, &floor, &record, &answer, &date}) {
      cluster >> *value;
      *value = BytesFromHex(*value);
    }
  }

  template <typename Decode, typename Encode>
  static void Damage(const std::string& golden, Decode decode, Encode encode) {
    EXPECT_EQ(encode(decode({golden, 1}).value()), golden);
    for (size_t bit = 0; bit < 8 * golden.size(); ++bit) {
      std::string bytes = golden;
      bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
      EXPECT_TRUE(absl::IsDataLoss(decode({bytes, 1}).status()));
      EXPECT_TRUE(
          absl::IsDataLoss(decode({golden.substr(0, bit / 8), 1}).status()));
      // With a matching checksum, it is either refused or read exactly.
      bytes = internal::WithChecksum(bytes.substr(0, bytes.size() - 4));
      const auto value = decode({bytes, 1});
      EXPECT_TRUE(!value.ok() || encode(*value) == bytes);
      EXPECT_EQ(absl::IsUnimplemented(value.status()), bit < 32);
    }
  }

  std::string mark;
  std::string status;
  std::string zones;
  std::string head;
  std::string floor;
  std::string record;
  std::string answer;
  std::string date;
};

TEST_F(ShardNodeFormatTest, ReleasedNotesKeepTheirTopics) {
  using Topic = NodeStatus::Topic;
  const auto topic = [](const char* kind, const char* text) {
    NodeStatus value;
    value.notes.push_back({kind, text});
    return internal::DecodeStatus({internal::EncodeStatus(value), 1})
        .value()
        .notes.at(0)
        .topic;
  };
  const char* const open = "Open of shard 3 has not ended after 5s";
  EXPECT_EQ(topic("host_error", open), Topic::kOpenFails);
  EXPECT_EQ(topic("not_joined", open), Topic::kOther);
  EXPECT_EQ(topic("host_error", "Send of shard 3: Open failed"), Topic::kOther);
}

TEST_F(ShardNodeFormatTest, HasTheGoldenKeysAndBytes) {
  EXPECT_EQ(internal::DiskCounterKey("t", "a"), "t/disk/a");
  EXPECT_EQ(internal::StatusKey("t", "a"), "t/status/a");
  EXPECT_STREQ(internal::kLocalMarkKey, "shard-mark");
  EXPECT_EQ(internal::EncodeDiskCounter({"t", "a", 7, 300, 9, true, false}),
            mark);
  NodeStatus value = {NodeStatus::Drain::kLasting, 5, 7, 3};
  value.notes = {{"no_local", "x"}, {"host_error", "y", 0}};
  EXPECT_EQ(internal::EncodeStatus(value), status);
  EXPECT_EQ(internal::ZonesKey("t"), "t/zones");
  EXPECT_EQ(internal::EncodeZones({{"a", "east"}, {"b", "west"}}), zones);
}

TEST_F(ShardNodeFormatTest, HasTheGoldenKeysAndBytesOfTheCluster) {
  EXPECT_EQ(internal::HeadKey("t"), "t/head");
  EXPECT_EQ(internal::FloorKey("t", 0xAB, "a"), "t/floor/00000000000000ab/a");
  EXPECT_EQ(internal::AnswerKey("t", "a"), "t/answer/a");
  EXPECT_STREQ(internal::kLocalRecordKey, "shard-record");
  EXPECT_EQ(internal::EncodeHead({3, 5, 7, "why", {"a", "b"}, {"c"}}), head);
  EXPECT_EQ(internal::EncodeFloor({300, {{9, 2}, {11, 200}}}), floor);
  const internal::NodeRecord saved = {
      3, TableOf({"ab", "b>a", "c"}), {1, 0, std::nullopt}, 11};
  EXPECT_EQ(internal::EncodeRecord(saved), record);
  EXPECT_EQ(internal::EncodeAnswer({9,
                                    3,
                                    2,
                                    true,
                                    false,
                                    7,
                                    11,
                                    {"t", "a", 7, 300},
                                    saved,
                                    1'800'000'000}),
            answer);
  EXPECT_STREQ(internal::kLocalDateKey, "shard-date");
  EXPECT_EQ(internal::EncodeDate(1'800'000'000), date);
}

TEST_F(ShardNodeFormatTest, RefusesEveryTruncationAndFlippedBit) {
  Damage(mark, internal::DecodeDiskCounter, internal::EncodeDiskCounter);
  Damage(status, internal::DecodeStatus, internal::EncodeStatus);
  Damage(zones, internal::DecodeZones, internal::EncodeZones);
  Damage(head, internal::DecodeHead, internal::EncodeHead);
  Damage(floor, internal::DecodeFloor, internal::EncodeFloor);
  Damage(record, internal::DecodeRecord, internal::EncodeRecord);
  Damage(answer, internal::DecodeAnswer, internal::EncodeAnswer);
  Damage(date, internal::DecodeDate, internal::EncodeDate);
}

}  // namespace
}  // namespace node_format_test
}  // namespace trivet
