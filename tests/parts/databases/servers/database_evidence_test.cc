// SPDX-License-Identifier: Apache-2.0
//
// Recovery reads the right decision table, and notices a branch that a server
// has lost.

#include <libpq-fe.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace database_evidence_test {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct DatabaseEvidenceTest : TwoServers {
  DatabaseEvidenceTest() {
    EXPECT_EQ(
        Session(east).Run(
            "CREATE SCHEMA shop AUTHORIZATION app; SET ROLE app; CREATE "
            "TABLE shop.trivet_decision (LIKE trivet_decision INCLUDING ALL)"),
        "");
  }

  Service Shop() const {
    return {east.port(),
            west.port(),
            kPatience,
            {absl::InfiniteDuration(), {}},
            "shop"};
  }

  // Leaves a move as a crashed program with ids of version 1 does. It has
  // committed in `schema`, unless that is empty.
  void LeaveVersion1(const std::string& schema) {
    const Service ids = New();
    const std::string id =
        absl::StrCat(ids.east_db->id(), "#0a1b/0.", ++sequence);
    Session to(UrlOf(west.port()));
    const std::string xid = to.Run(
        "BEGIN; UPDATE account SET money = money + 1; SELECT "
        "pg_current_xact_id()");
    EXPECT_EQ(to.Run("PREPARE TRANSACTION 'trivet:5:" + id + "'"), "");
    if (schema.empty()) return;
    EXPECT_EQ(Session(east).Run(absl::StrCat(
                  "UPDATE account SET money = money - 1; INSERT INTO ", schema,
                  ".trivet_decision VALUES ('", id, "', '1 ", ids.west_db->id(),
                  "=", xid, "')")),
              "");
  }

  void Promote() {
    west.Kill();
    EXPECT_EQ(Session(standby).Run("SELECT pg_promote()"), "t");
  }
  static void UseXids(const PostgresServer& server) {
    for (int i = 0; i < 5; ++i)
      Session(server).Run("UPDATE account SET money = money");
  }

  // What a new process finds lost.
  std::vector<LostBranch> LostIn(const PostgresServer& server) const {
    Service service(east.port(), server.port());
    service.all.Recover().IgnoreError();
    service.all.Recover().IgnoreError();
    EXPECT_THAT(service.all.Stuck(), IsEmpty()) << service.all.Health();
    return service.all.Lost();
  }

  // West commits its branch, and the service dies before it deletes the row.
  void CommitAndCrash() const {
    CrashBefore("WHERE finished IS NULL AND txn IN",
                [&] { New().Move().IgnoreError(); });
  }

  // West is then like a replica that has the PREPARE, but not the COMMIT.
  TxnId CommitAndPrepareAgain() const {
    std::string gid;
    Once("COMMIT PREPARED", kBefore, [&](PGconn*) {
      gid = Session(west).Run("SELECT gid FROM pg_prepared_xacts");
    });
    TxnId id;
    {
      Service service = New();
      EXPECT_EQ(service.Move(), absl::OkStatus());
      id = service.last_id;
    }
    EXPECT_EQ(Session(west).Run("UPDATE account SET money = 0"), "");
    EXPECT_EQ(
        Session(UrlOf(west.port()))
            .Run("BEGIN; UPDATE account SET money = 1; PREPARE TRANSACTION '" +
                 gid + "'"),
        "");
    return id;
  }

  PostgresServer standby{{"max_prepared_transactions=4"}};
  int sequence = 0;
};

TEST_F(DatabaseEvidenceTest, AnotherSchemasServiceLeavesTheCommitAlone) {
  CrashBefore("COMMIT PREPARED", [&] { Shop().Move().IgnoreError(); });
  Service other = New();
  EXPECT_THAT(other.all.Recover().ToString(),
              HasSubstr("-shop: in another schema"));
  EXPECT_THAT(other.all.Stuck(), SizeIs(1));
  EXPECT_EQ(Session(east).Run("SELECT count(*) FROM trivet_decision"), "0");
  EXPECT_EQ(Shop().all.Recover(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseEvidenceTest, BranchesOfVersion1AreFinishedWhateverTheSchema) {
  LeaveVersion1("public");
  EXPECT_EQ(New().all.Recover(), absl::OkStatus());
  ExpectMoved(1);

  LeaveVersion1("shop");
  EXPECT_THAT(New().all.Recover().ToString(),
              HasSubstr("committed in the schema shop"));
  EXPECT_EQ(Shop().all.Recover(), absl::OkStatus());
  ExpectMoved(2);

  LeaveVersion1("");
  EXPECT_EQ(New().all.Recover(), absl::OkStatus());
  ExpectMoved(2);
  // Its program can no longer commit in either table.
  EXPECT_EQ(
      Session(east).Run(
          "SELECT count(*) FROM trivet_decision a JOIN shop.trivet_decision "
          "b USING (txn) WHERE a.parts IS NULL AND b.parts IS NULL"),
      "1");
}

TEST_F(DatabaseEvidenceTest, AnUnreadableTableKeepsABranchOfVersion1InDoubt) {
  LeaveVersion1("shop");
  Session(east).Run("ALTER SCHEMA shop OWNER TO postgres");
  EXPECT_THAT(New().all.Recover().ToString(), HasSubstr("may have committed"));
  EXPECT_EQ(PreparedIn(west), 1);
}

TEST_F(DatabaseEvidenceTest, FindsABranchLostInAFailOverThoughItsXidCommits) {
  standby.Follow(&west);
  Session(standby).Run("ALTER SYSTEM SET primary_conninfo = ''");
  standby.Kill();
  standby.Start();
  CommitAndCrash();
  Promote();
  UseXids(standby);
  Session(standby).Run("CHECKPOINT");
  EXPECT_THAT(LostIn(standby).at(0).reason,
              HasSubstr("was lost in a failover"));
  standby.Kill();
  standby.Start();
  EXPECT_THAT(LostIn(standby).at(0).reason, HasSubstr("lost in a failover"));
}

TEST_F(DatabaseEvidenceTest, FindsABranchThatARestoredCopyLacks) {
  standby.Follow(&west);
  standby.Kill();
  std::filesystem::remove(standby.folder() + "/data/standby.signal");
  CommitAndCrash();
  standby.Start();
  UseXids(standby);
  EXPECT_THAT(LostIn(standby), SizeIs(1));
}

TEST_F(DatabaseEvidenceTest, ACommittedBranchIsNotLostByARestartOrFailOver) {
  CommitAndCrash();
  RequireStandby(west);
  standby.Follow(&west);  // Restarts west.
  EXPECT_THAT(LostIn(west), IsEmpty());
  CommitAndCrash();
  Promote();
  EXPECT_THAT(LostIn(standby), IsEmpty());
  EXPECT_EQ(MoneyIn(standby), 2);
}

TEST_F(DatabaseEvidenceTest, WorksWhereWalPositionsAreHidden) {
  Session(west).Run("REVOKE EXECUTE ON FUNCTION pg_walfile_name FROM PUBLIC");
  CommitAndCrash();
  EXPECT_THAT(LostIn(west), IsEmpty());
  ExpectMoved(1);
}

TEST_F(DatabaseEvidenceTest, WritesAndReadsTheGoldenReceipts) {
  CommitAndCrash();
  EXPECT_THAT(
      Session(east).Run("SELECT txn || ' ' || parts FROM trivet_decision WHERE "
                        "parts IS NOT NULL"),
      ::testing::MatchesRegex(
          "pg[.0-9a-f]+-public#[^ ]+ 1 pg[.0-9a-f]+=[0-9]+\\.0-[0-9A-F]+"
          "\\.00000001\\.[0-9a-f]{16}\\.[0-9a-f]{16}"));
  const Service service = New();
  std::ifstream golden("tests/golden/postgres_receipt_v2.txt");
  int count = 0;
  for (std::string receipt, fate; golden >> receipt && getline(golden, fate);
       ++count) {
    const absl::Status status =
        service.west_db->Finish({"x#y", {0, 1}}, Decision::kCommit, receipt);
    EXPECT_THAT(status.ok() ? " committed" : status.ToString(),
                HasSubstr(fate));
  }
  EXPECT_EQ(count, 4);
}

TEST_F(DatabaseEvidenceTest, ABranchThatIsPreparedAgainWithinAMinuteCommits) {
  ASSERT_EQ(Session(east).Run("DROP TRIGGER forget ON trivet_decision"), "");
  CommitAndPrepareAgain();
  ASSERT_EQ(
      Session(east).Run(
          "UPDATE trivet_decision SET finished = finished - interval '61 s'"),
      "");
  Service service = New();
  west.Kill();
  EXPECT_FALSE(service.all.Recover().ok());  // It keeps the row meanwhile.
  west.Start();
  Eventually([&] { return service.all.Recover().ok(); });
  ExpectMoved(1);
}

TEST_F(DatabaseEvidenceTest, ABranchThatIsPreparedAgainKeepsItsDecision) {
  ASSERT_EQ(Session(east).Run("DROP TRIGGER forget ON trivet_decision"), "");
  CommitAndPrepareAgain();
  Session(east).Run(
      "UPDATE trivet_decision SET finished = finished - interval '61 s'");
  Service service = New();
  Once("COMMIT PREPARED", kBefore, [&](PGconn*) { west.Kill(); });
  EXPECT_FALSE(service.all.Recover().ok());
  west.Start();
  EXPECT_EQ(Session(east).Run(
                "SELECT count(*) FROM trivet_decision WHERE finished IS NULL"),
            "1");
  Eventually([&] { return service.all.Recover().ok(); });
  ExpectMoved(1);
}

TEST_F(DatabaseEvidenceTest, ANewProcessLeavesABranchWhoseDecisionIsDeleted) {
  const TxnId id = CommitAndPrepareAgain();
  Service service = New();
  EXPECT_THAT(service.all.Recover().ToString(),
              HasSubstr("it had ended, and its decision was deleted"));
  EXPECT_THAT(service.all.Stuck(), SizeIs(1));
  EXPECT_TRUE(absl::IsFailedPrecondition(service.all.OutcomeOf(id).status()));
  EXPECT_EQ(PreparedIn(west), 1);
}

TEST_F(DatabaseEvidenceTest, ATableThatWasCreatedAgainAbortsNothing) {
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  Service service = New();
  ASSERT_EQ(Session(east).Run(
                "ALTER TABLE trivet_decision RENAME TO saved; CREATE TABLE "
                "trivet_decision (LIKE saved INCLUDING ALL); GRANT ALL ON "
                "trivet_decision TO app"),
            "");
  EXPECT_THAT(service.all.Recover().ToString(), HasSubstr("has lost the rows"));
  EXPECT_THAT(service.all.Health().ToString(),
              HasSubstr("(runbook: commit-point-lost)"));
  EXPECT_EQ(PreparedIn(west), 1);
  ASSERT_EQ(Session(east).Run("INSERT INTO trivet_decision TABLE saved"), "");
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseEvidenceTest, ACommitPointOnAnOldSnapshotAbortsNothing) {
  standby.Follow(&east);
  standby.Kill();
  std::filesystem::remove(standby.folder() + "/data/standby.signal");
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  standby.Start();
  EXPECT_THAT(Service(standby.port(), west.port()).all.Recover().ToString(),
              HasSubstr("has lost the rows"));
  EXPECT_EQ(New().all.Recover(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseEvidenceTest, RecoveryFinishesPreparedBranchesFirst) {
  Service service = New();
  ASSERT_EQ(service.all.Recover(), absl::OkStatus());
  const std::string table = service.east_db->decision_table_id();
  ASSERT_EQ(Session(east).Run("INSERT INTO trivet_decision VALUES ('" + table +
                              "#0/0.1', '1')"),
            "");
  ASSERT_EQ(service.all.Recover(), absl::OkStatus());  // It is due in the next.
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  int prepared = -1;
  Once("#0/0.1", kBefore, [&](PGconn*) { prepared = PreparedIn(west); });
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  EXPECT_EQ(prepared, 0);
}

TEST_F(DatabaseEvidenceTest, DecisionsThatRecoveryPutsOffAreShown) {
  Service service = New();
  ASSERT_EQ(
      Session(east).Run("INSERT INTO trivet_decision SELECT '" +
                        service.east_db->decision_table_id() +
                        "#0/0.' || n, '1' FROM generate_series(1, 161) n"),
      "");
  Once("#0/0.1", kBefore, [](PGconn*) { LetTimePass(absl::Seconds(5.1)); });
  EXPECT_THAT(service.all.Recover().ToString(), HasSubstr("ran out of time"));
  EXPECT_EQ(service.all.Status().unfinished.size(), 1U);
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
  EXPECT_EQ(service.all.Status().unfinished.size(), 0U);
}

TEST_F(DatabaseEvidenceTest, AForgottenDecisionIsDeletedAfterAMinute) {
  ASSERT_EQ(Session(east).Run("DROP TRIGGER forget ON trivet_decision"), "");
  ASSERT_EQ(New().Move(), absl::OkStatus());
  Service service = New();
  for (const char* const rows : {"1", "0"}) {
    EXPECT_EQ(service.all.Recover(), absl::OkStatus());
    EXPECT_EQ(Session(east).Run("SELECT count(parts) FROM trivet_decision"),
              rows);
    Session(east).Run(
        "UPDATE trivet_decision SET finished = finished - interval '61 s'");
  }
}

TEST_F(DatabaseEvidenceTest, AFrozenDatabaseFinishesItsBranchesAndBeginsNone) {
  CrashBefore("COMMIT PREPARED", [&] { New().Move().IgnoreError(); });
  constexpr char kAlter[] =
      "ALTER DATABASE postgres SET default_transaction_read_only = ";
  Session admin(west);
  ASSERT_EQ(admin.Run(std::string(kAlter) + "on"), "");
  Service service = New();
  EXPECT_THAT(service.all.Recover().ToString(), HasSubstr("is read-only"));
  ExpectMoved(1);
  EXPECT_THAT(service.Move().ToString(), HasSubstr("is read-only"));
  ASSERT_EQ(admin.Run(std::string(kAlter) + "off"), "");
  EXPECT_EQ(service.all.Recover(), absl::OkStatus());
}

}  // namespace
}  // namespace database_evidence_test
}  // namespace trivet
