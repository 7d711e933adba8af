// SPDX-License-Identifier: Apache-2.0
//
// examples/10_three_processes under random kills and pauses.

#include <csignal>
#include <cstdint>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/internal/random.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/servers/foreign_client.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace three_processes_test {
namespace {

struct ThreeProcesses : ::testing::Test {
  void Start(const std::string& role, const char* mode) {
    std::vector<std::string> words = {TRIVET_PROGRAMS "/account", folder.path(),
                                      mode, role};
    if (role == "bank") words = {TRIVET_PROGRAMS "/bank", folder.path(), mode};
    processes.erase(role);  // SIGKILL.
    processes.try_emplace(role, words);
  }
  int Query(const std::string& role, const char* sql) const {
    return std::stoi(SqliteFile(folder.Sub(role + ".db")).Run(sql));
  }
  void Answer() {
    commits += processes.at("bank").Answer() == "commit" ? 1 : 0;
  }

  const TempDir folder;
  const std::vector<std::string> roles = {"bank", "east", "west"};
  std::map<std::string, ForeignClient> processes;
  int commits = 0;
};

TEST_F(ThreeProcesses, KeepTheMoneyThrough200Faults) {
  constexpr int kBurst = 10;
  const uint64_t seed = internal::RandomSeed();
  SCOPED_TRACE(seed);
  internal::SplitMix64 random(seed);
  for (const std::string& role : roles) Start(role, "create");
  int unanswered = 0;
  for (int fault = 0; fault < 200 && !HasFailure(); ++fault) {
    for (int i = 0; i <= kBurst; ++i) processes.at("bank").Tell("1");
    Answer();
    // Picks a moment within the next transactions.
    LetTimePass(absl::Microseconds(random.Next() % 10'000));
    const std::string& victim = roles[random.Next() % 3];
    const bool is_kill = random.Next() % 3 != 0;
    if (is_kill) {
      Start(victim, "open");
    } else {
      kill(processes.at(victim).pid(), SIGSTOP);
      // A long pause outlasts the prepare time-out and the keep-alive.
      LetTimePass(absl::Milliseconds(random.Next() % 16 == 0 ? 6000 : 150));
      kill(processes.at(victim).pid(), SIGCONT);
    }
    if (is_kill && victim == "bank") {
      unanswered += kBurst;
    } else {
      for (int i = 0; i < kBurst; ++i) Answer();
    }
  }
  constexpr char kPrepared[] = "SELECT count(*) FROM prepared";
  Eventually(
      [&] { return Query("east", kPrepared) + Query("west", kPrepared) == 0; });
  Eventually([&] {
    return TxnTool({{folder.Sub("east"), folder.Sub("west")}}) ==
           "0 unfinished\n";
  });
  const int moved = Query("west", "SELECT * FROM account") - 100'000;
  EXPECT_EQ(Query("east", "SELECT * FROM account"), 100'000 - moved);
  EXPECT_GE(moved, commits);
  EXPECT_LE(moved, commits + unanswered);
  EXPECT_GT(commits, 200);
  std::cout << "commits: " << moved << "\n";
}

}  // namespace
}  // namespace three_processes_test
}  // namespace trivet
