// SPDX-License-Identifier: Apache-2.0
//
// Former primaries, copies at the same address, and old lock rows.

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/lease_calls.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/databases/databases.h"

namespace trivet {
namespace postgres_primary_test {
namespace {

using ::testing::HasSubstr;

constexpr absl::Duration kTtl = absl::Minutes(5);

PostgresOptions AtBoth(const PostgresServer& a, const PostgresServer& b) {
  return {absl::StrCat("host=127.0.0.1,127.0.0.1 user=postgres port=", a.port(),
                       ",", b.port())};
}

TEST(PostgresPrimaryTest, TheOldPrimaryDoesNotComeBack) {
  PostgresServer old;
  PostgresServer next;
  next.Follow(&old);
  old.Stop();
  ASSERT_EQ(Session(next).Run("SELECT pg_promote()"), "t");
  const auto holder = Open(AtBoth(old, next));
  ASSERT_GT(TokenOf(AcquireWhenUp(holder.get(), {"job", "1", "host"}, kTtl)),
            0U);
  const auto database = PostgresDatabase::Open(AtBoth(old, next)).value();
  old.Start();
  EXPECT_FALSE(
      Acquire(Open(AtBoth(old, next)).get(), {"job", "2", "host"}, kTtl).ok());
  EXPECT_GT(TokenOf(Renew(holder.get(), {"job", "1", "host"}, kTtl)), 0U);
  next.Kill();
  Eventually([&] {
    const absl::Status status =
        Acquire(holder.get(), {"other", "1", "host"}, kTtl).status();
    EXPECT_FALSE(status.ok());
    return status.ok() || absl::StrContains(status.message(), "left behind");
  });
  EXPECT_THAT(database->ListPrepared().status().ToString(),
              HasSubstr("left behind"));
}

TEST(PostgresPrimaryTest, ALeaseSurvivesASynchronousFailOver) {
  PostgresServer old;
  PostgresServer next;
  Session(old).Run("ALTER SYSTEM SET synchronous_standby_names = '*'");
  next.Follow(&old);
  Eventually([&] {
    return Session(old).Run("SELECT sync_state FROM pg_stat_replication") ==
           "sync";
  });
  const LeaseKey first = {"job", "1", "host"};
  const LeaseKey second = {"job", "2", "host"};
  const auto holder = Open(AtBoth(old, next));
  const uint64_t token = TokenOf(AcquireWhenUp(holder.get(), first, kTtl));
  ASSERT_GT(token, 0U);

  old.Kill();
  ASSERT_EQ(Session(next).Run("SELECT pg_promote()"), "t");
  const auto rival = Open(AtBoth(old, next));
  EXPECT_EQ(TokenOf(AcquireWhenUp(rival.get(), second, kTtl)), 0U);
  EXPECT_EQ(TokenOf(RenewWhenUp(holder.get(), first, kTtl)), token);
  EXPECT_TRUE(Release(holder.get(), first).value());
  EXPECT_GT(TokenOf(AcquireWhenUp(rival.get(), second, kTtl)), token);
}

TEST(PostgresPrimaryTest, ADatabaseThatIsFrozenForAMoveGrantsNothing) {
  const PostgresServer old;
  const PostgresServer next;
  ASSERT_EQ(
      Session(old).Run(
          "ALTER DATABASE postgres SET default_transaction_read_only = on"),
      "");
  const LeaseKey key = {"job", "1", "host"};
  EXPECT_THAT(Acquire(Open(At(old)).get(), key, kTtl).status().ToString(),
              HasSubstr("is read-only"));
  EXPECT_GT(TokenOf(Acquire(Open(AtBoth(old, next)).get(), key, kTtl)), 0U);
}

TEST(PostgresPrimaryTest, AFormerPrimaryAbortsNothingOfItsSuccessor) {
  const PostgresServer old;
  ASSERT_EQ(
      Session(old).Run("CREATE TABLE trivet_decision (txn text PRIMARY KEY, "
                       "parts text, finished timestamptz)"),
      "");
  const auto database = PostgresDatabase::Open(At(old)).value();
  Databases all({database.get()}, {absl::InfiniteDuration(), {}});
  ASSERT_EQ(database->CheckDecisionTable(), absl::OkStatus());
  const std::string golden = TextOfSource("tests/golden/database_id_v3.txt");
  const std::string process = golden.substr(golden.find('#'), 21);
  const auto decision = [&](const std::string& from) {
    return all.OutcomeOf({database->decision_table_id() + from, {0, 1}});
  };
  ASSERT_EQ(database->generation(), 1U);
  EXPECT_EQ(decision(process).value(), std::nullopt);
  EXPECT_THAT(decision("#1" + process.substr(2)).status().ToString(),
              HasSubstr("they have expired"));
}

TEST(PostgresPrimaryTest, TwoPrimariesOfOneTimelineStopTheClients) {
  const PostgresServer one;
  const PostgresServer two;
  EXPECT_THAT(Acquire(Open(AtBoth(one, two)).get(), {"job", "1", "host"}, kTtl)
                  .status()
                  .ToString(),
              HasSubstr("accept writes"));
  EXPECT_THAT(PostgresDatabase::Open(AtBoth(one, two)).status().ToString(),
              HasSubstr("accept writes"));
  EXPECT_EQ(PostgresDatabase::Open(AtBoth(one, one)).status(),
            absl::OkStatus());
}

// Both servers copy one data directory. A link stands for a name in the DNS.
TEST(PostgresPrimaryTest, ACopyThatTakesOverTheAddressIsAnotherServer) {
  const PostgresServer old;
  const PostgresServer copy;
  const TempDir folder;
  const auto point_to = [&](const PostgresServer& server) {
    std::filesystem::remove(folder.Sub(".s.PGSQL.5432"));
    std::filesystem::create_symlink(
        absl::StrCat(server.folder(), "/.s.PGSQL.", server.port()),
        folder.Sub(".s.PGSQL.5432"));
  };
  point_to(old);
  const auto database =
      PostgresDatabase::Open({"user=postgres port=5432 host=" + folder.path()})
          .value();
  Databases all({database.get()}, {absl::InfiniteDuration(), {}});
  const auto begin = [&](const Session& session) {
    DatabaseTransaction txn(&all);
    return database->Begin(session.get(), &txn).ToString();
  };
  const Session on_old(old);
  const Session on_copy(copy);
  EXPECT_EQ(begin(on_old), "OK");
  EXPECT_THAT(begin(on_copy), HasSubstr("a copy or a former primary"));
  point_to(copy);
  EXPECT_EQ(begin(on_copy), "OK");
  EXPECT_THAT(begin(on_old), HasSubstr("UNAVAILABLE"));
  EXPECT_THAT(begin(on_old), HasSubstr("a copy or a former primary"));
}

TEST(PostgresPrimaryTest, AUserThatMayNotDeleteLosesOnlyTheSweep) {
  const PostgresServer server;
  Session admin(server);
  ASSERT_EQ(
      admin.Run("CREATE ROLE locks LOGIN;" +
                TextOfSource("src/manual/stores/postgres_lock_tables.sql") +
                "REVOKE DELETE ON trivet_lease FROM locks;"
                "INSERT INTO trivet_lease VALUES ('old', 1, '', '', 0, 0, 0)"),
      "");
  PostgresOptions options = At(server);
  options.connection += " user=locks";
  const auto backend = Open(options);
  for (int i = 0; i < 20; ++i) {
    const LeaseKey key = {"job" + std::to_string(i), "1", "host"};
    EXPECT_GT(TokenOf(Acquire(backend.get(), key, kTtl)), 0U);
  }
  EXPECT_EQ(admin.Run("SELECT token FROM trivet_lease WHERE lock = 'old'"),
            "1");
}

TEST(PostgresPrimaryTest, OldFreeRowsGoAndTokensStayAboveTheGoldenFloor) {
  const PostgresServer server;
  const auto backend = Open(At(server));
  for (const char* const name : {"held", "held\xff", "hele", "new", "old"})
    ASSERT_GT(TokenOf(Acquire(backend.get(), {name, "1", "host"}, kTtl)), 0U);
  Awaiter<absl::StatusOr<std::vector<HeldLease>>> held;
  backend->ListHeld("held", MonotonicTime::InfiniteFuture(), held.Done());
  EXPECT_EQ(held.Wait().value().size(), 2U);
  for (const char* const name : {"new", "old"})
    ASSERT_TRUE(Release(backend.get(), {name, "1", "host"}).ok());
  Session admin(server);
  EXPECT_EQ(
      admin.Run("UPDATE trivet_lease SET token = 1 WHERE lock = 'held';"
                "UPDATE trivet_lease SET token = 1, until = -2 "
                "WHERE lock = 'old';"
                "INSERT INTO trivet_lease SELECT ('order' || n)::bytea, 1, "
                "'crashed', '', 1, 2, 0 FROM generate_series(1, 1500) n"),
      "");
  // Each client takes one step of the sweep, behind its first lock.
  Eventually([&] {
    const auto other = Open(At(server));
    EXPECT_GT(TokenOf(Acquire(other.get(), {"zero", "1", "host"}, kTtl)), 0U);
    for (int i = 0; i < 4; ++i) EXPECT_TRUE(HolderOf(other.get(), "any").ok());
    return admin.Run("SELECT count(*) FROM trivet_lease") == "6";
  });
  EXPECT_EQ(admin.Run("SELECT token > 1 FROM trivet_lease WHERE lock = ''"),
            "t");
  EXPECT_EQ(admin.Run("SELECT token FROM trivet_lease WHERE lock = 'held'"),
            "1");
  // The golden floor is in 2100, as if the server's clock had been set back.
  EXPECT_EQ(admin.Run("DELETE FROM trivet_lease WHERE lock = '';" +
                      TextOfSource("tests/golden/postgres_lease_floor_v1.sql")),
            "");
  EXPECT_EQ(TokenOf(Acquire(backend.get(), {"old", "2", "host"}, kTtl)),
            4102444800000001U);
  EXPECT_EQ(TokenOf(Acquire(backend.get(), {"held", "2", "host"}, kTtl)), 0U);
}

}  // namespace
}  // namespace postgres_primary_test
}  // namespace trivet
