// SPDX-License-Identifier: Apache-2.0
//
// A process that tries once, and a lease from another clock.

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/sqlite/sqlite_fixture.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_versioned_store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace sqlite_reboot_test {
namespace {

constexpr absl::Duration kTtl = absl::Seconds(10);

std::string Boot(char digit, const std::string& time_namespace = "0") {
  return std::string(36, digit) + "/" + time_namespace;
}

struct SqliteRebootTest : ::testing::Test {
  // Opens the file when the clock `name` shows `now`, and tries once.
  bool TryAt(const std::string& name, absl::Duration now) {
    Machine machine;
    machine.AdvanceBy(now - machine.Now());
    const auto backend = OpenOn(machine, path, name);
    const LeaseKey key = {"job", std::to_string(++tries), ""};
    if (TokenOf(Acquire(backend.get(), key, kTtl)) != 0) return true;
    EXPECT_TRUE(Release(backend.get(), key).ok());
    return false;
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::string path = folder.Sub("locks.db");
  int tries = 0;
};

TEST_F(SqliteRebootTest, TheFirstTrySucceedsOnceTheMachineIsUpForATtl) {
  ASSERT_TRUE(TryAt(Boot('1'), absl::Hours(5)));
  EXPECT_FALSE(TryAt(Boot('2'), kTtl - absl::Milliseconds(1)));
  EXPECT_TRUE(TryAt(Boot('2'), kTtl));
}

TEST_F(SqliteRebootTest, AContainerWithItsOwnBootIdKeepsItsLease) {
  ASSERT_TRUE(TryAt(Boot('1'), absl::Hours(5)));
  EXPECT_FALSE(TryAt(Boot('2'), absl::Hours(5)));
  EXPECT_FALSE(TryAt(Boot('2'), absl::Hours(5) + kTtl - absl::Milliseconds(1)));
  EXPECT_TRUE(TryAt(Boot('2'), absl::Hours(5) + kTtl));
}

TEST_F(SqliteRebootTest, TheOffsetsOfTimeNamespacesAreTakenIntoAccount) {
  ASSERT_TRUE(
      TryAt(Boot('1', "7 monotonic 0 0 boottime 1000 0"), absl::Seconds(1100)));
  const std::string behind =
      Boot('1', "8 monotonic 5 0 boottime -51 500000000");
  EXPECT_FALSE(TryAt(behind, absl::Seconds(59)));
  EXPECT_TRUE(TryAt(behind, absl::Seconds(59.5)));
}

TEST_F(SqliteRebootTest, AClockWithoutAKnownNameProvesNothing) {
  ASSERT_TRUE(TryAt(Boot('1'), absl::Hours(5)));
  EXPECT_FALSE(TryAt("unique", absl::Hours(9)));
  EXPECT_FALSE(TryAt(Boot('2', "boottime"), absl::Hours(9)));
}

TEST_F(SqliteRebootTest, TokensFromRegistersRiseAfterADeletion) {
  const auto executor = ThreadExecutor::Create().value();
  const auto store = SqliteVersionedStore::Open(path).value();
  const auto next_token = [&] {
    CasLockBackend backend(executor.get(), store.get());
    return TokenOf(Acquire(&backend, {"job", "lease", ""}, kTtl));
  };
  const uint64_t first = next_token();
  LetTimePass(absl::Milliseconds(2));  // SQLite's clock has milliseconds.
  Connection(path).Run("DELETE FROM trivet_register");
  EXPECT_GT(next_token(), first);
}

}  // namespace
}  // namespace sqlite_reboot_test
}  // namespace trivet
