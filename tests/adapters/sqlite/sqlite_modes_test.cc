// SPDX-License-Identifier: Apache-2.0
//
// Which users may read the SQLite files that trivet creates.

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "tests/support/file_modes.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/sqlite/sqlite_versioned_store.h"
#include "trivet/parts/databases/sql_session.h"

namespace trivet::sqlite_modes_test {
namespace {

absl::StatusOr<std::unique_ptr<SqliteResource>> CreateResource(
    const std::string& path) {
  const auto do_nothing = [](SqlSession&, const std::string&) {};
  SqliteResourceOptions options;
  options.create = true;
  options.reserve = [](SqlSession&, const std::string&) {
    return std::string();
  };
  options.confirm = do_nothing;
  options.cancel = do_nothing;
  return SqliteResource::Open(path, options);
}

class SqliteModesTest : public ::testing::Test {
 protected:
  void ExpectMode(int mode) const {
    for (const char* const suffix : {"", "-wal", "-shm"})
      EXPECT_EQ(ModeOf(path_ + suffix), mode) << suffix;
  }

  UsualUmask usual_;
  const TempDir folder_{WhereSyncsAreCheap()};
  const std::string path_ = folder_.Sub("db");
};

TEST_F(SqliteModesTest, TheFilesOfANewResourceArePrivate) {
  const auto resource = CreateResource(path_);
  ASSERT_EQ(resource.status(), absl::OkStatus());
  ExpectMode(0600);
}

TEST_F(SqliteModesTest, AFileThatIsCreatedThroughALinkIsPrivate) {
  std::filesystem::create_symlink(path_, folder_.Sub("link"));
  const auto resource = CreateResource(folder_.Sub("link"));
  ASSERT_EQ(resource.status(), absl::OkStatus());
  ExpectMode(0600);
}

TEST_F(SqliteModesTest, AnExistingFileKeepsItsMode) {
  std::ofstream(path_).close();
  const auto resource = CreateResource(path_);
  ASSERT_EQ(resource.status(), absl::OkStatus());
  ExpectMode(0644);
}

TEST_F(SqliteModesTest, AFileOfLocksFollowsTheUmask) {
  const auto locks = SqliteLockBackend::Open(path_);
  ASSERT_EQ(locks.status(), absl::OkStatus());
  ExpectMode(0644);
}

TEST_F(SqliteModesTest, AFileOfRegistersFollowsTheUmask) {
  const auto registers = SqliteVersionedStore::Open(path_);
  ASSERT_EQ(registers.status(), absl::OkStatus());
  ExpectMode(0644);
}

}  // namespace
}  // namespace trivet::sqlite_modes_test
