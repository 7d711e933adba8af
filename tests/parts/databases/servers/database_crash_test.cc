// SPDX-License-Identifier: Apache-2.0
//
// Kills the service or a server before, during and after each statement.

#include <fcntl.h>
#include <libpq-fe.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <fstream>
#include <ios>
#include <iostream>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/random.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/rollback_matchers.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/file_resource.h"
#include "tests/support/fork.h"
#include "tests/support/real_time.h"
#include "tests/support/repetitions.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/parts/databases/databases.h"

int ExampleMain(int argc, char** argv);  // Of examples/09_two_databases.

namespace trivet {
namespace database_crash_test {
namespace {

enum class Fault {
  kKillService,
  kKillEast,
  kKillWest,
  kRestartEast,
  kRestartWest,
  kCutConnection
};

// Exit statuses, as in the example.
constexpr int kCommitted = 0;
constexpr int kAborted = 1;
constexpr int kUnknown = 2;

struct DatabaseCrashTest : TwoServers, ::testing::WithParamInterface<Fault> {
  // Runs `program` in a child, with `fault` at its n-th step. Returns its exit
  // status, or nullopt if it has fewer steps.
  std::optional<int> RunWith(Fault fault, int step,
                             absl::FunctionRef<int()> program) {
    const pid_t child = fork();
    if (child == 0) {
      close(STDOUT_FILENO);
      open("/dev/null", O_WRONLY);
      SetStatementHook([&](PGconn* connection, const std::string&, int) {
        if (step-- != 0) return;
        if (fault == Fault::kCutConnection)
          shutdown(PQsocket(connection), SHUT_RDWR);
        raise(SIGSTOP);
      });
      ExitChild(program());
    }
    int status = 0;
    waitpid(child, &status, WUNTRACED);
    if (!WIFSTOPPED(status)) {
      EXPECT_EQ(status, 0);
      return std::nullopt;
    }
    const bool restarts =
        fault == Fault::kRestartEast || fault == Fault::kRestartWest;
    const bool stays_down =
        fault == Fault::kKillEast || fault == Fault::kKillWest;
    PostgresServer& server =
        fault == Fault::kKillEast || fault == Fault::kRestartEast ? east : west;
    if (restarts || stays_down) server.Kill();
    if (restarts) server.Start();
    kill(child, fault == Fault::kKillService ? SIGKILL : SIGCONT);
    EXPECT_EQ(waitpid(child, &status, 0), child);
    if (stays_down) server.Start();
    EXPECT_TRUE(WIFEXITED(status) || fault == Fault::kKillService)
        << "signal " << WTERMSIG(status);
    ++runs;
    return WIFEXITED(status) ? WEXITSTATUS(status) : kUnknown;
  }

  int Example() const {
    std::string words[] = {"example", "1", UrlOf(east.port()),
                           UrlOf(west.port()), "0"};  // No retries.
    char* argv[] = {words[0].data(), words[1].data(), words[2].data(),
                    words[3].data(), words[4].data()};
    return ExampleMain(5, argv);
  }

  // Opens both servers, a SQLite file and a folder, and calls `use`.
  template <typename Use>
  int WithAllFour(Use use) {
    const SqliteFile db(folder.Sub("db"));
    db.Run("CREATE TABLE IF NOT EXISTS moves (x)");
    const auto sqlite = SqliteDatabase::Open(folder.Sub("db")).value();
    ResourceDatabase files("files", &resource);
    const auto east_db = PostgresDatabase::Open({UrlOf(east.port())});
    const auto west_db = PostgresDatabase::Open({UrlOf(west.port())});
    if (!east_db.ok() || !west_db.ok()) return kAborted;
    Databases all({east_db->get(), west_db->get(), sqlite.get(), &files},
                  {absl::InfiniteDuration(), {}});
    return use(all, [&] {
      Session from(UrlOf(east.port()));
      Session to(UrlOf(west.port()));
      DatabaseTransaction txn(&all);
      if (files.Add("w", &txn).ok() &&
          (*east_db)->Begin(from.get(), &txn).ok() &&
          (*west_db)->Begin(to.get(), &txn).ok() &&
          sqlite->Begin(db.get(), &txn).ok()) {
        from.Run("UPDATE account SET money = money - 1");
        to.Run("UPDATE account SET money = money + 1");
        db.Run("INSERT INTO moves VALUES (1)");
      }
      return txn.CommitOrError().ok() ? kCommitted : kAborted;
    });
  }
  int Recover() {
    return WithAllFour([](Databases& all, const auto&) {
      return all.Recover().ok() && all.Recover().ok() ? 0 : 1;
    });
  }

  // A dead client's last statement may still be running.
  void AwaitSessionsEnded() const {
    for (const PostgresServer* const server : {&east, &west}) {
      Session admin(*server);
      Eventually([&] {
        return admin.Run(
                   "SELECT count(*) FROM pg_stat_activity WHERE usename = "
                   "'app'") == "0";
      });
    }
  }

  void RecoverAndAudit(int reported) {
    AwaitSessionsEnded();
    EXPECT_EQ(Recover(), 0);
    const int before = std::exchange(moved, MoneyIn(west));
    EXPECT_EQ(MoneyIn(east), -moved);
    EXPECT_TRUE(reported == kUnknown ||
                moved - before == (reported == kCommitted))
        << reported;
    EXPECT_EQ(PreparedIn(east) + PreparedIn(west), 0);
    EXPECT_EQ(
        Session(east).Run(
            "SELECT count(*) FROM trivet_decision WHERE finished IS NULL"),
        "0");
  }

  void Enumerate(absl::FunctionRef<int()> program) {
    // A server takes long to start, so the two faults of each usually share
    // the steps.
    const Fault fault = GetParam();
    const bool spares_servers =
        fault == Fault::kKillService || fault == Fault::kCutConnection;
    const int stride = spares_servers ? 1 : Repetitions(2, 1);
    const bool restarts =
        fault == Fault::kRestartEast || fault == Fault::kRestartWest;
    for (int step = restarts ? stride - 1 : 0; !HasFailure(); step += stride) {
      SCOPED_TRACE(step);
      const std::optional<int> reported = RunWith(fault, step, program);
      RecoverAndAudit(reported.value_or(kCommitted));
      if (!reported.has_value()) break;
    }
    EXPECT_GE(runs, 21 / stride);
  }

  ~DatabaseCrashTest() override {
    std::cout << "crash points: " << runs << "\n";
  }

  TempDir folder{WhereSyncsAreCheap()};
  FileResource resource{folder.path()};
  int moved = 0;
  int runs = 0;
};

TEST_P(DatabaseCrashTest, TheExampleSurvivesAtEveryStep) {
  Enumerate([&] { return Example(); });
}

TEST_P(DatabaseCrashTest, FourDatabasesSurviveAtEveryStep) {
  Enumerate([&] {
    return WithAllFour([](Databases&, const auto& move) { return move(); });
  });
  EXPECT_EQ(SqliteFile(folder.Sub("db")).Run("SELECT count(*) FROM moves"),
            absl::StrCat(moved));
  EXPECT_EQ(resource.committed().size(), static_cast<size_t>(moved));
  EXPECT_TRUE(resource.prepared().empty());
}

INSTANTIATE_TEST_SUITE_P(Faults, DatabaseCrashTest,
                         ::testing::Values(Fault::kKillService,
                                           Fault::kKillEast, Fault::kKillWest,
                                           Fault::kRestartEast,
                                           Fault::kRestartWest,
                                           Fault::kCutConnection));

TEST_F(DatabaseCrashTest, RecoverySurvivesBeingKilledAtEveryStep) {
  for (const int outcome : {kAborted, kCommitted}) {
    bool was_killed = true;
    for (int step = 0; was_killed && !HasFailure(); ++step) {
      InChild([&] {
        SetStatementHook([&](PGconn*, const std::string& sql, int) {
          if (absl::StrContains(
                  sql, outcome == kAborted ? kDecision : "COMMIT PREPARED"))
            raise(SIGKILL);
        });
        return Service(east.port(), west.port()).Move().ok();
      });
      ASSERT_EQ(PreparedIn(west), 1);
      was_killed =
          RunWith(Fault::kKillService, step, [&] {
            return Service(east.port(), west.port()).all.Recover().ok() ? 0 : 1;
          }).has_value();
      RecoverAndAudit(outcome);
    }
  }
}

// Three services work and recover at once. Each writes down what it reports.
TEST_F(DatabaseCrashTest, ConcurrentServicesSurviveRandomKills) {
  Session(west).Run("CREATE TABLE moves (id text); GRANT ALL ON moves TO app");
  const auto start = [&] {
    const pid_t child = fork();
    if (child != 0) return child;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    Service service(east.port(), west.port(), kPatience,
                    {absl::Milliseconds(10), absl::Milliseconds(5)});
    for (int i = 0; i < 1'000'000; ++i) {
      const std::string id = internal::UniqueId();
      const absl::Status status =
          service.Move("", "INSERT INTO moves VALUES ('" + id + "')");
      if (!status.ok() && !IsRollback(status)) break;
      std::ofstream(folder.Sub("reports"), std::ios::app)
          << id << " " << status.ok() << "\n";
    }
    ExitChild(0);
  };
  const auto stop = [](pid_t child) {
    kill(child, SIGKILL);
    waitpid(child, nullptr, 0);
  };
  std::array<pid_t, 3> services = {start(), start(), start()};
  for (; runs < 100 && !HasFailure(); ++runs) {
    Eventually([&, before = MoneyIn(west)] { return MoneyIn(west) > before; });
    pid_t& victim = services[internal::RandomSeed() % services.size()];
    stop(victim);
    victim = start();
  }
  for (const pid_t service : services) stop(service);
  RecoverAndAudit(kUnknown);
  Session audit(west);
  std::ifstream reports(folder.Sub("reports"));
  for (std::string id, committed; reports >> id >> committed;) {
    ASSERT_EQ(audit.Run("SELECT count(*) FROM moves WHERE id = '" + id + "'"),
              committed);
  }
}

}  // namespace
}  // namespace database_crash_test
}  // namespace trivet
