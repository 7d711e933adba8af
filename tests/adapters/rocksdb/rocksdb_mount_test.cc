// SPDX-License-Identifier: Apache-2.0
//
// RocksDbStore with real mounts, which no other process sees. The program needs
// root, or a system that allows user namespaces.

#include <rocksdb/db.h>
#include <sys/mount.h>

#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <string>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/rocksdb/fixture.h"
#include "tests/support/mount_namespace.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/rocksdb/rocksdb_store.h"

namespace trivet {
namespace {

using ::absl::OkStatus;
using ::absl::StatusCode;

class RocksDbMountTest : public RocksDbTest {
 protected:
  static void SetUpTestSuite() { has_own_mounts = EnterOwnMountNamespace(); }

  void SetUp() override {
    ASSERT_TRUE(has_own_mounts) << "run as root, or allow user namespaces";
    std::filesystem::create_directory(folder_);
  }

  void TearDown() override {
    store_ = nullptr;
    if (has_own_mounts) umount2(folder_.c_str(), MNT_DETACH);
  }

  void MountSmallDisk() {
    ASSERT_EQ(mount("tmpfs", folder_.c_str(), "tmpfs", 0, "size=16m"), 0)
        << errno;
  }

  static inline bool has_own_mounts = false;
};

TEST_F(RocksDbMountTest, ALateMountLosesNothingOfTheVolume) {
  const std::string volume = directory_.Sub("volume");
  std::filesystem::create_directory(volume);
  const auto mount_volume = [&] {
    return mount(volume.c_str(), folder_.c_str(), nullptr, MS_BIND, nullptr);
  };
  ASSERT_EQ(mount_volume(), 0);
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("key", "the only copy"), OkStatus());
  ASSERT_EQ(Open(), OkStatus());  // The log becomes a table file.
  store_ = nullptr;
  ASSERT_EQ(umount(folder_.c_str()), 0);
  const FolderImage before = ReadFolder(volume);

  // The service starts too early, and creates a store on the bare folder.
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("key", "on the wrong disk"), OkStatus());

  // A compaction and the planned stop both delete the files that they find.
  const auto mount_and_compact = [&](rocksdb::DB& db, const auto&) {
    EXPECT_EQ(mount_volume(), 0);
    return db.CompactRange({}, nullptr, nullptr);
  };
  EXPECT_EQ(store_->Use(mount_and_compact), OkStatus());
  const auto is_gone = FailsWith(StatusCode::kUnavailable, "check its volume");
  EXPECT_THAT(store_->CheckStoreMedium(), is_gone);
  EXPECT_THAT(Put("key", "too late"), is_gone);
  EXPECT_THAT(store_->Use(mount_and_compact), is_gone);
  store_ = nullptr;
  EXPECT_TRUE(ReadFolder(volume) == before);
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("key"), "the only copy");
}

TEST_F(RocksDbMountTest, AParentOnTheVolumeMakesCreateSafeAtEveryStart) {
  const auto open = [this] {
    return RocksDbStore::Open(folder_ + "/bank/store", options_).status();
  };
  options_.create = true;
  ASSERT_NO_FATAL_FAILURE(MountSmallDisk());
  std::filesystem::create_directory(folder_ + "/bank");
  EXPECT_EQ(open(), OkStatus());

  ASSERT_EQ(umount(folder_.c_str()), 0);
  EXPECT_THAT(open(), FailsWith(StatusCode::kNotFound, "mount its volume"));
  EXPECT_TRUE(std::filesystem::is_empty(folder_));
}

TEST_F(RocksDbMountTest, AnUnmountStopsTheWrites) {
  ASSERT_NO_FATAL_FAILURE(MountSmallDisk());
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(umount2(folder_.c_str(), MNT_DETACH), 0);
  EXPECT_THAT(Put("key", "value"),
              FailsWith(StatusCode::kUnavailable, "check its volume"));
  store_ = nullptr;
  EXPECT_TRUE(std::filesystem::is_empty(folder_));
}

TEST_F(RocksDbMountTest, ASmallStoreReservesNoSpace) {
  ASSERT_NO_FATAL_FAILURE(MountSmallDisk());
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("key", "value"), OkStatus());
  EXPECT_GT(std::filesystem::space(folder_).free, size_t{15} << 20);
}

TEST_F(RocksDbMountTest, AFullDiskServesReadsAndRecoversWhenThereIsRoom) {
  ASSERT_NO_FATAL_FAILURE(MountSmallDisk());
  ASSERT_EQ(Open(), OkStatus());
  ASSERT_EQ(Put("key", "old"), OkStatus());
  const std::string filler = folder_ + "/filler";
  const std::string large(size_t{6} << 20, 'x');
  const auto is_full = FailsWith(StatusCode::kResourceExhausted, "No space");
  WriteFile(filler, std::string(size_t{16} << 20, 'x'));

  int attempts = 0;
  Eventually([&] {
    EXPECT_THAT(Put("large", large), is_full);
    EXPECT_EQ(Get("key"), "old");
    return ++attempts == 10;
  });
  std::filesystem::remove(filler);
  EXPECT_TRUE(WriteWithRepeats({{"large", large}}));

  // A start on a full disk fails cleanly too.
  store_ = nullptr;
  WriteFile(filler, std::string(size_t{16} << 20, 'x'));
  EXPECT_THAT(Open(), is_full);
  std::filesystem::remove(filler);
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_EQ(Get("key"), "old");
  EXPECT_TRUE(Get("large") == large);
}

}  // namespace
}  // namespace trivet
