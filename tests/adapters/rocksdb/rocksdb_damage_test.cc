// SPDX-License-Identifier: Apache-2.0
//
// A damaged block of a table file costs only its own rows.

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/io_status.h>
#include <rocksdb/slice.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/rocksdb/fixture.h"
#include "tests/support/real_time.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/embed/storage.h"

namespace trivet::rocksdb_damage_test {
namespace {

using ::absl::OkStatus;
using ::absl::StatusCode;
using ::testing::EndsWith;

// Each row is larger than a block, and so has a block of its own.
constexpr size_t kRows = 100;
constexpr size_t kRowSize = 5000;
constexpr size_t kBadOffset = kRows * kRowSize / 2;
constexpr char kRunbook[] = " (runbook: rocksdb-damaged)";

// Fails the next `failures` reads that cover kBadOffset in any file.
class BadSector : public rocksdb::FileSystemWrapper {
 public:
  BadSector() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "BadSector"; }

  rocksdb::IOStatus NewRandomAccessFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
      rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status =
        target()->NewRandomAccessFile(path, options, result, debug);
    if (status.ok()) *result = std::make_unique<File>(std::move(*result), this);
    return status;
  }

  std::atomic<int> failures{0};

 private:
  class File : public rocksdb::FSRandomAccessFileOwnerWrapper {
   public:
    File(std::unique_ptr<rocksdb::FSRandomAccessFile> real, BadSector* disk)
        : FSRandomAccessFileOwnerWrapper(std::move(real)), disk_(disk) {}

    rocksdb::IOStatus Read(uint64_t offset, size_t size,
                           const rocksdb::IOOptions& options,
                           rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext* debug) const override {
      const bool is_bad = offset <= kBadOffset && kBadOffset < offset + size;
      if (is_bad && disk_->failures-- > 0)
        return rocksdb::IOStatus::IOError("bad sector");
      return target()->Read(offset, size, options, result, scratch, debug);
    }

   private:
    BadSector* const disk_;
  };
};

class RocksDbDamageTest : public RocksDbTest {
 protected:
  RocksDbDamageTest() {
    options_.tuning.env = env_.get();
    options_.tuning.level0_slowdown_writes_trigger = 6;
    options_.tuning.level0_stop_writes_trigger = 8;
    options_.families = {{"mine", {}}};
  }
  ~RocksDbDamageTest() override { store_ = nullptr; }

  void SetUp() override {
    ASSERT_EQ(Open(), OkStatus());
    PutRows(0, kRows, kRowSize);
    ASSERT_EQ(Flush(), OkStatus());
    table_ = NewestFile(folder_, ".sst");
  }

  // Each new file overlaps the damaged file. No write may fail.
  void AddTableFiles(int count) {
    for (int file = 0; file < count; ++file) {
      ASSERT_EQ(store_->WriteAndSync({{"a", "first"}, {"z", "last"}}),
                OkStatus());
      ASSERT_TRUE(Eventually([&] { return Flush().ok(); }));
    }
  }

  size_t CountUnreadableRows() {
    size_t count = 0;
    for (size_t row = 0; row < kRows; ++row)
      count += Get(RowKey(row)) == Noise(row, kRowSize) ? 0U : 1U;
    return count;
  }

  void ExpectAReportAndNoStall(const char* cause) {
    ASSERT_NO_FATAL_FAILURE(AddTableFiles(20));
    const absl::Status damage = store_->CheckKnownDamage();
    EXPECT_THAT(damage, FailsWith(StatusCode::kDataLoss, cause));
    EXPECT_THAT(std::string(damage.message()), EndsWith(kRunbook));
    EXPECT_EQ(CountUnreadableRows(), 1U);
  }

  const std::shared_ptr<BadSector> disk_ = std::make_shared<BadSector>();
  const std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(disk_);
  std::string table_;
};

TEST_F(RocksDbDamageTest, ACompactionThatMeetsAFlippedBitFailsNoWrite) {
  FlipABit(table_, kBadOffset);
  ExpectAReportAndNoStall(std::filesystem::path(table_).filename().c_str());
}

TEST_F(RocksDbDamageTest, ACompactionThatMeetsABadSectorFailsNoWrite) {
  disk_->failures = 1000000;
  ExpectAReportAndNoStall("bad sector");
}

TEST_F(RocksDbDamageTest, OccasionalReadErrorsDoNotEndCompactions) {
  const auto compact = [](rocksdb::DB& db, const auto&) {
    return db.CompactRange({}, nullptr, nullptr);
  };
  for (int round = 0; round < 4; ++round) {
    ASSERT_NO_FATAL_FAILURE(AddTableFiles(1));
    disk_->failures = 1;
    ASSERT_TRUE(Eventually([&] { return store_->Use(compact).ok(); }));
    ASSERT_LE(disk_->failures, 0);
  }
  EXPECT_EQ(store_->CheckKnownDamage(), OkStatus());
}

TEST_F(RocksDbDamageTest, AFailedReadIsRememberedAndNamesTheRunbook) {
  FlipABit(table_, kBadOffset);
  EXPECT_EQ(store_->CheckKnownDamage(), OkStatus());
  EXPECT_THAT(store_->Scan("a", "z", 256).status(),
              FailsWith(StatusCode::kDataLoss, kRunbook));
  EXPECT_THAT(store_->CheckKnownDamage(),
              FailsWith(StatusCode::kDataLoss, kRunbook));
}

// The store has so many files that RocksDB holds back the first write until a
// compaction has ended.
TEST_F(RocksDbDamageTest, ANodeStartsOnADamagedStoreAndKeepsReportingIt) {
  FlipABit(table_, kBadOffset);
  ASSERT_NO_FATAL_FAILURE(AddTableFiles(20));
  ASSERT_EQ(Open(), OkStatus());
  embed::StorageOptions options;
  options.event_log = &log_;
  const auto node = embed::Storage::Open(store_.get(), options);
  ASSERT_EQ(node.status(), OkStatus());
  const auto health = [&] { return (*node)->Health().ToString(); };
  ASSERT_TRUE(Eventually([&] { return health() != "OK"; }));

  const auto write = [](embed::Rows& rows) {
    rows.Put("intact", "row");
    return std::string();
  };
  EXPECT_EQ((*node)->Transact(write, kPatience).status(), OkStatus());
  EXPECT_THAT(health(), EndsWith(kRunbook));

  const auto read_all = [](embed::Rows& rows) {
    for (size_t row = 0; row < kRows; ++row) rows.Get(RowKey(row));
    return std::string();
  };
  EXPECT_NE((*node)->Transact(read_all, kPatience).status(), OkStatus());
  EXPECT_TRUE(Eventually([&] { return absl::StrContains(health(), "row 1"); }));
  EXPECT_THAT(health(), EndsWith(kRunbook));
}

}  // namespace
}  // namespace trivet::rocksdb_damage_test
