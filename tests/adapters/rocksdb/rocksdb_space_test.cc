// SPDX-License-Identifier: Apache-2.0
//
// RocksDbStore gets the disk space of deleted rows back.

#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/status.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/adapters/rocksdb/fixture.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/internal/rocksdb/space.h"

namespace trivet::rocksdb_space_test {
namespace {

using ::absl::OkStatus;

constexpr size_t kRowSize = 10000;
constexpr size_t kPage = 100;

class RocksDbSpaceTest : public RocksDbTest {
 protected:
  void Fill(size_t rows) {
    ASSERT_EQ(Open(), OkStatus());
    for (size_t first = 0; first < rows; first += kPage)
      PutRows(first, first + kPage, kRowSize);
    ASSERT_EQ(Flush(), OkStatus());
  }

  // Keeps every `step`-th row, as a rebalancing does.
  void MoveRowsAway(size_t rows, size_t step) {
    for (size_t first = 0; first < rows; first += kPage) {
      RocksDbStore::Writes writes;
      for (size_t row = first; row < first + kPage; ++row) {
        if (row % step != 0) writes[RowKey(row)] = std::nullopt;
      }
      ASSERT_EQ(store_->WriteAndSync(writes), OkStatus());
    }
  }

  uintmax_t FolderSize() const {
    uintmax_t sum = 0;
    for (const auto& entry : std::filesystem::directory_iterator(folder_)) {
      std::error_code is_gone;
      const uintmax_t size = entry.file_size(is_gone);
      if (!is_gone) sum += size;
    }
    return sum;
  }

  void ExpectToShrink(size_t rows, size_t step) {
    const size_t limit = rows / step * kRowSize * 3 / 2;
    EXPECT_TRUE(Eventually([&] { return FolderSize() <= limit; }))
        << FolderSize() << " bytes are left";
    for (size_t row = 0; row < rows; ++row) {
      ASSERT_TRUE(Get(RowKey(row)) ==
                  (row % step == 0 ? Noise(row, kRowSize) : "missing"));
    }
  }
};

TEST_F(RocksDbSpaceTest, AnIdleColumnFamilyDoesNotKeepAllLogs) {
  options_.families = {{"mine", rocksdb::ColumnFamilyOptions()}};
  ASSERT_EQ(Open(), OkStatus());
  const auto write = [](rocksdb::DB& db, const auto& families) {
    return db.Put({}, families[0], "key", "value");
  };
  ASSERT_EQ(store_->Use(write), OkStatus());
  // These 250 MB of writes leave 1 MB of rows.
  for (int round = 0; round < 250; ++round) PutRows(0, kPage, kRowSize);
  EXPECT_TRUE(Eventually([&] { return FolderSize() < 150 << 20; }))
      << FolderSize() << " bytes are left";
}

TEST_F(RocksDbSpaceTest, AnIdleStoreOf150MegabytesShrinks) {
  Fill(15000);
  MoveRowsAway(15000, 3);
  ExpectToShrink(15000, 3);
}

TEST_F(RocksDbSpaceTest, DeletionsSinkThroughAllLevels) {
  options_.tuning.write_buffer_size = size_t{1} << 20;
  options_.tuning.target_file_size_base = size_t{1} << 20;
  options_.tuning.max_bytes_for_level_base = size_t{2} << 20;
  options_.tuning.max_bytes_for_level_multiplier = 3;
  Fill(4000);
  MoveRowsAway(4000, 10);
  ExpectToShrink(4000, 10);
}

TEST_F(RocksDbSpaceTest, AFewLargeRowsAmongManySmallOnesAreNoticed) {
  Fill(3000);
  RocksDbStore::Writes receipts;
  for (int i = 0; i < 30000; ++i) receipts[absl::StrCat("receipt ", i)] = "";
  ASSERT_EQ(store_->WriteAndSync(receipts), OkStatus());
  ASSERT_EQ(Flush(), OkStatus());
  MoveRowsAway(3000, 3);
  ExpectToShrink(3000, 3);
}

TEST_F(RocksDbSpaceTest, DeletionsOfAnEarlierProcessAreNoticed) {
  options_.tuning.disable_auto_compactions = true;
  Fill(3000);
  MoveRowsAway(3000, 3);
  options_.tuning.disable_auto_compactions = false;
  ASSERT_EQ(Open(), OkStatus());
  // Each start of a node deletes a few entries.
  ASSERT_EQ(store_->WriteAndSync({{RowKey(1), std::nullopt}}), OkStatus());
  ExpectToShrink(3000, 3);
}

TEST_F(RocksDbSpaceTest, ALogThatIsTrimmedAsItGrowsCausesNoCompaction) {
  constexpr size_t kKept = 50;
  rocksdb::Options tuning;
  internal::RocksDbSpace space(&tuning);
  std::unique_ptr<rocksdb::DB> db;
  ASSERT_TRUE(OpenPlainRocksDb(folder_, &db, tuning).ok());
  const std::string value = Noise(1, kRowSize);
  uint64_t deleted = 0;
  for (size_t record = kKept; record < 2000; ++record) {
    const RocksDbStore::Writes writes = {{RowKey(record - kKept), std::nullopt},
                                         {RowKey(record), value}};
    const uint64_t estimate = space.EstimateDeleted(*db, writes);
    ASSERT_TRUE(db->Put({}, RowKey(record), value).ok());
    space.NoteWritten(writes, estimate);
    deleted += estimate;
    ASSERT_FALSE(space.MayReclaim());
  }
  space.NoteWritten({}, deleted);
  EXPECT_TRUE(space.MayReclaim());
}

}  // namespace
}  // namespace trivet::rocksdb_space_test
