// SPDX-License-Identifier: Apache-2.0
//
// RunTransaction, on a SQLite file and a resource.

#include "trivet/parts/databases/run_transaction.h"

#include <signal.h>
#include <sqlite3.h>
#include <sys/resource.h>

#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/guides/account.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet::run_transaction_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct RunTransactionTest : ::testing::Test {
  RunTransactionTest() { db.Run("CREATE TABLE t (x UNIQUE)"); }

  // Each try inserts a row, and then ends with `then`.
  absl::Status Insert(
      const std::function<absl::Status(DatabaseTransaction*)>& then,
      absl::Duration timeout = absl::Minutes(1)) {
    const auto work = [&](sqlite3* connection, DatabaseTransaction* txn) {
      const absl::Status status = SqliteDatabase::StatusOfStatement(
          connection,
          sqlite3_exec(connection, "INSERT INTO t VALUES (1)", {}, {}, {}));
      return status.ok() ? then(txn) : status;
    };
    return RunTransaction(&all, std::tie(source), timeout, work, options);
  }
  std::string Count() const { return db.Run("SELECT count(*) FROM t"); }

  TempDir folder{WhereSyncsAreCheap()};
  SqliteFile db{folder.Sub("db")};
  std::unique_ptr<SqliteDatabase> sqlite =
      SqliteDatabase::Open(folder.Sub("db")).value();
  FileResource resource{folder.path()};
  ResourceDatabase files{"files", &resource};
  Databases all{{sqlite.get(), &files}, {absl::InfiniteDuration()}};
  std::vector<bool> reusable;  // For each try.
  ConnectionSource<sqlite3> source{
      sqlite.get(), [this] { return db.get(); },
      [this](sqlite3*, bool is_reusable) { reusable.push_back(is_reusable); }};
  RunTransactionOptions options;
};

TEST_F(RunTransactionTest, RetriesUntilItCommitsAndDiscardsOnlyAfterAnOutage) {
  TxnId id;
  options.id = &id;
  const auto then = [this](DatabaseTransaction* txn) {
    if (reusable.empty()) return absl::AbortedError("a conflict");
    return reusable.size() == 1 ? absl::UnavailableError("an outage")
                                : files.Add("work", txn);
  };
  EXPECT_EQ(Insert(then), absl::OkStatus());
  EXPECT_NE(id, TxnId());
  EXPECT_EQ(resource.committed().size(), 1U);
  EXPECT_THAT(Insert(then).ToString(),
              HasSubstr("FAILED_PRECONDITION: UNIQUE"));
  EXPECT_THAT(reusable, ElementsAre(true, false, true, true));
}

TEST_F(RunTransactionTest, AnIgnoredErrorCommitsNothing) {
  const auto run = [this](const char* sql) {
    return sqlite3_exec(db.get(), sql, {}, {}, {});
  };
  for (const bool is_passed_on : {false, true}) {
    const absl::Status status = Insert([&](DatabaseTransaction* txn) {
      const int code = run("INSERT INTO t VALUES (1)");
      if (is_passed_on) {
        std::thread([&] {
          SqliteDatabase::StatusOfStatement(db.get(), code).IgnoreError();
        }).join();
        EXPECT_EQ(run("INSERT INTO t VALUES (2)"), SQLITE_OK);
      }
      return files.Add("work", txn);
    });
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_THAT(status.ToString(), HasSubstr("UNIQUE constraint failed"));
    EXPECT_THAT(status.ToString(), HasSubstr("ON CONFLICT"));
  }
  EXPECT_EQ(Count(), "0");
  EXPECT_EQ(resource.committed().size(), 0U);
  EXPECT_THAT(reusable, ElementsAre(true, true));
  // The error ends with its transaction.
  EXPECT_EQ(Insert([](auto*) { return absl::OkStatus(); }), absl::OkStatus());
}

TEST_F(RunTransactionTest, AnIgnoredConflictIsRetried) {
  const auto then = [this](DatabaseTransaction*) {
    if (reusable.empty())
      SqliteDatabase::StatusOfStatement(db.get(), SQLITE_LOCKED).IgnoreError();
    return absl::OkStatus();
  };
  EXPECT_EQ(Insert(then), absl::OkStatus());
  EXPECT_THAT(reusable, ElementsAre(true, true));
  EXPECT_EQ(Count(), "1");
}

TEST_F(RunTransactionTest, ALockedFileIsAConflict) {
  const SqliteFile rival(folder.Sub("db"));
  rival.Run("BEGIN IMMEDIATE");
  db.Run("PRAGMA busy_timeout = 0");
  EXPECT_THAT(Insert(nullptr, absl::ZeroDuration()).ToString(),
              HasSubstr("DEADLINE_EXCEEDED: nothing has committed"));
  EXPECT_THAT(reusable, ElementsAre(true));
}

TEST_F(RunTransactionTest, ACancelledCallCommitsNothing) {
  for (const absl::Status& result :
       {absl::OkStatus(), absl::AbortedError("")}) {
    bool is_cancelled = false;
    options.is_cancelled = [&] { return is_cancelled; };
    const auto then = [&](DatabaseTransaction*) {
      is_cancelled = true;
      return result;
    };
    EXPECT_TRUE(absl::IsCancelled(Insert(then, absl::InfiniteDuration())));
    EXPECT_TRUE(absl::IsCancelled(Insert(nullptr)));
  }
  EXPECT_EQ(Count(), "0");
  EXPECT_THAT(reusable, ElementsAre(true, true));
}

TEST_F(RunTransactionTest, TheWorkCanNeitherCommitNorClaimACommit) {
  EXPECT_THAT(Insert([](auto* txn) { return txn->CommitOrError(); }).ToString(),
              HasSubstr("commits by itself"));
  EXPECT_TRUE(
      absl::IsInternal(Insert([](auto*) { return absl::UnknownError(""); })));
  EXPECT_TRUE(
      absl::IsInternal(Insert([](auto*) { return absl::DataLossError(""); })));
  EXPECT_EQ(Count(), "0");
}

TEST_F(RunTransactionTest, AFunctionCannotCommitByItself) {
  for (const char* const mode : {"DELETE", "WAL"}) {
    db.Run(std::string("PRAGMA journal_mode = ") + mode);
    for (const char* const sql :
         {"COMMIT", "COMMIT; BEGIN", "ROLLBACK; INSERT INTO t VALUES (2)"}) {
      reusable.clear();
      const absl::Status status = Insert([&](DatabaseTransaction*) {
        EXPECT_NE(db.Run(sql), "");
        return absl::OkStatus();
      });
      EXPECT_TRUE(absl::IsFailedPrecondition(status)) << sql << ": " << status;
      EXPECT_THAT(status.ToString(), HasSubstr("by itself"));
      EXPECT_THAT(reusable, ElementsAre(true));
      EXPECT_EQ(Count(), "0");
    }
  }
}

// More than the cache holds, so SQLite writes to the file before the commit.
constexpr char kLargeInsert[] =
    "PRAGMA cache_size = 10; INSERT INTO t VALUES (zeroblob(1000000))";

TEST_F(RunTransactionTest, ARollbackIsNotTakenForACommit) {
  for (const char* const mode : {"DELETE", "WAL"}) {
    db.Run(std::string("PRAGMA journal_mode = ") + mode);
    reusable.clear();
    const auto then = [&](DatabaseTransaction*) {
      db.Run("SAVEPOINT mine");
      EXPECT_EQ(db.Run(kLargeInsert), "");
      EXPECT_EQ(db.Run(reusable.empty() ? "ROLLBACK" : "ROLLBACK TO mine"), "");
      return reusable.empty() ? absl::AbortedError("a conflict")
                              : absl::OkStatus();
    };
    EXPECT_EQ(Insert(then), absl::OkStatus()) << mode;
    EXPECT_EQ(Count(), "1");
    db.Run("DELETE FROM t");
  }
}

TEST_F(RunTransactionTest, AFailedWriteToTheDiskIsNotTakenForACommit) {
  const auto then = [&](DatabaseTransaction*) {
    if (!reusable.empty()) return absl::OkStatus();
    rlimit before{};
    getrlimit(RLIMIT_FSIZE, &before);
    const rlimit small = {100'000, before.rlim_max};
    const auto handler = signal(SIGXFSZ, SIG_IGN);
    setrlimit(RLIMIT_FSIZE, &small);
    const int code = sqlite3_exec(db.get(), kLargeInsert, {}, {}, {});
    setrlimit(RLIMIT_FSIZE, &before);
    signal(SIGXFSZ, handler);
    return SqliteDatabase::StatusOfStatement(db.get(), code);
  };
  EXPECT_EQ(Insert(then), absl::OkStatus());
  EXPECT_THAT(reusable, ElementsAre(false, true));
  EXPECT_EQ(Count(), "1");
}

TEST_F(RunTransactionTest, ATryThatEndsAfterTheTimeoutCommits) {
  const auto then = [](DatabaseTransaction*) {
    LetTimePass(absl::Milliseconds(2));
    return absl::OkStatus();
  };
  EXPECT_EQ(Insert(then, absl::Milliseconds(1)), absl::OkStatus());
  EXPECT_EQ(Count(), "1");
}

TEST_F(RunTransactionTest, TheManualsAccountRefusesInOneTry) {
  Account account;
  ResourceDatabase wallet("wallet", &account);
  Databases both({sqlite.get(), &wallet}, {absl::InfiniteDuration()});
  for (const char* const amount : {"-101", "ten"}) {
    reusable.clear();
    const absl::Status status =
        RunTransaction(&both, std::tie(source), absl::Seconds(15),
                       [&](sqlite3*, DatabaseTransaction* txn) {
                         return wallet.Add(amount, txn);
                       });
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_EQ(reusable.size(), 1U);
  }
}

TEST_F(RunTransactionTest, AListTakesARepeatedSourceOnce) {
  const std::vector<ConnectionSource<sqlite3>*> twice = {&source, &source};
  const auto work = [&](const std::vector<sqlite3*>& connections,
                        DatabaseTransaction* txn) {
    EXPECT_THAT(connections, ElementsAre(db.get(), db.get()));
    db.Run("INSERT INTO t VALUES (1)");
    return files.Add("work", txn);
  };
  EXPECT_EQ(RunTransactionOnList(&all, twice, absl::Minutes(1), work),
            absl::OkStatus());
  EXPECT_THAT(reusable, ElementsAre(true));
  EXPECT_EQ(Count(), "1");
  EXPECT_EQ(resource.committed().size(), 1U);
}

TEST_F(RunTransactionTest, AnInvalidListIsRejectedBeforeTheFunctionRuns) {
  const auto error = [&](const std::vector<ConnectionSource<sqlite3>*>& list) {
    const auto work = [](const std::vector<sqlite3*>&) {
      return absl::InternalError("it has run");
    };
    const absl::Status status =
        RunTransactionOnList(&all, list, absl::Minutes(1), work);
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
    return status.ToString();
  };
  EXPECT_THAT(error({}), HasSubstr("sources is empty"));
  EXPECT_THAT(error({&source, nullptr}), HasSubstr("sources[1] is null"));
  ConnectionSource<sqlite3> copy = source;
  EXPECT_THAT(error({&source, &copy}), HasSubstr("already part"));
}

TEST_F(RunTransactionTest, AnExceptionRollsBackAndReturnsTheConnection) {
  const auto then = [](DatabaseTransaction*) -> absl::Status {
    throw std::runtime_error("mine");
  };
  EXPECT_THROW(Insert(then).IgnoreError(), std::runtime_error);
  EXPECT_EQ(Count(), "0");
  EXPECT_THAT(reusable, ElementsAre(true));
}

}  // namespace
}  // namespace trivet::run_transaction_test
