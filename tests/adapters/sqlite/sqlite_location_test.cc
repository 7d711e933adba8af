// SPDX-License-Identifier: Apache-2.0
//
// Every part of the adapter refuses a file that other processes may see without
// its -wal. Mounts and links are real. The linker's --wrap imitates other file
// systems and an old kernel.

#include <linux/magic.h>
#include <linux/stat.h>
#include <sys/mount.h>
#include <sys/statfs.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/sqlite/resource/sqlite_markers.h"
#include "tests/support/fork.h"
#include "tests/support/mount_namespace.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/sqlite/sqlite_versioned_store.h"

namespace trivet {
namespace sqlite_location_test {
namespace {

using ::testing::AllOf;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

int file_system_type = EXT4_SUPER_MAGIC;
bool is_kernel_old = false;

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier): the linker fixes these names.
extern "C" {
int __real_statx(int, const char*, int, unsigned, struct statx*);

int __wrap_statfs(const char*, struct statfs* system) {
  system->f_type = file_system_type;
  return 0;
}
int __wrap_statx(int at, const char* path, int flags, unsigned mask,
                 struct statx* file) {
  const int result = __real_statx(at, path, flags, mask, file);
  if (is_kernel_old)
    file->stx_attributes_mask &= ~uint64_t{STATX_ATTR_MOUNT_ROOT};
  return result;
}
}
// NOLINTEND(bugprone-reserved-identifier)

namespace {

auto OpenResource(const std::string& path, const SqliteOptions& file) {
  SqliteResourceOptions options;
  options.reserve = [](auto&&...) { return std::string(); };
  options.confirm = options.cancel = [](auto&&...) {};
  options.file = file;
  return SqliteResource::Open(path, options);
}

// Returns the result of each way to open `path` with options.
std::vector<std::string> OpenWith(const SqliteOptions& options,
                                  const std::string& path) {
  return {SqliteLockBackend::Open(path, options).status().ToString(),
          SqliteVersionedStore::Open(path, options).status().ToString(),
          OpenResource(path, options).status().ToString()};
}

std::vector<std::string> OpenInEveryWay(const std::string& path) {
  std::vector<std::string> results = OpenWith({}, path);
  results.push_back(SqliteDatabase::Open(path).status().ToString());
  results.push_back(SqliteDatabase::OpenUnchanged(path).status().ToString());
  return results;
}

void ExpectRefusal(const std::string& path, const std::string& cause) {
  const auto refusal =
      AllOf(HasSubstr("INVALID_ARGUMENT"), HasSubstr(path), HasSubstr(cause));
  EXPECT_THAT(OpenInEveryWay(path), Each(refusal));
  EXPECT_THAT(internal::OpenSqliteResourceData(path).status().ToString(),
              refusal);
  EXPECT_FALSE(std::filesystem::exists(path + "-wal"));
}

void ExpectWarningUnlessStrict(const std::string& path,
                               const std::string& cause) {
  const auto warning = ElementsAre(HasSubstr(cause));
  EXPECT_THAT(SqliteLockBackend::Open(path).value()->SafetyWarnings(), warning);
  EXPECT_THAT(SqliteVersionedStore::Open(path).value()->SafetyWarnings(),
              warning);
  EXPECT_THAT(OpenResource(path, {}).value()->SafetyWarnings(), warning);
  SqliteOptions strict;
  strict.strict = true;
  EXPECT_THAT(OpenWith(strict, path),
              Each(AllOf(HasSubstr("INVALID_ARGUMENT"), HasSubstr(cause))));
}

class SqliteLocationTest : public ::testing::Test {
 protected:
  SqliteLocationTest() { std::ofstream(path_).flush(); }
  void TearDown() override {
    file_system_type = EXT4_SUPER_MAGIC;
    is_kernel_old = false;
  }

  const TempDir folder_{WhereSyncsAreCheap()};
  const TempDir container_{WhereSyncsAreCheap()};
  const std::string path_ = folder_.Sub("locks.db");
  const std::string other_path_ = container_.Sub("locks.db");
};

TEST_F(SqliteLocationTest, ALocalFileIsAcceptedEvenIfStrict) {
  std::filesystem::create_symlink(path_, other_path_);
  SqliteOptions strict;
  strict.strict = true;
  for (const std::string& path : {path_, other_path_, folder_.Sub("new.db")}) {
    EXPECT_THAT(OpenWith(strict, path), Each("OK"));
    EXPECT_THAT(SqliteLockBackend::Open(path).value()->SafetyWarnings(),
                IsEmpty());
  }
}

TEST_F(SqliteLocationTest, AFileThatIsMountedAloneIsRefused) {
  std::ofstream(other_path_).flush();
  EXPECT_TRUE(InChild([&] {
    const auto bind = [](const std::string& from, const std::string& to) {
      EXPECT_EQ(mount(from.c_str(), to.c_str(), nullptr, MS_BIND, nullptr), 0);
    };
    if (!EnterOwnMountNamespace()) return false;
    bind(path_, other_path_);
    ExpectRefusal(other_path_, "mount its whole folder");
    bind(folder_.path(), container_.path());
    EXPECT_THAT(OpenInEveryWay(other_path_), Each("OK"));
    return !HasFailure();
  })) << "this test needs root, or user namespaces";
}

TEST_F(SqliteLocationTest, AFileWithASecondHardLinkIsRefused) {
  std::filesystem::create_hard_link(path_, other_path_);
  ExpectRefusal(path_, "has 2 hard links");
  ExpectRefusal(other_path_, "has 2 hard links");
  std::filesystem::remove(other_path_);
  EXPECT_THAT(OpenInEveryWay(path_), Each("OK"));
}

TEST_F(SqliteLocationTest, AFileOnANetworkFileSystemIsRefused) {
  file_system_type = NFS_SUPER_MAGIC;
  ExpectRefusal(path_, "is on NFS");
  EXPECT_FALSE(SqliteLockBackend::Open(other_path_).ok());
  EXPECT_FALSE(std::filesystem::exists(other_path_));
}

TEST_F(SqliteLocationTest, AFileSystemThatMayBeRemoteIsRefusedOnlyIfStrict) {
  file_system_type = FUSE_SUPER_MAGIC;
  ExpectWarningUnlessStrict(path_, "it is on FUSE");
  file_system_type = V9FS_MAGIC;
  ExpectWarningUnlessStrict(path_, "it is on 9P");
}

TEST_F(SqliteLocationTest, AKernelThatHidesMountsIsRefusedOnlyIfStrict) {
  is_kernel_old = true;
  ExpectWarningUnlessStrict(path_, "needs Linux 5.8");
}

}  // namespace
}  // namespace sqlite_location_test
}  // namespace trivet
