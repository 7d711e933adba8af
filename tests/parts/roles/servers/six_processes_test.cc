// SPDX-License-Identifier: Apache-2.0
//
// Two candidates for each of three roles, under random kills and pauses.

#include <csignal>
#include <cstdint>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/internal/random.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/roles/account.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/foreign_client.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "tests/support/repetitions.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace six_processes_test {
namespace {

constexpr int kBurst = 12;

struct SixProcesses : ::testing::Test {
  SixProcesses() { EXPECT_EQ(Session(postgres).Run(kAccountSchema), ""); }

  // Kills the process first, if it runs.
  void Start(const std::string& role, const std::string& number) {
    processes.erase(role + number);
    ForeignClient& process =
        processes
            .try_emplace(role + number,
                         std::vector<std::string>{
                             TRIVET_CANDIDATE, role, number, folder.path(),
                             store, ConnectionTo(postgres.port())})
            .first->second;
    if (role != "bank") return;
    // It repeats the latest requests, and all that have no answer.
    for (int request = 0; request < requests; ++request) {
      if (request + kBurst >= requests || told.count(request) == 0)
        process.Tell(std::to_string(request));
    }
  }

  // Both candidates get each request. The standby repeats it once it leads.
  void SendBurst() {
    for (int i = 0; i < kBurst; ++i, ++requests) {
      for (const char* const bank : {"bank0", "bank1"})
        processes.at(bank).Tell(std::to_string(requests));
    }
  }

  void AwaitAnswers(int count) {
    Eventually([&] {
      std::ifstream file(folder.Sub("told"));
      file.seekg(read);
      int request = 0;
      for (std::string answer;
           std::getline(file >> request, answer) && !file.eof();
           read = file.tellg()) {
        EXPECT_THAT(answer, ::testing::StartsWith(" commit ")) << request;
        EXPECT_EQ(told.emplace(request, answer).first->second, answer)
            << request;
        ++answers;
      }
      return static_cast<int>(told.size()) >= count;
    });
  }

  void Strike(const std::string& role, const std::string& number) {
    if (random.Next() % 2 == 0) {
      ++kills;
      return Start(role, number);
    }
    const pid_t pid = processes.at(role + number).pid();
    kill(pid, SIGSTOP);
    // A long pause outlasts the lease, and ends while the successor has work.
    LetTimePass(absl::Milliseconds(random.Next() % 2 == 0 ? 3200 : 100));
    SendBurst();
    LetTimePass(absl::Microseconds(random.Next() % 20'000));
    kill(pid, SIGCONT);
  }

  void Run(const std::function<void()>& restart_server) {
    const int faults = Repetitions(20, 200);
    SCOPED_TRACE(seed);
    const std::vector<std::string> roles = {"bank", "east", "west"};
    for (const std::string& role : roles) {
      Start(role, "0");
      Start(role, "1");
    }
    for (int fault = 1; fault <= faults && !HasFailure(); ++fault) {
      AwaitAnswers(requests - kBurst / 2);
      SendBurst();
      LetTimePass(absl::Microseconds(random.Next() % 30'000));
      if (fault % 30 == 15) restart_server();
      Strike(roles[random.Next() % 3], std::to_string(random.Next() % 2));
    }
    AwaitAnswers(requests);
    Audit();
    std::cout << faults << " faults, " << kills
              << " of them kills: " << requests << " requests, "
              << answers - requests << " repeats\n";
  }

  void Audit() {
    const SqliteFile west(folder.Sub("west.db"));
    Session east(postgres);
    Eventually([&] {
      return west.Run("SELECT count(*) FROM trivet_branch") == "0" &&
             east.Run("SELECT count(*) FROM pg_prepared_xacts") == "0";
    });
    constexpr char kBooks[] =
        "SELECT count(*) || ' ' || count(DISTINCT request) || ' ' || (SELECT "
        "cents FROM account) FROM entry";
    EXPECT_EQ(east.Run(kBooks),
              absl::StrCat(requests, " ", requests, " ", 100'000 - requests));
    EXPECT_EQ(west.Run(kBooks),
              absl::StrCat(requests, " ", requests, " ", 100'000 + requests));
    // A needless kDataLoss would have left a role with one candidate.
    for (const char* const name : {"east0", "east1", "west0", "west1"})
      EXPECT_THAT(processes.at(name).Ask("health"),
                  ::testing::Not(::testing::HasSubstr("DATA_LOSS")));
  }

  void RestartPostgres() {
    postgres.Kill();
    postgres.Start();
  }

  const TempDir folder;
  PostgresServer postgres{{"max_prepared_transactions=32"}};
  const uint64_t seed = internal::RandomSeed();
  internal::SplitMix64 random{seed};
  std::string store;
  std::map<std::string, ForeignClient> processes;
  int requests = 0;
  int answers = 0;
  int kills = 0;
  std::map<int, std::string> told;
  std::streampos read = 0;
};

TEST_F(SixProcesses, ApplyEveryRequestOnceOnPostgres) {
  store = absl::StrCat("postgres://postgres@127.0.0.1:", postgres.port(),
                       "/postgres");
  Run([&] { RestartPostgres(); });
}

TEST_F(SixProcesses, ApplyEveryRequestOnceOnEtcd) {
  EtcdServer etcd;
  store = absl::StrCat("etcd://127.0.0.1:", etcd.ports()[0]);
  Run([&] {
    etcd.Kill();
    etcd.Start();
  });
}

TEST_F(SixProcesses, ApplyEveryRequestOnceOnFiles) {
  store = "file://" + folder.Sub("logs");
  Run([&] { RestartPostgres(); });
}

}  // namespace
}  // namespace six_processes_test
}  // namespace trivet
