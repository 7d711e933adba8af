// SPDX-License-Identifier: Apache-2.0
//
// Which folders RocksDbStore opens, and which it refuses.

#include <fcntl.h>
#include <rocksdb/db.h>
#include <rocksdb/status.h>
#include <rocksdb/utilities/checkpoint.h>
#include <sys/file.h>
#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/rocksdb/fixture.h"
#include "tests/support/fork.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"

namespace trivet::rocksdb_folder_test {
namespace {

using ::absl::OkStatus;
using ::absl::StatusCode;
namespace fs = ::std::filesystem;

absl::Status TakeCheckpoint(RocksDbStore& store, const std::string& target) {
  return store.Use([&](rocksdb::DB& db, const RocksDbStore::Families&) {
    rocksdb::Checkpoint* created = nullptr;
    rocksdb::Status status = rocksdb::Checkpoint::Create(&db, &created);
    if (!status.ok()) return status;
    const std::unique_ptr<rocksdb::Checkpoint> checkpoint(created);
    return checkpoint->CreateCheckpoint(target);
  });
}

class RocksDbFolderTest : public RocksDbTest {
 protected:
  // Leaves a closed store, with one row in a table file and 200 in its log.
  void WriteRows() {
    ASSERT_EQ(Open(), OkStatus());
    ASSERT_EQ(Put("old", "row"), OkStatus());
    ASSERT_EQ(Open(), OkStatus());
    for (int i = 1; i <= 200; ++i) {
      ASSERT_EQ(Put(absl::StrCat("key ", i), std::string(40, 'x')), OkStatus());
    }
    store_ = nullptr;
  }

  void ExpectDataLossAndNoChange(const std::string& text) {
    const FolderImage before = ReadFolder(folder_);
    EXPECT_THAT(Open(), FailsWith(StatusCode::kDataLoss, text));
    EXPECT_TRUE(ReadFolder(folder_) == before);
  }
};

TEST_F(RocksDbFolderTest, AMissingStoreFailsTheStartByDefault) {
  EXPECT_THAT(RocksDbStore::Open(folder_).status(),
              FailsWith(StatusCode::kNotFound, "mount its volume"));
  EXPECT_FALSE(fs::exists(folder_));

  fs::create_directory(folder_);
  EXPECT_THAT(RocksDbStore::Open(folder_).status(),
              FailsWith(StatusCode::kNotFound, folder_));
  EXPECT_TRUE(fs::is_empty(folder_));
}

TEST_F(RocksDbFolderTest, CreatesAStoreOnANewVolume) {
  fs::create_directories(folder_ + "/lost+found");
  WriteFile(folder_ + "/server.log", "not RocksDB's");
  WriteFile(folder_ + "/2027-01-01.log", "neither");
  EXPECT_EQ(Open(), OkStatus());
}

TEST_F(RocksDbFolderTest, APathThatCannotBeAFolderIsNamed) {
  WriteFile(folder_, "a file");
  EXPECT_THAT(Open(), FailsWith(StatusCode::kUnavailable, "Not a directory"));
  folder_ = directory_.Sub("missing/store");
  EXPECT_THAT(Open(), FailsWith(StatusCode::kNotFound, folder_));
  folder_ = "";
  EXPECT_THAT(Open(), FailsWith(StatusCode::kInvalidArgument, "path is empty"));
}

TEST_F(RocksDbFolderTest, ASecondUserIsRefused) {
  const auto is_open = FailsWith(StatusCode::kFailedPrecondition, "is already");
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_THAT(RocksDbStore::Open(folder_).status(), is_open);
  EXPECT_EQ(Put("key", "value"), OkStatus());
  store_ = nullptr;

  std::unique_ptr<rocksdb::DB> plain;
  ASSERT_TRUE(OpenPlainRocksDb(folder_, &plain).ok());
  EXPECT_THAT(Open(), is_open);
  EXPECT_THAT(Open(), is_open) << "the first attempt has ended RocksDB's lock";
  plain = nullptr;
  EXPECT_EQ(Open(), OkStatus());
}

TEST_F(RocksDbFolderTest, ARelativePathOutlivesAChangeOfDirectory) {
  const fs::path original = fs::current_path();
  fs::current_path(directory_.path());
  folder_ = "store";
  const absl::Status opened = Open();
  fs::current_path(original);
  ASSERT_EQ(opened, OkStatus());
  EXPECT_EQ(store_->CheckStoreMedium(), OkStatus());
  EXPECT_EQ(Put("key", "value"), OkStatus());
}

TEST_F(RocksDbFolderTest, ARenamedFolderStopsTheWrites) {
  ASSERT_EQ(Open(), OkStatus());
  fs::rename(folder_, directory_.Sub("moved"));
  const auto is_gone = FailsWith(StatusCode::kUnavailable, "no longer leads");
  EXPECT_THAT(store_->CheckStoreMedium(), is_gone);
  EXPECT_THAT(Put("key", "value"), is_gone);
}

TEST_F(RocksDbFolderTest, ADamagedLogFailsTheStart) {
  const std::map<std::string, std::function<void(std::string&)>> damages = {
      {"a bit of a value", [](auto& log) { log[log.find("xx", 5000)] ^= 1; }},
      {"a bit of the last value", [](auto& log) { log.back() ^= 1; }},
      {"a bit of a length", [](auto& log) { log[5] ^= 0x40; }},
      {"a zeroed block", [](auto& log) { log.replace(0, 4096, 4096, '\0'); }},
      {"half of the log", [](auto& log) { log.resize(log.size() / 2); }},
  };
  ASSERT_NO_FATAL_FAILURE(WriteRows());
  const std::string path = NewestFile(folder_, ".log");
  const std::string intact = ReadFile(path);
  for (const auto& [name, damage] : damages) {
    SCOPED_TRACE(name);
    std::string log = intact;
    damage(log);
    WriteFile(path, log);
    ExpectDataLossAndNoChange("but 201 changes were synced");
  }

  WriteFile(path, intact);
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("key 200"), std::string(40, 'x'));
}

// RocksDB reads its log in blocks of 32 KiB, and takes zeros for unused space.
TEST_F(RocksDbFolderTest, NoZeroedPageOfALongLogDropsAWriteUnnoticed) {
  constexpr size_t kPage = 4096;
  constexpr size_t kRows = 128;
  ASSERT_EQ(Open(), OkStatus());
  for (size_t i = 0; i < kRows; ++i) {
    // Each record has 1,024 bytes, so none crosses the end of a page.
    const std::string key = absl::StrCat("key ", 1000 + i);
    ASSERT_EQ(Put(key, std::string(993, 'x')), OkStatus());
  }
  store_ = nullptr;
  const FolderImage intact = ReadFolder(folder_);
  const std::string path = NewestFile(folder_, ".log");
  const std::string log = ReadFile(path);
  ASSERT_EQ(log.size(), kRows * 1024);

  for (size_t offset = 0; offset < log.size(); offset += kPage) {
    SCOPED_TRACE(offset);
    WriteFolder(folder_, intact);
    WriteFile(path, std::string(log).replace(offset, kPage, kPage, '\0'));
    ExpectDataLossAndNoChange(folder_);
    store_ = nullptr;
  }
}

// A power cut can leave such a gap.
TEST_F(RocksDbFolderTest, AGapAmongUnsyncedWritesRaisesNoAlarm) {
  options_.families = {{"mine", {}}};
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("key 1000", std::string(993, 'x')), OkStatus());
  const auto write = [](rocksdb::DB& db, const auto& families) {
    return db.Put({}, families[0], "key 2000", std::string(992, 'x'));
  };
  for (int i = 1; i < 64; ++i) ASSERT_EQ(store_->Use(write), OkStatus());
  store_ = nullptr;
  const std::string path = NewestFile(folder_, ".log");
  std::string log = ReadFile(path);
  ASSERT_EQ(log.size(), size_t{64} * 1024);

  WriteFile(path, log.replace(1024, 3072, 3072, '\0'));
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("key 1000"), std::string(993, 'x'));
}

TEST_F(RocksDbFolderTest, AMissingFileFailsTheStart) {
  ASSERT_NO_FATAL_FAILURE(WriteRows());
  const FolderImage intact = ReadFolder(folder_);
  for (const char* const part : {".log", ".sst", "MANIFEST", "CURRENT"}) {
    SCOPED_TRACE(part);
    WriteFolder(folder_, intact);
    ASSERT_TRUE(fs::remove(NewestFile(folder_, part)));
    ExpectDataLossAndNoChange(folder_);
  }
  WriteFolder(folder_, {{"TRIVET_SYNCED", intact.at("TRIVET_SYNCED")}});
  ExpectDataLossAndNoChange("delete TRIVET_SYNCED");
}

TEST_F(RocksDbFolderTest, TheRestOfADamagedStoreOpensAsTheErrorSays) {
  ASSERT_NO_FATAL_FAILURE(WriteRows());
  fs::resize_file(NewestFile(folder_, ".log"), 5000);
  ExpectDataLossAndNoChange("delete TRIVET_SYNCED");

  fs::remove(folder_ + "/TRIVET_SYNCED");
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("key 1"), std::string(40, 'x'));
  EXPECT_EQ(Get("key 200"), "missing");
}

TEST_F(RocksDbFolderTest, AGarbledSyncedFileRaisesNoAlarm) {
  ASSERT_NO_FATAL_FAILURE(WriteRows());
  const std::string path = folder_ + "/TRIVET_SYNCED";
  std::string raised = ReadFile(path);
  raised[3] = '7';
  for (const std::string& bytes :
       {std::string(), std::string(37, '\0'), raised, raised.substr(0, 10)}) {
    WriteFile(path, bytes);
    EXPECT_EQ(Open(), OkStatus());
    store_ = nullptr;
  }
}

// The last sequence number then survives only in RocksDB's manifest.
TEST_F(RocksDbFolderTest, AStoreWhoseRowsWereAllDeletedRaisesNoAlarm) {
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("key", "value"), OkStatus());
  ASSERT_EQ(store_->WriteAndSync({{"key", std::nullopt}}), OkStatus());
  ASSERT_EQ(store_->WriteAndSync({}), OkStatus());
  const auto compact = [](rocksdb::DB& db, const auto&) {
    return db.CompactRange({}, nullptr, nullptr);
  };
  ASSERT_EQ(store_->Use(compact), OkStatus());
  for (int start = 0; start < 3; ++start) EXPECT_EQ(Open(), OkStatus());
}

TEST_F(RocksDbFolderTest, OpensACopyOfAStoppedStore) {
  ASSERT_NO_FATAL_FAILURE(WriteRows());
  fs::copy(folder_, directory_.Sub("copy"));
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("later", "row"), OkStatus());
  store_ = nullptr;

  fs::remove_all(folder_);
  fs::copy(directory_.Sub("copy"), folder_);
  options_.create = false;
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("key 200"), std::string(40, 'x'));
  EXPECT_EQ(Get("later"), "missing");
}

TEST_F(RocksDbFolderTest, OpensARestoredCheckpoint) {
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("key", "saved"), OkStatus());
  ASSERT_EQ(TakeCheckpoint(*store_, directory_.Sub("checkpoint")), OkStatus());
  ASSERT_EQ(Put("key", "later"), OkStatus());
  store_ = nullptr;

  fs::remove_all(folder_);
  fs::copy(directory_.Sub("checkpoint"), folder_);
  options_.create = false;
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("key"), "saved");
  ASSERT_EQ(Put("key", "restored"), OkStatus());
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("key"), "restored");
}

TEST_F(RocksDbFolderTest, PlainRocksDbCanWriteInBetween) {
  ASSERT_NO_FATAL_FAILURE(WriteRows());
  std::unique_ptr<rocksdb::DB> plain;
  ASSERT_TRUE(OpenPlainRocksDb(folder_, &plain).ok());
  ASSERT_TRUE(plain->Put({}, "old", "changed").ok());
  plain = nullptr;

  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("old"), "changed");
}

TEST_F(RocksDbFolderTest, AForkedChildCannotUseOrUnlockTheParentsStore) {
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("before", "parent"), OkStatus());
  const FolderImage before = ReadFolder(folder_);
  EXPECT_TRUE(InChild([&] {
    bool is_refused = true;
    for (const absl::Status& status :
         {Put("after", "child"), store_->Get("before").status(),
          store_->Scan("a", "z", 1).status(), Flush(),
          store_->BackUp(directory_.Sub("backup")), store_->CheckStoreMedium(),
          store_->CheckKnownDamage()}) {
      is_refused &= ::testing::Value(
          status, FailsWith(StatusCode::kFailedPrecondition, "fork before"));
    }
    store_ = nullptr;
    return is_refused;
  }));
  EXPECT_TRUE(ReadFolder(folder_) == before);
  ASSERT_EQ(Put("after", "parent"), OkStatus());

  const int folder = open(folder_.c_str(), O_RDONLY | O_CLOEXEC);
  EXPECT_NE(flock(folder, LOCK_EX | LOCK_NB), 0);
  close(folder);
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("before"), "parent");
  EXPECT_EQ(Get("after"), "parent");
}

}  // namespace
}  // namespace trivet::rocksdb_folder_test
