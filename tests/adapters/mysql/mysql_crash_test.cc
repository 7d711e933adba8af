// SPDX-License-Identifier: Apache-2.0
//
// A transfer between MySQL and PostgreSQL. The client or a server is killed
// before, during and after each statement to either server.

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <iostream>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "tests/adapters/mysql/mysql_and_postgres.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/mysql_server.h"
#include "tests/support/fork.h"
#include "tests/support/repetitions.h"

namespace trivet {
namespace mysql_crash_test {
namespace {

// A server that is killed stays down until the client has ended.
enum class Fault { kKillClient, kKillMysql, kRestartMysql, kKillPostgres };

enum Report { kCommitted, kAborted, kUnknown };

struct MysqlCrashTest : ::testing::TestWithParam<
                            std::tuple<MysqlServer::Product, MysqlRole, Fault>>,
                        MysqlAndPostgres {
  MysqlCrashTest() : MysqlAndPostgres(std::get<0>(GetParam())) {}

  // A server takes long to start, so its faults usually share the steps. The
  // stride is no multiple of a statement's three steps.
  int Stride() const {
    return std::get<2>(GetParam()) == Fault::kKillClient ? 1
                                                         : Repetitions(4, 1);
  }
  int FirstStep() const {
    return static_cast<int>(std::get<2>(GetParam())) % Stride();
  }

  // The child stops itself at that step.
  Report MoveInChild(int step) const {
    Bank bank(*this);
    const auto count = [&](const auto&...) {
      if (step-- == 0) raise(SIGSTOP);
    };
    SetMysqlHook(count);
    SetStatementHook(count);
    const absl::Status status = bank.Move(std::get<1>(GetParam()));
    SetMysqlHook(nullptr);
    SetStatementHook(nullptr);
    if (absl::IsUnknown(status)) return kUnknown;
    return status.ok() ? kCommitted : kAborted;
  }

  // Returns nullopt if the transfer has fewer steps.
  std::optional<int> MoveWithFaultAt(int step) {
    const Fault fault = std::get<2>(GetParam());
    const pid_t child = fork();
    if (child == 0) ExitChild(MoveInChild(step));
    int status = 0;
    waitpid(child, &status, WUNTRACED);
    if (!WIFSTOPPED(status)) {
      EXPECT_EQ(status, 0);
      return std::nullopt;
    }
    if (fault == Fault::kKillMysql || fault == Fault::kRestartMysql)
      mysql.Kill();
    if (fault == Fault::kRestartMysql) mysql.Start();
    if (fault == Fault::kKillPostgres) postgres.Kill();
    kill(child, fault == Fault::kKillClient ? SIGKILL : SIGCONT);
    waitpid(child, &status, 0);
    if (fault == Fault::kKillMysql) mysql.Start();
    if (fault == Fault::kKillPostgres) postgres.Start();
    EXPECT_TRUE(WIFEXITED(status) || fault == Fault::kKillClient)
        << "the client ended with signal " << WTERMSIG(status);
    return WIFEXITED(status) ? WEXITSTATUS(status) : kUnknown;
  }
};

TEST_P(MysqlCrashTest, ATransferSurvivesAtEveryStep) {
  int moved = 0;
  int points = 0;
  int step = FirstStep();
  for (bool was_struck = true; was_struck && !HasFailure(); step += Stride()) {
    SCOPED_TRACE(step);
    const std::optional<int> reported = MoveWithFaultAt(step);
    was_struck = reported.has_value();
    if (was_struck) ++points;
    AwaitSessionsEnded();
    Bank bank(*this);
    // MariaDB may come back with a prepared commit point. This round rolls it
    // back, and until then cannot read the decision.
    const absl::Status first = bank.all.Recover();
    const bool may_wait = mysql.is_mariadb() &&
                          std::get<1>(GetParam()) == MysqlRole::kCommitPoint;
    EXPECT_TRUE(first.ok() || (may_wait && absl::IsUnavailable(first)))
        << first;
    EXPECT_EQ(bank.all.Recover(), absl::OkStatus());
    const int before =
        std::exchange(moved, std::stoi(Root("SELECT money FROM account")));
    ExpectMoved(moved);
    const int report = reported.value_or(kCommitted);
    EXPECT_TRUE(report == kUnknown ||
                (moved > before) == (report == kCommitted))
        << report;
  }
  std::cout << "crash points: " << points << "\n";
  EXPECT_GT(step, 30);
}

INSTANTIATE_TEST_SUITE_P(
    Faults, MysqlCrashTest,
    ::testing::Combine(
        BothProducts(),
        ::testing::Values(MysqlRole::kBranch, MysqlRole::kCommitPoint),
        ::testing::Values(Fault::kKillClient, Fault::kKillMysql,
                          Fault::kRestartMysql, Fault::kKillPostgres)));

}  // namespace
}  // namespace mysql_crash_test
}  // namespace trivet
