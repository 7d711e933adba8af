// SPDX-License-Identifier: Apache-2.0
//
// The traits of managed PostgreSQL services, imitated on local servers.

#include <libpq-fe.h>

#include <filesystem>
#include <fstream>
#include <ios>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/log_on.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/lease_calls.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"
#include "tests/support/recorded_log.h"
#include "tests/support/resource_calls.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/host/log_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace postgres_managed_test {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

constexpr absl::Duration kTtl = absl::Minutes(5);
constexpr char kWayOut[] = "SET default_transaction_read_only = off";
constexpr char kDeposit[] = "UPDATE account SET money = money + 1 RETURNING 1";

// As Amazon fences a former primary. Open sessions stay open.
void Freeze(const PostgresServer& server) {
  Session admin(server);
  ASSERT_EQ(admin.Run("ALTER SYSTEM SET default_transaction_read_only = on"),
            "");
  ASSERT_EQ(admin.Run("SELECT pg_reload_conf()"), "t");
  Eventually([&] {
    return Session(server).Run("SHOW default_transaction_read_only") == "on";
  });
}

void Promote(const PostgresServer& server) {
  ASSERT_EQ(Session(server).Run("SELECT pg_promote()"), "t");
}

void Refuse(const PostgresServer& server, const char* function,
            const char* arguments, const char* result, const char* sqlstate) {
  constexpr char kReplace[] = R"sql(
ALTER FUNCTION $0 RENAME TO hidden_$0;
CREATE FUNCTION pg_catalog.$0($1) RETURNS $2 LANGUAGE plpgsql AS
  $$$$BEGIN RAISE SQLSTATE '$3' USING MESSAGE = '$0 is refused'; END$$$$)sql";
  ASSERT_EQ(Session(server).Run(absl::Substitute(kReplace, function, arguments,
                                                 result, sqlstate)),
            "");
}

// Aurora refuses functions about the WAL. The first error depends on whether it
// has logical replication.
void ImitateAurora(const PostgresServer& server, bool is_logical) {
  Refuse(server, "pg_walfile_name", "pg_lsn", "text", "0A000");
  Refuse(server, "pg_last_wal_replay_lsn", "", "pg_lsn", "0A000");
  if (is_logical) return;
  Refuse(server, "pg_current_wal_lsn", "", "pg_lsn", "55000");
  Refuse(server, "pg_current_wal_insert_lsn", "", "pg_lsn", "55000");
}

absl::Status Append(LogStore* log, Epoch epoch) {
  return AppendAndWait(log, epoch, {"record"}).status();
}

struct ManagedPostgresTest : TwoServers {
  ManagedPostgresTest() {
    EXPECT_EQ(Session(east).Run("GRANT CREATE ON SCHEMA public TO app"), "");
    PointName(east, east);
    PointName(west, west);
  }

  // A link stands for a name in the DNS: it affects only new connections.
  void PointName(const PostgresServer& of, const PostgresServer& to) const {
    const std::string link = names.Sub(absl::StrCat(".s.PGSQL.", of.port()));
    std::filesystem::remove(link);
    std::filesystem::create_symlink(
        absl::StrCat(to.folder(), "/.s.PGSQL.", to.port()), link);
  }
  PostgresOptions EastByName() const {
    return {UrlOf(east.port()) + " host=" + names.path()};
  }
  Service NewByName() const {
    return {east.port(), west.port(),
            kPatience,   {absl::InfiniteDuration(), {}},
            "public",    "app host=" + names.path()};
  }

  std::unique_ptr<PostgresResource> NewResource() const {
    auto resource = PostgresResource::Open(EastByName(), RunAsSql).value();
    EXPECT_EQ(resource->Fence("east", 1), absl::OkStatus());
    return resource;
  }

  // `green` takes over all of east's data, but not yet its name.
  void SwitchOver(const PostgresServer& green) const {
    Freeze(east);
    const std::string end = Session(east).Run("SELECT pg_current_wal_lsn()");
    Eventually([&] {
      return Session(east).Run("SELECT replay_lsn >= '" + end +
                               "' FROM pg_stat_replication") == "t";
    });
    Promote(green);
  }

  const TempDir names;
};

// --- A server that its configuration makes read-only -------------------------

TEST_F(ManagedPostgresTest, AFrozenPrimaryGrantsNoLockAndItsNameIsFollowed) {
  PostgresServer green({"max_prepared_transactions=4"});
  green.Follow(&east);
  const LeaseKey key = {"job", "1", "host"};
  const auto holder = Open(EastByName());
  ASSERT_GT(TokenOf(Acquire(holder.get(), key, kTtl)), 0U);
  SwitchOver(green);

  EXPECT_THAT(Renew(holder.get(), key, kTtl).status().ToString(),
              HasSubstr("default_transaction_read_only"));
  EXPECT_THAT(Acquire(Open(EastByName()).get(), {"other", "2", "host"}, kTtl)
                  .status()
                  .ToString(),
              HasSubstr(kWayOut));
  PointName(east, green);
  EXPECT_GT(TokenOf(RenewWhenUp(holder.get(), key, kTtl)), 0U);
}

TEST_F(ManagedPostgresTest, ARoleCanBeExemptedAsTheErrorSays) {
  ASSERT_EQ(Session(east).Run(absl::StrCat("ALTER ROLE app ", kWayOut)), "");
  Freeze(east);
  EXPECT_GT(TokenOf(Acquire(Open(EastByName()).get(), {"job", "1", ""}, kTtl)),
            0U);
  EXPECT_EQ(CreatePostgresLog(EastByName(), "log").status(), absl::OkStatus());
  EXPECT_EQ(New().Move(), absl::OkStatus());
}

TEST_F(ManagedPostgresTest, AFrozenServerTakesNoRecordButShowsItsLog) {
  const auto writing = CreatePostgresLog(EastByName(), "log").value();
  const auto waiting = OpenPostgresLog(EastByName(), "log").value();
  const Epoch epoch = writing->Claim(1, IgnoreRecord).value();
  ASSERT_EQ(Append(writing.get(), epoch), absl::OkStatus());
  Freeze(east);

  EXPECT_THAT(waiting->Claim(2, IgnoreRecord).status().ToString(),
              HasSubstr("read-only"));
  EXPECT_THAT(Append(writing.get(), epoch).ToString(), HasSubstr("read-only"));
  EXPECT_THAT(OpenPostgresLog(EastByName(), "log").status().ToString(),
              HasSubstr(kWayOut));
  int records = 0;
  const auto count = [&](auto&&...) {
    ++records;
    return absl::OkStatus();
  };
  EXPECT_EQ(ReadPostgresLog(EastByName(), "log", count), absl::OkStatus());
  EXPECT_EQ(records, 1);
}

TEST_F(ManagedPostgresTest, AResourceLeavesAFrozenPrimary) {
  PostgresServer green({"max_prepared_transactions=4"});
  green.Follow(&east);
  PostgresResourceOptions options;
  options.connections = 1;
  const auto resource =
      PostgresResource::Open(EastByName(), RunAsSql, options).value();
  ASSERT_EQ(resource->Fence("east", 1), absl::OkStatus());
  ASSERT_EQ(Shown(VoteOf(*resource, 1, kDeposit)), "yes: 1");
  SwitchOver(green);

  EXPECT_THAT(Shown(VoteOf(*resource, 2, kDeposit)), HasSubstr("read-only"));
  Eventually([&] {
    return absl::StrContains(Shown(VoteOf(*resource, 2, kDeposit)), kWayOut);
  });
  PointName(east, green);
  EXPECT_EQ(Shown(VoteOf(*resource, 3, "SELECT 1")), "yes: 1");
  EXPECT_EQ(PreparedIn(green), 2);
  EXPECT_EQ(PreparedIn(east), 1);
}

TEST_F(ManagedPostgresTest, RecoveryDrainsFrozenServersAndNothingBegins) {
  Service service = New();
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  CrashBefore(kDecision, [&] {
    Service crashing = New();
    DatabaseTransaction txn(&crashing.all);
    crashing.east_db->Begin(crashing.east.get(), &txn).IgnoreError();
    crashing.west_db->Begin(crashing.west.get(), &txn).IgnoreError();
    crashing.west.Run("INSERT INTO account VALUES (7)");
    txn.CommitOrError().IgnoreError();
  });
  ASSERT_EQ(PreparedIn(west), 2);
  Freeze(east);
  Freeze(west);
  EXPECT_THAT(service.all.Recover().ToString(), HasSubstr(kWayOut));
  ExpectMoved(1);
  EXPECT_THAT(service.Move().ToString(), HasSubstr(kWayOut));
}

// Its branch writes nothing, so the server does not stop it.
TEST_F(ManagedPostgresTest, AFrozenCommitPointStoresNoCommit) {
  Service service = New();
  ASSERT_EQ(service.Move(), absl::OkStatus());
  Freeze(east);
  DatabaseTransaction txn(&service.all);
  ASSERT_EQ(service.east_db->Begin(service.east.get(), &txn), absl::OkStatus());
  ASSERT_EQ(service.west_db->Begin(service.west.get(), &txn), absl::OkStatus());
  ASSERT_EQ(service.west.Run(kDeposit), "1");
  EXPECT_THAT(txn.CommitOrError().ToString(), HasSubstr(kWayOut));
  ExpectMoved(1);
}

// --- Refused functions -------------------------------------------------------

struct AuroraTest : ManagedPostgresTest, ::testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(Logical, AuroraTest, ::testing::Bool());

TEST_P(AuroraTest, EveryPartWorksAndWarnsOnceAndTheServerLogsNoError) {
  ImitateAurora(east, GetParam());
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  RecordedLog log;
  Service service(east.port(), west.port(), kPatience,
                  {absl::InfiniteDuration(), {}, &log});
  for (int run = 0; run < 3; ++run)
    EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  ExpectMoved(1);
  EXPECT_THAT(log.Names(), SizeIs(2));
  EXPECT_THAT(log.Names(), Each("databases.safety_warning"));
  EXPECT_THAT(log.Text(), HasSubstr("a former primary that accepts writes"));
  EXPECT_THAT(log.Text(), HasSubstr("has lost can go unnoticed"));

  const auto locks = Open(EastByName());
  EXPECT_GT(TokenOf(Acquire(locks.get(), {"job", "1", ""}, kTtl)), 0U);
  EXPECT_THAT(locks->SafetyWarnings(), ElementsAre(HasSubstr("is refused")));
  EXPECT_THAT(NewResource()->SafetyWarnings(),
              ElementsAre(HasSubstr("its timeline")));
  EXPECT_THAT(east.said(), Not(HasSubstr("ERROR")));
}

TEST_F(ManagedPostgresTest, WithoutATimelineAFormerPrimaryAbortsNoLaterCommit) {
  Refuse(east, "pg_walfile_name", "pg_lsn", "text", "0A000");
  PostgresServer green({"max_prepared_transactions=4"});
  green.Follow(&east);
  Service service = NewByName();
  ASSERT_EQ(service.Move(), absl::OkStatus());
  SwitchOver(green);
  EXPECT_THAT(service.all.Recover().ToString(), HasSubstr("is read-only"));

  PointName(east, green);
  PQreset(service.east.get());
  Once("COMMIT PREPARED", kBefore, [&](PGconn*) { west.Kill(); });
  ASSERT_EQ(service.Move(), absl::OkStatus());
  west.Start();
  // This process still reaches the former primary.
  EXPECT_NE(New().all.Recover(), absl::OkStatus());
  EXPECT_EQ(PreparedIn(west), 1);
  EXPECT_EQ(NewByName().all.Recover(), absl::OkStatus());
  EXPECT_EQ(MoneyIn(green), -2);
  EXPECT_EQ(MoneyIn(west), 2);
}

TEST_F(ManagedPostgresTest, ARefusedFunctionLeavesTheOtherChecks) {
  ASSERT_EQ(Session(west).Run("GRANT CREATE ON SCHEMA public TO app"), "");
  for (const PostgresServer* const server : {&east, &west}) {
    ASSERT_EQ(Session(*server).Run(
                  "REVOKE ALL ON FUNCTION pg_control_system, pg_walfile_name, "
                  "pg_control_checkpoint FROM PUBLIC; "
                  "REVOKE ALL ON pg_settings FROM PUBLIC"),
              "");
  }
  const PostgresOptions both = {absl::StrCat(
      "host=127.0.0.1,127.0.0.1 user=app dbname=postgres port=", east.port(),
      ",", west.port())};
  const LeaseKey key = {"job", "1", ""};
  EXPECT_THAT(Acquire(Open(both).get(), key, kTtl).status().ToString(),
              HasSubstr("accept writes"));
  Freeze(east);
  EXPECT_GT(TokenOf(Acquire(Open(both).get(), key, kTtl)), 0U);
  EXPECT_EQ(
      Session(west).Run("SELECT count(*) FROM trivet_lease WHERE lock <> ''"),
      "1");
}

TEST_F(ManagedPostgresTest, AResourceWorksWithoutPlpgsqlAndWarns) {
  ASSERT_EQ(Session(east).Run("REVOKE ALL ON LANGUAGE plpgsql FROM PUBLIC"),
            "");
  const auto resource = NewResource();
  EXPECT_EQ(Shown(VoteOf(*resource, 1, kDeposit)), "yes: 1");
  EXPECT_THAT(resource->SafetyWarnings(), ElementsAre(HasSubstr("plpgsql")));
}

// --- False losses, and restores ----------------------------------------------

// Neon starts a server without a replay, and with that checkpoint.
TEST_F(ManagedPostgresTest, ACheckpointAtZeroProvesNoLoss) {
  ASSERT_EQ(Session(west).Run(R"sql(
ALTER FUNCTION pg_control_checkpoint RENAME TO hidden;
CREATE FUNCTION pg_catalog.pg_control_checkpoint(
  OUT checkpoint_lsn pg_lsn, OUT timeline_id int)
LANGUAGE sql AS $$SELECT '0/0'::pg_lsn, 1$$)sql"),
            "");
  Service service = New();
  ASSERT_EQ(service.Move(), absl::OkStatus());
  ASSERT_EQ(service.all.Recover(), absl::OkStatus());
  west.Stop();
  west.Start();
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  EXPECT_THAT(service.all.Lost(), IsEmpty());
}

TEST_F(ManagedPostgresTest, TheManualsSwitchToALogicalCloneRaisesNoAlarm) {
  PostgresServer green({"max_prepared_transactions=4"});
  ASSERT_EQ(Session(west).Run("ALTER SYSTEM SET wal_level = logical"), "");
  ASSERT_EQ(Session(west).Run("ALTER TABLE account REPLICA IDENTITY FULL; "
                              "CREATE PUBLICATION everything FOR ALL TABLES"),
            "");
  green.Follow(&west);
  Promote(green);
  ASSERT_EQ(
      Session(green).Run("CREATE SUBSCRIPTION everything CONNECTION '" +
                         ConnectionTo(west.port()) +
                         "' PUBLICATION everything WITH (copy_data = false)"),
      "");
  Session blue(west);
  for (int i = 0; i < 100; ++i) blue.Run("SELECT pg_current_xact_id()");
  // The decision of a crashed service stays for 40 days.
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  ASSERT_EQ(New().all.Recover(), absl::OkStatus());
  Eventually([&] { return MoneyIn(green) == 1; });
  const auto commit = [&](const std::string& column) {
    return Session(east).Run("SELECT " + column +
                             " FROM trivet_decision WHERE parts IS NOT NULL");
  };
  Service service(east.port(), green.port());
  ASSERT_THAT(
      service.west_db->FindLostReceipts({commit("split_part(parts, '=', 2)")})
          .value(),
      SizeIs(1));

  constexpr char kStep[] =
      "UPDATE trivet_decision SET parts = '1' WHERE parts IS NOT NULL";
  ASSERT_THAT(TextOfSource("src/manual/stores/postgres.md"), HasSubstr(kStep));
  ASSERT_EQ(Session(east).Run(kStep), "");
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  EXPECT_THAT(service.all.Lost(), IsEmpty());
  EXPECT_EQ(service.all.OutcomeOf(TxnId::Parse(commit("txn")).value()).value(),
            Decision::kCommit);
}

TEST_F(ManagedPostgresTest, TimesWithinThePauseAreAConsistentRestorePoint) {
  PostgresServer east_copy({"max_prepared_transactions=4"});
  PostgresServer west_copy({"max_prepared_transactions=4"});
  east_copy.Follow(&east);
  west_copy.Follow(&west);
  east_copy.Kill();
  west_copy.Kill();
  const auto note_time = [](const PostgresServer& server,
                            const PostgresServer& copy) {
    std::ofstream(copy.folder() + "/data/postgresql.auto.conf", std::ios::app)
        << "recovery_target_action = promote\nrecovery_target_time = '"
        << Session(server).Run("SELECT clock_timestamp()") << "'\n";
  };
  Once("COMMIT PREPARED", kBefore, [&](PGconn*) {
    Session lock(east);
    ASSERT_EQ(lock.Run(SqlAfter("src/manual/transactions/across-databases.md",
                                "First, take this lock")),
              "");
    note_time(east, east_copy);
    note_time(west, west_copy);
  });
  for (int i = 0; i < 2; ++i) ASSERT_EQ(New().Move(), absl::OkStatus());

  for (PostgresServer* const copy : {&east_copy, &west_copy}) {
    copy->Start();
    Eventually([&] {
      return Session(*copy).Run("SELECT pg_is_in_recovery()") == "f";
    });
  }
  EXPECT_EQ(Service(east_copy.port(), west_copy.port()).all.Recover(),
            absl::OkStatus());
  EXPECT_EQ(MoneyIn(east_copy), -1);
  EXPECT_EQ(MoneyIn(west_copy), 1);
}

}  // namespace
}  // namespace postgres_managed_test
}  // namespace trivet
