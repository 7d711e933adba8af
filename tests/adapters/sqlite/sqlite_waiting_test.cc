// SPDX-License-Identifier: Apache-2.0
//
// The order of waiters, and what notifies them. Each backend stands for a
// process. The machine's clock stands still unless a test advances it.

#include <sqlite3.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/sqlite/sqlite_fixture.h"
#include "tests/servers/line_of_waiters.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace sqlite_waiting_test {
namespace {

constexpr absl::Duration kTtl = absl::Hours(1);

struct Client {
  bool Gets(absl::Duration ttl = kTtl) const {
    return TokenOf(Acquire(backend.get(), key, ttl)) != 0;
  }
  void Releases() const { EXPECT_TRUE(Release(backend.get(), key).ok()); }
  void Waits() {
    EXPECT_FALSE(Gets(2 * kTtl));
    backend->AwaitRelease(key, [event = hint] { event->Notify(); });
  }

  std::unique_ptr<LockBackend> backend;
  LeaseKey key;
  std::shared_ptr<Event> hint = std::make_shared<Event>();
};

class SqliteWaitingTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(a_.Gets()); }

  Client Start(const char* id) {
    return {OpenOn(machine_, path_, "boot 1", {kPatience}), {"job", id, ""}};
  }

  Machine machine_;
  const TempDir folder_{WhereSyncsAreCheap()};
  const std::string path_ = folder_.Sub("locks.db");
  Client a_ = Start("a");
  Client b_ = Start("b");
  Client c_ = Start("c");
};

TEST_F(SqliteWaitingTest, AReleaserThatAsksAgainGoesToTheEnd) {
  b_.Waits();
  c_.Waits();
  a_.Releases();
  EXPECT_FALSE(a_.Gets());
  EXPECT_TRUE(b_.hint->Wait());
  EXPECT_TRUE(b_.Gets());
  EXPECT_FALSE(c_.hint->HasHappened());
  b_.Releases();
  EXPECT_FALSE(a_.Gets());
  EXPECT_TRUE(c_.hint->Wait());
  EXPECT_TRUE(c_.Gets());
}

TEST_F(SqliteWaitingTest, AWaiterThatCancelsPassesItsTurnOn) {
  b_.Waits();
  c_.Waits();
  a_.Releases();
  b_.Releases();
  EXPECT_TRUE(c_.hint->Wait());
  EXPECT_TRUE(c_.Gets());
}

TEST_F(SqliteWaitingTest, AWaiterThatDiesInItsTurnIsSkipped) {
  b_.Waits();
  c_.Waits();
  a_.Releases();
  b_.backend.reset();
  EXPECT_TRUE(c_.hint->Wait());
  EXPECT_TRUE(c_.Gets());
}

TEST_F(SqliteWaitingTest, AStoppedWaiterIsPassedOverButKeepsItsPlace) {
  EXPECT_FALSE(b_.Gets());
  c_.Waits();
  a_.Releases();
  EXPECT_FALSE(c_.Gets());
  machine_.AdvanceBy(absl::Milliseconds(500));
  EXPECT_TRUE(c_.hint->Wait());
  EXPECT_TRUE(c_.Gets());
  EXPECT_FALSE(a_.Gets());
  EXPECT_FALSE(b_.Gets());
  c_.Releases();
  EXPECT_FALSE(a_.Gets());
  EXPECT_TRUE(b_.Gets());
}

TEST_F(SqliteWaitingTest, AnExpiryIsNoticed) {
  b_.Waits();
  machine_.AdvanceBy(kTtl);
  EXPECT_TRUE(b_.hint->Wait());
}

TEST_F(SqliteWaitingTest, AReleaseByAnOlderTrivetIsNoticed) {
  b_.Waits();
  std::filesystem::resize_file(path_ + "-wait", 0);  // This must do no harm.
  EXPECT_EQ(Connection(path_).Run("PRAGMA busy_timeout = 60000; UPDATE "
                                  "trivet_lease SET lease_id = x''"),
            SQLITE_OK);
  EXPECT_TRUE(b_.hint->Wait());
}

TEST_F(SqliteWaitingTest, ALineOfWaitersIsServed) {
  ExpectALineIsServed(b_.backend.get(), kTtl);
}

TEST_F(SqliteWaitingTest, GoldenDatabasesOpenWithAndWithoutTheQueue) {
  std::ostringstream golden;
  golden << std::ifstream("tests/golden/sqlite_waiter_v1.sql").rdbuf();
  for (const size_t size :
       {golden.str().find("-- Added"), golden.str().size()}) {
    const std::string path = path_ + std::to_string(size);
    ASSERT_EQ(Connection(path).Run(golden.str().substr(0, size)), SQLITE_OK);
    EXPECT_EQ(TokenOf(Acquire(OpenOn(machine_, path).get(), a_.key, kTtl)),
              42U);
  }
}

}  // namespace
}  // namespace sqlite_waiting_test
}  // namespace trivet
