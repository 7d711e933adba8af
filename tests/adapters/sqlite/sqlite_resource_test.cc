// SPDX-License-Identifier: Apache-2.0
//
// SqliteResource: the conformance suite, and the rules of its own.

#include "trivet/adapters/sqlite/sqlite_resource.h"

#include <sys/stat.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/sqlite/sync_recorder.h"
#include "tests/support/fork.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sqlite_resource_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

// The work is the statement that reserves.
SqliteResourceOptions Options() {
  SqliteResourceOptions options;
  options.create = true;
  options.schema =
      "CREATE TABLE IF NOT EXISTS seat (n UNIQUE CHECK (n > 0));"
      "CREATE TABLE IF NOT EXISTS sold (work);"
      "CREATE TABLE IF NOT EXISTS kinds (i INTEGER, r REAL, t TEXT, b BLOB)";
  options.reserve = RunAsSql;
  options.confirm = [](SqlSession& sql, const std::string& work) {
    sql.Run("INSERT INTO sold VALUES ($1)", {work});
  };
  options.cancel = [](SqlSession& sql, const std::string& /*work*/) {
    sql.Run("DELETE FROM seat WHERE n = (SELECT max(n) FROM seat)");
  };
  return options;
}

std::string Take(int seat) {
  return absl::StrCat("INSERT INTO seat VALUES (", seat, ") RETURNING n");
}

// A seat that is not free may only be reserved.
absl::StatusOr<std::string> Reserve(SqlSession& sql, const std::string& work) {
  absl::StatusOr<std::string> taken = RunAsSql(sql, work);
  if (taken.ok()) return taken;
  const auto reserved = sql.Run(
      "SELECT 1 WHERE (SELECT count(*) FROM seat) > "
      "(SELECT count(*) FROM sold)");
  return reserved.empty() ? taken : absl::AbortedError("seats are reserved");
}

class Subject final : public testing::ResourceSubject {
 public:
  Resource* resource() override { return primary_.get(); }
  Resource* standby_resource() override { return standby_.get(); }
  testing::Pace pace() const override { return pace_; }
  std::string NewWork() override {
    ++seats_;
    return absl::StrCat("INSERT INTO seat SELECT ", seats_,
                        " WHERE (SELECT count(*) FROM seat) < ", kRoom,
                        " RETURNING n");
  }
  int CountDone() override {
    return std::stoi(SqliteFile(path_).Run("SELECT count(*) FROM sold"));
  }
  std::string refused_work() override { return Take(0); }
  bool Restart() override {
    primary_ = nullptr;
    primary_ = Open();
    return true;
  }
  bool RestartWithoutUnsyncedWrites() override {
    disk_.CutPower(folder_, [this] {
      primary_ = nullptr;
      standby_ = nullptr;
    });
    standby_ = Open();
    return Restart();
  }
  std::pair<std::string, std::string> NewConflictingWorkPair() override {
    const std::string work =
        "INSERT OR IGNORE INTO seat VALUES (1) RETURNING n";
    return {work, work};
  }
  std::string NewWorkOfTheLargestSize() override {
    return std::string(size_t{1} << 20, ' ') + NewWork();
  }
  bool HoldUpStore(bool held) override {
    writer_.reset();
    return !held || writer_.emplace(path_).Run("BEGIN IMMEDIATE").empty();
  }
  bool FailNextCommitOfStore() override {
    disk_.FailNextWrite();  // SQLite writes a small transaction at its commit.
    return true;
  }

 private:
  std::unique_ptr<SqliteResource> Open() const {
    SqliteResourceOptions options = Options();
    options.reserve = Reserve;
    return SqliteResource::Open(path_, options).value();
  }

  SyncRecorder disk_;
  const TempDir folder_{WhereSyncsAreCheap()};
  const std::string path_ = folder_.Sub("db");
  const testing::Pace pace_;
  int seats_ = 0;
  std::optional<SqliteFile> writer_;
  std::unique_ptr<SqliteResource> primary_ = Open();
  std::unique_ptr<SqliteResource> standby_ = Open();
};

TRIVET_TEST_CONFORMANCE(SqliteResource, ResourceSuite,
                        [] { return std::make_unique<Subject>(); });

struct SqliteResourceTest : ::testing::Test {
  void SetUp() override { ASSERT_TRUE(east->Fence("east", 1).ok()); }
  std::string Query(const std::string& sql) const {
    return SqliteFile(path).Run(sql);
  }
  std::string Try(const std::string& work) {
    return Shown(VoteOf(*east, ++txns, work));
  }

  // Occupies the resource's thread until `release`, so that the calls made
  // meanwhile form one batch.
  void Occupy() {
    east->ListPrepared([this](const auto&) {
      occupied.Notify();
      release.Wait();
    });
    occupied.Wait();
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::string path = folder.Sub("db");
  Event occupied;
  Event release;
  uint64_t txns = 100;
  std::unique_ptr<SqliteResource> east =
      SqliteResource::Open(path, Options()).value();
};

TEST_F(SqliteResourceTest, OnlyTheFunctionsOwnAbortedIsAConflict) {
  SqliteResourceOptions options = Options();
  options.reserve = [](SqlSession& sql,
                       const std::string& work) -> absl::StatusOr<std::string> {
    sql.Run(work);
    return absl::AbortedError("it depends");
  };
  const auto next = SqliteResource::Open(path, options).value();
  ASSERT_EQ(next->Fence("east", 2), absl::OkStatus());
  const Vote conflict = VoteOf(*next, 1, Take(1), "key");
  EXPECT_EQ(Shown(conflict), "retry: it depends");
  EXPECT_EQ(conflict.obstacle, Vote::kConflict);
  EXPECT_EQ(Query("SELECT count(*) FROM seat"), "0");

  EXPECT_EQ(VoteOf(*next, 2, "wrong SQL").obstacle, Vote::kNoObstacle);
  EXPECT_EQ(VoteOf(*east, 3, Take(1)).obstacle, Vote::kNoObstacle);  // Fenced.
}

TEST_F(SqliteResourceTest, TheRetryOfSlowSqlGivesWay) {
  int slow_runs = 0;
  SqliteResourceOptions options = Options();
  options.reserve =
      [&](SqlSession&, const std::string& work) -> absl::StatusOr<std::string> {
    if (work != "slow") return "";
    ++slow_runs;
    LetTimePass(absl::Milliseconds(2600));  // This is the fault.
    return absl::DeadlineExceededError("a bad plan");
  };
  east = SqliteResource::Open(path, options).value();
  ASSERT_TRUE(east->Fence("east", 2).ok());
  EXPECT_EQ(VoteOf(*east, 1, "slow", "big").kind, Vote::kNo);
  EXPECT_THAT(VoteOf(*east, 2, "slow", "big").reason, HasSubstr("give way"));
  EXPECT_EQ(slow_runs, 1);
  EXPECT_EQ(VoteOf(*east, 3, "fast", "small").kind, Vote::kYes);
  EXPECT_THAT(east->SafetyWarnings(),
              ElementsAre(HasSubstr("request \"big\" took")));
}

TEST_F(SqliteResourceTest, EnforcesForeignKeysOnRequest) {
  SqliteResourceOptions options = Options();
  options.schema +=
      "; PRAGMA foreign_keys = ON; CREATE TABLE IF NOT EXISTS ticket (now "
      "REFERENCES seat (n), later REFERENCES seat (n) DEFERRABLE INITIALLY "
      "DEFERRED)";
  const absl::Status unset = SqliteResource::Open(path, options).status();
  EXPECT_TRUE(absl::IsInvalidArgument(unset)) << unset;
  EXPECT_THAT(unset.ToString(),
              HasSubstr("\"ticket\" has a foreign key; set "
                        "SqliteResourceOptions.foreign_keys"));
  EXPECT_EQ(Query("SELECT name FROM sqlite_master WHERE name = 'ticket'"), "");

  options.foreign_keys = false;
  EXPECT_THAT(SqliteResource::Open(path, options).value()->SafetyWarnings(),
              ::testing::ElementsAre(HasSubstr(
                  "not enforced; use SqliteResourceOptions.foreign_keys")));

  options.foreign_keys = true;
  east = SqliteResource::Open(path, options).value();
  ASSERT_EQ(east->Fence("east", 2), absl::OkStatus());
  EXPECT_THAT(east->SafetyWarnings(), ::testing::IsEmpty());
  for (const char* const values : {"7, NULL", "NULL, 7"}) {
    const Vote vote = VoteOf(
        *east, ++txns,
        absl::StrCat("INSERT INTO ticket VALUES (", values, ") RETURNING 1"));
    EXPECT_TRUE(vote.is_refusal) << values;
    EXPECT_EQ(vote.reason, "FOREIGN KEY constraint failed");
  }
  EXPECT_EQ(east->Transact([](SqlSession& sql) {
    sql.Run("INSERT INTO ticket VALUES (NULL, 7)");
    sql.Run(Take(7));
  }),
            absl::OkStatus());
  EXPECT_EQ(Query("SELECT count(*) FROM ticket"), "1");
}

TEST_F(SqliteResourceTest, AForeignKeyFromAMigrationIsNotIgnored) {
  constexpr char kMigration[] = "CREATE TABLE ticket (n REFERENCES seat (n))";
  EXPECT_THAT(
      east->Transact([&](SqlSession& sql) { sql.Run(kMigration); }).ToString(),
      HasSubstr("has a foreign key"));

  ASSERT_EQ(Query(kMigration), "");
  EXPECT_EQ(Try("INSERT INTO ticket VALUES (7) RETURNING 1"),
            "refusal: FOREIGN KEY constraint failed");
  EXPECT_THAT(SqliteResource::Open(path, Options()).status().ToString(),
              HasSubstr("has a foreign key"));
}

TEST_F(SqliteResourceTest, OnlyANumberCanBeReadAsOne) {
  SqlSession::Row row;
  ASSERT_EQ(east->Transact([&](SqlSession& sql) {
    row = sql.Run("SELECT -7, 100.5, '12', NULL, 'ten', x'37', 1e19").at(0);
  }),
            absl::OkStatus());
  std::vector<std::optional<int64_t>> numbers;
  std::vector<std::optional<double>> reals;
  for (const SqlValue& value : row) {
    numbers.emplace_back();
    reals.emplace_back();
    if (value.number().ok()) numbers.back() = *value.number();
    if (value.real().ok()) reals.back() = *value.real();
  }
  constexpr auto kError = std::nullopt;
  EXPECT_THAT(numbers,
              ElementsAre(-7, kError, 12, kError, kError, kError, kError));
  EXPECT_THAT(reals, ElementsAre(-7, 100.5, 12, kError, kError, kError, 1e19));
}

TEST_F(SqliteResourceTest, ADecimalIsANumber) {
  std::vector<std::string> texts;
  ASSERT_EQ(east->Transact([&](SqlSession& sql) {
    const auto rows = sql.Run("SELECT min($1, 0), 100000.0, 0.0005",
                              {SqlValue::Numeric("-60.50")});
    for (const SqlValue& value : rows.at(0)) texts.push_back(value.text);
  }),
            absl::OkStatus());
  EXPECT_THAT(texts, ElementsAre("-60.5", "100000", "0.0005"));
}

TEST_F(SqliteResourceTest, TheValueOfANullRefusesTheRequest) {
  SqliteResourceOptions options = Options();
  options.reserve = [](SqlSession& sql, const std::string& /*work*/) {
    return absl::StrCat(sql.Run("SELECT NULL").at(0).at(0).number().value());
  };
  east = nullptr;
  east = SqliteResource::Open(path, options).value();
  ASSERT_TRUE(east->Fence("east", 2).ok());
  EXPECT_THAT(Try("work"), StartsWith("refusal: NULL is not"));
}

TEST_F(SqliteResourceTest, ReadingARowAfterAnErrorReportsThatError) {
  SqliteResourceOptions options = Options();
  options.reserve = [](SqlSession& sql, const std::string& statement) {
    return sql.Run(statement)[0][0].text;
  };
  east = nullptr;
  east = SqliteResource::Open(path, options).value();
  ASSERT_TRUE(east->Fence("east", 2).ok());
  EXPECT_EQ(Try("SELECT * FROM typo"), "retry: no such table: typo");
}

TEST_F(SqliteResourceTest, AReturnedErrorUndoesTheFunctionsStatements) {
  const auto count_and_fail = [](SqlSession& sql, auto&&... /*work*/) {
    sql.Run("INSERT INTO counted VALUES (1)");
    return sql.RunForOneRow("SELECT 1 WHERE 0");
  };
  SqliteResourceOptions options = Options();
  options.schema += "; CREATE TABLE counted (n)";
  options.confirm = options.cancel = count_and_fail;
  east = nullptr;
  east = SqliteResource::Open(path, options).value();
  ASSERT_TRUE(east->Fence("east", 2).ok());

  EXPECT_TRUE(absl::IsNotFound(east->Transact(count_and_fail)));
  ASSERT_EQ(VoteOf(*east, 1, "SELECT 1").kind, Vote::kYes);
  EXPECT_THAT(Finish(*east, 1, Decision::kCommit).ToString(),
              HasSubstr("confirm has returned NOT_FOUND"));
  EXPECT_THAT(Finish(*east, 1, Decision::kAbort).ToString(),
              HasSubstr("cancel has returned NOT_FOUND"));
  EXPECT_EQ(east->Transact([](SqlSession& sql) {
    EXPECT_TRUE(sql.Run("SELECT * FROM counted").empty());
  }),
            absl::OkStatus());
}

TEST_F(SqliteResourceTest, ValuesStayValues) {
  EXPECT_EQ(east->Transact(ExpectValuesStayValues), absl::OkStatus());
  const absl::Status cut = east->Transact([](SqlSession& sql) {
    sql.Run("SELECT $1", {std::string_view("a\0b", 3)});
  });
  EXPECT_EQ(cut.message(),
            "parameter $1 is text with a NUL; use SqlValue::Blob");
}

TEST_F(SqliteResourceTest, OnlyTheDataOrTheFunctionRefuses) {
  EXPECT_EQ(Try("SELECT 1 WHERE 0"), "refusal: no rows");
  EXPECT_THAT(Try(Take(0)), StartsWith("refusal: CHECK constraint failed"));
  // The function says "no rows" for these too.
  EXPECT_EQ(Try("SELECT * FROM typo"), "retry: no such table: typo");
  EXPECT_THAT(Try("SELECT $1"), StartsWith("retry: \"SELECT $1\" needs $1"));
  EXPECT_THAT(Try("SELECT :name"), HasSubstr("name parameters $1, $2"));
  EXPECT_THAT(Try("SELECT 1; SELECT 2"), StartsWith("retry: Run takes one"));
  EXPECT_THAT(Try(std::string("SELECT 1\0 WHERE 0", 17)), HasSubstr("NUL"));
  ASSERT_TRUE(east->Transact([](SqlSession& sql) {
                    sql.Run("PRAGMA max_page_count = 1");
                  })
                  .ok());
  EXPECT_THAT(
      Try("INSERT INTO seat VALUES (zeroblob(1e6)) RETURNING 1"),
      ::testing::MatchesRegex("retry: .*/db: database or disk is full"));
}

TEST_F(SqliteResourceTest, AFunctionCannotEndTheTransaction) {
  for (const char* const end :
       {"COMMIT", "END", "ROLLBACK", "RELEASE Trivet", "ROLLBACK TO trivet"}) {
    const absl::Status status = east->Transact([&](SqlSession& sql) {
      sql.Run(Take(1));
      sql.Run(end);
    });
    EXPECT_THAT(std::string(status.message()),
                HasSubstr("may not begin or end"))
        << end;
  }
  EXPECT_EQ(Query("SELECT count(*) FROM seat"), "0");
}

TEST_F(SqliteResourceTest, AFailureSparesItsBatchAndAnswersFollowTheCommit) {
  Occupy();
  const std::vector<std::string> works = {
      Take(1), Take(1), "INSERT OR ROLLBACK INTO seat VALUES (1)", Take(2)};
  std::vector<Awaiter<std::string>> votes(works.size());
  for (size_t i = 0; i < works.size(); ++i) {
    east->Prepare(
        Txn(i + 1), works[i], [this, done = votes[i].Done()](const Vote& vote) {
          done(Shown(vote) + ", seen " + Query("SELECT min(n) FROM seat"));
        });
  }
  release.Notify();
  EXPECT_EQ(votes[0].Wait(), "yes: 1, seen 1");
  EXPECT_THAT(votes[1].Wait(), StartsWith("refusal: UNIQUE"));
  EXPECT_THAT(votes[2].Wait(), StartsWith("refusal: UNIQUE"));
  EXPECT_EQ(votes[3].Wait(), "yes: 2, seen 1");
  EXPECT_THAT(PreparedOf(*east).value(), ElementsAre(Txn(1), Txn(4)));
}

TEST_F(SqliteResourceTest, AFailedConfirmKeepsTheBranch) {
  ASSERT_EQ(Shown(VoteOf(*east, 1, Take(1), "k")), "yes: 1");
  Query("ALTER TABLE sold RENAME TO away");
  EXPECT_EQ(Finish(*east, 1), absl::InternalError("no such table: sold"));
  EXPECT_THAT(PreparedOf(*east).value(), ElementsAre(Txn(1)));
  Query("ALTER TABLE away RENAME TO sold");
  EXPECT_TRUE(Finish(*east, 1).ok());
  EXPECT_EQ(Query("SELECT work FROM sold"), Take(1));
}

TEST_F(SqliteResourceTest, ACallKeepsTheEpochThatItWasMadeUnder) {
  Occupy();
  Awaiter<Vote> vote;
  east->Prepare(Txn(1), Take(1), vote.Done());
  ASSERT_TRUE(
      SqliteResource::Open(path, Options()).value()->Fence("east", 2).ok());
  release.Notify();
  ASSERT_TRUE(east->Fence("east", 3).ok());
  EXPECT_THAT(Shown(vote.Wait()), StartsWith("retry: the resource is fenced"));
}

TEST_F(SqliteResourceTest, ScansDeleteExpiredKeysOnly) {
  ASSERT_EQ(Shown(VoteOf(*east, 1, Take(1), "young")), "yes: 1");
  ASSERT_TRUE(Finish(*east, 1).ok());
  Query("UPDATE trivet_request SET committed = committed - 23 * 3600");
  ASSERT_EQ(Query("WITH RECURSIVE n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n "
                  "WHERE i < 2500) "
                  "INSERT INTO trivet_request SELECT i, '', '', strftime('%s', "
                  "'now') - 25 * 3600 FROM n"),
            "");
  EXPECT_THAT(PreparedOf(*east).value(), IsEmpty());
  Eventually(
      [&] { return Query("SELECT count(*) FROM trivet_request") == "1"; });
  EXPECT_EQ(Shown(VoteOf(*east, 2, Take(1), "young")), "repeat: 1");
}

TEST_F(SqliteResourceTest, WarnsOfAnExistingFileThatEveryUserCanRead) {
  const auto warnings_with = [this](const std::string& file, mode_t mode) {
    EXPECT_EQ(chmod(file.c_str(), mode), 0);
    return SqliteResource::Open(path, Options()).value()->SafetyWarnings();
  };
  EXPECT_THAT(warnings_with(path, 0644), IsEmpty());
  EXPECT_THAT(warnings_with(folder.path(), 0755),
              ElementsAre(HasSubstr("every user of this machine can read")));
  EXPECT_THAT(warnings_with(path, 0640), IsEmpty());
}

TEST_F(SqliteResourceTest, RefusesAWrongFileOrOption) {
  EXPECT_THAT(std::string(east->Identify("west").status().message()),
              HasSubstr("belongs to participant \"east\""));
  SqliteResourceOptions options = Options();
  options.create = false;
  EXPECT_TRUE(absl::IsNotFound(
      SqliteResource::Open(folder.Sub("other"), options).status()));
  EXPECT_FALSE(std::filesystem::exists(folder.Sub("other")));
  options.schema = "CREATE TABLE seat (n)";
  EXPECT_EQ(SqliteResource::Open(path, options).status(),
            absl::InvalidArgumentError(
                "SqliteResourceOptions.schema: table seat already exists"));
  options.key_retention = absl::ZeroDuration();
  EXPECT_THAT(SqliteResource::Open(path, options).status().ToString(),
              HasSubstr("key_retention is 0"));
  EXPECT_TRUE(absl::IsInvalidArgument(SqliteResource::Open(path, {}).status()));
}

TEST_F(SqliteResourceTest, DoesNothingInAForkedChild) {
  EXPECT_TRUE(InChild([&] {
    const Vote vote = VoteOf(*east, 1, Take(1));
    east = nullptr;
    return vote.kind == Vote::kNo && !vote.is_refusal;
  }));
  EXPECT_EQ(Try(Take(1)), "yes: 1");
}

TEST_F(SqliteResourceTest, OpensTheGoldenTables) {
  const std::string golden = folder.Sub("golden");
  ASSERT_EQ(SqliteFile(golden).Run(GoldenSql("sqlite_resource_v1.sql")), "");
  constexpr char kTables[] =
      "SELECT group_concat(sql) FROM (SELECT sql FROM sqlite_master WHERE name "
      "LIKE 'trivet%' ORDER BY name)";
  EXPECT_EQ(SqliteFile(folder.Sub("marked"))
                .Run(GoldenSql("sqlite_resource_v1.sql") +
                     GoldenSql("sqlite_markers_v1.sql") +
                     GoldenSql("sqlite_branch_time_v1.sql") +
                     GoldenSql("sqlite_refusal_v1.sql") + kTables),
            Query(kTables));
  const auto resource = SqliteResource::Open(golden, Options()).value();
  const auto identity = resource->Identify("east").value();
  EXPECT_EQ(identity.id, "00112233445566778899aabbccddeeff");
  EXPECT_EQ(identity.epoch, 7U);
  ASSERT_TRUE(resource->Fence("east", 8).ok());
  EXPECT_THAT(PreparedOf(*resource).value(), ElementsAre(Txn(2)));
  EXPECT_EQ(Shown(VoteOf(*resource, 3, "work 1", "order-1")),
            "repeat: result 1");
  EXPECT_THAT(Shown(VoteOf(*resource, 4, "work 2", "order-2")),
              HasSubstr("in progress"));
  EXPECT_TRUE(Finish(*resource, 2).ok());
  EXPECT_EQ(Shown(VoteOf(*resource, 5, "work 2", "order-2")),
            "repeat: result 2");
}

}  // namespace
}  // namespace sqlite_resource_test
}  // namespace trivet
