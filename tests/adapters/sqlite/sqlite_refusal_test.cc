// SPDX-License-Identifier: Apache-2.0
//
// SqliteResource stores a refusal with its key.

#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/support/real_time.h"
#include "tests/support/refusal_calls.h"
#include "tests/support/resource_calls.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sqlite_refusal_test {
namespace {

using ::testing::IsEmpty;
using ::testing::StartsWith;

// This work is refused until a seat is added.
constexpr char kTakeSeat[] = "DELETE FROM seat RETURNING n";
constexpr char kAddSeat[] = "INSERT INTO seat VALUES (7) RETURNING n";
constexpr char kRefusals[] = "SELECT count(*) FROM trivet_refusal";

struct SqliteRefusalTest : ::testing::Test {
  static std::unique_ptr<SqliteResource> Open(const std::string& file,
                                              const SqlWork& work = RunAsSql) {
    SqliteResourceOptions options;
    options.create = true;
    options.foreign_keys = true;
    options.schema =
        "CREATE TABLE IF NOT EXISTS seat (n UNIQUE CHECK (n > 0));"
        "CREATE TABLE IF NOT EXISTS ticket "
        "(n REFERENCES seat (n) DEFERRABLE INITIALLY DEFERRED)";
    options.reserve = work;
    options.confirm = options.cancel = [](SqlSession&, const std::string&) {};
    return SqliteResource::Open(file, options).value();
  }
  void SetUp() override { Restart(); }
  void Restart(const SqlWork& work = RunAsSql) {
    east = nullptr;
    east = Open(path, work);
    ASSERT_EQ(internal::ResourceAccess::FenceWithMarkers(east.get(), "east",
                                                         ++epoch, {}),
              absl::OkStatus());
  }
  std::string Query(const std::string& sql) const {
    return SqliteFile(path).Run(sql);
  }
  std::string Try(const std::string& work, const std::string& key) {
    return ShownWithCause(VoteOf(*east, ++txns, work, key));
  }

  // Occupies the resource's thread until `release`, so that the calls made
  // meanwhile form one batch.
  void Occupy() {
    east->FindKey("any", [this](const auto& /*found*/) {
      occupied.Notify();
      release.Wait();
    });
    occupied.Wait();
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::string path = folder.Sub("db");
  Event occupied;
  Event release;
  uint64_t epoch = 0;
  uint64_t txns = 100;
  std::unique_ptr<SqliteResource> east;
};

TEST_F(SqliteRefusalTest, ARefusedKeyCannotCommitInTheFile) {
  EXPECT_EQ(Try(kTakeSeat, "k"), "stored: no rows");
  ASSERT_EQ(Query(kAddSeat), "7");
  Restart();
  EXPECT_EQ(Try(kTakeSeat, "k"), "repeated: no rows");
  EXPECT_EQ(ShownWithCause(VoteWithoutStoring(*east, 1, kTakeSeat, "k")),
            "repeated: no rows");
  EXPECT_EQ(Try("SELECT 1", "k"), "other work");
  EXPECT_EQ(ResultOfKey(*east, "k").value(), std::nullopt);
  EXPECT_EQ(Query("SELECT count(*) FROM trivet_request"), "0");
  EXPECT_EQ(Try(kTakeSeat, "new"), "yes: 7");
}

TEST_F(SqliteRefusalTest, KeepsTheCodeAndTheReasonButNoChange) {
  Restart([](SqlSession& sql,
             const std::string& /*work*/) -> absl::StatusOr<std::string> {
    sql.Run(kAddSeat);
    return absl::OutOfRangeError(LongestReason());
  });
  for (const auto cause : {Vote::kStoredRefusal, Vote::kRepeatedRefusal}) {
    const Vote vote = VoteOf(*east, ++txns, "", std::string("\0\xff", 2));
    EXPECT_EQ(vote.cause, cause);
    EXPECT_EQ(vote.refusal_code, absl::StatusCode::kOutOfRange);
    EXPECT_EQ(vote.reason, LongestReason());
  }
  EXPECT_EQ(Query("SELECT count(*) FROM seat"), "0");
}

TEST_F(SqliteRefusalTest, EveryKindOfRefusalIsStored) {
  ASSERT_EQ(Query("CREATE TRIGGER closed BEFORE INSERT ON seat WHEN new.n = 13 "
                  "BEGIN SELECT RAISE(ROLLBACK, 'closed'); END"),
            "");
  for (const char* const work : {"INSERT INTO seat VALUES (0)",
                                 "INSERT OR ROLLBACK INTO seat VALUES (0)",
                                 "INSERT INTO seat VALUES (13)",
                                 "INSERT INTO ticket VALUES (1) RETURNING n"}) {
    EXPECT_THAT(Try(work, work), StartsWith("stored: ")) << work;
    EXPECT_THAT(Try(work, work), StartsWith("repeated: ")) << work;
  }
  EXPECT_THAT(PreparedOf(*east).value(), IsEmpty());
}

TEST_F(SqliteRefusalTest, NothingElseIsStored) {
  EXPECT_EQ(ShownWithCause(VoteWithoutStoring(*east, 1, kTakeSeat, "k")),
            "refusal: no rows");
  EXPECT_EQ(Try(kTakeSeat, /*key=*/""), "refusal: no rows");
  for (const char* const work : {"SELECT missing()", "COMMIT"})
    EXPECT_THAT(Try(work, "k"), StartsWith("retry: ")) << work;
  Restart([](SqlSession& /*sql*/,
             const std::string& work) -> absl::StatusOr<std::string> {
    if (work == "throw") throw std::runtime_error("bug");
    return absl::DeadlineExceededError("slow");
  });
  EXPECT_THAT(Try("throw", "k"), StartsWith("retry: "));
  EXPECT_EQ(Try("wait", "k"), "retry: slow");
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_F(SqliteRefusalTest, AFailureOfTrivetsOwnStatementIsRetried) {
  for (const char* const table : {"trivet_branch", "trivet_refusal"}) {
    ASSERT_EQ(Query(absl::StrCat(
                  "CREATE TRIGGER no_", table, " BEFORE INSERT ON ", table,
                  " BEGIN SELECT RAISE(ABORT, '", table, " is closed'); END")),
              "");
  }
  EXPECT_EQ(Try(kAddSeat, "k"), "retry: trivet_branch is closed");
  EXPECT_EQ(Try(kTakeSeat, "k"), "retry: trivet_refusal is closed");
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_F(SqliteRefusalTest, ACopyThatIsPreparedInBetweenPreventsTheRefusal) {
  Awaiter<Vote> refused;
  Awaiter<Vote> copy;
  Occupy();
  east->PrepareOnce(Txn(1), {"k", kTakeSeat}, refused.Done());
  east->Prepare(Txn(2), kAddSeat, [](const Vote& /*vote*/) {});
  east->PrepareOnce(Txn(3), {"k", kTakeSeat}, copy.Done());
  release.Notify();
  EXPECT_EQ(ShownWithCause(refused.Wait()), "in progress");
  EXPECT_EQ(ShownWithCause(copy.Wait()), "yes: 7");
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_F(SqliteRefusalTest, TwoCopiesInOneBatchStoreOneRefusal) {
  Awaiter<Vote> first;
  Awaiter<Vote> second;
  Occupy();
  east->PrepareOnce(Txn(1), {"k", kTakeSeat}, first.Done());
  east->PrepareOnce(Txn(2), {"k", kTakeSeat}, second.Done());
  release.Notify();
  EXPECT_EQ(ShownWithCause(first.Wait()), "stored: no rows");
  EXPECT_EQ(ShownWithCause(second.Wait()), "repeated: no rows");
}

TEST_F(SqliteRefusalTest, AFenceInBetweenPreventsTheRefusal) {
  Awaiter<Vote> vote;
  Occupy();
  // This callback runs after the batch, and before the refusal is stored.
  east->FindKey("any", [this](const auto& /*found*/) {
    EXPECT_EQ(Open(path)->Fence("east", epoch + 1), absl::OkStatus());
  });
  east->PrepareOnce(Txn(1), {"k", kTakeSeat}, vote.Done());
  release.Notify();
  EXPECT_THAT(Shown(vote.Wait()), StartsWith("retry: the resource is fenced"));
  EXPECT_EQ(Query(kRefusals), "0");
}

TEST_F(SqliteRefusalTest, NoRefusedRequestCommits) {
  RaceCopiesOfRequests(*east, "SELECT 1 WHERE random() % 2 = 0");
}

TEST_F(SqliteRefusalTest, ScansDeleteExpiredRefusalsOnly) {
  ASSERT_EQ(Try(kTakeSeat, "young"), "stored: no rows");
  ASSERT_EQ(Query("UPDATE trivet_refusal SET refused = refused - 23 * 3600;"
                  "WITH RECURSIVE n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n "
                  "WHERE i < 2500) INSERT INTO trivet_refusal SELECT i, '', 9, "
                  "'', strftime('%s', 'now') - 25 * 3600 FROM n"),
            "");
  EXPECT_THAT(PreparedOf(*east).value(), IsEmpty());
  Eventually([&] { return Query(kRefusals) == "1"; });
  EXPECT_EQ(Try(kTakeSeat, "young"), "repeated: no rows");
}

TEST_F(SqliteRefusalTest, ARefusalIsNoOlderThanTheExpiryClock) {
  ASSERT_EQ(Query("UPDATE trivet_term SET clock = 4102444800"), "");
  ASSERT_EQ(Try(kTakeSeat, "k"), "stored: no rows");
  EXPECT_EQ(Query("SELECT refused FROM trivet_refusal"), "4102444800");
}

TEST_F(SqliteRefusalTest, ReadsTheGoldenTable) {
  east = nullptr;
  const SqliteFile golden(folder.Sub("golden"));
  ASSERT_EQ(golden.Run(GoldenSql("sqlite_resource_v1.sql") +
                       GoldenSql("sqlite_refusal_v1.sql")),
            "");
  east = Open(folder.Sub("golden"));
  ASSERT_EQ(east->Fence("east", 8), absl::OkStatus());
  const Vote vote = VoteOf(*east, 3, "work 3", "order-3");
  EXPECT_EQ(ShownWithCause(vote), "repeated: no such seat");
  EXPECT_EQ(vote.refusal_code, absl::StatusCode::kNotFound);

  // Release 0.13 ignores refusals, so it can prepare and commit a refused key.
  ASSERT_EQ(
      golden.Run("UPDATE trivet_refusal SET key = CAST('order-2' AS BLOB)"),
      "");
  EXPECT_EQ(Try("work 2", "order-2"), "in progress");
  EXPECT_EQ(Finish(*east, 2), absl::OkStatus());
  EXPECT_EQ(Try("work 2", "order-2"), "repeat: result 2");
}

}  // namespace
}  // namespace sqlite_refusal_test
}  // namespace trivet
