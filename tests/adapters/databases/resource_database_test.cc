// SPDX-License-Identifier: Apache-2.0
//
// What recovery does with the branches of a ResourceDatabase.

#include "trivet/adapters/databases/resource_database.h"

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/databases/recovery_clock.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet::resource_database_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Answers the work "fail" with `no`, and prepares nothing for it.
struct FailingResource : FileResource {
  explicit FailingResource(const std::string& folder) : FileResource(folder) {
    on_apply = [this](const std::string& work) {
      applied.push_back(work);
      return absl::OkStatus();
    };
  }

  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    if (work == "fail") return std::move(done)(no);
    FileResource::Prepare(id, std::move(work), std::move(done));
  }

  // The request that seemed to have failed takes effect.
  void PrepareLate(const TxnId& id) {
    Prepare(id, "late", [](const Vote&) {});
  }

  Vote no{Vote::kNo, "no answer"};
  std::vector<std::string> applied;
};

struct ResourceDatabaseTest : ::testing::Test {
  struct Process {
    Process(ResourceDatabaseTest* test, absl::Duration patience)
        : db(test->folder.Sub("db")),
          sqlite(SqliteDatabase::Open(test->folder.Sub("db")).value()),
          files("files", &test->resource),
          all({sqlite.get(), &files}, {absl::InfiniteDuration(), patience}) {}

    absl::Status Commit(const std::string& work) {
      DatabaseTransaction txn(&all);
      EXPECT_EQ(files.Add(work, &txn), absl::OkStatus());
      EXPECT_EQ(sqlite->Begin(db.get(), &txn), absl::OkStatus());
      return txn.CommitOrError();
    }

    SqliteFile db;
    std::unique_ptr<SqliteDatabase> sqlite;
    ResourceDatabase files;
    Databases all;
  };

  // Runs a process whose last transaction gets the no vote, and which then
  // exits cleanly. Returns that transaction's id.
  TxnId FailAndExit() {
    Process process(this, absl::ZeroDuration());
    // On SQLite, a span begins only in the recovery after a first commit.
    EXPECT_EQ(process.Commit("read"), absl::OkStatus());
    EXPECT_EQ(process.all.Recover(), absl::OkStatus());
    const absl::Status error = process.Commit("fail");
    EXPECT_THAT(error, HasRolledBack());
    return TxnIdOf(error).value_or(TxnId());
  }

  TempDir folder{WhereSyncsAreCheap()};
  FailingResource resource{folder.path()};
};

TEST_F(ResourceDatabaseTest, ABranchThatAppearsAfterItsNoVoteIsRolledBack) {
  const TxnId id = FailAndExit();
  Process next(this, absl::ZeroDuration());
  EXPECT_EQ(next.all.Recover(), absl::OkStatus());
  EXPECT_THAT(resource.applied, IsEmpty());  // The id was not listed so far.

  resource.PrepareLate(id);
  EXPECT_EQ(next.all.Recover(), absl::OkStatus());
  EXPECT_THAT(resource.applied, ElementsAre(""));
  EXPECT_THAT(resource.prepared(), IsEmpty());
  EXPECT_THAT(resource.committed(), IsEmpty());
}

TEST_F(ResourceDatabaseTest, OnlyAnUncertainNoVoteCostsARow) {
  const auto count_rows = [this](const TxnId& id) {
    return SqliteFile(folder.Sub("db"))
        .Run("SELECT count(*) FROM trivet_decision WHERE txn = '" +
             id.ToString() + "'");
  };
  EXPECT_EQ(count_rows(FailAndExit()), "1");
  resource.no.obstacle = Vote::kConflict;
  EXPECT_EQ(count_rows(FailAndExit()), "0");
  resource.no.obstacle = Vote::kNoObstacle;
  resource.no.is_refusal = true;
  EXPECT_EQ(count_rows(FailAndExit()), "0");
}

TEST_F(ResourceDatabaseTest, ARefusalKeepsTheResourcesCodeAndMessage) {
  Process process(this, absl::Hours(1));
  resource.no = Vote::Refusal("no such card", absl::StatusCode::kNotFound);
  const absl::Status error = process.Commit("fail");
  EXPECT_TRUE(absl::IsFailedPrecondition(error)) << error;
  EXPECT_THAT(std::string(error.message()),
              ::testing::MatchesRegex("refused: resource.*: no such card"));
  EXPECT_EQ(RefusalOf(error), absl::NotFoundError("no such card"));
  EXPECT_TRUE(TxnIdOf(error).has_value());

  resource.no = Vote::Conflict("the card is busy");
  EXPECT_EQ(RefusalOf(process.Commit("fail")), absl::OkStatus());
}

TEST_F(ResourceDatabaseTest, RecoveryLeavesAnotherProcessTimeToCommit) {
  Process committing(this, absl::Hours(1));
  Process recovering(this, absl::Hours(1));
  ASSERT_EQ(recovering.all.Recover(), absl::OkStatus());
  resource.on_prepared = [&] {
    EXPECT_EQ(recovering.all.Recover(), absl::OkStatus());
  };
  EXPECT_EQ(committing.Commit("work"), absl::OkStatus());
  EXPECT_THAT(resource.applied, ElementsAre("work"));
}

TEST_F(ResourceDatabaseTest, ABranchIsRecoveredOnceThePatienceHasPassed) {
  const TxnId id = FailAndExit();
  Process next(this, absl::Milliseconds(50));
  ASSERT_EQ(next.all.Recover(), absl::OkStatus());
  resource.PrepareLate(id);
  EXPECT_EQ(next.all.Recover(), absl::OkStatus());
  EXPECT_THAT(resource.prepared(), ElementsAre(id));
  LetTimePass(absl::Milliseconds(50));
  EXPECT_EQ(next.all.Recover(), absl::OkStatus());
  EXPECT_THAT(resource.prepared(), IsEmpty());
}

TEST_F(ResourceDatabaseTest, AShortLivedProcessRecoversInItsOnlyRun) {
  resource.PrepareLate(FailAndExit());
  EXPECT_EQ(Process(this, absl::Hours(1)).all.Recover(), absl::OkStatus());
  EXPECT_THAT(resource.prepared(), IsEmpty());
}

TEST_F(ResourceDatabaseTest, ABacklogOfAppliedCommitsRaisesNoAlarm) {
  Process committing(this, absl::Hours(1));
  resource.on_apply = [](const std::string&) {
    return absl::UnavailableError("no answer");
  };
  for (int i = 0; i < 3; ++i)
    ASSERT_EQ(committing.Commit("work"), absl::OkStatus());
  internal::RecoveryTime now = std::chrono::steady_clock::now();
  int calls = 0;
  resource.on_apply = [&](const std::string&) {
    ++calls;
    now += std::chrono::seconds(3);
    return absl::OkStatus();
  };
  for (const TxnId& id : resource.prepared())
    resource.Apply(id, Decision::kCommit, "work", [](const absl::Status&) {});
  const internal::RecoverySources sources = {[&now] { return now; }};
  internal::RecoverySourcesOfThisThread() = &sources;
  Process next(this, absl::ZeroDuration());
  internal::RecoverySourcesOfThisThread() = nullptr;
  for (const int expected_calls : {2, 1, 0}) {
    calls = 0;
    EXPECT_EQ(next.all.Recover(), absl::OkStatus());
    EXPECT_EQ(calls, expected_calls);
  }
}

TEST_F(ResourceDatabaseTest, ASlowResourceGetsLimitedTimeInEachRun) {
  for (const TxnId& id : {FailAndExit(), FailAndExit(), FailAndExit()})
    resource.PrepareLate(id);
  internal::RecoveryTime now = std::chrono::steady_clock::now();
  const internal::RecoverySources sources = {[&now] { return now; }};
  internal::RecoverySourcesOfThisThread() = &sources;
  Process next(this, absl::ZeroDuration());
  internal::RecoverySourcesOfThisThread() = nullptr;
  resource.on_apply = [&now](const std::string&) {
    now += std::chrono::seconds(3);
    return absl::OkStatus();
  };
  EXPECT_TRUE(absl::IsUnavailable(next.all.Recover()));
  EXPECT_EQ(resource.prepared().size(), 1U);
  EXPECT_EQ(next.all.Recover(), absl::OkStatus());
  EXPECT_THAT(resource.prepared(), IsEmpty());
}

}  // namespace
}  // namespace trivet::resource_database_test
