// SPDX-License-Identifier: Apache-2.0
//
// Processes that contend for the locks in one file, while they are killed and
// stopped, and others keep the file to themselves.

#include <poll.h>
#include <sqlite3.h>
#include <sys/prctl.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/random.h"
#include "tests/adapters/sqlite/sqlite_fixture.h"
#include "tests/servers/nemesis.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_lock_backend.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace {

class SqliteSubject final : public NemesisSubject {
 public:
  std::vector<int> ports() const override { return {}; }

  std::unique_ptr<LockBackend> Open(const std::vector<int>&) override {
    SqliteOptions options;
    options.busy_timeout = absl::Milliseconds(300);
    // Every client also reads and closes the files, all the time.
    if (getpid() != parent_) {
      std::thread([file = file_] {
        while (poll(nullptr, 0, 20) <= 0) ReadAndClose(file);
      }).detach();
    }
    while (true) {
      auto backend = SqliteLockBackend::Open(file_, options);
      // Others may keep it busy.
      if (!absl::IsUnavailable(backend.status())) return *std::move(backend);
    }
  }

  std::vector<Fault> faults() override {
    return {{"who writes is stopped, and killed", [this] { StartToWrite(); },
             [this] {
               if (writer_ <= 0) return;  // To kill() these are others.
               kill(writer_, SIGKILL);
               waitpid(writer_, nullptr, 0);
             }},
            {"plain SQLite checkpoints and closes the file", [this] {
               Connection(file_).Run("PRAGMA wal_checkpoint(TRUNCATE)");
             }}};
  }

  FenceStrength fence() const override { return FenceStrength::kMonotonic; }

 private:
  // In another process, which never ends its transaction.
  void StartToWrite() {
    writer_ = fork();
    ASSERT_GE(writer_, 0);
    if (writer_ > 0) return;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    Connection connection(file_);
    sqlite3_busy_timeout(connection.get(), /*ms=*/10'000);
    connection.Run("BEGIN IMMEDIATE");
    while (true) pause();
  }

  const TempDir folder_;
  const std::string file_ = folder_.Sub("locks.db");
  const pid_t parent_ = getpid();
  pid_t writer_ = 0;
};

TEST(SqliteNemesisTest, NothingIsViolated) {
  SqliteSubject sqlite;
  const uint64_t seed = internal::RandomSeed();
  const NemesisResult result = RunNemesis(&sqlite, NemesisDuration(), seed);
  std::printf("nemesis of sqlite, seed %llu: %s",
              static_cast<unsigned long long>(seed), result.ToString().c_str());
  EXPECT_TRUE(result.violations.empty()) << result.ToString();
  EXPECT_GT(result.admitted, 0);
}

}  // namespace
}  // namespace trivet
