// SPDX-License-Identifier: Apache-2.0
//
// DatabaseTransaction over SQLite and a Resource.

#include "trivet/adapters/sqlite/sqlite_database.h"

#include <sqlite3.h>

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/recorded_log.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace {
std::atomic<int> syncs{0};
std::atomic<int> syncs_to_fail{0};
}  // namespace

// Replaces the C library's function for SQLite.
extern "C" int fdatasync(int /*fd*/) {
  ++syncs;
  errno = EIO;
  return syncs_to_fail-- > 0 ? -1 : 0;
}

// Other builds of SQLite call this one.
extern "C" int fsync(int fd) { return fdatasync(fd); }

namespace trivet {
namespace sqlite_database_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct SqliteDatabaseTest : ::testing::Test {
  SqliteDatabaseTest() {
    db.Run(
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; CREATE TABLE t "
        "(x)");
  }
  ~SqliteDatabaseTest() override { syncs_to_fail = 0; }

  // Sets `last_id`.
  absl::Status Commit(const std::string& work,
                      const char* sql = "INSERT INTO t VALUES (1)") {
    DatabaseTransaction txn(&all);
    EXPECT_EQ(files.Add(work, &txn), absl::OkStatus());
    EXPECT_EQ(sqlite->Begin(db.get(), &txn), absl::OkStatus());
    EXPECT_EQ(db.Run(sql), "");
    absl::Status status = txn.CommitOrError();
    last_id = txn.id();
    return status;
  }
  absl::Status Begin(sqlite3* connection) {
    DatabaseTransaction txn(&all);
    return sqlite->Begin(connection, &txn);
  }
  std::string Rows() const { return db.Run("SELECT count(*) FROM t"); }

  TempDir folder{WhereSyncsAreCheap()};
  SqliteFile db{folder.Sub("db")};
  std::unique_ptr<SqliteDatabase> sqlite =
      SqliteDatabase::Open(folder.Sub("db")).value();
  FileResource resource{folder.path()};
  ResourceDatabase files{"files", &resource};
  Databases all{{sqlite.get(), &files}, {absl::InfiniteDuration()}};
  TxnId last_id;
};

TEST_F(SqliteDatabaseTest, CommitsBothWithOneSyncAndDeletesTheRow) {
  ASSERT_EQ(Commit("first"), absl::OkStatus());
  syncs = 0;
  EXPECT_EQ(Commit(""), absl::OkStatus());
  EXPECT_EQ(syncs, 1);
  EXPECT_TRUE(all.Recover().ok());
  EXPECT_EQ(Rows(), "2");
  EXPECT_EQ(resource.committed().size(), 2U);
  EXPECT_EQ(
      db.Run("SELECT count(*) FROM trivet_decision WHERE finished IS NULL"),
      "0");
  EXPECT_TRUE(absl::IsNotFound(all.OutcomeOf(last_id).status()));
}

TEST_F(SqliteDatabaseTest, ANoVoteAbortsAndAReadOnlyVoteDoesNot) {
  EXPECT_EQ(Commit("no").message(),
            "rolled back, and may be run again: resource.files: refused");
  EXPECT_EQ(Commit("read"), absl::OkStatus());
  EXPECT_EQ(Rows(), "1");
  EXPECT_EQ(all.Counters().aborts, 1U);
}

TEST_F(SqliteDatabaseTest, CommitOrErrorIsOkOnlyForACommit) {
  ASSERT_EQ(
      db.Run("PRAGMA foreign_keys = ON; CREATE TABLE customer (id INTEGER "
             "PRIMARY KEY); CREATE TABLE sale (customer REFERENCES "
             "customer DEFERRABLE INITIALLY DEFERRED)"),
      "");
  const auto commit = [&](const char* work, const char* sql) {
    DatabaseTransaction txn(&all);
    EXPECT_EQ(files.Add(work, &txn), absl::OkStatus());
    EXPECT_EQ(sqlite->Begin(db.get(), &txn), absl::OkStatus());
    EXPECT_EQ(db.Run(sql), "");
    return txn.CommitOrError();
  };
  const absl::Status refused = commit("w", "INSERT INTO sale VALUES (7)");
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(refused.ToString(), HasSubstr("FOREIGN KEY"));
  // That vote is not marked as a refusal.
  const absl::Status aborted = commit("no", "INSERT INTO customer VALUES (7)");
  EXPECT_TRUE(absl::IsAborted(aborted)) << aborted;
  EXPECT_EQ(aborted.message(),
            "rolled back, and may be run again: resource.files: refused");
  EXPECT_THAT(resource.committed(), IsEmpty());
  EXPECT_EQ(commit("w", "INSERT INTO customer VALUES (7)"), absl::OkStatus());
  EXPECT_EQ(db.Run("SELECT count(*) FROM customer"), "1");
}

TEST_F(SqliteDatabaseTest, LogsAnUnappliedCommitOnceAndWithoutItsWork) {
  RecordedLog events;
  RedirectProcessLog([&](const LogEvent& event) { events.Write(event); });
  resource.on_apply = [](const std::string& work) {
    return absl::InternalError("cannot apply " + work);
  };
  ASSERT_EQ(Commit("secret"), absl::OkStatus());
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(all.Recover().ok());
  resource.on_apply = [](const std::string&) { return absl::OkStatus(); };
  EXPECT_EQ(all.Recover(), absl::OkStatus());
  events.Await("databases.unhealthy_ended");
  RedirectProcessLog(nullptr);
  EXPECT_THAT(
      events.Names(),
      ElementsAre("databases.unhealthy", "databases.unapplied",
                  "databases.unapplied_ended", "databases.unhealthy_ended"));
  EXPECT_THAT(events.Text(), ::testing::Not(HasSubstr("secret")));
  EXPECT_THAT(events.Text(), HasSubstr(" (runbook: database-branch-stuck)\n"));
}

TEST_F(SqliteDatabaseTest, AShortJobSaysWhatItLeavesPrepared) {
  for (const bool recovers : {true, false}) {
    RecordedLog events;
    DatabasesOptions options = {absl::InfiniteDuration(), absl::ZeroDuration()};
    options.event_log = &events;
    {
      Databases job({sqlite.get(), &files}, options);
      resource.on_apply = [](const std::string&) {
        return absl::UnavailableError("it is down");
      };
      DatabaseTransaction txn(&job);
      ASSERT_EQ(files.Add("work", &txn), absl::OkStatus());
      ASSERT_EQ(sqlite->Begin(db.get(), &txn), absl::OkStatus());
      ASSERT_EQ(txn.CommitOrError(), absl::OkStatus());
      resource.on_apply = [](const std::string&) { return absl::OkStatus(); };
      if (recovers) {
        ASSERT_EQ(job.Recover(), absl::OkStatus());
      }
    }
    EXPECT_EQ(events.Names(), std::vector<std::string>(
                                  recovers ? 0 : 1, "databases.left_prepared"));
  }
}

TEST_F(SqliteDatabaseTest, AHelpersCommitIsNoticed) {
  {
    DatabaseTransaction txn(&all);
    ASSERT_EQ(sqlite->Begin(db.get(), &txn), absl::OkStatus());
    EXPECT_NE(db.Run("INSERT INTO t VALUES (1); COMMIT"), "");
    EXPECT_EQ(db.Run("BEGIN; INSERT INTO t VALUES (1)"), "");
    EXPECT_THAT(txn.CommitOrError().ToString(),
                HasSubstr("tried to commit by itself"));
  }
  EXPECT_THAT(
      Commit("w", "ROLLBACK; BEGIN; INSERT INTO t VALUES (1)").ToString(),
      HasSubstr("ended before Commit"));
  EXPECT_EQ(Rows(), "0");
  EXPECT_THAT(resource.prepared(), IsEmpty());
  EXPECT_THAT(resource.committed(), IsEmpty());
}

TEST_F(SqliteDatabaseTest, NothingCommitsAloneAfterSqliteHasRolledBack) {
  ASSERT_EQ(
      db.Run("CREATE TRIGGER refuse BEFORE INSERT ON t WHEN new.rowid = 7 "
             "BEGIN SELECT RAISE(ROLLBACK, 'no'); END"),
      "");
  {
    DatabaseTransaction txn(&all);
    ASSERT_EQ(sqlite->Begin(db.get(), &txn), absl::OkStatus());
    EXPECT_NE(db.Run("INSERT INTO t (rowid) VALUES (7)"), "");
    EXPECT_NE(db.Run("INSERT INTO t VALUES (1)"), "");
    EXPECT_FALSE(txn.CommitOrError().ok());
  }
  EXPECT_EQ(Rows(), "0");
  EXPECT_EQ(db.Run("INSERT INTO t VALUES (1)"), "");
}

TEST_F(SqliteDatabaseTest, AFailedStatementFailsTheCommit) {
  DatabaseTransaction txn(&all);
  EXPECT_EQ(txn.BeginAll({sqlite->On(db.get())}), absl::OkStatus());
  EXPECT_EQ(files.Add("w", &txn), absl::OkStatus());
  EXPECT_EQ(db.Run("INSERT INTO t VALUES (1)"), "");
  EXPECT_EQ(db.Run("INSERT INTO typo VALUES (1)"), "no such table: typo");
  const absl::Status status = txn.CommitOrError();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("no such table"));
  EXPECT_EQ(Rows(), "0");
  EXPECT_THAT(resource.committed(), IsEmpty());
  EXPECT_EQ(all.Counters().aborts, 1U);
}

// A process's first commit on SQLite has no span, so its row lasts a minute.
TEST_F(SqliteDatabaseTest, ALaterProcessNeverCallsACommitAborted) {
  ASSERT_EQ(Commit("w"), absl::OkStatus());
  const TxnId id = last_id;
  ASSERT_EQ(all.Recover(), absl::OkStatus());
  Databases later({sqlite.get(), &files}, {absl::InfiniteDuration()});
  syncs = 0;
  EXPECT_EQ(later.OutcomeOf(id).value(), Decision::kCommit);
  EXPECT_EQ(syncs, 0) << "a write could replace a row that expires meanwhile";

  db.Run("UPDATE trivet_decision SET finished = finished - 61");
  ASSERT_EQ(later.Recover(), absl::OkStatus());
  const absl::Status status = later.OutcomeOf(id).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("cannot tell the outcome"));
  EXPECT_THAT(sqlite->ReadDecisions(&id).value(), IsEmpty());
}

TEST_F(SqliteDatabaseTest, AnOutcomeIsOpenWhileRecoveryWaitsForItsBranch) {
  Databases later({sqlite.get(), &files},
                  {absl::InfiniteDuration(), absl::Hours(1)});
  ASSERT_EQ(later.Recover(), absl::OkStatus());
  syncs_to_fail = 100;
  ASSERT_TRUE(absl::IsUnknown(Commit("w")));
  const TxnId id = last_id;
  syncs_to_fail = 0;
  EXPECT_EQ(later.OutcomeOf(id).value(), std::nullopt);
  // The process that ran the commit knows that no row can have expired.
  EXPECT_EQ(all.OutcomeOf(id).value(), Decision::kAbort);
  EXPECT_EQ(later.OutcomeOf(id).value(), Decision::kAbort);
}

TEST_F(SqliteDatabaseTest, RecoverySkipsItsOwnProcessesCommits) {
  resource.on_prepared = [&] { EXPECT_EQ(all.Recover(), absl::OkStatus()); };
  EXPECT_EQ(Commit("w"), absl::OkStatus());
}

TEST_F(SqliteDatabaseTest, AnIoErrorInCommitIsUnknownUntilSettled) {
  syncs_to_fail = 100;
  const absl::Status unknown = Commit("w");
  EXPECT_TRUE(absl::IsUnknown(unknown)) << unknown;
  EXPECT_EQ(TxnIdOf(unknown), last_id);
  EXPECT_EQ(all.OutcomeOf(last_id).value(), std::nullopt);
  EXPECT_FALSE(all.Recover().ok());
  EXPECT_THAT(all.Stuck(), ElementsAre(last_id.ToString()));
  syncs_to_fail = 0;
  EXPECT_TRUE(all.Recover().ok());
  EXPECT_EQ(all.OutcomeOf(last_id).value(), Decision::kAbort);
  EXPECT_EQ(Rows(), "0");
  EXPECT_THAT(resource.prepared(), IsEmpty());
}

// The copy has the WAL up to each point of the commit's write.
TEST_F(SqliteDatabaseTest, APowerLossInCommitKeepsDataAndDecisionTogether) {
  const auto before = std::filesystem::file_size(folder.Sub("db-wal"));
  ASSERT_EQ(Commit("w"), absl::OkStatus());
  std::set<bool> seen;
  for (auto size = std::filesystem::file_size(folder.Sub("db-wal"));
       size >= before; size -= 512) {
    const TempDir copy(WhereSyncsAreCheap());
    std::filesystem::copy(folder.Sub("db"), copy.path());
    std::filesystem::copy(folder.Sub("db-wal"), copy.path());
    std::filesystem::resize_file(copy.Sub("db-wal"), size);
    const bool committed = SqliteDatabase::Open(copy.Sub("db"))
                               .value()
                               ->Settle(last_id)
                               ->parts.has_value();
    EXPECT_EQ(SqliteFile(copy.Sub("db")).Run("SELECT count(*) FROM t"),
              committed ? "1" : "0");
    seen.insert(committed);
  }
  EXPECT_EQ(seen.size(), 2U);
}

TEST_F(SqliteDatabaseTest, TheBackgroundThreadFinishesAFailedApply) {
  std::atomic<int> failures{3};
  Awaiter<std::string> applied;
  resource.on_apply = [&](const std::string& work) {
    if (failures-- > 0) return absl::UnavailableError("disk");
    applied.Done()(work);
    return absl::OkStatus();
  };
  EXPECT_EQ(Commit("it's \xff"), absl::OkStatus());
  EXPECT_THAT(resource.committed(), IsEmpty());
  const Databases other({sqlite.get(), &files},
                        {absl::Milliseconds(1), absl::Milliseconds(1)});
  EXPECT_EQ(applied.Wait(), "it's \xff");
}

TEST_F(SqliteDatabaseTest, RecoversTheGoldenFile) {
  const SqliteFile old(folder.Sub("old"));
  std::ostringstream sql;
  sql << std::ifstream("tests/golden/database_decision_v1.sql").rdbuf();
  ASSERT_EQ(old.Run(sql.str()), "");
  const TxnId commit{"sqlite.00ff#0a1b", {0, 1}};
  const TxnId foreign{"bank#0a1b", {1, 1}};
  for (const TxnId& id : {commit, {commit.coordinator, {0, 2}}, foreign}) {
    resource.Prepare(id, "w", [](const Vote&) {});
  }
  std::vector<std::string> applied;
  resource.on_apply = [&](const std::string& work) {
    applied.push_back(work);
    return absl::OkStatus();
  };
  const auto database = SqliteDatabase::Open(folder.Sub("old")).value();
  Databases both({database.get(), &files}, {absl::InfiniteDuration()});
  EXPECT_TRUE(both.Recover().ok());
  EXPECT_THAT(applied, ElementsAre("it's mine", ""));
  EXPECT_THAT(resource.committed(), ElementsAre(commit));
  EXPECT_THAT(resource.prepared(), ElementsAre(foreign));
  EXPECT_EQ(old.Run("SELECT count(*) FROM trivet_decision"),
            "2");  // One expired.
  EXPECT_EQ(both.Recover(), absl::OkStatus());
  EXPECT_THAT(both.Status().unfinished.at(0).last_error.ToString(),
              HasSubstr("pg.7301234567890123456.5"));
}

// The file is new, so it is a copy of the one that the ids name.
TEST_F(SqliteDatabaseTest, RecoversTheGoldenFileOfVersion2) {
  const SqliteFile old(folder.Sub("old"));
  std::ostringstream sql;
  sql << std::ifstream("tests/golden/database_decision_v2.sql").rdbuf();
  ASSERT_EQ(old.Run(sql.str()), "");
  const auto id = [](uint64_t sequence) {
    return TxnId{"sqlite.00ff-4d2.6553f100.1f4#0a1b", {0, sequence}};
  };
  for (uint64_t i = 1; i <= 3; ++i)
    resource.Prepare(id(i), "w", [](const Vote&) {});
  const auto database = SqliteDatabase::Open(folder.Sub("old")).value();
  Databases both({database.get(), &files}, {absl::InfiniteDuration()});
  EXPECT_FALSE(both.Recover().ok());
  EXPECT_THAT(resource.committed(), ElementsAre(id(1), id(2)));
  EXPECT_THAT(both.Stuck(), ElementsAre(id(3).ToString()));
}

TEST_F(SqliteDatabaseTest, ACopyDoesNotAbortTheOriginalsCommit) {
  db.Run("PRAGMA wal_checkpoint");
  std::filesystem::copy(folder.Sub("db"), folder.Sub("copy"));
  resource.on_apply = [](const std::string&) {
    return absl::UnavailableError("");
  };
  ASSERT_EQ(Commit("w"), absl::OkStatus());
  resource.on_apply = [](const std::string&) { return absl::OkStatus(); };
  const auto copy = SqliteDatabase::Open(folder.Sub("copy")).value();
  Databases other({copy.get(), &files}, {absl::InfiniteDuration()});
  EXPECT_THAT(other.Recover().ToString(), HasSubstr("copied or moved file"));
  EXPECT_TRUE(absl::IsFailedPrecondition(other.OutcomeOf(last_id).status()));
  EXPECT_EQ(all.Recover(), absl::OkStatus());
  EXPECT_THAT(resource.committed(), ElementsAre(last_id));

  const std::string error(
      Databases({sqlite.get(), copy.get()}).Health().message());
  SqliteFile(folder.Sub("copy")).Run(error.substr(error.find("UPDATE")));
  EXPECT_NE(SqliteDatabase::Open(folder.Sub("copy")).value()->id(),
            sqlite->id());
}

TEST_F(SqliteDatabaseTest, ARenamedFileStillDecides) {
  const std::string table = sqlite->decision_table_id();
  ASSERT_EQ(Commit("w"), absl::OkStatus());
  db.Run("VACUUM; PRAGMA wal_checkpoint");
  std::filesystem::rename(folder.Sub("db"), folder.Sub("new"));
  EXPECT_EQ(
      SqliteDatabase::Open(folder.Sub("new")).value()->decision_table_id(),
      table);
}

TEST_F(SqliteDatabaseTest, OpenRefusesAnUnfitTable) {
  for (const char* const change :
       {"DROP TABLE trivet_decision",
        "CREATE TABLE trivet_decision (txn, parts, finished)"}) {
    ASSERT_EQ(db.Run(change), "");
    EXPECT_TRUE(absl::IsFailedPrecondition(
        SqliteDatabase::Open(folder.Sub("db")).status()));
  }
}

TEST_F(SqliteDatabaseTest, StatusListsUnappliedAndMixedBranches) {
  using Unfinished = DatabasesStatus::UnfinishedBranch;
  absl::Status error = absl::UnavailableError("disk");
  resource.on_apply = [&](const std::string&) { return error; };
  EXPECT_EQ(Commit("w"), absl::OkStatus());
  EXPECT_EQ(all.Recover(), error);
  const Unfinished first = all.Status().unfinished.at(0);
  EXPECT_EQ(first.id, last_id);
  EXPECT_EQ(first.state, Unfinished::kUnapplied);
  EXPECT_EQ(first.database, "resource.files");
  EXPECT_EQ(first.last_error, error);

  error = absl::DataLossError("gone");
  const absl::Status shown =
      absl::DataLossError("gone (runbook: database-branch-stuck)");
  EXPECT_EQ(all.Recover(), shown);
  EXPECT_EQ(all.Status().health, shown);
  EXPECT_EQ(all.Status().unfinished.at(0).state, Unfinished::kMixed);
  EXPECT_GE(all.Status().unfinished.at(0).age, first.age);

  error = absl::OkStatus();
  EXPECT_EQ(sqlite->KeepDecision(last_id), absl::OkStatus());
  EXPECT_EQ(all.Recover(), absl::OkStatus());
  EXPECT_THAT(all.Status().unfinished, IsEmpty());
  EXPECT_THAT(resource.committed(), ElementsAre(last_id));
}

TEST_F(SqliteDatabaseTest, RefusesUnfitConnections) {
  EXPECT_TRUE(
      absl::IsNotFound(SqliteDatabase::Open(folder.Sub("none")).status()));
  EXPECT_THAT(Begin(SqliteFile(folder.Sub("other")).get()).ToString(),
              HasSubstr("/other"));
  db.Run("BEGIN");
  EXPECT_TRUE(absl::IsFailedPrecondition(Begin(db.get())));
  EXPECT_EQ(db.Run("COMMIT; PRAGMA journal_mode = OFF"), "off");
  EXPECT_THAT(Begin(db.get()).ToString(), HasSubstr("journal_mode is off"));
}

TEST_F(SqliteDatabaseTest, ARefusedBranchDoomsTheTransaction) {
  const SqliteFile second(folder.Sub("second"));
  const auto other = SqliteDatabase::Open(folder.Sub("second")).value();
  Databases three({sqlite.get(), other.get(), &files});
  const auto error = [&](Databases* among, const auto& add) {
    DatabaseTransaction txn(among);
    EXPECT_TRUE(sqlite->Begin(db.get(), &txn).ok());
    db.Run("INSERT INTO t VALUES (1)");
    const absl::Status refused = add(&txn);
    EXPECT_EQ(txn.CommitOrError(), refused);
    EXPECT_EQ(Rows(), "0");
    return refused.code();
  };
  using Code = absl::StatusCode;
  const auto add_other = [&](auto* txn) {
    return other->Begin(second.get(), txn);
  };
  EXPECT_EQ(error(&three, add_other), Code::kFailedPrecondition);
  EXPECT_EQ(error(&all, add_other), Code::kInvalidArgument);
  EXPECT_EQ(
      error(&all, [&](auto* txn) { return sqlite->Begin(db.get(), txn); }),
      Code::kInvalidArgument);
  EXPECT_EQ(
      error(&all,
            [&](auto* txn) { return files.Add(std::string(65537, 'w'), txn); }),
      Code::kInvalidArgument);
  EXPECT_EQ(DatabaseTransaction(&all).CommitOrError().code(),
            Code::kFailedPrecondition);
  EXPECT_EQ(Databases({&files, &files}).Health().code(),
            Code::kInvalidArgument);
}

}  // namespace
}  // namespace sqlite_database_test
}  // namespace trivet
