// SPDX-License-Identifier: Apache-2.0
//
// A database that other code and other processes open and close too.

#include <fcntl.h>
#include <signal.h>
#include <sqlite3.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <iterator>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/sqlite/sqlite_fixture.h"
#include "tests/support/fork.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#include "trivet/adapters/sqlite/sqlite_versioned_store.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace sqlite_sharing_test {
namespace {

constexpr absl::Duration kTtl = absl::Minutes(10);

// A process that is forked now, before any database is open, and acts later.
class OtherProcess {
 public:
  explicit OtherProcess(absl::FunctionRef<bool()> act) : pid_(fork()) {
    if (pid_ == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      raise(SIGSTOP);
      ExitChild(act() ? 0 : 1);
    }
    EXPECT_EQ(waitpid(pid_, nullptr, WUNTRACED), pid_);
  }

  bool Act() const {
    int status = 1;
    return pid_ > 0 && kill(pid_, SIGCONT) == 0 &&
           waitpid(pid_, &status, 0) == pid_ && status == 0;
  }

 private:
  const pid_t pid_;
};

class SqliteSharingTest : public ::testing::Test {
 protected:
  std::unique_ptr<SqliteLockBackend> Open() const {
    return SqliteLockBackend::Open(path_).value();
  }

  // SQLite deletes the log on closing if it sees no other process's locks.
  OtherProcess Shell(const char* sql = "SELECT * FROM trivet_format") const {
    return OtherProcess(
        [&] { return Connection(path_).Run(sql) == SQLITE_OK; });
  }

  const TempDir folder_;
  const std::string path_ = folder_.Sub("locks.db");
  const LeaseKey a_ = {"job", "lease a", ""};
  const LeaseKey b_ = {"job", "lease b", ""};
};

TEST_F(SqliteSharingTest, ExclusionSurvivesABackupInTheHoldersProcess) {
  const OtherProcess shell = Shell();
  const OtherProcess refused(
      [&] { return !Acquire(Open().get(), b_, kTtl).value().has_value(); });
  const auto backend = Open();
  ReadAndClose(path_);
  EXPECT_TRUE(shell.Act());
  EXPECT_EQ(TokenOf(Acquire(backend.get(), a_, kTtl)), 1U);
  EXPECT_TRUE(refused.Act());
}

TEST_F(SqliteSharingTest, AnAcknowledgedWriteSurvivesABackup) {
  const OtherProcess shell = Shell();
  const OtherProcess reader([&] {
    Awaiter<absl::StatusOr<VersionedValue>> read;
    SqliteVersionedStore::Open(path_).value()->Get("key", read.Done());
    return read.Wait().value().value == "kept";
  });
  const auto store = SqliteVersionedStore::Open(path_).value();
  ReadAndClose(path_);
  EXPECT_TRUE(shell.Act());
  Awaiter<absl::StatusOr<uint64_t>> written;
  store->CompareAndSet("key", 0, "kept", written.Done());
  EXPECT_TRUE(written.Wait().ok());
  EXPECT_TRUE(reader.Act());
}

// As a process of trivet 0.1.0 does, this connection uses SQLite's own locks.
TEST_F(SqliteSharingTest, ClosingLeavesTheLogToAProcessThatLostItsLocks) {
  const OtherProcess closes([&] { return Open() != nullptr; });
  const OtherProcess reads = Shell("SELECT * FROM second");
  Connection old(path_);
  EXPECT_EQ(old.Run("PRAGMA journal_mode = WAL; CREATE TABLE first (x)"),
            SQLITE_OK);
  ReadAndClose(path_);
  EXPECT_TRUE(closes.Act());
  EXPECT_EQ(old.Run("CREATE TABLE second (x)"), SQLITE_OK);
  EXPECT_TRUE(reads.Act());
}

TEST_F(SqliteSharingTest, ClosingKeepsTheLocksOfTheApplicationsConnection) {
  const OtherProcess writer = Shell("BEGIN IMMEDIATE");
  auto backend = Open();
  Connection own(path_);
  EXPECT_EQ(own.Run("BEGIN IMMEDIATE"), SQLITE_OK);
  backend.reset();
  EXPECT_FALSE(writer.Act());
}

TEST_F(SqliteSharingTest, AForkedChildKeepsNoLockOfItsDeadParent) {
  int alive[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, alive), 0);
  char byte = 0;
  EXPECT_TRUE(InChild([&]() -> bool {
    const auto backend = Open();
    close(alive[0]);
    if (fork() != 0) _exit(0);
    _exit(write(alive[1], &byte, 1) != 1 || read(alive[1], &byte, 1) != 0);
  }));
  close(alive[1]);
  EXPECT_EQ(read(alive[0], &byte, 1), 1);
  for (const char* const suffix : {"", "-shm", "-wait"}) {
    const int fd = open((path_ + suffix).c_str(), O_RDWR | O_CLOEXEC);
    EXPECT_TRUE(fd >= 0 && lockf(fd, F_TLOCK, 0) == 0 && close(fd) == 0)
        << suffix;
  }
  close(alive[0]);
}

TEST_F(SqliteSharingTest, ClosedDatabasesLeaveNoDescriptors) {
  const auto descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"),
                         {});
  };
  Open().reset();
  const auto before = descriptors();
  for (int i = 0; i < 5; ++i) {
    const auto first = SqliteLockBackend::Open(path_ + std::to_string(i));
    EXPECT_TRUE(first.ok() &&
                SqliteLockBackend::Open(path_ + std::to_string(i)).ok());
  }
  EXPECT_EQ(descriptors(), before);
}

TEST_F(SqliteSharingTest, SideFilesFollowTheDatabasesMode) {
  Open().reset();
  const auto mode = static_cast<std::filesystem::perms>(0666);
  std::filesystem::permissions(path_, mode);
  Open().reset();
  for (const char* const suffix : {"-wal", "-shm", "-wait"}) {
    EXPECT_EQ(std::filesystem::status(path_ + suffix).permissions(), mode);
  }
}

}  // namespace
}  // namespace sqlite_sharing_test
}  // namespace trivet
