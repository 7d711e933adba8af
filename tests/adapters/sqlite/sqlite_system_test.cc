// SPDX-License-Identifier: Apache-2.0
//
// The SQLite store where system calls fail or rights are missing. The linker's
// --wrap sends the adapter's own calls here.

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/sqlite/locks/sqlite_factory.h"
#include "tests/adapters/sqlite/sqlite_fixture.h"
#include "tests/support/fork.h"
#include "tests/support/lease_calls.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"

namespace trivet {
namespace sqlite_system_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

std::atomic<int> calls_until_failure = 0;
bool has_ofd_locks = true;
bool is_read_only = false;

int FailWith(int error) {
  errno = error;
  return -1;
}

bool Fails() { return --calls_until_failure == 0 && FailWith(EIO) < 0; }

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier): the linker fixes these names.
extern "C" {
decltype(faccessat) __real_faccessat;
decltype(fcntl) __real_fcntl;
decltype(ftruncate) __real_ftruncate;
decltype(mmap) __real_mmap;
decltype(pwrite) __real_pwrite;

int __wrap_faccessat(int at, const char* path, int mode, int flags) {
  return is_read_only ? FailWith(EROFS)
                      : __real_faccessat(at, path, mode, flags);
}
int __wrap_fcntl(int fd, int command, struct flock* lock) {
  if (command == F_OFD_SETLK || command == F_OFD_GETLK) {
    if (!has_ofd_locks) return FailWith(EINVAL);
    // SQLite ignores the result of an unlock.
    if (lock->l_type != F_UNLCK && Fails()) return -1;
  }
  return __real_fcntl(fd, command, lock);
}
int __wrap_ftruncate(int fd, off_t size) {
  return Fails() ? -1 : __real_ftruncate(fd, size);
}
void* __wrap_mmap(void* at, size_t size, int access, int flags, int fd,
                  off_t offset) {
  return fd >= 0 && Fails() ? MAP_FAILED
                            : __real_mmap(at, size, access, flags, fd, offset);
}
ssize_t __wrap_pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  return Fails() ? -1 : __real_pwrite(fd, bytes, size, offset);
}
}
// NOLINTEND(bugprone-reserved-identifier)

namespace {

class SqliteSystemTest : public ::testing::Test {
 protected:
  void TearDown() override {
    calls_until_failure = 0;
    has_ofd_locks = true;
    is_read_only = false;
  }

  static std::string OpenError(const std::string& path) {
    return SqliteLockBackend::Open(path).status().ToString();
  }

  const TempDir folder_{WhereSyncsAreCheap()};
  const std::string path_ = folder_.Sub("locks.db");
};

TEST_F(SqliteSystemTest, NoFailedCallRepeatsATokenOrLeavesALock) {
  constexpr absl::Duration kTtl = absl::Seconds(10);
  Machine machine;
  int nth = 1;
  for (bool failed = true; failed && !HasFailure(); ++nth) {
    SCOPED_TRACE(nth);
    const std::string path = path_ + std::to_string(nth);
    uint64_t last = 0;
    calls_until_failure = nth;
    const auto backend = internal::SqliteFactory::Open(
        path, {}, std::make_unique<MachinesClock>(&machine, "boot 1"));
    EXPECT_TRUE(backend.ok() || absl::IsUnavailable(backend.status()))
        << backend.status();
    for (int i = 0; i < 3 && backend.ok(); ++i) {
      const Granted granted =
          Acquire(backend->get(), {"job", std::to_string(i), ""}, kTtl);
      machine.AdvanceBy(kTtl);
      if (absl::IsUnavailable(granted.status())) continue;
      EXPECT_GT(TokenOf(granted), last);
      last = TokenOf(granted);
    }
    failed = calls_until_failure.exchange(0) <= 0;
    EXPECT_GT(TokenOf(Acquire(OpenOn(machine, path).get(), {"job", "last", ""},
                              kTtl)),
              last);
  }
  EXPECT_GT(nth, 30);
}

TEST_F(SqliteSystemTest, AKernelWithoutTheLocksIsRefused) {
  has_ofd_locks = false;
  EXPECT_THAT(OpenError(path_),
              AllOf(HasSubstr("UNIMPLEMENTED"), HasSubstr("F_OFD_SETLK")));
}

TEST_F(SqliteSystemTest, OpenNamesWhatIsWrongWithThePath) {
  const auto is = [](const char* code, const char* cause) {
    return AllOf(HasSubstr(code), HasSubstr(cause));
  };
  std::ofstream(folder_.Sub("file")).put('x');
  std::filesystem::create_symlink("loop", folder_.Sub("loop"));
  EXPECT_THAT(OpenError(folder_.Sub("no/x")),
              is("NOT_FOUND", "/no\": No such"));
  EXPECT_THAT(OpenError(folder_.Sub("file/x")),
              is("NOT_FOUND", "Not a directory"));
  EXPECT_THAT(OpenError(folder_.path()),
              is("INVALID_ARGUMENT", "Is a directory"));
  EXPECT_THAT(OpenError(folder_.Sub("loop")),
              is("INVALID_ARGUMENT", "symbolic links"));
  is_read_only = true;
  EXPECT_THAT(OpenError(folder_.Sub("no/x")),
              is("PERMISSION_DENIED", "Read-only"));
}

TEST_F(SqliteSystemTest, OpenNamesTheFileThatTheUserMayNotWrite) {
  ASSERT_EQ(chmod(folder_.path().c_str(), 0777), 0);
  EXPECT_TRUE(InChild([&] {
    if (geteuid() == 0 && setuid(65534) != 0) return false;
    const auto denied = [](const std::string& path) {
      return AllOf(HasSubstr("PERMISSION_DENIED"),
                   HasSubstr(path + "\": Permission denied"));
    };
    for (const std::string suffix : {"", "-wal", "-shm", "-wait"}) {
      const std::string path = folder_.Sub(suffix + ".db");
      EXPECT_EQ(OpenError(path), "OK");
      chmod((path + suffix).c_str(), 0);
      EXPECT_THAT(OpenError(path), denied(path + suffix));
    }
    mkdir(folder_.Sub("closed").c_str(), 0555);
    EXPECT_THAT(OpenError(folder_.Sub("closed/x")), denied("closed"));
    return !HasFailure();
  }));
}

}  // namespace
}  // namespace sqlite_system_test
}  // namespace trivet
