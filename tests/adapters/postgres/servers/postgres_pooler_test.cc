// SPDX-License-Identifier: Apache-2.0
//
// PostgresLockBackend behind PgBouncer, which gives each transaction to another
// session.

#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/pgbouncer.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/adapters/postgres/postgres_options.h"

namespace trivet {
namespace postgres_pooler_test {
namespace {

constexpr absl::Duration kTtl = absl::Minutes(10);

class PostgresPoolerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    options_.connection = ConnectionTo(pooler_.port());
    options_.answer_timeout = absl::Seconds(2);
  }

  PostgresServer server_;
  const PgBouncer pooler_{server_.port(), "postgres"};
  PostgresOptions options_;
};

TEST_F(PostgresPoolerTest, ManyShareAFewSessions) {
  ContendFor("job", options_);
  Session other(server_);
  EXPECT_EQ(other.Run("SELECT count(*) <= 3 FROM pg_stat_activity WHERE "
                      "application_name = 'trivet'"),
            "t");
}

// No message comes through, or to anybody.
TEST_F(PostgresPoolerTest, AReleaseIsSeenAfterAWhile) {
  const auto holding = Open(options_);
  const auto waiting = Open(options_);
  const LeaseKey a = {"job", "lease a", "host"};
  const LeaseKey b = {"job", "lease b", "host"};
  for (int i = 0; i < 3; ++i) {
    EXPECT_NE(TokenOf(Acquire(holding.get(), a, kTtl)), 0U);
    EXPECT_EQ(TokenOf(Acquire(waiting.get(), b, kTtl)), 0U);
    Event hint;
    waiting->AwaitRelease(b, [&] { hint.Notify(); });
    EXPECT_TRUE(*Release(holding.get(), a));
    EXPECT_TRUE(hint.Wait(absl::Seconds(30)));
  }
}

TEST_F(PostgresPoolerTest, NoPooledSessionIsLeftListening) {
  const auto backend = Open(options_);
  Event hint;
  backend->AwaitRelease({"free", "lease", ""}, [&] { hint.Notify(); });
  EXPECT_TRUE(hint.Wait());
  Session pooled(options_.connection);
  for (int i = 0; i < 6; ++i) {
    EXPECT_EQ(pooled.Run("SELECT count(*) FROM pg_listening_channels()"), "0");
  }
}

}  // namespace
}  // namespace postgres_pooler_test
}  // namespace trivet
