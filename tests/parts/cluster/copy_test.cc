// SPDX-License-Identifier: Apache-2.0
//
// The rows and receipts that move during a change.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/bytes.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/network/frame.h"
#include "tests/parts/cluster/cluster_test.h"
#include "tests/parts/embed/test_store.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"

namespace trivet::embed::cluster {
namespace {

using ClusterCopyTest = ClusterTest;

TEST_F(ClusterCopyTest, EveryBinaryKeyMoves) {
  TestStore::Data rows = {{"\xFFnodes", "v"}};
  for (size_t size = 1; size <= 300; ++size)
    rows[std::string(size, '\xFF')] = rows[std::string(size, '\0')];
  for (uint64_t i = 1; i <= 5000; ++i)
    rows[internal::ToBigEndian(i * 0x9E3779B97F4A7C15, 8)] = "v";
  Plant("abc", rows);
  Found();
  history_[std::string(256, '\xFF')] = {{{"g", "+g"}}, {CountInModel("g")}};
  Repeat('a');
  Change(2, "de");
  Audit("de");
}

TEST_F(ClusterCopyTest, RowsUnderTheLocalPrefixStayOnTheirNodes) {
  const std::string row = std::string(KeyValueStore::kLocalPrefix) + "{g}";
  groups_.local_prefixes.clear();
  Write('d', row, "7");  // trivet has not yet opened this store.
  Found();
  EXPECT_EQ(TextOf(Transact({"", "+" + row}, 'a')), "1");
  EXPECT_THAT(Request("k", {{"g", "+" + row}}).status(),
              Says("use TransactAsync for local rows"));
  Change(2, "de");
  EXPECT_EQ(StoreOf('a').Copy()[row], "1");
  EXPECT_EQ(TextOf(Transact({"", "+" + row}, 'd')), "8");
  EXPECT_EQ(StoreOf('e').Copy().count(row), 0U);
  Audit("de");
}

TEST_F(ClusterCopyTest, OtherWorkIsRefusedInEachStage) {
  Found();
  const auto check = [this] {
    for (const auto& [key, first] : history_) {
      const Part& part = first.parts[0];
      EXPECT_THAT(Request(key, {{part.group, "-" + part.group}}).status(),
                  Says("ALREADY_EXISTS"));
      EXPECT_THAT(Request(key, {part, {"more", "+more"}}).status(),
                  Says("ALREADY_EXISTS"));
    }
  };
  check();
  CopyHalf();
  check();
  drops_ = nullptr;
  Change(3, "ade");
  check();
  Audit("ade");
}

TEST_F(ClusterCopyTest, WritesAfterTheCopyFollowTheirRows) {
  Found();
  const std::vector<std::string> rows = {Moving('c', 'd'), Moving('c', 'd'),
                                         Moving('c', 'd'), Moving('c', 'd')};
  for (const std::string& row : rows) Count(row);
  CopyHalf();
  EXPECT_EQ(At('a').Status().stage, Stage::kCopying);
  EXPECT_GT(At('a').Status().entries_copied, 0U);
  Count(rows[0]);
  Count(rows[1], 'c');
  EXPECT_EQ(TextOf(Transact({rows[2], "+" + rows[2]}, 'c')),
            CountInModel(rows[2]));
  Erase(rows[3]);
  drops_ = nullptr;
  Change(2, "abcd");
  EXPECT_THAT(Transact({rows[2], "+" + rows[2]}, 'c').status(),
              Says("OUT_OF_RANGE"));
  Audit("abcd");
}

TEST_F(ClusterCopyTest, ALatePageReplacesNothing) {
  Found();
  CopyHalf();
  const std::string row = Moving('c', 'd');
  std::vector<std::string> pages;
  drops_ = [&](const std::string& link, const Frame& frame) {
    if (link == "cd" && frame.kind == Frame::kPiece)
      pages.push_back(Seal(frame));
    return IsPageOfB(link, frame);
  };
  const auto count_and_repeat_pages =
      [&](const std::vector<std::string>& late) {
        Count(row);
        RunUntil([&] { return StoreOf('d').Copy()[row] == model_[row]; });
        for (const std::string& page : late) At('d').Deliver(page);
        EXPECT_TRUE(Transact({"", "+own/sync"}, 'd').ok());
        EXPECT_EQ(StoreOf('d').Copy()[row], model_[row]);
      };
  count_and_repeat_pages({});
  count_and_repeat_pages(std::exchange(pages, {}));
}

TEST_F(ClusterCopyTest, APageAfterTheSwitchReplacesNothing) {
  Found();
  std::vector<Frame> pages;
  drops_ = [&](const std::string&, const Frame& frame) {
    if (frame.kind == Frame::kPiece) pages.push_back(frame);
    return false;
  };
  Change(2, "d");
  CountMany('d');
  for (const Frame& page : pages) At('d').Deliver(Seal(page));
  Audit("d");
}

TEST_F(ClusterCopyTest, ALargeRowTravelsInPieces) {
  Plant("abc", {{Moving('b', 'd'), std::string(3 << 20, 'x') + "end"}});
  Plant("abc", ManyRows(100, 20'000));
  Found();
  int pieces = 0;
  drops_ = [&](const std::string&, const Frame& frame) {
    EXPECT_LE(Seal(frame).size(), 257U << 10);
    return frame.payload.size() > 100'000 && ++pieces % 3 == 0;
  };
  Change(2, "abcd");
  Audit("abcd");
}

// Four rows of a page's size are offered for each piece that arrives.
TEST_F(ClusterCopyTest, WritesThatOutrunTheCopyAreSlowed) {
  Found();
  const std::string group = Moving('c', 'd');
  Count(group);
  const std::string value(600'000, 'x');
  int written = 0;
  int running = 0;
  drops_ = [&](const std::string& link, const Frame& frame) {
    if (link != "cd" || frame.kind != Frame::kPiece) return false;
    for (; running < 4 && written < 100; ++running) {
      const std::string row = absl::StrCat("{", group, "}", ++serial_);
      const auto put = [&value, row](Rows& rows) {
        rows.Put(row, value);
        return "";
      };
      At('c').TransactAsync(group, put, kLong,
                            [&, row](const Cluster::Result& result) {
                              --running;
                              if (!result.ok()) return;
                              model_[row] = value;
                              ++written;
                            });
    }
    return false;
  };
  Change(2, "abcd");
  drops_ = nullptr;
  RunUntil([&] { return running == 0; });
  EXPECT_LT(written, 100);
  Audit("abcd");
}

TEST_F(ClusterCopyTest, ARowThatWasWrittenDirectlyIsNamedAndKept) {
  Found();
  const std::string row = Moving('c', 'b', "ab");
  Count(row);
  Write('b', row, "b's own");
  int pieces = 0;
  drops_ = [&](const std::string& link, const Frame& frame) {
    if (link == "cb" && frame.kind == Frame::kPiece) ++pieces;
    return false;
  };
  Begin(2, "ab");
  AwaitWait(2, "it has row \"" + row);
  RunUntil([&] { return pieces > 3 || StoreOf('b').Copy()[row] == "1"; });
  Change(3, "abc");
  EXPECT_EQ(StoreOf('b').Copy()[row], "b's own");
  Write('b', row, std::nullopt);
  Change(4, "ab");
  Audit("ab");
}

TEST_F(ClusterCopyTest, TheSenderNeedsNoSpaceForItsOldRows) {
  Plant("abc", ManyRows(600));
  Found();
  CopyHalf();
  EXPECT_TRUE(EntriesOf('b', Table::kMark).empty());
}

TEST_F(ClusterCopyTest, AReceiptKeepsItsAgeOnAStoreWithAnotherClock) {
  Found();
  SetClock('d', absl::Hours(200));
  Change(2, "d");
  Audit("d");
  EXPECT_TRUE(EntriesOf('a', Table::kReceiptByAge).empty());
  SetClock('d', absl::Hours(220));
  Change(3, "e", 'd');
  Audit("e");
  SetClock('e', absl::Hours(5));
  EXPECT_TRUE(
      RunUntil([this] { return EntriesOf('e', Table::kReceipt).empty(); }));
}

}  // namespace
}  // namespace trivet::embed::cluster
