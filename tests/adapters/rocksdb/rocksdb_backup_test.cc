// SPDX-License-Identifier: Apache-2.0
//
// RocksDbStore::BackUp and VerifyBackup.

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/io_status.h>
#include <rocksdb/options.h>
#include <rocksdb/status.h>
#include <rocksdb/table.h>

#include <atomic>
#include <cstddef>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/rocksdb/fixture.h"
#include "tests/support/file_modes.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"
#include "trivet/parts/embed/storage.h"

namespace trivet::rocksdb_backup_test {
namespace {

using ::absl::OkStatus;
using ::absl::StatusCode;
using ::testing::ElementsAre;
namespace fs = ::std::filesystem;

// Has no hard links, like another volume, and calls a hook for each table file
// that is opened.
class OtherVolume : public rocksdb::FileSystemWrapper {
 public:
  OtherVolume() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "OtherVolume"; }

  rocksdb::IOStatus LinkFile(const std::string& /*from*/,
                             const std::string& /*to*/,
                             const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    return rocksdb::IOStatus::NotSupported("another volume");
  }

  rocksdb::IOStatus NewRandomAccessFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
      rocksdb::IODebugContext* debug) override {
    std::error_code ignored;
    if (absl::StrContains(fs::canonical(path, ignored).string(), ".partial-"))
      on_verify();
    return target()->NewRandomAccessFile(path, options, result, debug);
  }

  std::function<void()> on_verify = [] {};
};

class RocksDbBackupTest : public RocksDbTest {
 protected:
  ~RocksDbBackupTest() override { store_ = nullptr; }

  void OpenWithRows() {
    ASSERT_EQ(Open(), OkStatus());
    PutRows(0, 20, 1000);
    ASSERT_EQ(Flush(), OkStatus());
  }

  static absl::Status Verify(const std::string& folder) {
    return RocksDbStore::VerifyBackup(folder);
  }

  void Restore(const std::string& backup) {
    store_ = nullptr;
    WriteFolder(folder_, ReadFolder(backup));
    options_.create = false;
    ASSERT_EQ(Open(), OkStatus());
  }

  std::set<std::string> Folders() const {
    std::set<std::string> names;
    for (const auto& entry :
         fs::directory_iterator(fs::path(folder_).parent_path()))
      names.insert(entry.path().filename());
    return names;
  }

  const std::string backup_ = directory_.Sub("backup");
  const std::shared_ptr<OtherVolume> volume_ = std::make_shared<OtherVolume>();
  const std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(volume_);
};

TEST_F(RocksDbBackupTest, ABackupVerifiesWithoutAChangeAndCanBeRestored) {
  OpenWithRows();
  ASSERT_EQ(Put("key", "saved"), OkStatus());
  ASSERT_EQ(store_->BackUp(backup_ + "/"), OkStatus());
  ASSERT_EQ(Put("key", "later"), OkStatus());
  EXPECT_THAT(Folders(), ElementsAre("backup", "store"));
  EXPECT_TRUE(Events().empty());

  const FolderImage before = ReadFolder(backup_);
  EXPECT_EQ(Verify(backup_), OkStatus());
  EXPECT_TRUE(ReadFolder(backup_) == before);
  ASSERT_NO_FATAL_FAILURE(Restore(backup_));
  EXPECT_EQ(Get("key"), "saved");
  EXPECT_EQ(Put("key", "restored"), OkStatus());
}

TEST_F(RocksDbBackupTest, OnlyTheBackupIsMarkedAndItStaysSoUntilARepair) {
  const auto start = [this] {
    return embed::Storage::Open(store_.get()).status();
  };
  OpenWithRows();
  ASSERT_EQ(start(), OkStatus());
  ASSERT_EQ(store_->BackUp(backup_), OkStatus());
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(start(), OkStatus());

  ASSERT_NO_FATAL_FAILURE(Restore(backup_));
  EXPECT_THAT(start(), FailsWith(StatusCode::kDataLoss, "is a backup"));
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_THAT(start(), FailsWith(StatusCode::kDataLoss, "is a backup"));

  ASSERT_EQ(store_->WriteAndSync({{std::string(RocksDbStore::kBackupKey), {}}}),
            OkStatus());
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(start(), OkStatus());
}

TEST_F(RocksDbBackupTest, NewFoldersArePrivateAndAnExistingOneKeepsItsMode) {
  const UsualUmask usual{};
  OpenWithRows();
  EXPECT_EQ(ModeOf(folder_), 0700);

  fs::permissions(folder_, static_cast<fs::perms>(0755));
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(store_->BackUp(backup_), OkStatus());
  EXPECT_EQ(ModeOf(folder_), 0755);
  EXPECT_EQ(ModeOf(backup_), 0700);
  for (const char* const kind : {".sst", ".log"})
    EXPECT_EQ(ModeOf(NewestFile(folder_, kind)), 0640) << kind;
}

TEST_F(RocksDbBackupTest, ADamagedStoreLeavesNoBackupAndKeepsWriting) {
  for (rocksdb::Env* const env : {rocksdb::Env::Default(), env_.get()}) {
    store_ = nullptr;
    fs::remove_all(folder_);
    options_.tuning.env = env;
    OpenWithRows();
    FlipABit(NewestFile(folder_, ".sst"), 10000);
    EXPECT_THAT(store_->BackUp(backup_),
                FailsWith(StatusCode::kDataLoss, "runbook: rocksdb-damaged"));
    EXPECT_THAT(Folders(), ElementsAre("store"));
    EXPECT_EQ(Put("key", "value"), OkStatus());
  }
}

TEST_F(RocksDbBackupTest, TheStoresCacheDoesNotHideADamagedIndex) {
  for (const bool is_own_family : {false, true}) {
    SCOPED_TRACE(is_own_family);
    store_ = nullptr;
    fs::remove_all(folder_);
    rocksdb::BlockBasedTableOptions table;
    table.block_cache = rocksdb::NewLRUCache(size_t{8} << 20);
    table.cache_index_and_filter_blocks = true;
    options_.tuning.table_factory.reset(
        rocksdb::NewBlockBasedTableFactory(table));
    options_.families = {{"mine", options_.tuning}};
    ASSERT_EQ(Open(), OkStatus());
    size_t index_at = 0;
    const auto write = [&](rocksdb::DB& db, const auto& families) {
      auto* const family =
          is_own_family ? families[0] : db.DefaultColumnFamily();
      rocksdb::TablePropertiesCollection files;
      rocksdb::Status status = db.Put({}, family, "key", "value");
      if (status.ok()) status = db.Flush({}, family);
      if (status.ok()) status = db.GetPropertiesOfAllTables(family, &files);
      // Without a filter, the index follows the data blocks.
      for (const auto& [name, file] : files) index_at = file->data_size;
      return status;
    };
    ASSERT_EQ(store_->Use(write), OkStatus());
    FlipABit(NewestFile(folder_, ".sst"), index_at);
    EXPECT_EQ(store_->BackUp(backup_).code(), StatusCode::kDataLoss);
  }
}

TEST_F(RocksDbBackupTest, DamageInAnyFamilyOrInABlobFileIsFound) {
  rocksdb::ColumnFamilyOptions with_blobs;
  with_blobs.enable_blob_files = true;
  options_.families = {{"mine", with_blobs}};
  ASSERT_EQ(Open(), OkStatus());
  const auto write = [](rocksdb::DB& db, const auto& families) {
    return db.Put({}, families[0], "key", Noise(1, 1000));
  };
  ASSERT_EQ(store_->Use(write), OkStatus());
  ASSERT_EQ(store_->BackUp(backup_), OkStatus());
  for (const auto& [kind, offset] : {std::pair(".sst", 5U), {".blob", 500U}}) {
    EXPECT_EQ(Verify(backup_), OkStatus());
    FlipABit(NewestFile(backup_, kind), offset);
    EXPECT_EQ(Verify(backup_).code(), StatusCode::kDataLoss) << kind;
    EXPECT_THAT(Verify(backup_).ToString(),
                ::testing::HasSubstr("family \"mine\""))
        << kind;
    FlipABit(NewestFile(backup_, kind), offset);
  }
}

TEST_F(RocksDbBackupTest, AMissingOrHalvedFileIsFound) {
  OpenWithRows();
  ASSERT_EQ(Put("key", "saved"), OkStatus());
  ASSERT_EQ(store_->BackUp(backup_), OkStatus());
  const FolderImage intact = ReadFolder(backup_);
  for (const char* const part : {".sst", "MANIFEST", "CURRENT"}) {
    SCOPED_TRACE(part);
    WriteFolder(backup_, intact);
    const std::string file = NewestFile(backup_, part);
    fs::resize_file(file, fs::file_size(file) / 2);
    EXPECT_EQ(Verify(backup_).code(), StatusCode::kDataLoss);
    fs::remove(file);
    EXPECT_EQ(Verify(backup_).code(), StatusCode::kDataLoss);
  }
}

// RocksDB ignores a torn last record, which may be the one that adds a file.
TEST_F(RocksDbBackupTest, NoShortenedManifestLosesARowUnnoticed) {
  OpenWithRows();
  ASSERT_EQ(Put("key", "saved"), OkStatus());
  ASSERT_EQ(store_->BackUp(backup_), OkStatus());
  const std::string manifest = NewestFile(backup_, "MANIFEST");
  for (auto size = fs::file_size(manifest); size > 10; size -= 10) {
    SCOPED_TRACE(size);
    fs::resize_file(manifest, size);
    if (!Verify(backup_).ok()) continue;
    ASSERT_NO_FATAL_FAILURE(Restore(backup_));
    EXPECT_EQ(Get("key"), "saved");
  }
}

TEST_F(RocksDbBackupTest, AWrongFolderIsRefusedAndKept) {
  OpenWithRows();
  fs::create_directory(backup_);
  EXPECT_THAT(store_->BackUp(backup_),
              FailsWith(StatusCode::kAlreadyExists, backup_));
  EXPECT_THAT(store_->BackUp(backup_ + "/no/parent"),
              FailsWith(StatusCode::kNotFound, "mount its volume"));
  EXPECT_EQ(store_->BackUp("").code(), StatusCode::kInvalidArgument);
  EXPECT_TRUE(fs::is_empty(backup_));

  EXPECT_THAT(Verify(backup_), FailsWith(StatusCode::kNotFound, "no backup"));
  EXPECT_THAT(Verify(backup_ + "/absent"),
              FailsWith(StatusCode::kNotFound, "no backup"));
  EXPECT_EQ(Verify("").code(), StatusCode::kInvalidArgument);
  EXPECT_THAT(Verify(folder_),
              FailsWith(StatusCode::kFailedPrecondition, "already open"));
  store_ = nullptr;
  EXPECT_EQ(Verify(folder_), OkStatus());
}

TEST_F(RocksDbBackupTest, TheStoreWritesWhileTheUnnamedCopyIsVerified) {
  Event verifies;
  Event may_go_on;
  volume_->on_verify = [&] {
    verifies.Notify();
    may_go_on.Wait();
  };
  options_.tuning.env = env_.get();
  OpenWithRows();
  std::future<absl::Status> backup =
      std::async(std::launch::async, [&] { return store_->BackUp(backup_); });
  verifies.Wait();
  EXPECT_EQ(Put("key", "value"), OkStatus());
  EXPECT_FALSE(fs::exists(backup_));
  may_go_on.Notify();
  EXPECT_EQ(backup.get(), OkStatus());
}

TEST_F(RocksDbBackupTest, BackupsUnderLoadHaveEachAcknowledgedWrite) {
  constexpr size_t kBackups = 10;
  options_.tuning.write_buffer_size = size_t{64} << 10;
  ASSERT_EQ(Open(), OkStatus());
  std::atomic<size_t> written{0};
  std::atomic<bool> is_done{false};
  std::future<void> load = std::async(std::launch::async, [&] {
    for (; !is_done && written < 20000; ++written)
      PutRows(written, written + 1, 100);
  });
  size_t acknowledged = 0;
  for (size_t number = 1; number <= kBackups; ++number) {
    acknowledged = written;
    EXPECT_EQ(store_->BackUp(absl::StrCat(backup_, number)), OkStatus());
  }
  is_done = true;
  load.get();

  ASSERT_NO_FATAL_FAILURE(Restore(absl::StrCat(backup_, kBackups)));
  for (size_t row = 0; row < acknowledged; ++row)
    ASSERT_TRUE(Get(RowKey(row)) == Noise(row, 100)) << row;
}

}  // namespace
}  // namespace trivet::rocksdb_backup_test
