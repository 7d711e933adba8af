// SPDX-License-Identifier: Apache-2.0
//
// An operator follows the runbooks for locks, on SQLite.

#include <csignal>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "tests/support/manual_sql.h"
#include "tests/support/process.h"
#include "tests/support/runbook.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_fence.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
namespace lock_runbook_test {
namespace {

struct LockRunbookTest : ::testing::Test {
  // Ignores dates and holders.
  Runbook Open(const std::string& name) const {
    return {TRIVET_TOOL,
            name,
            {{"TRIVET_LOCK_BACKEND", url}},
            R"(\d{4}-\d\d-\d\dT[\d:]+|[\w.-]+:\d+)"};
  }

  Process LockRun(Words words) const {
    words.insert(words.begin(),
                 {TRIVET_TOOL, "lock", "run", "--backend", url, "--ttl", "1h"});
    return Process(words);
  }

  const TempDir folder{WhereSyncsAreCheap()};
  std::string url = "sqlite://" + folder.Sub("locks.db");
};

TEST_F(LockRunbookTest, StopsOrBreaksAHolderThatHangs) {
  const Words hang = {"nightly", "--", "sh", "-c", "echo held; exec sleep 600"};
  Runbook book = Open("lock-stuck");
  Process holder = LockRun(hang);
  holder.AwaitSaying("held");
  book.Run("status");
  book.Set("PID", std::to_string(holder.pid()));
  book.Run("kill");
  book.Run("lock run");
  EXPECT_EQ(holder.Status(), 128 + SIGTERM);

  url += "2";  // The same incident again, for the other remedy.
  book.Set("TRIVET_LOCK_BACKEND", url);
  Process out_of_reach = LockRun(hang);
  out_of_reach.AwaitSaying("held");
  book.Run("break");
}

TEST_F(LockRunbookTest, ProbesAStoreThatDoesNotAnswer) {
  ASSERT_EQ(LockRun({"nightly", "--", "true"}).Status(), 0);
  Runbook book = Open("lock-store-down");
  const SqliteFile blocker(folder.Sub("locks.db"));
  ASSERT_EQ(blocker.Run("BEGIN IMMEDIATE"), "");
  book.Await("probe", /*status=*/69);
  ASSERT_EQ(blocker.Run("ROLLBACK"), "");
  book.Run("probe");
}

TEST_F(LockRunbookTest, ResetsAFenceAfterTheStoreIsLost) {
  const SqliteFile data(folder.Sub("data.db"));
  const auto admit = [&](const char* resource, uint64_t value,
                         uint64_t generation = 0) {
    FencingToken token;
    token.generation = generation;
    token.value = value;
    EXPECT_EQ(data.Run("BEGIN IMMEDIATE"), "");
    absl::Status admitted = AdmitInSqlite(data.get(), resource, token);
    EXPECT_EQ(data.Run("COMMIT"), "");
    return admitted;
  };
  ASSERT_EQ(admit("report", 31), absl::OkStatus());
  ASSERT_EQ(admit("other", 31), absl::OkStatus());

  Runbook book = Open("lock-store-lost");
  book.ExpectShows("## Symptom", admit("report", 1).ToString());
  book.ExpectNamedBy(admit("report", 1, /*generation=*/7).ToString());
  book.Run("lock run");
  EXPECT_EQ(data.Run(SqlAfter(book.page(), "Compare")), "0.31");
  const std::string reset = SqlAfter(book.page(), "Reset each fence");
  const std::string compare = SqlAfter(book.page(), "Compare");
  EXPECT_EQ(data.Run(reset.substr(0, reset.find(';')) +
                     compare.substr(compare.find(" WHERE"))),
            "");
  EXPECT_EQ(admit("report", 2), absl::OkStatus());
  EXPECT_EQ(data.Run(SqlAfter(book.page(), "Compare")), "0.2");
  EXPECT_FALSE(admit("other", 2).ok());
  EXPECT_EQ(data.Run(reset), "");
  EXPECT_EQ(admit("other", 2), absl::OkStatus());
}

TEST_F(LockRunbookTest, RepeatsAJobThatHasFailed) {
  ASSERT_EQ(
      LockRun({"--at-most-every", "20h", "report", "--", "false"}).Status(), 1);
  Runbook book = Open("job-skipped");
  book.Set("JOB", "true");
  for (const char* const step : {"status", "reset", "lock run", "status"})
    book.Run(step);
}

}  // namespace
}  // namespace lock_runbook_test
}  // namespace trivet
