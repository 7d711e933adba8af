// SPDX-License-Identifier: Apache-2.0
//
// Reservations on PostgreSQL. A test checks only that a grant did not come too
// early, which also holds on a slow machine.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/store/reservation.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/pgbouncer.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/shared_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/lease_calls.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace postgres_reservation_test {
namespace {

constexpr absl::Duration kLeaseTtl = absl::Minutes(10);
constexpr absl::Duration kLongWait = absl::Hours(1);

Granted Ask(LockBackend* backend, const LeaseKey& key, absl::Duration waited,
            bool is_try = false) {
  Awaiter<Granted> answer;
  backend->AcquireWithIntent(key, kLeaseTtl, {is_try, waited},
                             MonotonicTime::InfiniteFuture(), answer.Done());
  return answer.Wait();
}

std::shared_ptr<Event> HintFor(LockBackend* backend, const LeaseKey& key) {
  auto hint = std::make_shared<Event>();
  backend->AwaitRelease(key, [hint] { hint->Notify(); });
  return hint;
}

bool Comes(const std::shared_ptr<Event>& hint) {
  return hint->Wait(absl::Seconds(30));
}

// Asks again only after a hint. Returns 0 if none comes.
uint64_t WaitFor(LockBackend* backend, const LeaseKey& key) {
  const absl::Time began = absl::Now();
  while (true) {
    const uint64_t token = TokenOf(Ask(backend, key, absl::Now() - began));
    if (token != 0 || !Comes(HintFor(backend, key))) return token;
  }
}

class PostgresReservationTest : public ::testing::Test {
 protected:
  void SetUp() override {
    Sql("SET search_path = " + shared_.name());
    ASSERT_TRUE(Gets(holder_));
  }

  // The routine poll comes too late for any test.
  PostgresOptions Options(int port = 0) const {
    PostgresOptions options = At(shared_.server());
    if (port != 0) options.connection = ConnectionTo(port);
    options.schema = shared_.name();
    options.answer_timeout = absl::Minutes(1);
    return options;
  }

  void Sql(const std::string& sql) { EXPECT_EQ(admin_.Run(sql), "") << sql; }
  bool Gets(const LeaseKey& key, absl::Duration waited = {}) {
    return TokenOf(Ask(backend_.get(), key, waited)) != 0;
  }
  void Free(const LeaseKey& key) {
    EXPECT_TRUE(Release(backend_.get(), key).ok());
  }
  std::string Reservers() {
    return admin_.Run(
        "SELECT string_agg(encode(lease_id, 'escape'), ' ') FROM "
        "trivet_reservation");
  }

  void ExpectToOutwaitTheReserver() {
    const absl::Time ended = absl::FromUnixMicros(std::stoll(
        admin_.Run("SELECT abs(until) FROM trivet_lease WHERE lock <> ''")));
    EXPECT_NE(WaitFor(backend_.get(), near_), 0U);
    EXPECT_GE(absl::Now(), ended + internal::kReservationLasts);
  }

  void ExpectADeadReserverToDelayOnce(const PostgresOptions& options) {
    backend_ = Open(options);
    EXPECT_EQ(TokenOf(Ask(Open(options).get(), far_, kLongWait)), 0U);
    Free(holder_);
    ExpectToOutwaitTheReserver();
    Free(near_);
    EXPECT_TRUE(Gets(holder_));
  }

  void ExpectLocksWithoutReservations() {
    EXPECT_FALSE(Gets(far_, kLongWait));
    Free(holder_);
    EXPECT_TRUE(Comes(HintFor(backend_.get(), far_)));
    EXPECT_TRUE(Gets(holder_));
    Free(far_);
  }

  SharedServer<PostgresServer> shared_;
  Session admin_{shared_.server()};
  const LeaseKey holder_ = {"job", "holder", ""};
  const LeaseKey near_ = {"job", "near", ""};
  const LeaseKey far_ = {"job", "far", ""};
  std::unique_ptr<LockBackend> backend_ = Open(Options());
};

// The near process sends each release together with its next request.
TEST_F(PostgresReservationTest, ADistantProcessDoesNotStarve) {
  const TcpProxy proxy(shared_.server().port(), std::chrono::milliseconds(10));
  const auto distant = Open(Options(proxy.port()));
  std::atomic<bool> stops{false};
  std::thread busy([&] {
    while (!stops) {
      LetTimePass(absl::Milliseconds(30));
      backend_->Release(holder_, {}, [](const auto&) {});
      EXPECT_NE(WaitFor(backend_.get(), holder_), 0U);
    }
  });
  for (int turn = 0; turn < 5; ++turn) {
    EXPECT_NE(WaitFor(distant.get(), far_), 0U);
    EXPECT_TRUE(Release(distant.get(), far_).ok());
  }
  stops = true;
  busy.join();
}

TEST_F(PostgresReservationTest, TheLongestOfTheLongWaitsReserves) {
  EXPECT_FALSE(Gets(near_, internal::kReserveAfter - absl::Milliseconds(1)));
  EXPECT_EQ(Reservers(), "NULL");
  EXPECT_FALSE(Gets(near_, internal::kReserveAfter));
  EXPECT_EQ(Reservers(), "near");
  EXPECT_FALSE(Gets(far_, absl::InfiniteDuration()));
  EXPECT_FALSE(Gets(near_, kLongWait));
  EXPECT_TRUE(Gets(holder_));
  EXPECT_EQ(Reservers(), "far");
  Free(holder_);
  EXPECT_TRUE(Gets(far_));
  EXPECT_FALSE(Gets(near_, kLongWait));
  EXPECT_EQ(Reservers(), "near");
  Free(near_);
  EXPECT_EQ(Reservers(), "NULL");
}

TEST_F(PostgresReservationTest, ADeadReserverDelaysOnce) {
  PostgresOptions options = Options();
  ExpectADeadReserverToDelayOnce(options);
  options.listen = false;
  ExpectADeadReserverToDelayOnce(options);
}

TEST_F(PostgresReservationTest, AReserverBehindAPoolerSeesTheRelease) {
  const PgBouncer pooler(shared_.server().port(), "postgres");
  ExpectADeadReserverToDelayOnce(Options(pooler.port()));
  Sql("UPDATE trivet_lease SET token = token + 1e9");  // The lease stays young.
  EXPECT_FALSE(Gets(far_, kLongWait));
  const auto hint = HintFor(backend_.get(), far_);
  // Once a later waiter has been polled for, so has this one.
  EXPECT_TRUE(Comes(HintFor(backend_.get(), {"free", "id", ""})));
  Free(holder_);
  EXPECT_TRUE(Comes(hint));
}

TEST_F(PostgresReservationTest, AnExpiryCountsAsARelease) {
  EXPECT_FALSE(Gets(far_, kLongWait));
  Sql("UPDATE trivet_lease SET until = extract(epoch FROM now()) * 1e6 "
      "WHERE lock <> ''");
  ExpectToOutwaitTheReserver();
}

TEST_F(PostgresReservationTest, ATryYieldsUnlessTheWaiterHasGivenUp) {
  const auto tries = [&] {
    return TokenOf(Ask(backend_.get(), near_, {}, /*is_try=*/true)) != 0;
  };
  EXPECT_FALSE(Gets(far_, kLongWait));
  const absl::Time before = absl::Now();
  Free(holder_);
  EXPECT_TRUE(Eventually(tries));
  EXPECT_GE(absl::Now(), before + internal::kReservationLasts);
  EXPECT_FALSE(Gets(far_, kLongWait));
  Free(far_);
  Free(near_);
  EXPECT_TRUE(tries());
}

TEST_F(PostgresReservationTest, APlainAcquireIgnoresIt) {
  EXPECT_FALSE(Gets(far_, kLongWait));
  Free(holder_);
  EXPECT_NE(TokenOf(Acquire(backend_.get(), near_, kLeaseTtl)), 0U);
  EXPECT_FALSE(Gets(far_, kLongWait));
}

TEST_F(PostgresReservationTest, AnOldClientOrAClockThatIsSetBackEndsIt) {
  for (const std::string until : {"0", "-4e15"}) {
    EXPECT_FALSE(Gets(far_, kLongWait));
    Sql("UPDATE trivet_lease SET lease_id = '', ttl = 0, until = " + until +
        " WHERE lock <> ''");
    EXPECT_TRUE(Gets(holder_));
  }
}

TEST_F(PostgresReservationTest, TheNextReserverDeletesEndedRows) {
  EXPECT_FALSE(Gets(far_, kLongWait));
  Sql("INSERT INTO trivet_reservation SELECT int4send(n), 'dead', 1, 1 FROM "
      "generate_series(1, 1000) n");
  backend_ = Open(Options());
  EXPECT_FALSE(Gets(near_, internal::kReserveAfter));
  EXPECT_EQ(Reservers(), "far");
}

TEST_F(PostgresReservationTest, ARoleNeedsNeitherToUseNorToCreateTheTable) {
  const std::string& role = shared_.name();
  Sql("CREATE ROLE " + role + " LOGIN");
  Sql("GRANT USAGE ON SCHEMA " + role + " TO " + role);
  Sql("GRANT ALL ON trivet_lease, trivet_reservation TO " + role);
  PostgresOptions options = Options();
  options.connection += " user=" + role;
  ExpectADeadReserverToDelayOnce(options);
  Sql("REVOKE ALL ON trivet_reservation FROM " + role);
  ExpectLocksWithoutReservations();
  backend_ = Open(options);
  ExpectLocksWithoutReservations();
  Sql("DROP TABLE trivet_reservation");
  backend_ = Open(options);
  ExpectLocksWithoutReservations();
}

TEST_F(PostgresReservationTest, TheStoredFormatStays) {
  Sql("DROP TABLE trivet_reservation; DELETE FROM trivet_lease;" +
      TextOfSource("tests/golden/postgres_reservation_v1.sql"));
  ExpectToOutwaitTheReserver();
}

TEST_F(PostgresReservationTest, AWaiterReservesAgainAfterAFailOver) {
  PostgresServer old;
  PostgresServer next;
  Session(old).Run("ALTER SYSTEM SET synchronous_standby_names = '*'");
  next.Follow(&old);
  Eventually([&] {
    return Session(old).Run("SELECT sync_state FROM pg_stat_replication") ==
           "sync";
  });
  PostgresOptions options = At(old);
  options.connection +=
      "," + std::to_string(next.port()) + " host=127.0.0.1,127.0.0.1";
  const auto backend = Open(options);
  const auto ask = [&](const LeaseKey& key) {
    return TokenOf(WhenUp([&] { return Ask(backend.get(), key, kLongWait); }));
  };
  EXPECT_NE(ask(holder_), 0U);
  EXPECT_EQ(ask(far_), 0U);
  old.Kill();
  ASSERT_EQ(Session(next).Run("SELECT pg_promote()"), "t");
  EXPECT_EQ(ask(far_), 0U);
  EXPECT_EQ(Session(next).Run("SELECT count(*) FROM trivet_reservation"), "1");
  EXPECT_TRUE(Release(backend.get(), holder_).ok());
  EXPECT_NE(ask(far_), 0U);
}

}  // namespace
}  // namespace postgres_reservation_test
}  // namespace trivet
