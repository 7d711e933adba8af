// SPDX-License-Identifier: Apache-2.0
//
// The grace period after the promotion of a standby.

#include <cstdint>
#include <future>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/failover_checks.h"
#include "tests/servers/pgbouncer.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/lease_calls.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace postgres_failover_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kGraceBegin[] = "SELECT until FROM trivet_lease WHERE lock = ''";

class PostgresFailoverTest : public ::testing::Test, public ReplicatedStore {
 public:
  PostgresFailoverTest() {
    Session(primary).Run(
        "CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app");
    standby.Follow(&primary);
  }

  std::string Url() const override {
    return absl::StrCat("postgres://app@127.0.0.1:", primary.port(),
                        ",127.0.0.1:", standby.port(), "/postgres");
  }

  void CutOffReplica() override {
    Session admin(primary);
    admin.Run("CHECKPOINT");  // Commits that did not wait are not yet sent.
    const std::string end = admin.Run("SELECT pg_current_wal_lsn()");
    Eventually([&] {
      return admin.Run("SELECT replay_lsn >= '" + end +
                       "' FROM pg_stat_replication") == "t";
    });
    standby.Kill();
    is_cut_off_ = true;
  }

  void FailOver() override {
    primary.Kill();
    if (is_cut_off_) standby.Start();
    ASSERT_EQ(Session(standby).Run("SELECT pg_promote()"), "t");
  }

  // Returns when the sessions of trivet have read the setting too.
  void SetSynchronousStandbys(const std::string& names) const {
    Session admin(primary);
    admin.Run("ALTER SYSTEM SET synchronous_standby_names = '" + names + "'");
    admin.Run("SELECT pg_reload_conf()");
    Eventually([&] {
      return admin.Run("SELECT sync_state FROM pg_stat_replication") ==
                 (names.empty() ? "async" : "sync") &&
             Session(primary).Run("SHOW synchronous_standby_names") == names;
    });
  }

  // Returns a URL at which a client keeps its connection during a failover.
  static std::string UrlOf(const PgBouncer& pooler) {
    return absl::StrCat("postgres://app@127.0.0.1:", pooler.port(),
                        "/postgres?answer_timeout=1m");
  }

  // The pooler may fail a request that it has sent to a dead server process.
  // This read leaves the server record as it is.
  static void AwaitPooler(const StoreClient& client) {
    EXPECT_TRUE(WhenUp([&] { return HolderOf(client.locks(), "any"); }).ok());
  }

  void FailOverAtTheSameAddress() {
    primary.ReplaceWith(&standby);
    ASSERT_EQ(Session(primary).Run("SELECT pg_promote()"), "t");
    ASSERT_EQ(Session(primary).Run(kGraceBegin), "0");
  }

  PostgresServer primary;
  PostgresServer standby;

 private:
  bool is_cut_off_ = false;
};

TEST_F(PostgresFailoverTest, OnlyHoldersGoOnAfterALaggingPromotion) {
  ExpectOnlyHoldersGoOn(*this);
}

TEST_F(PostgresFailoverTest, AWaiterOutwaitsAForgottenHolder) {
  ExpectAWaiterOutwaitsAForgottenHolder(*this);
}

TEST_F(PostgresFailoverTest, AWriterSeesForgottenReaders) {
  ExpectAWriterSeesForgottenReaders(*this);
}

TEST_F(PostgresFailoverTest, ASynchronousPromotionCausesNoWait) {
  SetSynchronousStandbys("*");
  ExpectALosslessFailOver(*this);
}

TEST_F(PostgresFailoverTest, ARestartCausesNoWait) {
  StoreClient client(Url());
  ASSERT_GT(TokenOf(client.Take("before")), 0U);
  primary.Kill();
  primary.Start();
  EXPECT_GT(TokenOf(TakeWhenUp(client, "after")), 0U);
}

TEST_F(PostgresFailoverTest, TheSettingAtTheLastGrantCounts) {
  SetSynchronousStandbys("*");
  StoreClient client(Url());
  ASSERT_GT(TokenOf(client.Take("synchronous")), 0U);
  SetSynchronousStandbys("");
  ASSERT_GT(TokenOf(client.Take("asynchronous")), 0U);
  CutOffReplica();
  FailOver();
  EXPECT_TRUE(AwaitsGrace(TakeWhenUp(client, "job")));
}

TEST_F(PostgresFailoverTest, ARenewalNoticesANewSynchronousStandby) {
  StoreClient client(Url());
  ASSERT_GT(TokenOf(client.Take("leader")), 0U);
  SetSynchronousStandbys("*");
  for (int i = 0; i < 2; ++i) ASSERT_GT(TokenOf(client.Keep("leader")), 0U);
  FailOver();
  EXPECT_GT(TokenOf(TakeWhenUp(client, "job")), 0U);
}

TEST_F(PostgresFailoverTest, TheWaitBeginsOnceWithTheFirstConnection) {
  ASSERT_GT(TokenOf(StoreClient(Url()).Take("before")), 0U);
  CutOffReplica();
  FailOver();
  StoreClient first(Url());
  ASSERT_TRUE(WhenUp([&] { return HolderOf(first.locks(), "job"); }).ok());
  const std::string begin = Session(standby).Run(kGraceBegin);
  EXPECT_NE(begin, "0");

  Session(standby).Run("CHECKPOINT");  // The record's commit was not synced.
  standby.Kill();
  standby.Start();
  StoreClient second(Url());
  EXPECT_TRUE(AwaitsGrace(TakeWhenUp(second, "job")));
  EXPECT_EQ(Session(standby).Run(kGraceBegin), begin);
}

TEST_F(PostgresFailoverTest, WaitersAreToldWhyAndDoNotSpin) {
  LocksOptions options;
  options.client.lease.ttl = absl::Minutes(5);
  const auto locks = Locks::Open(Url(), options).value();
  ASSERT_TRUE(locks->Lock("before", kPatience).ok());
  CutOffReplica();
  FailOver();
  const auto says_why = [](const absl::Status& status) {
    return ::testing::Value(status.ToString(), HasSubstr("had a failover"));
  };
  Eventually([&] {
    return says_why(locks->LockShared("doc#shared", absl::Seconds(1)).status());
  });
  const uint64_t requests = locks->backend()->Progress();
  Eventually(
      [&] { return says_why(locks->Lock("job", absl::Seconds(2)).status()); });
  EXPECT_LT(locks->backend()->Progress() - requests, 300U);
}

TEST_F(PostgresFailoverTest, AWriterThatHasTheGateWaitsAndDoesNotSpin) {
  LocksOptions options;
  options.client.lease.ttl = absl::Minutes(5);
  const auto locks = Locks::Open(Url(), options).value();
  StoreClient reader(Url());
  ASSERT_GT(TokenOf(reader.Take("doc#shared.0")), 0U);
  auto writer = std::async(std::launch::async, [&] {
    return locks->RunLocked("doc#shared", 2 * kPatience,
                            [](const HeldLock&) { return absl::OkStatus(); });
  });
  Eventually(
      [&] { return HolderOf(reader.locks(), "doc#shared")->has_value(); });
  CutOffReplica();
  FailOver();
  Eventually([&] { return reader.Free("doc#shared.0").ok(); });
  Eventually([&] { return HolderOf(locks->backend(), "doc#shared").ok(); });
  const uint64_t requests = locks->backend()->Progress();
  LetTimePass(absl::Seconds(3));
  EXPECT_LT(locks->backend()->Progress() - requests, 300U);
  locks->RequestStop();
  EXPECT_FALSE(writer.get().ok());
}

TEST_F(PostgresFailoverTest, AnAcquireBehindAPoolerNoticesThePromotion) {
  const PgBouncer pooler(primary.port(), "app");
  StoreClient client(UrlOf(pooler));
  ASSERT_GT(TokenOf(client.Take("before")), 0U);
  CutOffReplica();
  FailOverAtTheSameAddress();
  AwaitPooler(client);
  EXPECT_TRUE(AwaitsGrace(client.Take("job")));
}

TEST_F(PostgresFailoverTest, ARenewalBehindAPoolerBeginsTheWait) {
  const PgBouncer pooler(primary.port(), "app");
  StoreClient client(UrlOf(pooler));
  ASSERT_GT(TokenOf(client.Take("leader")), 0U);
  CutOffReplica();
  FailOverAtTheSameAddress();
  AwaitPooler(client);
  EXPECT_GT(TokenOf(client.Keep("leader")), 0U);
  Eventually([&] { return Session(primary).Run(kGraceBegin) != "0"; });
}

TEST_F(PostgresFailoverTest, ARestartBehindAPoolerCausesNoWait) {
  const PgBouncer pooler(primary.port(), "app");
  StoreClient client(UrlOf(pooler));
  ASSERT_GT(TokenOf(client.Take("before")), 0U);
  primary.Kill();
  primary.Start();
  AwaitPooler(client);
  EXPECT_GT(TokenOf(client.Take("after")), 0U);
}

TEST_F(PostgresFailoverTest, AHiddenTimelineIsAWarningAndCausesNoWait) {
  ASSERT_EQ(Session(primary).Run(
                "REVOKE ALL ON FUNCTION pg_walfile_name FROM PUBLIC"),
            "");
  StoreClient client(Url());
  ASSERT_GT(TokenOf(client.Take("before")), 0U);
  EXPECT_THAT(client.locks()->SafetyWarnings(),
              ElementsAre(HasSubstr("a failover that has lost leases")));
  primary.Kill();
  primary.Start();
  EXPECT_GT(TokenOf(TakeWhenUp(client, "after")), 0U);
}

TEST_F(PostgresFailoverTest, TheGoldenRecordsWaitEndsThoughTheClockIsBehind) {
  ASSERT_GT(TokenOf(StoreClient(Url()).Take("before")), 0U);
  ASSERT_EQ(Session(primary).Run(
                "DELETE FROM trivet_lease;" +
                TextOfSource("tests/golden/postgres_server_record_v1.sql")),
            "");
  StoreClient client(Url());
  EXPECT_TRUE(AwaitsGrace(client.Take("job")));
  EXPECT_GT(TakeAfterGrace(client, "job", absl::Milliseconds(200)), 0U);
}

// The record then says nothing about the primary of the timeline in between.
TEST_F(PostgresFailoverTest, ASkippedTimelineIsNotTakenForLossless) {
  ASSERT_GT(TokenOf(StoreClient(Url()).Take("before")), 0U);
  CutOffReplica();
  FailOver();
  ASSERT_EQ(Session(standby).Run(
                "UPDATE trivet_lease SET owner = 'sync' WHERE lock = ''"),
            "");
  primary.Follow(&standby);
  standby.Kill();
  ASSERT_EQ(Session(primary).Run("SELECT pg_promote()"), "t");
  StoreClient client(Url());
  EXPECT_TRUE(AwaitsGrace(TakeWhenUp(client, "job")));
}

}  // namespace
}  // namespace postgres_failover_test
}  // namespace trivet
