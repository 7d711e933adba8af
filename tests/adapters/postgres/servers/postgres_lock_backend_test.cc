// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/postgres/postgres_lock_backend.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/io/poll_loop.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/fork.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
namespace postgres_lock_backend_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr absl::Duration kTtl = absl::Seconds(30);

class PostgresLockBackendTest : public ::testing::Test {
 protected:
  PostgresServer server_;
  Session other_{server_};
  std::unique_ptr<PostgresLockBackend> backend_ = Open(At(server_));
  const LeaseKey a_ = {"job", "lease a", "host a"};
  const LeaseKey b_ = {"job", "lease b", "host b"};
};

TEST_F(PostgresLockBackendTest, ALostConnectionIsMended) {
  const uint64_t token = TokenOf(Acquire(backend_.get(), a_, kTtl));
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(other_.Run("SELECT count(pg_terminate_backend(pid)) FROM "
                         "pg_stat_activity WHERE application_name = 'trivet'"),
              "1");
    EXPECT_EQ(TokenOf(AcquireWhenUp(backend_.get(), a_, kTtl)), token);
  }
}

TEST_F(PostgresLockBackendTest, DeadLeasesEndTogetherAfterARestart) {
  for (const char* lock : {"job", "second", "third", "live"})
    ASSERT_NE(TokenOf(Acquire(backend_.get(), {lock, "a", ""}, kTtl)), 0U);
  ASSERT_EQ(other_.Run("UPDATE trivet_lease SET clock = 1, until = CASE lock "
                       "WHEN 'live' THEN until ELSE 1 END WHERE lock <> ''"),
            "");
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
  EXPECT_EQ(other_.Run("SELECT count(*) FROM trivet_lease WHERE clock > 1 AND "
                       "until > extract(epoch FROM now()) * 1e6"),
            "3");
}

TEST_F(PostgresLockBackendTest, ALeaseThatIsBrokenAfterARestartExpires) {
  const uint64_t token = TokenOf(Acquire(backend_.get(), a_, kTtl));
  ASSERT_EQ(other_.Run("UPDATE trivet_lease SET clock = 1, until = 1"), "");
  Awaiter<absl::StatusOr<bool>> broken;
  backend_->BreakLease(b_, {0, token}, MonotonicTime::InfiniteFuture(),
                       broken.Done());
  EXPECT_TRUE(broken.Wait().value());
  EXPECT_EQ(other_.Run("SELECT count(*) FROM trivet_lease WHERE clock > 1 AND "
                       "until > extract(epoch FROM now()) * 1e6"),
            "1");
}

TEST_F(PostgresLockBackendTest, WithoutAServerItFailsAtOnceAndSaysWhich) {
  server_.Kill();
  const absl::Status status = Acquire(backend_.get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(std::string(status.message()),
              HasSubstr("127.0.0.1:" + std::to_string(server_.port())));
}

TEST_F(PostgresLockBackendTest, AServerThatSaysNothingIsGivenUp) {
  PostgresOptions options = At(server_);
  options.answer_timeout = absl::Milliseconds(500);
  const auto backend = Open(options);
  EXPECT_NE(TokenOf(AcquireWhenUp(backend.get(), a_, kTtl)), 0U);
  server_.Pause();
  const absl::Status status = Renew(backend.get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsUnavailable(status));
  EXPECT_THAT(std::string(status.message()), HasSubstr("no answer for 500ms"));
  server_.Continue();
  EXPECT_NE(TokenOf(AcquireWhenUp(backend.get(), a_, kTtl)), 0U);
}

TEST_F(PostgresLockBackendTest, ItsDestructorWaitsForNoServer) {
  PostgresOptions options = At(server_);
  options.answer_timeout = absl::Minutes(1);
  backend_ = Open(options);
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  server_.Pause();
  Awaiter<Granted> first;
  Awaiter<Granted> second;
  backend_->Renew(a_, kTtl, MonotonicTime::InfiniteFuture(), first.Done());
  backend_->Acquire(b_, kTtl, MonotonicTime::InfiniteFuture(), second.Done());
  backend_->AwaitRelease(b_, [] {});
  const MonotonicTime begin = internal::PollLoop::Now();
  backend_.reset();
  EXPECT_LT(internal::PollLoop::Now() - begin, absl::Seconds(30));
  ASSERT_TRUE(first.IsReady() && second.IsReady());
  EXPECT_TRUE(absl::IsUnavailable(first.Wait().status()));
  EXPECT_TRUE(absl::IsUnavailable(second.Wait().status()));
  server_.Continue();
}

TEST_F(PostgresLockBackendTest, AGrantWhoseAnswerWasLostIsGivenAgain) {
  TcpProxy proxy(server_.port());
  PostgresOptions options;
  options.connection = ConnectionTo(proxy.port());
  const auto backend = Open(options);
  const LeaseKey first = {"other", "lease", ""};
  EXPECT_NE(TokenOf(Acquire(backend.get(), first, kTtl)), 0U);
  // The sweep that follows a first grant takes two round trips.
  for (int i = 0; i < 2; ++i)
    EXPECT_NE(TokenOf(Renew(backend.get(), first, kTtl)), 0U);
  proxy.Hold(/*to_server=*/false, /*to_client=*/true);
  Awaiter<Granted> lost;
  backend->Acquire(a_, kTtl, MonotonicTime::InfiniteFuture(), lost.Done());
  const std::string token = "SELECT token FROM trivet_lease WHERE lock = 'job'";
  while (other_.Run(token).empty()) {
  }
  proxy.Cut();
  proxy.Hold(false, false);
  EXPECT_TRUE(absl::IsUnavailable(lost.Wait().status()));
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
  EXPECT_EQ(std::to_string(TokenOf(AcquireWhenUp(backend.get(), a_, kTtl))),
            other_.Run(token));
}

TEST_F(PostgresLockBackendTest, ATableThatIsGoneIsMadeAnewAndTokensRise) {
  const uint64_t token = TokenOf(Acquire(backend_.get(), a_, kTtl));
  EXPECT_EQ(other_.Run("DROP TABLE trivet_lease"), "");
  EXPECT_GT(TokenOf(AcquireWhenUp(backend_.get(), b_, kTtl)), token);
}

// As behind a pooler that cannot be told from a server: what was prepared or
// set once is not there the next time.
TEST_F(PostgresLockBackendTest, WhereASessionForgetsAllIsSaidAnew) {
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  EXPECT_EQ(other_.Run("CREATE TABLE seen (durability text)"), "");
  EXPECT_EQ(other_.Run("CREATE FUNCTION forget() RETURNS trigger LANGUAGE "
                       "plpgsql AS 'BEGIN INSERT INTO public.seen VALUES "
                       "(current_setting(''synchronous_commit'')); "
                       "EXECUTE ''DEALLOCATE ALL''; "
                       "PERFORM set_config(''synchronous_commit'', ''off'', "
                       "false); RETURN NULL; END'"),
            "");
  EXPECT_EQ(other_.Run("CREATE TRIGGER forget AFTER UPDATE ON trivet_lease "
                       "FOR EACH ROW EXECUTE FUNCTION public.forget()"),
            "");
  absl::Status status;
  for (int i = 0; i < 3 && status.ok(); ++i) {
    status = Renew(backend_.get(), a_, kTtl).status();
  }
  EXPECT_THAT(std::string(status.message()), HasSubstr("prepared statement"));
  EXPECT_NE(TokenOf(AcquireWhenUp(backend_.get(), a_, kTtl)), 0U);
  EXPECT_EQ(other_.Run("DELETE FROM seen"), "");
  for (int i = 0; i < 3; ++i) {
    EXPECT_NE(TokenOf(Renew(backend_.get(), a_, kTtl)), 0U);
  }
  EXPECT_EQ(other_.Run("SELECT string_agg(durability, ' ') FROM seen"),
            "on on on");
}

TEST_F(PostgresLockBackendTest, AnUnloggedTableIsRefused) {
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  EXPECT_EQ(other_.Run("ALTER TABLE trivet_lease SET UNLOGGED"), "");
  const absl::Status status =
      Acquire(Open(At(server_)).get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("unlogged"));
}

TEST_F(PostgresLockBackendTest, SomebodyElsesTableIsLeftAlone) {
  backend_.reset();
  EXPECT_EQ(other_.Run("DROP TABLE IF EXISTS trivet_lease"), "");
  EXPECT_EQ(other_.Run("CREATE TABLE trivet_lease (lock text)"), "");
  const absl::Status status =
      Acquire(Open(At(server_)).get(), a_, kTtl).status();
  EXPECT_TRUE(absl::IsUnimplemented(status)) << status;
}

// What is asked together fails apart.
TEST_F(PostgresLockBackendTest, ADamagedRowDisturbsNoOtherLock) {
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  EXPECT_TRUE(*Release(backend_.get(), a_));
  EXPECT_EQ(other_.Run("UPDATE trivet_lease SET token = 9223372036854775807 "
                       "WHERE lock = 'job'"),
            "");
  constexpr size_t kLocks = 20;
  std::vector<LeaseKey> keys;
  std::vector<Awaiter<Granted>> grants(kLocks);
  for (size_t i = 0; i < kLocks; ++i) {
    keys.push_back({i == 7 ? "job" : absl::StrCat(i), "lease", "host"});
  }
  for (size_t i = 0; i < kLocks; ++i) {
    backend_->Acquire(keys[i], kTtl, MonotonicTime::InfiniteFuture(),
                      grants[i].Done());
  }
  for (size_t i = 0; i < kLocks; ++i) {
    const Granted granted = grants[i].Wait();
    if (i == 7) {
      EXPECT_TRUE(absl::IsDataLoss(granted.status())) << granted.status();
    } else {
      EXPECT_NE(TokenOf(granted), 0U);
    }
  }
}

TEST_F(PostgresLockBackendTest, ARowThatSomebodyKeepsLockedHoldsUpNoOther) {
  const uint64_t token = TokenOf(Acquire(backend_.get(), a_, kTtl));
  EXPECT_EQ(other_.Run("BEGIN"), "");
  EXPECT_EQ(other_.Run("SELECT 1 FROM trivet_lease FOR UPDATE"), "1");
  Awaiter<Granted> stuck;
  Awaiter<Granted> free;
  const LeaseKey elsewhere = {"elsewhere", "lease", "host"};
  backend_->Renew(a_, kTtl, MonotonicTime::InfiniteFuture(), stuck.Done());
  backend_->Acquire(elsewhere, kTtl, MonotonicTime::InfiniteFuture(),
                    free.Done());
  EXPECT_NE(TokenOf(free.Wait()), 0U);
  const absl::Status status = stuck.Wait().status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("lock timeout"));
  // Who only looks does not wait.
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), b_, kTtl)), 0U);
  EXPECT_EQ(other_.Run("COMMIT"), "");
  EXPECT_EQ(TokenOf(Renew(backend_.get(), a_, kTtl)), token);
}

// The shortest time after which the kernel asks whether the other side of a
// connection to `port` is still there.
absl::Duration KeepaliveOf(int port) {
  std::ifstream file("/proc/net/tcp");
  absl::Duration shortest = absl::InfiniteDuration();
  for (std::string line; std::getline(file, line);) {
    unsigned local = 0;
    unsigned timer = 0;
    unsigned ticks = 0;
    if (std::sscanf(line.c_str(), " %*d: %*x:%x %*x:%*x 01 %*x:%*x %x:%x",
                    &local, &timer, &ticks) == 3 &&
        local == static_cast<unsigned>(port) && timer == 2) {
      shortest =
          std::min(shortest, absl::Seconds(ticks) / sysconf(_SC_CLK_TCK));
    }
  }
  return shortest;
}

// It keeps rows locked if it does so in the middle of a transaction.
TEST_F(PostgresLockBackendTest, WhoVanishesIsMissedSoon) {
  backend_.reset();
  EXPECT_EQ(other_.Run("SELECT 1"), "1");
  EXPECT_GT(KeepaliveOf(server_.port()), absl::Hours(1));
  PostgresOptions options = At(server_);
  options.answer_timeout = absl::Minutes(1);
  const auto backend = Open(options);
  EXPECT_NE(TokenOf(Acquire(backend.get(), a_, kTtl)), 0U);
  // As long as an answer is not acknowledged the kernel has another timer.
  const MonotonicTime end = internal::PollLoop::Now() + absl::Seconds(10);
  absl::Duration keepalive = absl::InfiniteDuration();
  while (keepalive > absl::Minutes(1) && internal::PollLoop::Now() < end)
    keepalive = KeepaliveOf(server_.port());
  EXPECT_LE(keepalive, absl::Minutes(1));
}

TEST_F(PostgresLockBackendTest, L8_AForkedChildAsksForNothing) {
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kTtl)), 0U);
  EXPECT_TRUE(InChild([&] {
    const bool refused =
        absl::IsFailedPrecondition(Renew(backend_.get(), a_, kTtl).status());
    backend_.reset();
    return refused;
  }));
  EXPECT_NE(TokenOf(Renew(backend_.get(), a_, kTtl)), 0U);
}

// --- Clocks ------------------------------------------------------------------

// After a fail-over `until` says nothing: here that it ended long ago.
TEST_F(PostgresLockBackendTest, ALeaseOfAnotherClockLastsForItsWholeTtl) {
  constexpr absl::Duration kShort = absl::Milliseconds(300);
  const uint64_t token = TokenOf(Acquire(backend_.get(), a_, kShort));
  EXPECT_EQ(other_.Run("UPDATE trivet_lease SET clock = 1, until = 1"), "");
  const MonotonicTime begin = internal::PollLoop::Now();
  while (TokenOf(Acquire(backend_.get(), b_, kTtl)) == 0) {
  }
  EXPECT_GE(internal::PollLoop::Now() - begin, kShort);
  EXPECT_EQ(other_.Run("UPDATE trivet_lease SET clock = 1, until = 1"), "");
  EXPECT_GT(TokenOf(Renew(backend_.get(), b_, kTtl)), token);
}

TEST_F(PostgresLockBackendTest, AClockSetBackKeepsNoLockForLongerThanATtl) {
  constexpr absl::Duration kShort = absl::Milliseconds(300);
  EXPECT_NE(TokenOf(Acquire(backend_.get(), a_, kShort)), 0U);
  EXPECT_EQ(other_.Run("UPDATE trivet_lease SET until = until + 86400000000"),
            "");
  while (TokenOf(Acquire(backend_.get(), b_, kTtl)) == 0) {
  }
}

TEST_F(PostgresLockBackendTest, TokensRiseThoughTheClockIsBehind) {
  const uint64_t first = TokenOf(Acquire(backend_.get(), a_, kTtl));
  EXPECT_TRUE(*Release(backend_.get(), a_));
  EXPECT_EQ(other_.Run("UPDATE trivet_lease SET token = token + 3600000000"),
            "");
  const uint64_t ahead = first + 3'600'000'000;
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), a_, kTtl)), ahead + 1);
  EXPECT_TRUE(*Release(backend_.get(), a_));
  // Another server, which may have forgotten some.
  EXPECT_EQ(other_.Run("UPDATE trivet_lease SET clock = 1"), "");
  EXPECT_EQ(TokenOf(Acquire(backend_.get(), a_, kTtl)),
            ahead + 1 + (uint64_t{1} << 32));
}

// --- What is lost, and what is not -------------------------------------------

// Whatever the database's default is, a grant is there after a crash.
TEST(PostgresDurabilityTest, AGrantIsOnDiskBeforeItIsTold) {
  PostgresServer server({"synchronous_commit=off", "wal_writer_delay=10s"});
  auto backend = Open(At(server));
  const LeaseKey a = {"job", "lease a", "host a"};
  const LeaseKey b = {"job", "lease b", "host b"};
  for (int i = 0; i < 3; ++i) {
    const uint64_t token = TokenOf(AcquireWhenUp(backend.get(), a, kTtl));
    ASSERT_NE(token, 0U);
    server.Kill();
    server.Start();
    EXPECT_EQ(TokenOf(AcquireWhenUp(backend.get(), b, kTtl)), 0U);
    EXPECT_EQ(TokenOf(Renew(backend.get(), a, kTtl)), token);
    EXPECT_TRUE(*Release(backend.get(), a));
  }
}

// As a fail-over to a standby that lags, or a backup.
TEST(PostgresDurabilityTest, TokensRiseThoughGrantsAreForgotten) {
  PostgresServer server;
  auto backend = Open(At(server));
  const LeaseKey a = {"job", "lease a", "host a"};
  uint64_t last = 0;
  for (int i = 0; i < 3; ++i) {
    const uint64_t token = TokenOf(AcquireWhenUp(backend.get(), a, kTtl));
    EXPECT_GT(token, last);
    last = token;
    server.Kill();
    server.LoseData();
    server.Start();
  }
}

// PostgreSQL commits then, and warns: no standby has it.
TEST(PostgresDurabilityTest, AWaitForAStandbyThatIsCancelledIsNoGrant) {
  PostgresServer server;
  const LeaseKey a = {"job", "lease a", "host a"};
  PostgresOptions options = At(server);
  options.answer_timeout = kPatience;
  auto backend = Open(options);
  EXPECT_NE(TokenOf(Acquire(backend.get(), a, kTtl)), 0U);
  Session other(server);
  other.Run("ALTER SYSTEM SET synchronous_standby_names = 'nobody'");
  EXPECT_EQ(other.Run("SELECT pg_reload_conf()"), "t");
  // The server takes a moment to know that there are any.
  absl::Status status;
  while (status.ok()) {
    Awaiter<Granted> renewed;
    backend->Renew(a, kTtl, MonotonicTime::InfiniteFuture(), renewed.Done());
    while (!renewed.IsReady()) {
      other.Run(
          "SELECT pg_cancel_backend(pid) FROM pg_stat_activity "
          "WHERE wait_event = 'SyncRep'");
    }
    status = renewed.Wait().status();
  }
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(std::string(status.message()),
              HasSubstr("synchronous standby was cancelled"));
}

// --- Whom we meet ------------------------------------------------------------

// What a role may prefer.
TEST(PostgresDefaultsTest, NoDefaultOfTheServerChangesAnything) {
  PostgresServer server({"default_transaction_isolation=serializable",
                         "default_transaction_deferrable=on",
                         "bytea_output=escape", "extra_float_digits=-15",
                         "timezone=Asia/Kolkata"});
  ContendFor("job", At(server));
  // They have made the table at once, too.
  EXPECT_THAT(server.said(), Not(HasSubstr("ERROR")));
}

}  // namespace
}  // namespace postgres_lock_backend_test
}  // namespace trivet
