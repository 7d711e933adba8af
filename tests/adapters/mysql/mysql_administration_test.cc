// SPDX-License-Identifier: Apache-2.0
//
// An administrator's routine: moves, fail-overs, maintenance and backups.

#include <mysql.h>

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <future>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/outcome.h"
#include "tests/adapters/mysql/mysql_and_postgres.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/servers/failover_checks.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/lease_calls.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_fence.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace mysql_administration_test {
namespace {

using ::testing::HasSubstr;
using Code = absl::StatusCode;

struct MysqlAdministrationTest : ::testing::TestWithParam<MysqlServer::Product>,
                                 MysqlAndPostgres {
  MysqlAdministrationTest() : MysqlAndPostgres(GetParam()) {}

  std::string UrlWith(const MysqlServer& other) const {
    return absl::StrCat("mysql://app:secret@127.0.0.1:", mysql.port(),
                        ",127.0.0.1:", other.port(), "/shop");
  }
  void FailOverTo(const MysqlServer& replica) const {
    MysqlSession(mysql).Must("SET GLOBAL read_only = 1");
    AwaitReplica(replica, mysql);
    Promote(replica);
  }
  void Reboot() {
    mysql.Stop();
    mysql.Start();
  }
};
INSTANTIATE_TEST_SUITE_P(On, MysqlAdministrationTest, BothProducts(),
                         NameOfProduct);

// A link to the socket stands for a name in the DNS.
TEST_P(MysqlAdministrationTest, ACopyThatTakesOverTheAddressIsAnotherServer) {
  const TempDir folder;
  const auto point_to = [&](const MysqlServer& server) {
    std::filesystem::remove(folder.Sub("link"));
    std::filesystem::create_symlink(server.socket(), folder.Sub("link"));
  };
  const MysqlAndPostgres moved(GetParam());
  MysqlOptions options = OptionsFor(mysql);
  options.endpoints = {folder.Sub("link")};
  ASSERT_TRUE(MysqlDatabase::Open(OptionsFor(mysql)).ok());
  ASSERT_TRUE(MysqlDatabase::Open(OptionsFor(moved.mysql)).ok());
  MysqlSession(moved.mysql)
      .Must("UPDATE trivet_identity SET id = '" +
            Root("SELECT id FROM trivet_identity") + "'");
  point_to(mysql);
  Bank on_the_copy(moved, options);
  Bank recovery(moved, options);
  // With its own address, it learns nothing from the others in this process.
  options.endpoints = {folder.Sub("./link")};
  const auto idle = MysqlDatabase::Open(options).value();
  for (const MysqlRole role : {MysqlRole::kBranch, MysqlRole::kCommitPoint})
    EXPECT_THAT(on_the_copy.Move(role).ToString(), HasSubstr("another server"));
  moved.ExpectMoved(0);

  point_to(moved.mysql);
  // Its id still has the old server's generation.
  EXPECT_THAT(on_the_copy.Move(MysqlRole::kCommitPoint), HasRolledBack());
  EXPECT_EQ(on_the_copy.last_cause, internal::RetryCause::kUnavailable);
  EXPECT_EQ(on_the_copy.MoveAndFinish(MysqlRole::kCommitPoint),
            absl::OkStatus());
  moved.ExpectMoved(1);
  // The old server knows nothing of this commit, and would answer "abort".
  SetMysqlHook([&](MYSQL*, const std::string* sql, int phase) {
    if (phase == 2 && absl::StrContains(*sql, "ONE PHASE"))
      recovery.all.Recover().IgnoreError();
  });
  EXPECT_EQ(on_the_copy.Move(MysqlRole::kCommitPoint), absl::OkStatus());
  moved.ExpectMoved(2);
  // An id of release 0.7 has no generation that would show the old server.
  EXPECT_TRUE(idle->Settle(TxnId::Parse("process/0.1").value()).ok());
  EXPECT_EQ(Root("SELECT COUNT(*) FROM trivet_decision WHERE txn LIKE 'proc%'"),
            "0");
}

TEST_P(MysqlAdministrationTest, TheOldPrimaryDoesNotComeBack) {
  MysqlServer replica(GetParam(), WithBinaryLog());
  Follow(replica, mysql);
  StoreClient holder(UrlWith(replica));
  const uint64_t token = TokenOf(holder.Take("job"));
  FailOverTo(replica);
  // The first grant has begun a sweep of old lock names. If that sweep has
  // dialled while no server was writable, the client still pauses its dialling.
  ASSERT_EQ(TokenOf(holder.KeepWhenUp("job", absl::Minutes(5))), token);
  Reboot();
  EXPECT_FALSE(StoreClient(UrlWith(replica)).Take("job").ok());
  EXPECT_EQ(TokenOf(holder.Keep("job")), token);

  replica.Kill();
  Eventually([&] {
    const absl::Status status = holder.Take("job").status();
    EXPECT_FALSE(status.ok());
    return status.ok() || absl::StrContains(status.message(), "left behind");
  });
  EXPECT_EQ(Root("DELETE FROM trivet_primary"), "");
  Eventually([&] { return holder.Take("job").ok(); });
}

TEST_P(MysqlAdministrationTest, AFormerPrimaryAbortsNothingOfItsSuccessor) {
  CrashBefore("ONE PHASE", MysqlRole::kCommitPoint);
  AwaitSessionsEnded();
  ASSERT_EQ(Root("UPDATE trivet_primary SET generation = generation - 9"), "");
  EXPECT_THAT(Bank(*this).all.Recover().ToString(),
              HasSubstr("former primary"));
  ASSERT_EQ(Root("UPDATE trivet_primary SET generation = generation + 9"), "");
  EXPECT_EQ(Bank(*this).all.Recover(), absl::OkStatus());
  ExpectMoved(0);
}

TEST_P(MysqlAdministrationTest, RegistersStopWhenTheServerStopsSyncing) {
  StoreClient client(mysql.Url());
  const uint64_t version = client.Set("key", 0, "a").value();
  ASSERT_EQ(Root("SET GLOBAL innodb_flush_log_at_trx_commit = 0"), "");
  for (int i = 0; i < 3; ++i)
    EXPECT_FALSE(client.Set("key", version, "b").ok());
  Eventually([&] {
    return absl::StrContains(client.Set("key", version, "b").status().message(),
                             "innodb_flush_log_at_trx_commit");
  });
}

TEST_P(MysqlAdministrationTest, TwoWritableServersStopTheClients) {
  const MysqlServer replica(GetParam(), WithBinaryLog());
  Follow(replica, mysql);
  ASSERT_TRUE(StoreClient(UrlWith(replica)).Take("before").ok());
  FailOverTo(replica);
  Reboot();  // No client has seen the new primary.
  StoreClient client(UrlWith(replica));
  EXPECT_TRUE(Says(client.Take("job").status(), Code::kUnavailable,
                   {"both", "accept writes"}));
  EXPECT_EQ(Root("SET GLOBAL read_only = 1"), "");
  EXPECT_GT(TakeAfterGrace(client, "job", absl::Milliseconds(200)), 0U);
  const std::string twice =
      absl::StrCat("mysql://app:secret@127.0.0.1:", replica.port(),
                   ",localhost:", replica.port(), "/shop");
  EXPECT_EQ(StoreClient(twice).Take("job", absl::Milliseconds(200)).status(),
            absl::OkStatus());
}

TEST_P(MysqlAdministrationTest, AServerWhoseEngineIsReadOnlyIsPassedOver) {
  const MysqlServer frozen(GetParam(), {"--innodb-force-recovery=1"});
  const std::string url =
      absl::StrCat("mysql://app:secret@127.0.0.1:", frozen.port(),
                   ",127.0.0.1:", mysql.port(), "/shop");
  EXPECT_GT(TokenOf(StoreClient(url).Take("job")), 0U);
  EXPECT_EQ(Root("SELECT name FROM trivet_lease WHERE name <> ''"), "job");
}

TEST_P(MysqlAdministrationTest, NoDefaultLeavesATransactionOpen) {
  EXPECT_EQ(
      Root(absl::StrCat(
          "SET GLOBAL completion_type = 'CHAIN', GLOBAL max_join_size = 1, "
          "GLOBAL init_connect = 'SET timestamp = 1; START TRANSACTION'")),
      "");
  const auto database = MysqlDatabase::Open(OptionsFor(mysql)).value();
  const TxnId id = TxnId::Parse("process/0.1").value();
  EXPECT_EQ(database->Forget({id}), absl::OkStatus());
  EXPECT_EQ(database->Settle(id).status(), absl::OkStatus());
  EXPECT_EQ(Root("SET sql_big_selects = 1; SELECT finished > 1e15 FROM "
                 "trivet_decision"),
            "1");
}

TEST_P(MysqlAdministrationTest, TheCallersSettingsAreBoundedAndRestored) {
  Bank bank(*this);
  const std::string waits =
      "SELECT CONCAT_WS(' ', @@lock_wait_timeout <= 6, @@wait_timeout)";
  bank.my.Must("SET lock_wait_timeout = 77, wait_timeout = 999");
  for (const MysqlRole role : {MysqlRole::kBranch, MysqlRole::kCommitPoint}) {
    const auto look = [&] { EXPECT_EQ(bank.my.Run(waits), "1 60"); };
    EXPECT_EQ(bank.MoveAndFinish(role, look), absl::OkStatus());
    EXPECT_EQ(bank.my.Run(waits), "0 999");
  }
  bank.my.Must(
      "SET sql_select_limit = 0, character_set_results = utf16, autocommit = "
      "0");
  for (const MysqlRole role : {MysqlRole::kBranch, MysqlRole::kCommitPoint})
    EXPECT_EQ(bank.MoveAndFinish(role), absl::OkStatus());
  bank.my.Must("SET character_set_results = utf8mb4");
  EXPECT_EQ(bank.my.Run("SELECT @@autocommit LIMIT 1"), "0");
  ExpectMoved(4);
  // The caller's own connection has confirmed the commit.
  EXPECT_EQ(Root("SELECT settled FROM trivet_decision WHERE parts IS NOT NULL"),
            mysql.is_mariadb() ? "1,1" : "0,0");
}

TEST(MariaDbTest, AKilledWaitForTheReplicaIsNoPlainCommit) {
  for (const MysqlRole role : {MysqlRole::kBranch, MysqlRole::kCommitPoint}) {
    const MysqlAndPostgres servers(MysqlServer::Product::kMariaDb);
    MysqlOptions options = OptionsFor(servers.mysql);
    options.answer_timeout = absl::Seconds(2);
    Bank bank(servers, options);
    const MysqlSession admin(servers.mysql);
    WaitForReplicas(admin, "AFTER_SYNC");
    std::atomic<bool> has_ended{false};
    auto killer = std::async(std::launch::async, [&] {
      Eventually([&] {
        const std::string id = admin.Run(
            "SELECT id FROM information_schema.processlist WHERE state LIKE "
            "'%semi-sync ACK%' LIMIT 1");
        if (!id.empty()) admin.Run("KILL QUERY " + id);
        return has_ended.load();
      });
    });
    const absl::Status status = bank.Move(role);
    has_ended = true;
    killer.get();
    admin.Must("SET GLOBAL rpl_semi_sync_master_enabled = 0");
    EXPECT_NE(bank.last_reason, "");
    EXPECT_EQ(status.code(),
              role == MysqlRole::kBranch ? Code::kOk : Code::kUnknown)
        << status;
    Eventually([&] {
      return bank.all.Recover().ok() && servers.Root("XA RECOVER").empty();
    });
    servers.ExpectMoved(1);
  }
}

TEST_P(MysqlAdministrationTest, RecoveryCommitsWhileTheBranchTableIsLocked) {
  CrashBefore("XA COMMIT");
  // The branch has locked no other table of trivet's.
  MysqlSession(mysql).Must(
      "SET lock_wait_timeout = 5; ALTER TABLE trivet_identity FORCE");
  auto optimize = std::async(std::launch::async, [&] {
    MysqlSession(mysql).Must(
        "SET lock_wait_timeout = 100, innodb_lock_wait_timeout = 100; ALTER "
        "TABLE trivet_branch FORCE");
  });
  Eventually([&] {
    return !Root(
                "SELECT id FROM information_schema.processlist WHERE info LIKE "
                "'ALTER%' AND time > 0")
                .empty();
  });
  Bank bank(*this);
  Eventually([&] { return bank.all.Recover().ok(); });
  optimize.get();
  ExpectMoved(1);
}

TEST_P(MysqlAdministrationTest, OneProcessExpiresOldRows) {
  Bank bank(*this);
  const MysqlSession other(mysql);
  other.Must(
      "INSERT INTO trivet_branch VALUES ('old', 'old', 1), ('new', 'new', "
      "UNIX_TIMESTAMP() * 1e6); DO "
      "GET_LOCK('trivet." +
      bank.my_db->id() + "', 0)");
  EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
  EXPECT_EQ(Root("SELECT MAX(xid) FROM trivet_branch"), "old");
  other.Must("DO RELEASE_ALL_LOCKS()");
  EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
  EXPECT_EQ(Root("SELECT xid FROM trivet_branch WHERE xid > ''"), "new");
}

TEST_P(MysqlAdministrationTest, HealthShowsAChangedIdentity) {
  Bank bank(*this);
  EXPECT_EQ(Root("UPDATE trivet_identity SET id = 'restored'"), "");
  EXPECT_TRUE(Says(bank.all.Recover(), Code::kFailedPrecondition,
                   {"restart the service"}));
  EXPECT_THAT(bank.Move().ToString(), HasSubstr("restart the service"));
  ExpectMoved(0);
}

TEST(MariaDbTest, OpenRefusesGalera) {
  const MysqlAndPostgres servers(MysqlServer::Product::kMariaDb);
  BeforeMysql("wsrep_on", [](MYSQL*, std::string* sql) {
    *sql = "SELECT 'wsrep_on', 'ON'";
  });
  EXPECT_TRUE(Says(MysqlDatabase::Open(OptionsFor(servers.mysql)).status(),
                   Code::kUnimplemented, {"Galera"}));
}

TEST_P(MysqlAdministrationTest, TheManualsBackupHasThePreparedBranches) {
  MysqlServer replica(GetParam(), WithBinaryLog());
  Follow(replica, mysql);
  CrashBefore("XA COMMIT");
  AwaitReplica(replica, mysql);
  MysqlSession(replica).Must("STOP REPLICA");
  replica.Stop();
  MysqlServer restored(GetParam(), WithBinaryLog());
  restored.Stop();
  restored.CopyDataFrom(replica);

  EXPECT_EQ(Bank(*this).all.Recover(), absl::OkStatus());
  restored.Start();
  MysqlSession(restored).Must("START REPLICA");
  AwaitReplica(restored, mysql);
  EXPECT_EQ(MysqlSession(restored).Run("SELECT money FROM account"), "1");
}

TEST_P(MysqlAdministrationTest, TheManualsTablesSuffice) {
  MysqlSession(mysql).Must(TextOfSource("src/manual/stores/mysql_tables.sql") +
                           " REVOKE CREATE ON shop.* FROM app");
  StoreClient client(mysql.Url());
  EXPECT_GT(TokenOf(client.Take("job")), 0U);
  EXPECT_GT(client.Set("key", 0, "value").value(), 0U);
  EXPECT_EQ(Bank(*this).MoveAndFinish(), absl::OkStatus());
  EXPECT_EQ(Root("SELECT server_id = @@server_id FROM trivet_primary"), "1");
}

TEST_P(MysqlAdministrationTest, OldFreeRowsGoAndNoListReadsThem) {
  StoreClient client(mysql.Url());
  for (const char* const name : {"held", "new"})
    ASSERT_GT(TokenOf(client.Take(name)), 0U);
  ASSERT_TRUE(client.Free("new").ok());
  std::string sql =
      "UPDATE trivet_lease SET token = 1 WHERE name = 'held'; INSERT INTO "
      "trivet_lease VALUES ('order', 1, '', '', 0)";
  for (int i = 0; i < 2000; ++i)
    absl::StrAppend(&sql, ", ('order", i, "', 1, '', '', 0)");
  MysqlSession(mysql).Must(sql);
  std::string list;
  BeforeMysql("BETWEEN",
              [&](MYSQL*, const std::string* text) { list = *text; });
  Awaiter<absl::StatusOr<std::vector<HeldLease>>> held;
  client.locks()->ListHeld("he", MonotonicTime::InfiniteFuture(), held.Done());
  EXPECT_EQ(held.Wait().value().size(), 1U);
  const MysqlSession counted(mysql);
  counted.Must(list);
  EXPECT_EQ(
      counted.Run(
          "SHOW SESSION STATUS WHERE variable_name IN ('Handler_read_next', "
          "'Handler_read_rnd_next') AND value > 1000"),
      "");

  Eventually([&] {
    for (int i = 0; i < 100; ++i) EXPECT_GT(TokenOf(client.Take("new")), 0U);
    return Root("SELECT COUNT(*) FROM trivet_lease") == "3";
  });
  EXPECT_EQ(
      Root("SELECT name FROM trivet_lease WHERE name <> '' ORDER BY name"),
      "held,new");
  EXPECT_EQ(Root("SELECT token > 1 FROM trivet_lease WHERE name = ''"), "1");
}

// The golden times are in 2100, as if the server's clock had been set back.
TEST_P(MysqlAdministrationTest, OpensTheGoldenPrimaryAndFloor) {
  MysqlSession(mysql).Must(TextOfSource("tests/golden/mysql_tables_v1.sql"));
  MysqlSession(mysql).Must(TextOfSource("tests/golden/mysql_tables_v2.sql"));
  EXPECT_EQ(TokenOf(StoreClient(mysql.Url()).Take("deleted")),
            4102444800000001U);
  EXPECT_EQ(Root("SELECT generation FROM trivet_primary"), "4102444800000001");

  const MysqlSession writer(mysql, "app");
  writer.Must("SET autocommit = 0, sql_select_limit = 0");
  EXPECT_EQ(AdmitInMysql(writer.get(), "report", {3, 43}), absl::OkStatus());
}

}  // namespace
}  // namespace mysql_administration_test
}  // namespace trivet
