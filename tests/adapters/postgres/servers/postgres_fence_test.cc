// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/postgres/postgres_fence.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/lease_calls.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
namespace postgres_fence_test {
namespace {

using ::testing::HasSubstr;

// A writer, as the header shows it.
absl::Status Write(Session* session, FencingToken token,
                   std::string_view resource = "report") {
  EXPECT_EQ(session->Run("BEGIN"), "");
  absl::Status admitted = AdmitInPostgres(session->get(), resource, token);
  if (admitted.ok()) {
    EXPECT_EQ(session->Run(absl::StrCat("INSERT INTO report (token) VALUES (",
                                        token.value, ")")),
              "");
  }
  EXPECT_EQ(session->Run(admitted.ok() ? "COMMIT" : "ROLLBACK"), "");
  return admitted;
}

class PostgresFenceTest : public ::testing::Test {
 protected:
  PostgresFenceTest() {
    db_.Run("CREATE TABLE report (at bigserial, token numeric)");
    // As the header has it.
    db_.Run(
        "CREATE TABLE trivet_fence (resource bytea PRIMARY KEY, generation "
        "bigint NOT NULL, token bigint NOT NULL)");
  }

  PostgresServer server_;
  Session db_{server_};
};

TEST_F(PostgresFenceTest, AStaleWriterIsRefused) {
  EXPECT_TRUE(Write(&db_, {0, 33}).ok());
  EXPECT_TRUE(Write(&db_, {0, 33}).ok());
  EXPECT_TRUE(Write(&db_, {0, 34}).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(Write(&db_, {0, 33})));
  EXPECT_TRUE(Write(&db_, {0, 34}).ok());
  // Each resource has a gate of its own.
  EXPECT_TRUE(Write(&db_, {0, 1}, std::string_view("oth\0r", 5)).ok());
  EXPECT_EQ(db_.Run("SELECT count(*) FROM report"), "5");
}

TEST_F(PostgresFenceTest, TheTimeoutFreesTheRowOfAPausedHolder) {
  Session paused(server_);
  EXPECT_EQ(paused.Run("BEGIN"), "");
  EXPECT_EQ(paused.Run("SET LOCAL idle_in_transaction_session_timeout = '3s'"),
            "");
  EXPECT_TRUE(AdmitInPostgres(paused.get(), "report", {0, 1}).ok());
  EXPECT_TRUE(Write(&db_, {0, 2}).ok());
}

TEST_F(PostgresFenceTest, TheSecondTimeoutFreesItDuringALargeResult) {
  Session paused(server_);
  EXPECT_EQ(paused.Run("BEGIN; SET LOCAL tcp_user_timeout = '3s'"), "");
  EXPECT_TRUE(AdmitInPostgres(paused.get(), "report", {0, 1}).ok());
  ASSERT_EQ(
      PQsendQuery(paused.get(),
                  "SELECT repeat('x', 1000) FROM generate_series(1, 100000)"),
      1);
  EXPECT_TRUE(Write(&db_, {0, 2}).ok());
}

TEST_F(PostgresFenceTest, AReaderInASnapshotBlocksNoWriterAndSeesNoLaterWrite) {
  Session reader(server_);
  const auto begin_reading = [&] {
    EXPECT_EQ(reader.Run("BEGIN ISOLATION LEVEL REPEATABLE READ"), "");
    const FencingToken stored = {
        0, std::stoull(reader.Run("SELECT token FROM trivet_fence"))};
    return CheckFence(stored, {0, 2});
  };
  ASSERT_TRUE(Write(&db_, {0, 1}).ok());
  EXPECT_TRUE(begin_reading().ok());
  ASSERT_TRUE(Write(&db_, {0, 3}).ok());
  EXPECT_EQ(reader.Run("SELECT count(*) FROM report"), "1");
  EXPECT_EQ(reader.Run("COMMIT"), "");
  EXPECT_TRUE(absl::IsFailedPrecondition(begin_reading()));
}

TEST_F(PostgresFenceTest, AnotherGenerationIsForAPersonToDecide) {
  EXPECT_TRUE(Write(&db_, {7, 33}).ok());
  EXPECT_TRUE(absl::IsAborted(Write(&db_, {8, 34})));
  EXPECT_TRUE(Write(&db_, {7, 34}).ok());
  EXPECT_TRUE(Write(&db_, {UINT64_MAX, 1}, "far").ok());
  EXPECT_TRUE(Write(&db_, {UINT64_MAX, 2}, "far").ok());
}

TEST_F(PostgresFenceTest, WhatWasRolledBackWasNotAdmitted) {
  EXPECT_EQ(db_.Run("BEGIN"), "");
  EXPECT_TRUE(AdmitInPostgres(db_.get(), "report", {0, 50}).ok());
  EXPECT_EQ(db_.Run("ROLLBACK"), "");
  EXPECT_TRUE(Write(&db_, {0, 49}).ok());
}

TEST_F(PostgresFenceTest, WithoutATransactionThereIsNoGate) {
  absl::Status status = AdmitInPostgres(db_.get(), "report", {0, 1});
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
  EXPECT_THAT(std::string(status.message()),
              HasSubstr("no transaction is open"));
  EXPECT_EQ(db_.Run("BEGIN"), "");
  EXPECT_EQ(db_.Run("SELECT 1 / 0"), "22012");
  status = AdmitInPostgres(db_.get(), "report", {0, 1});
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
}

TEST_F(PostgresFenceTest, WithoutATableItSaysWhatToDo) {
  EXPECT_EQ(db_.Run("DROP TABLE trivet_fence"), "");
  const absl::Status status = Write(&db_, {0, 1});
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
  EXPECT_THAT(std::string(status.message()), HasSubstr("no table"));
}

TEST_F(PostgresFenceTest, WhatIsNoTokenIsRefused) {
  EXPECT_TRUE(absl::IsInvalidArgument(Write(&db_, {0, 0})));
  EXPECT_TRUE(absl::IsInvalidArgument(Write(&db_, {0, uint64_t{1} << 63})));
  EXPECT_TRUE(Write(&db_, {0, (uint64_t{1} << 63) - 1}).ok());
  EXPECT_TRUE(Write(&db_, {0, 1}, std::string(2048, '\xff')).ok());
  EXPECT_TRUE(
      absl::IsInvalidArgument(Write(&db_, {0, 1}, std::string(2049, 'x'))));
}

// What the header says to programs in other languages.
TEST_F(PostgresFenceTest, TheStatementAloneAdmitsTheSame) {
  EXPECT_EQ(
      db_.Run("PREPARE admit AS "
              "INSERT INTO trivet_fence AS f (resource, generation, token) "
              "SELECT $1::bytea, $2::bigint, $3::bigint WHERE $3 > 0 "
              "ON CONFLICT (resource) DO UPDATE SET token = excluded.token "
              "WHERE f.generation = excluded.generation "
              "AND f.token <= excluded.token"),
      "");
  const auto admit = [&](int64_t generation, int64_t token) {
    const std::unique_ptr<PGresult, void (*)(PGresult*)> result(
        PQexec(db_.get(), absl::StrCat("EXECUTE admit('report', ", generation,
                                       ", ", token, ")")
                              .c_str()),
        PQclear);
    return std::string(PQcmdTuples(result.get())) == "1";
  };
  EXPECT_FALSE(admit(0, 0));
  EXPECT_FALSE(admit(0, -1));
  EXPECT_TRUE(admit(0, 5));
  EXPECT_TRUE(admit(0, 5));
  EXPECT_FALSE(admit(0, 4));
  EXPECT_TRUE(absl::IsFailedPrecondition(Write(&db_, {0, 4})));
  EXPECT_FALSE(admit(1, 6));
  EXPECT_TRUE(Write(&db_, {0, 6}).ok());
  EXPECT_FALSE(admit(0, 5));
  EXPECT_TRUE(admit(0, 2'000'000'000'000'000));
}

// Each holds the lock once and then writes on, whether it still holds it or
// not: what is written stands in the order of the tokens.
TEST_F(PostgresFenceTest, AmongManyWhoHaveLostTheirLeasesOrderHolds) {
  const auto backend = Open(At(server_));
  std::vector<std::thread> writers;
  for (int i = 0; i < 8; ++i) {
    writers.emplace_back([&, i] {
      Session own(server_);
      if (i % 2 == 0) {
        own.Run("SET default_transaction_isolation = 'repeatable read'");
      }
      const LeaseKey key = {"report", absl::StrCat("lease ", i), ""};
      Granted granted = Acquire(backend.get(), key, absl::Seconds(30));
      while (TokenOf(granted) == 0) {
        granted = Acquire(backend.get(), key, absl::Seconds(30));
      }
      EXPECT_TRUE(*Release(backend.get(), key));
      for (int n = 0; n < 50; ++n) {
        Write(&own, (*granted)->token).IgnoreError();
      }
    });
  }
  for (std::thread& writer : writers) writer.join();
  EXPECT_GE(std::stoi(db_.Run("SELECT count(*) FROM report")), 50);
  EXPECT_EQ(db_.Run("SELECT count(*) FROM (SELECT token < lag(token) OVER "
                    "(ORDER BY at) AS falls FROM report) r WHERE falls"),
            "0");
}

}  // namespace
}  // namespace postgres_fence_test
}  // namespace trivet
