// SPDX-License-Identifier: Apache-2.0
//
// The example's retry loop, and the guide's restore point.

#include <libpq-fe.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <future>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"

int ExampleMain(int argc, char** argv);  // Of examples/09_two_databases.

namespace trivet {
namespace database_guide_test {
namespace {

using ::testing::StartsWith;

struct DatabaseExampleTest : TwoServers {
  // Returns the exit status and the output.
  std::string Example(const char* seconds = "100") const {
    std::string words[] = {"example", "1", UrlOf(east.port()),
                           UrlOf(west.port()), seconds};
    char* argv[] = {words[0].data(), words[1].data(), words[2].data(),
                    words[3].data(), words[4].data()};
    ::testing::internal::CaptureStdout();
    const int status = ExampleMain(5, argv);
    return absl::StrCat(status, " ", ::testing::internal::GetCapturedStdout());
  }
};

TEST_F(DatabaseExampleTest, RetriesConflictsButNoRefusal) {
  ASSERT_EQ(Session(west).Run(R"sql(
CREATE SEQUENCE tries; GRANT ALL ON tries TO app;
CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE code text := ('{23514,40001,40P01,55P03}'::text[])[nextval('tries')];
BEGIN IF code IS NULL THEN RETURN NEW; END IF; RAISE USING ERRCODE = code; END$$;
CREATE TRIGGER fail BEFORE UPDATE ON account
  FOR EACH ROW EXECUTE FUNCTION fail())sql"),
            "");
  EXPECT_THAT(Example(), StartsWith("1 refused: "));
  EXPECT_THAT(Example("0"), StartsWith("1 try later: "));
  EXPECT_EQ(Example(), "0 commit\n");
  ExpectMoved(1);
}

// Returns after it has closed several connections to `port`.
void HangUpOnCallers(int port) {
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  EXPECT_EQ(
      bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  EXPECT_EQ(listen(listener, 8), 0);
  for (int i = 0; i < 5; ++i) close(accept(listener, nullptr, nullptr));
  close(listener);
}

TEST_F(DatabaseExampleTest, RetriesAnOutageAtItsStart) {
  west.Stop();
  auto output = std::async(std::launch::async, [this] { return Example(); });
  HangUpOnCallers(west.port());
  west.Start();
  EXPECT_EQ(output.get(), "0 commit\n");
  ExpectMoved(1);
}

TEST_F(DatabaseExampleTest, DoesNotRepeatAnUnknownOutcome) {
  Once(kDecision, kBefore, [&](PGconn*) { east.Kill(); });
  EXPECT_THAT(Example("1"), StartsWith("2 unknown: "));
}

TEST_F(DatabaseExampleTest, AsksForAnUnknownOutcome) {
  Session admin(east);
  int settles = -1;
  // Commit's own attempt to settle the decision finds its row locked.
  SetStatementHook([&](PGconn* connection, const std::string& sql, int phase) {
    if (phase == kAnswered && absl::StrContains(sql, kDecision)) {
      Eventually([&] { return MoneyIn(east) == -1; });
      LoseReply(connection);
      admin.Run("BEGIN; SELECT FROM trivet_decision FOR UPDATE");
      settles = 0;
    }
    if (phase == kBefore && settles >= 0 &&
        absl::StrContains(sql, "ON CONFLICT")) {
      if (++settles == 2) admin.Run("COMMIT");
    }
  });
  EXPECT_EQ(Example(), "0 commit\n");
  SetStatementHook(nullptr);
  EXPECT_EQ(New().all.Recover(), absl::OkStatus());
  ExpectMoved(1);
}

TEST_F(DatabaseExampleTest, ALostBranchIsACommit) {
  Once("COMMIT PREPARED", kBefore, [&](PGconn*) {
    Session admin(west);
    admin.Run(admin.Run(
        "SELECT format('ROLLBACK PREPARED %L', gid) FROM pg_prepared_xacts"));
  });
  EXPECT_THAT(Example(), StartsWith("3 commit, but needs repair: "));
  EXPECT_EQ(MoneyIn(east), -1);
}

// The copies replay their primaries' logs up to the restore point.
struct RestorePointTest : TwoServers {
  RestorePointTest() {
    east_copy.Follow(&east);
    west_copy.Follow(&west);
  }
  static PostgresServer Copy() {
    return PostgresServer({"max_prepared_transactions=4",
                           "recovery_target_name=nightly",
                           "recovery_target_action=promote"});
  }
  static std::string Step(const char* words) {
    return SqlAfter("src/manual/transactions/across-databases.md", words);
  }

  void MakeRestorePoint(absl::FunctionRef<void()> between_servers) const {
    Session lock(east);
    ASSERT_EQ(lock.Run(Step("First, take this lock")), "");
    Session(east).Run(Step("Then, on every server"));
    between_servers();
    Session(west).Run(Step("Then, on every server"));
    EXPECT_EQ(lock.Run("COMMIT"), "");
  }

  void ExpectRestored(int amount) const {
    for (const PostgresServer* const copy : {&east_copy, &west_copy}) {
      Eventually([&] {
        return Session(*copy).Run("SELECT pg_is_in_recovery()") == "f";
      });
    }
    EXPECT_EQ(PreparedIn(west_copy), 1);
    EXPECT_EQ(Service(east_copy.port(), west_copy.port()).all.Recover(),
              absl::OkStatus());
    EXPECT_EQ(MoneyIn(east_copy), -amount);
    EXPECT_EQ(MoneyIn(west_copy), amount);
    EXPECT_EQ(PreparedIn(west_copy), 0);
  }

  PostgresServer east_copy = Copy();
  PostgresServer west_copy = Copy();
};

TEST_F(RestorePointTest, ATransactionThatWasDecidedBeforeItCommits) {
  Once("COMMIT PREPARED", kBefore, [&](PGconn*) { MakeRestorePoint([] {}); });
  EXPECT_EQ(New().Move(), absl::OkStatus());
  ExpectRestored(1);
}

// Without the lock, only west would have this one.
TEST_F(RestorePointTest, ATransactionBetweenTwoServersAborts) {
  Service service = New();
  ASSERT_EQ(service.Move(), absl::OkStatus());
  std::future<void> second;
  MakeRestorePoint([&] {
    second = std::async(std::launch::async, [&] {
      EXPECT_EQ(service.Move("SET LOCAL lock_timeout = 0"), absl::OkStatus());
    });
    Eventually([&] {
      return Session(east).Run("SELECT 1 FROM pg_locks WHERE NOT granted") ==
             "1";
    });
  });
  second.get();
  ExpectMoved(2);
  ExpectRestored(1);
}

// Otherwise west would decide, and its table is not locked.
TEST_F(RestorePointTest, ItsLockDoesNotMoveTheCommitPoint) {
  ASSERT_EQ(Session(west).Run(Step("Create `trivet_decision`")), "");
  Service service = New();
  MakeRestorePoint([&] {
    EXPECT_EQ(service.Move().code(), absl::StatusCode::kUnavailable);
  });
  ExpectMoved(0);
  EXPECT_EQ(service.Move(), absl::OkStatus());
  EXPECT_THAT(service.last_id.coordinator, StartsWith(service.east_db->id()));
}

}  // namespace
}  // namespace database_guide_test
}  // namespace trivet
