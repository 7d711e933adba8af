// SPDX-License-Identifier: Apache-2.0
//
// RocksDbStore keeps its file's format, and opens the stores of release 0.11.

#include <rocksdb/db.h>
#include <rocksdb/iterator.h>

#include <cstddef>
#include <fstream>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/rocksdb/fixture.h"
#include "tests/support/hex.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/parts/embed/storage.h"

namespace trivet::rocksdb_golden_test {
namespace {

using ::absl::OkStatus;
using ::testing::Contains;
using ::testing::EndsWith;
using ::testing::Pair;

// Each line is a comment, or "NAME HEX" with more bytes of that file.
FolderImage ReadGolden(const std::string& name) {
  FolderImage image;
  std::ifstream file("tests/golden/" + name);
  for (std::string line; std::getline(file, line);) {
    if (line.front() == '#') continue;
    const size_t space = line.find(' ');
    std::string& bytes = image[line.substr(0, space)];
    if (space != line.npos) bytes += BytesFromHex(line.substr(space + 1));
  }
  return image;
}

class RocksDbGoldenTest : public RocksDbTest {
 protected:
  // Opens that store, and expects the entries that plain RocksDB finds in it.
  void OpenEarlierStore(const std::string& golden) {
    WriteFolder(folder_, ReadGolden(golden));
    RocksDbStore::Entries expected;
    {
      std::unique_ptr<rocksdb::DB> plain;
      ASSERT_TRUE(OpenPlainRocksDb(folder_, &plain).ok());
      const std::unique_ptr<rocksdb::Iterator> row(plain->NewIterator({}));
      for (row->SeekToFirst(); row->Valid(); row->Next()) {
        expected.emplace_back(row->key().ToString(), row->value().ToString());
      }
    }

    WriteFolder(folder_, ReadGolden(golden));
    options_.create = false;
    ASSERT_EQ(Open(), OkStatus());
    EXPECT_EQ(store_->Scan("", "\xFF\xFF", 1000).value(), expected);
    ASSERT_EQ(Put("new", "row"), OkStatus());
    ASSERT_EQ(Open(), OkStatus());
  }
};

TEST_F(RocksDbGoldenTest, TheSyncedFileKeepsItsFormat) {
  const FolderImage golden = ReadGolden("rocksdb_synced_v1.txt");
  ASSERT_EQ(Open(), OkStatus());
  for (int i = 0; i < 13; ++i) {
    ASSERT_EQ(store_->WriteAndSync({{"a", "1"}, {"b", "2"}}), OkStatus());
  }
  store_ = nullptr;
  EXPECT_EQ(ReadFile(folder_ + "/TRIVET_SYNCED"), golden.at("TRIVET_SYNCED"));

  WriteFolder(folder_, golden);
  EXPECT_THAT(Open(), FailsWith(absl::StatusCode::kDataLoss, "26 changes"));
}

TEST_F(RocksDbGoldenTest, OpensABackupWithoutAMark) {
  WriteFolder(folder_, ReadGolden("rocksdb_backup_0.13.txt"));
  EXPECT_EQ(RocksDbStore::VerifyBackup(folder_), OkStatus());
  ASSERT_NO_FATAL_FAILURE(OpenEarlierStore("rocksdb_backup_0.13.txt"));
  EXPECT_EQ(Get("ada"), "70");
  EXPECT_EQ(embed::Storage::Open(store_.get()).status(), OkStatus());
}

TEST_F(RocksDbGoldenTest, TheMarkOfABackupKeepsItsFormat) {
  FolderImage golden = ReadGolden("rocksdb_backup_v1.txt");
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(store_->BackUp(directory_.Sub("backup")), OkStatus());
  EXPECT_THAT(ReadFolder(directory_.Sub("backup")),
              ::testing::IsSupersetOf(golden));

  store_ = nullptr;
  golden.merge(ReadGolden("rocksdb_backup_0.13.txt"));
  WriteFolder(folder_, golden);
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("ada"), "70");
  EXPECT_EQ(Get(BytesFromHex("ff7472697665742f7f")), "");
}

TEST_F(RocksDbGoldenTest, OpensAStoreOfTheEarlierKeyValueServer) {
  ASSERT_NO_FATAL_FAILURE(OpenEarlierStore("rocksdb_kv_server_0.11.txt"));
  EXPECT_EQ(Get("ada"), "70");
  EXPECT_EQ(Get("bob"), "30");
}

TEST_F(RocksDbGoldenTest, OpensAStoreOfTheEarlierDeviceService) {
  ASSERT_NO_FATAL_FAILURE(OpenEarlierStore("rocksdb_devices_0.11.txt"));
  // ReplicatedRows puts a prefix before each key.
  EXPECT_THAT(store_->Scan("", "\xFF\xFF", 1000).value(),
              Contains(Pair(EndsWith("lamp"), "2 off")));
}

}  // namespace
}  // namespace trivet::rocksdb_golden_test
