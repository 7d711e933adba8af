// SPDX-License-Identifier: Apache-2.0
//
// Batches, retention and receipts of MysqlDatabase.

#include <mysql.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <future>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_and_postgres.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/mysql_server.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace mysql_recovery_test {
namespace {

using ::testing::ElementsAre;
using ::testing::Key;
using Retention = Database::RowRetention;

struct MysqlRecoveryTest : ::testing::TestWithParam<MysqlServer::Product>,
                           MysqlAndPostgres {
  MysqlRecoveryTest() : MysqlAndPostgres(GetParam()) {}

  static std::string Word(uint64_t n) {
    return absl::StrCat(std::string(24, 'a'), absl::Hex(n, absl::kZeroPad8));
  }
  std::string Receipt(uint64_t n, int hours_ago = 0) const {
    return absl::StrCat(
        Word(n), ".",
        Root(absl::StrCat("SELECT UNIX_TIMESTAMP() - 3600 * ", hours_ago)),
        "000000");
  }
  static std::string PrepareSql(const Database& database, const TxnId& id) {
    const std::string word = Word(id.number.sequence);
    const std::string xid = absl::StrCat("'", word, "', '", database.id(), "'");
    return absl::StrCat(
        "XA START ", xid, "; INSERT INTO trivet_branch VALUES ('", word, "', '",
        id.ToString(), "', UNIX_TIMESTAMP() * 1000000); XA END ", xid,
        "; XA PREPARE ", xid);
  }
  void Restart() {
    mysql.Stop();
    mysql.Start();
  }
};
INSTANTIATE_TEST_SUITE_P(On, MysqlRecoveryTest, BothProducts(), NameOfProduct);

// At 100 ms, 50 round trips fit between the end of patience and 10 s.
TEST_P(MysqlRecoveryTest, AHundredOrphansTakeFewRoundTrips) {
  ASSERT_EQ(Root("CREATE DATABASE other; GRANT ALL ON other.* TO app"), "");
  MysqlOptions options = OptionsFor(mysql);
  const auto branch = MysqlDatabase::Open(options).value();
  options.database = "other";
  const auto point = MysqlDatabase::Open(options).value();
  const std::string span = point->id() + "#process-1";
  ASSERT_TRUE(point->Settle({span + "-begin", {0, 1}}).ok());
  for (uint64_t n = 1; n <= 100; ++n) {
    const TxnId id = {span, {0, n}};
    ASSERT_EQ(Root(PrepareSql(*branch, id)), "");
    if (n % 2 == 0) continue;
    ASSERT_EQ(
        Root(absl::StrCat(
            "INSERT INTO other.trivet_decision (txn, parts) VALUES ('",
            id.ToString(), "', '1 ", branch->id(), "=", Receipt(n), "')")),
        "");
  }
  Restart();  // No connection holds a branch any more.
  Eventually([&] {
    return point->ListPrepared().ok() && branch->ListPrepared().ok();
  });
  Databases all({point.get(), branch.get()}, {absl::InfiniteDuration(), {}});
  const int before = MysqlRoundTrips();
  EXPECT_EQ(all.Recover(), absl::OkStatus());
  EXPECT_LE(MysqlRoundTrips() - before, 45);
  RecordProperty("round_trips", MysqlRoundTrips() - before);
  EXPECT_EQ(Root("XA RECOVER"), "");
  EXPECT_EQ(Root("SELECT COUNT(*) FROM trivet_branch WHERE xid > ''"), "50");
}

TEST_P(MysqlRecoveryTest, AHeldBranchOrLockedDecisionDelaysOnlyItself) {
  const auto database = MysqlDatabase::Open(OptionsFor(mysql)).value();
  const auto id = [&](uint64_t n) {
    return TxnId{database->id() + "#process", {0, n}};
  };
  for (const uint64_t n : {2U, 3U, 4U})
    ASSERT_EQ(Root(PrepareSql(*database, id(n))), "");
  Restart();
  const MysqlSession holder(mysql);
  if (!mysql.is_mariadb()) holder.Must("SET xa_detach_on_prepare = 0");
  holder.Must(PrepareSql(*database, id(1)));
  const MysqlSession decider(mysql);
  decider.Must("BEGIN; INSERT INTO trivet_decision (txn, parts) VALUES ('" +
               id(3).ToString() + "', '1')");
  Databases all({database.get()}, {absl::InfiniteDuration(), {}});
  std::atomic<int> waits{0};
  SetMysqlHook([&](MYSQL*, std::string* sql, int phase) {
    if (phase == 0 && absl::StrContains(*sql, "ON DUPLICATE KEY") &&
        absl::StrContains(*sql, absl::BytesToHexString(id(3).ToString())))
      ++waits;
  });
  EXPECT_FALSE(all.Recover().ok());
  SetMysqlHook(nullptr);
  EXPECT_EQ(waits, 1);
  EXPECT_THAT(all.Stuck(), ElementsAre(id(1).ToString(), id(3).ToString()));
  EXPECT_EQ(Root("XA RECOVER"), "1,1");
}

TEST_P(MysqlRecoveryTest, RowsHaveTheirRetention) {
  ASSERT_EQ(Root("SET GLOBAL time_zone = '+09:00'"), "");
  const auto database = MysqlDatabase::Open(OptionsFor(mysql)).value();
  const std::vector<TxnId> ids = {{"p", {0, 1}}, {"p", {0, 2}}, {"p", {0, 3}}};
  ASSERT_EQ(Root("INSERT INTO trivet_decision (txn, parts) VALUES ('p/0.2', "
                 "'1'), ('p/0.3', '1')"),
            "");
  const auto days_left = [&] {
    return Root(
        "SELECT LEAST(99, ROUND(finished / 86400000000 + 1 - UNIX_TIMESTAMP() "
        "/ 86400)) FROM trivet_decision ORDER BY txn");
  };
  EXPECT_TRUE(database->Settle(ids[0]).ok());
  EXPECT_TRUE(database->KeepDecision(ids[2]).ok());
  EXPECT_EQ(days_left(), "40,NULL,99");
  EXPECT_TRUE(database->SetRowRetention(ids, Retention::kDay).ok());
  EXPECT_EQ(days_left(), "1,NULL,99");
  for (const TxnId& id : ids) EXPECT_TRUE(database->MarkFinished(id).ok());
  EXPECT_EQ(days_left(), "1,40,99");
  EXPECT_EQ(database->ReadCommitsAfter(nullptr).value().size(), 1U);
  EXPECT_TRUE(database->SetRowRetention(ids, Retention::kMinute).ok());
  EXPECT_EQ(days_left(), "0,0,99");
  EXPECT_TRUE(
      database->SetRowRetention({ids[1], ids[2]}, Retention::kUnfinished).ok());
  EXPECT_EQ(days_left(), "0,NULL,99");
}

TEST_P(MysqlRecoveryTest, LargeDecisionsAreReadInPages) {
  const auto database = MysqlDatabase::Open(OptionsFor(mysql)).value();
  std::vector<TxnId> ids;
  for (uint64_t n = 10; n < 28; ++n) {
    ids.push_back({"p", {0, n}});
    ASSERT_EQ(Root("INSERT INTO trivet_decision (txn, parts) VALUES ('" +
                   ids.back().ToString() + "', REPEAT('x', 1000000))"),
              "");
  }
  std::vector<TxnId> seen;
  for (size_t page = 0; page < ids.size(); ++page) {
    const auto rows =
        database->ReadCommitsAfter(seen.empty() ? nullptr : &seen.back());
    for (const auto& row : rows.value()) seen.push_back(row.id);
  }
  EXPECT_EQ(seen, ids);
  EXPECT_EQ(database->ReadDecisionBatch(ids).status(), absl::OkStatus());
  EXPECT_EQ(database->SettleDecisionBatch(ids)[0].status(), absl::OkStatus());
}

TEST_P(MysqlRecoveryTest, OnlyARecentBranchWithoutItsRowIsLost) {
  const auto database = MysqlDatabase::Open(OptionsFor(mysql)).value();
  const std::string run = database->ReadServerRun().value();
  EXPECT_EQ(database->ReadServerRun().value(), run);
  for (const uint64_t n : {1U, 2U})
    ASSERT_EQ(Root(PrepareSql(*database, {"p", {0, n}})), "");
  const std::string second = Root("SELECT UNIX_TIMESTAMP()");
  Eventually([&] { return Root("SELECT UNIX_TIMESTAMP()") != second; });
  mysql.Kill();
  mysql.Start();
  EXPECT_NE(database->ReadServerRun().value(), run);
  ASSERT_TRUE(database->Finish({"p", {0, 2}}, Decision::kCommit, "").ok());
  const std::string lost = Receipt(3, 11);
  EXPECT_THAT(database
                  ->FindLostReceipts({Receipt(1), Receipt(2), lost,
                                      Receipt(4, 13), Receipt(5, 900), "other"})
                  .value(),
              ElementsAre(Key(lost)));
}

TEST_P(MysqlRecoveryTest, ALaggingFailOverIsReported) {
  const MysqlServer replica(GetParam(), WithBinaryLog());
  Follow(replica, mysql);
  MysqlOptions both = OptionsFor(mysql);
  both.endpoints.push_back(OptionsFor(replica).endpoints[0]);
  Bank bank(*this, both);
  ASSERT_EQ(bank.MoveAndFinish(), absl::OkStatus());
  AwaitReplica(replica, mysql);
  MysqlSession(replica).Must("STOP REPLICA");
  for (int i = 0; i < 3; ++i) ASSERT_EQ(bank.MoveAndFinish(), absl::OkStatus());
  ASSERT_EQ(bank.all.Recover(), absl::OkStatus());
  mysql.Kill();
  Promote(replica);
  for (int round = 0; round < 3; ++round) {
    Eventually([&] { return !absl::IsUnavailable(bank.all.Recover()); });
    EXPECT_TRUE(absl::IsDataLoss(bank.all.Health())) << bank.all.Health();
    EXPECT_EQ(bank.all.Lost().size(), 3U);
  }
}

TEST_P(MysqlRecoveryTest, AClockThatWasAheadCausesNoFalseLoss) {
  Bank bank(*this);
  ASSERT_EQ(bank.Move(), absl::OkStatus());
  const auto expire_in_two_days = [&] {
    EXPECT_EQ(Root("UPDATE trivet_branch SET prepared = prepared - 1728e8"),
              "");
    EXPECT_EQ(bank.my_db->Expire(), absl::OkStatus());
    EXPECT_EQ(Root("UPDATE trivet_branch SET prepared = prepared + 1728e8"),
              "");
    EXPECT_EQ(Root("SELECT COUNT(*) FROM trivet_branch WHERE xid > ''"), "1");
    EXPECT_EQ(Bank(*this).all.Recover(), absl::OkStatus());
  };
  expire_in_two_days();
  ASSERT_EQ(Root("INSERT INTO trivet_branch SELECT 'a', 'a', prepared + 1728e8 "
                 "FROM trivet_branch WHERE xid > ''"),
            "");
  expire_in_two_days();
}

TEST_P(MysqlRecoveryTest, TheGoldenRowShowsTheLossOfAFirstBranch) {
  std::string tables = TextOfSource("tests/golden/mysql_tables_v1.sql");
  tables.erase(tables.find("XA START"));
  MysqlSession(mysql).Must(tables + "DELETE FROM trivet_branch");
  MysqlSession(mysql).Must(TextOfSource("tests/golden/mysql_tables_v3.sql"));
  const auto database = MysqlDatabase::Open(OptionsFor(mysql)).value();
  EXPECT_EQ(database->Expire(), absl::OkStatus());
  EXPECT_EQ(Root("SELECT prepared FROM trivet_branch"), "1790000000000000");
  const std::string lost = Receipt(1, 1);
  EXPECT_THAT(database->FindLostReceipts({lost}).value(),
              ElementsAre(Key(lost)));
}

TEST_P(MysqlRecoveryTest, TheManualsRebuildKeepsAReplicaRunning) {
  const MysqlServer replica(GetParam(), WithBinaryLog());
  Follow(replica, mysql);
  Bank bank(*this);
  std::atomic<int> commits{0};
  std::atomic<bool> has_ended{false};
  auto load = std::async(std::launch::async, [&] {
    while (!has_ended) {
      if (bank.Move().ok()) ++commits;
    }
  });
  const std::string sql = SqlAfter("src/manual/stores/mysql.md", "### Shrink");
  for (int i = 0; i < 8; ++i) {
    Eventually([&, before = commits.load()] { return commits > before; });
    Eventually([&] { return Root(sql).empty(); });
  }
  has_ended = true;
  load.get();
  Eventually([&] { return bank.all.Recover().ok(); });
  AwaitReplica(replica, mysql);
  ExpectMoved(commits);
  EXPECT_EQ(MysqlSession(replica).Run(
                "SELECT COUNT(*) FROM trivet_branch WHERE xid > ''"),
            absl::StrCat(commits.load()));
}

}  // namespace
}  // namespace mysql_recovery_test
}  // namespace trivet
