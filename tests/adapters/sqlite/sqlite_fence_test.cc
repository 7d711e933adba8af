// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/sqlite/sqlite_fence.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/sqlite/sqlite_fixture.h"
#include "tests/support/temp_dir.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
namespace {

using ::testing::HasSubstr;

class SqliteFenceTest : public ::testing::Test {
 protected:
  SqliteFenceTest() {
    EXPECT_EQ(db_.Run("CREATE TABLE report (text TEXT)"), SQLITE_OK);
  }

  // A writer, as the header shows it.
  absl::Status Write(FencingToken token, const std::string& text,
                     std::string_view resource = "report") {
    EXPECT_EQ(db_.Run("BEGIN IMMEDIATE"), SQLITE_OK);
    absl::Status admitted = AdmitInSqlite(db_.get(), resource, token);
    if (admitted.ok()) {
      EXPECT_EQ(db_.Run("INSERT INTO report VALUES ('" + text + "')"),
                SQLITE_OK);
    }
    EXPECT_EQ(db_.Run(admitted.ok() ? "COMMIT" : "ROLLBACK"), SQLITE_OK);
    return admitted;
  }

  TempDir folder_;
  Connection db_{folder_.Sub("app.db")};
};

TEST_F(SqliteFenceTest, AStaleWriterIsRefused) {
  EXPECT_TRUE(Write({0, 33}, "first").ok());
  EXPECT_TRUE(Write({0, 33}, "again").ok());
  EXPECT_TRUE(Write({0, 34}, "the next holder").ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(Write({0, 33}, "stale")));
  EXPECT_TRUE(Write({0, 34}, "goes on").ok());
  // Each resource has a gate of its own.
  EXPECT_TRUE(Write({0, 1}, "other", std::string_view("oth\0r", 5)).ok());
}

TEST_F(SqliteFenceTest, AnotherGenerationIsForAPersonToDecide) {
  EXPECT_TRUE(Write({7, 33}, "first").ok());
  EXPECT_TRUE(absl::IsAborted(Write({8, 34}, "rebuilt")));
  EXPECT_TRUE(Write({7, 34}, "as before").ok());
  EXPECT_TRUE(Write({UINT64_MAX, 1}, "far", "far").ok());
  EXPECT_TRUE(Write({UINT64_MAX, 2}, "far", "far").ok());
}

TEST_F(SqliteFenceTest, WhatWasRolledBackWasNotAdmitted) {
  EXPECT_EQ(db_.Run("BEGIN IMMEDIATE"), SQLITE_OK);
  EXPECT_TRUE(AdmitInSqlite(db_.get(), "report", {0, 50}).ok());
  EXPECT_EQ(db_.Run("ROLLBACK"), SQLITE_OK);
  EXPECT_TRUE(Write({0, 49}, "fine").ok());
}

TEST_F(SqliteFenceTest, WithoutATransactionThereIsNoGate) {
  const absl::Status status = AdmitInSqlite(db_.get(), "report", {0, 1});
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
  EXPECT_THAT(std::string(status.message()),
              HasSubstr("no transaction is open"));
}

TEST_F(SqliteFenceTest, WhatIsNoTokenIsRefused) {
  EXPECT_TRUE(absl::IsInvalidArgument(Write({0, 0}, "nobody's")));
  const absl::Status large = Write({0, uint64_t{1} << 63}, "too large");
  EXPECT_TRUE(absl::IsInvalidArgument(large));
  EXPECT_THAT(std::string(large.message()), HasSubstr("9223372036854775807"));
  EXPECT_TRUE(Write({0, (uint64_t{1} << 63) - 1}, "the largest").ok());
}

// What the header says to programs in other languages.
TEST_F(SqliteFenceTest, TheStatementsAloneAdmitTheSame) {
  EXPECT_EQ(
      db_.Run("CREATE TABLE IF NOT EXISTS trivet_fence (resource BLOB PRIMARY "
              "KEY, generation INTEGER NOT NULL, token INTEGER NOT NULL) "
              "WITHOUT ROWID"),
      SQLITE_OK);
  sqlite3_stmt* statement = nullptr;
  ASSERT_EQ(
      sqlite3_prepare_v2(
          db_.get(),
          "INSERT INTO trivet_fence "
          "SELECT CAST(:resource AS BLOB), :generation, :token "
          "WHERE :token > 0 "
          "ON CONFLICT (resource) DO UPDATE SET token = excluded.token "
          "WHERE generation = excluded.generation AND token <= excluded.token",
          -1, &statement, nullptr),
      SQLITE_OK);
  const auto admit = [&](int generation, int token) {
    const int before = sqlite3_total_changes(db_.get());
    sqlite3_bind_text(statement, 1, "report", -1, SQLITE_STATIC);
    sqlite3_bind_int(statement, 2, generation);
    sqlite3_bind_int(statement, 3, token);
    EXPECT_EQ(sqlite3_step(statement), SQLITE_DONE);
    sqlite3_reset(statement);
    return sqlite3_total_changes(db_.get()) > before;
  };
  EXPECT_FALSE(admit(0, 0));
  EXPECT_FALSE(admit(0, -1));
  EXPECT_TRUE(admit(0, 5));
  EXPECT_TRUE(admit(0, 5));
  EXPECT_FALSE(admit(0, 4));
  EXPECT_TRUE(absl::IsFailedPrecondition(Write({0, 4}, "stale")));
  EXPECT_FALSE(admit(1, 6));
  EXPECT_TRUE(Write({0, 6}, "next").ok());
  EXPECT_FALSE(admit(0, 5));
  sqlite3_finalize(statement);
}

// Writers in processes of their own, each with a token that others may overtake
// before its transaction begins, killed wherever they are.
class KilledWriters {
 public:
  explicit KilledWriters(std::string file) : file_(std::move(file)) {
    EXPECT_EQ(pipe(said_.data()), 0);
    for (pid_t& writer : writers_) writer = Start();
  }

  // Until `count` more writes were admitted, and then one writer is another.
  void Go(int count, size_t writer) {
    const int goal = admitted_ + count;
    while (admitted_ < goal) {
      char said = 0;
      ASSERT_EQ(read(said_[0], &said, 1), 1);
      ASSERT_NE(said, kFailed);
      ++(said == kAdmitted ? admitted_ : refused_);
    }
    End(writers_.at(writer));
    writers_.at(writer) = Start();
  }

  ~KilledWriters() {
    for (const pid_t writer : writers_) End(writer);
    close(said_[0]);
    close(said_[1]);
    munmap(last_, sizeof *last_);
  }
  KilledWriters(const KilledWriters&) = delete;
  KilledWriters& operator=(const KilledWriters&) = delete;

  int admitted() const { return admitted_; }
  int refused() const { return refused_; }

 private:
  static constexpr char kAdmitted = 'a', kRefused = 'r', kFailed = 'f';

  static void End(pid_t writer) {
    if (writer <= 0) return;  // To kill() these are others.
    kill(writer, SIGKILL);
    waitpid(writer, nullptr, 0);
  }

  pid_t Start() {
    const pid_t writer = fork();
    EXPECT_GE(writer, 0);
    if (writer != 0) return writer;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    Connection db(file_);
    sqlite3_busy_timeout(db.get(), /*ms=*/60'000);
    db.Run("PRAGMA synchronous = OFF");  // The machine itself stays up.
    char said = 0;
    uint64_t held_back = 0;
    do {
      // Every second token is stale, however the processes are scheduled.
      const bool is_late = held_back != 0;
      const uint64_t token = is_late ? held_back : (*last_ += 2);
      held_back = is_late ? 0 : token - 1;
      said = Write(&db, {0, token});
    } while (write(said_[1], &said, 1) == 1 && said != kFailed);
    _exit(1);
  }

  static char Write(Connection* db, FencingToken token) {
    if (db->Run("BEGIN IMMEDIATE") != SQLITE_OK) return kFailed;
    const absl::Status status = AdmitInSqlite(db->get(), "report", token);
    if (absl::IsFailedPrecondition(status)) {
      return db->Run("ROLLBACK") == SQLITE_OK ? kRefused : kFailed;
    }
    const std::string insert =
        absl::StrCat("INSERT INTO report (token) VALUES (", token.value, ")");
    return status.ok() && db->Run(insert) == SQLITE_OK &&
                   db->Run("COMMIT") == SQLITE_OK
               ? kAdmitted
               : kFailed;
  }

  const std::string file_;
  std::array<int, 2> said_{};
  // The last token that was given, to whichever process.
  std::atomic<uint64_t>* const last_ =
      new (mmap(nullptr, sizeof *last_, PROT_READ | PROT_WRITE,
                MAP_SHARED | MAP_ANONYMOUS, -1, 0)) std::atomic<uint64_t>(0);
  std::array<pid_t, 4> writers_{};
  int admitted_ = 0;
  int refused_ = 0;
};

TEST(SqliteFenceProcessesTest, NoKilledWriterLetsAStaleOneIn) {
  const TempDir folder;
  const std::string file = folder.Sub("app.db");
  ASSERT_EQ(Connection(file).Run("CREATE TABLE report ("
                                 "at INTEGER PRIMARY KEY, token INTEGER)"),
            SQLITE_OK);
  int admitted = 0;
  {
    KilledWriters writers(file);
    for (size_t i = 0; i < 100; ++i) writers.Go(/*count=*/5, i % 4);
    EXPECT_GT(writers.refused(), 0);
    admitted = writers.admitted();
  }
  const auto count = [&](const std::string& where) {
    Connection db(file);
    const std::string sql = "SELECT count(*) FROM report AS r WHERE " + where;
    sqlite3_stmt* statement = nullptr;
    EXPECT_EQ(
        sqlite3_prepare_v2(db.get(), sql.c_str(), -1, &statement, nullptr),
        SQLITE_OK);
    EXPECT_EQ(sqlite3_step(statement), SQLITE_ROW);
    const int result = sqlite3_column_int(statement, 0);
    sqlite3_finalize(statement);
    return result;
  };
  EXPECT_GE(count("true"), admitted);
  EXPECT_EQ(count("token < (SELECT max(token) FROM report WHERE at < r.at)"),
            0);
}

}  // namespace
}  // namespace trivet
