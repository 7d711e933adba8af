// SPDX-License-Identifier: Apache-2.0
//
// Replicas, copies and servers that are not what they seem.

#include <cstdint>
#include <future>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_and_postgres.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/servers/failover_checks.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/store_at_url.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace mysql_replica_test {
namespace {

using ::testing::HasSubstr;

struct MysqlReplicaTest : ::testing::TestWithParam<MysqlServer::Product>,
                          MysqlAndPostgres {
  MysqlReplicaTest() : MysqlAndPostgres(GetParam()) {}
};
INSTANTIATE_TEST_SUITE_P(On, MysqlReplicaTest, BothProducts(), NameOfProduct);

TEST_P(MysqlReplicaTest, AWritableReplicaServesOnlyAfterItsPromotion) {
  const MysqlServer replica(GetParam(), WithBinaryLog());
  Follow(replica, mysql);
  const std::string url =
      absl::StrCat("mysql://app:secret@127.0.0.1:", mysql.port(),
                   ",127.0.0.1:", replica.port(), "/shop");
  ASSERT_TRUE(StoreClient(url).Take("before").ok());
  AwaitReplica(replica, mysql);
  MysqlSession(replica).Must("SET GLOBAL read_only = 0");
  mysql.Kill();
  StoreClient client(url);
  EXPECT_THAT(client.Take("job").status().ToString(),
              HasSubstr("still replicates"));
  Promote(replica);
  EXPECT_GT(TakeAfterGrace(client, "job", absl::Milliseconds(200)), 0U);
}

TEST_P(MysqlReplicaTest, AWritableReplicaIsRefusedIfTheUrlListsNoOtherServer) {
  const MysqlServer replica(GetParam(), WithBinaryLog());
  Follow(replica, mysql);
  ASSERT_TRUE(StoreClient(mysql.Url()).Take("before").ok());
  AwaitReplica(replica, mysql);
  MysqlSession(replica).Must("SET GLOBAL read_only = 0");
  StoreClient client(replica.Url());
  EXPECT_THAT(client.Take("job").status().ToString(),
              HasSubstr("is not listed in the URL"));
  mysql.Kill();
  MysqlSession(replica).Must("STOP REPLICA; RESET REPLICA ALL");  // Its advice.
  EXPECT_TRUE(AwaitsGrace(TakeWhenUp(client, "job")));
}

TEST_P(MysqlReplicaTest, HealthShowsABranchUnderTheOriginalsId) {
  CrashBefore("XA COMMIT");
  ASSERT_EQ(Root("UPDATE trivet_identity SET id = 'copy'"), "");
  const auto copy = MysqlDatabase::Open(OptionsFor(mysql)).value();
  Databases all({copy.get()}, {absl::InfiniteDuration(), {}});
  const std::string error(all.Recover().message());
  ASSERT_THAT(error, HasSubstr("XA ROLLBACK"));
  MysqlSession(mysql).Must(error.substr(error.find("XA ROLLBACK")));
  EXPECT_EQ(all.Recover(), absl::OkStatus());
}

TEST_P(MysqlReplicaTest, ADroppedTableDoesNotComeBackEmpty) {
  ASSERT_TRUE(MysqlDatabase::Open(OptionsFor(mysql)).ok());
  for (const std::string table : {"trivet_decision", "trivet_branch"}) {
    ASSERT_EQ(Root("DROP TABLE " + table), "");
    EXPECT_THAT(MysqlDatabase::Open(OptionsFor(mysql)).status().ToString(),
                HasSubstr(table + " was dropped"));
    ASSERT_EQ(Root("DROP TABLE trivet_identity"), "");
    EXPECT_EQ(MysqlDatabase::Open(OptionsFor(mysql)).status(),
              absl::OkStatus());
  }
}

TEST_P(MysqlReplicaTest, HealthShowsThatTheServerHasStoppedSyncing) {
  Bank bank(*this);
  ASSERT_EQ(Root("SET GLOBAL sync_binlog = 0"), "");
  EXPECT_THAT(bank.all.Recover().ToString(), HasSubstr("sync_binlog"));
  ASSERT_EQ(Root("SET GLOBAL sync_binlog = 1"), "");
  EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
}

TEST_P(MysqlReplicaTest, RecoveryLeavesABranchThatARestoreReplays) {
  TxnId paid;
  {
    Bank payer(*this);
    ASSERT_EQ(payer.Move(), absl::OkStatus());
    paid = payer.last_id;
  }
  // As a minute later.
  ASSERT_EQ(Session(postgres).Run("DELETE FROM trivet_decision WHERE finished "
                                  "< now() - interval '23 h'"),
            "");
  Bank bank(*this);
  const std::string xid =
      absl::StrCat("'", std::string(32, 'a'), "', '", bank.my_db->id(), "'");
  MysqlSession(mysql).Must(absl::StrCat(
      "DELETE FROM trivet_branch; XA START ", xid,
      "; INSERT INTO trivet_branch VALUES ('", std::string(32, 'a'), "', '",
      paid.ToString(), "', (UNIX_TIMESTAMP() - 3600) * 1000000); XA END ", xid,
      "; XA PREPARE ", xid));
  absl::Status health;
  Eventually([&] {
    health = bank.all.Recover();
    return !absl::IsUnavailable(health);
  });
  EXPECT_THAT(health.ToString(), HasSubstr("its decision was deleted"));
  Eventually([&] { return Root("XA COMMIT " + xid).empty(); });
  EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
}

TEST(MysqlMoveTest, AServiceFollowsAMoveFromMariaDbToMysql) {
  const MysqlAndPostgres old(MysqlServer::Product::kMariaDb);
  const MysqlAndPostgres moved(MysqlServer::Product::kMysql);
  ASSERT_TRUE(MysqlDatabase::Open(OptionsFor(old.mysql)).ok());
  ASSERT_TRUE(MysqlDatabase::Open(OptionsFor(moved.mysql)).ok());
  MysqlSession(moved.mysql)
      .Must("UPDATE trivet_identity SET id = '" +
            old.Root("SELECT id FROM trivet_identity") +
            "'; DELETE FROM trivet_primary; SET GLOBAL read_only = 1");
  MysqlOptions options = OptionsFor(old.mysql);
  options.endpoints.push_back(OptionsFor(moved.mysql).endpoints[0]);
  Bank bank(moved, options);
  ASSERT_EQ(old.Root("SET GLOBAL read_only = 1"), "");
  ASSERT_EQ(moved.Root("SET GLOBAL read_only = 0"), "");
  Eventually([&] { return bank.Move().ok(); });
  moved.ExpectMoved(1);
}

// A primary that waits for a semi-synchronous replica, and has none.
struct MariaDbWithoutReplicaTest : ::testing::Test, MysqlAndPostgres {
  MariaDbWithoutReplicaTest()
      : MysqlAndPostgres(MysqlServer::Product::kMariaDb) {
    options.answer_timeout = absl::Seconds(2);
  }
  void RequireReplica(const char* wait_point) const {
    WaitForReplicas(MysqlSession(mysql), wait_point);
  }
  void ExpectAbortedAfterTheWait(Bank& bank) const {
    MysqlSession(mysql).Must("SET GLOBAL rpl_semi_sync_master_enabled = 0");
    Eventually(
        [&] { return bank.all.Recover().ok() && Root("XA RECOVER").empty(); });
    ExpectMoved(0);
  }

  MysqlOptions options = OptionsFor(mysql);
};

TEST_F(MariaDbWithoutReplicaTest, APrepareThatNoReplicaHasDoesNotCount) {
  Bank bank(*this, options);
  RequireReplica("AFTER_COMMIT");
  EXPECT_THAT(bank.Move(), HasRolledBack());
  ExpectAbortedAfterTheWait(bank);
}

TEST_F(MariaDbWithoutReplicaTest, NoWriteStartsBehindOneThatWaits) {
  StoreClient client(mysql.Url() + "?answer_timeout=2s");
  ASSERT_TRUE(client.Take("before").ok());
  RequireReplica("AFTER_SYNC");
  Eventually([&] {
    return absl::StrContains(client.Take("job").status().message(),
                             "an earlier commit still waits");
  });
  MysqlSession(mysql).Must("SET GLOBAL rpl_semi_sync_master_enabled = 0");
  Eventually([&] { return client.Take("after").ok(); });
}

TEST(MariaDbFailOverTest, AReadReturnsNothingThatOnlyTheOldPrimaryHas) {
  const MysqlServer primary(MysqlServer::Product::kMariaDb, WithBinaryLog());
  const MysqlServer replica(MysqlServer::Product::kMariaDb, WithBinaryLog());
  Follow(replica, primary);
  TcpProxy proxy(primary.port());
  StoreClient client(absl::StrCat("mysql://app:secret@127.0.0.1:", proxy.port(),
                                  ",127.0.0.1:", replica.port(),
                                  "/shop?answer_timeout=30s"));
  ASSERT_TRUE(client.Set("key", 0, "kept").ok());
  AwaitReplica(replica, primary);
  const MysqlSession admin(primary);
  admin.Must(
      "SET sql_log_bin = 0, sql_log_off = 1; "
      "UPDATE trivet_register SET version = version + 1, value = 'lost'; "
      "SET GLOBAL log_output = 'TABLE', GLOBAL general_log = 1");

  // The fail-over comes between the read and its confirmation.
  proxy.Hold(/*to_server=*/false, /*to_client=*/true);
  auto read = std::async(std::launch::async, [&] { return client.Get("key"); });
  Eventually([&] {
    return admin.Run(
               "SELECT COUNT(*) > 0 FROM mysql.general_log WHERE argument LIKE "
               "'%FROM trivet_register%'") == "1";
  });
  admin.Must("SET GLOBAL read_only = 1");
  Promote(replica);
  proxy.Hold(/*to_server=*/false, /*to_client=*/false);
  EXPECT_EQ(read.get().value().value, "kept");
}

TEST(MysqlIdleTest, ARenewalNeedsNoNewLogin) {
  const MysqlServer server(MysqlServer::Product::kMariaDb);
  StoreClient client(server.Url());
  const uint64_t token = TokenOf(client.Take("job"));
  ASSERT_EQ(TokenOf(client.Keep("job")), token);
  MysqlSession(server).Must("ALTER USER app ACCOUNT LOCK");
  LetTimePass(absl::Seconds(21));
  EXPECT_EQ(TokenOf(client.Keep("job")), token);
}

}  // namespace
}  // namespace mysql_replica_test
}  // namespace trivet
