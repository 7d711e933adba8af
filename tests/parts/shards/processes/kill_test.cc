// SPDX-License-Identifier: Apache-2.0
//
// Gateways of examples/11_iot_gateways under load and random faults.

#include <atomic>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "examples/11_iot_gateways/rpc.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/internal/random.h"
#include "tests/parts/shards/processes/gateways.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/kubernetes_server.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/s3_server.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "tests/support/repetitions.h"

namespace trivet {
namespace kill_test {
namespace {

void RunScript(Words words) {
  words.insert(words.begin(), "/bin/sh");
  Process script(Process::InThisSession(), words);
  ASSERT_EQ(script.Status(), 0) << script.said();
}

class Nemesis : private Gateways {
 public:
  using Gateways::Gateways;

  void Run() {
    RunScript(
        {"tests/parts/shards/processes/examples.sh", TRIVET_PROGRAMS, url});
    const uint64_t seed = internal::RandomSeed();
    SCOPED_TRACE(seed);
    internal::SplitMix64 random(seed);
    for (const char* const id : {"a1", "a2", "b1", "b2", "c1", "c2"}) Start(id);
    std::vector<std::thread> devices(kDevices / kDevicesPerThread);
    for (size_t i = 0; i < devices.size(); ++i)
      devices[i] = std::thread([this, i] { Load(i * kDevicesPerThread); });
    std::string backed_up;  // The gateway with the latest backup.
    // Under load, a fault may be skipped to spare a last copy. The run then
    // goes on.
    const int faults = Repetitions(12, 100);
    for (int fault = 0; fault < 300 && !::testing::Test::HasFailure() &&
                        (fault < faults || !HasSeenEveryFault());
         ++fault) {
      Eventually([this, goal = writes_ + 10] { return writes_ >= goal; });
      const std::string victim =
          std::next(running.begin(), static_cast<int>(random.Next() % 6))
              ->first;
      // Rotate through the kinds of fault, so that a short run has each one.
      // With a single copy, omit the kinds that lose a disk.
      const uint64_t kind = (seed % 10 + 3 * static_cast<uint64_t>(fault)) %
                            (copies > 1 ? 10 : 7);
      // One kill and one pause of each round outlast the lease.
      const absl::Duration down = absl::Milliseconds(
          kind == 1 || kind == 4 ? 4500 + random.Next() % 1500
                                 : random.Next() % 300);
      if (fault % 12 == 11) {
        LoseZone(victim[0]);
      } else if (kind < 1) {
        Replace(victim, absl::StrCat(victim.substr(0, 1), "-", fault));
      } else if (kind < 4) {
        running.erase(victim);
        CopyDisk(victim, victim + "-backup");
        LetTimePass(down);
        Start(victim);
        backed_up = victim;
      } else if (kind < 7) {
        running.at(victim).Send(SIGSTOP);
        LetTimePass(down);
        running.at(victim).Send(SIGCONT);
      } else if (kind == 7 || running.count(backed_up) == 0) {
        ChangeDisk(victim, "none");
      } else {
        ChangeDisk(backed_up, backed_up + "-backup");
      }
    }
    done_ = true;
    for (std::thread& thread : devices) thread.join();
    Audit();
    std::cout << "acknowledged writes: " << writes_ << ", wipes: " << wipes_
              << ", restores: " << restores_ << ", zones lost: " << zones_lost_
              << "\n";
    EXPECT_TRUE(HasSeenEveryFault());
  }

 private:
  static constexpr size_t kDevicesPerThread = 16;

  bool HasSeenEveryFault() const {
    return copies == 1 || (zones_lost_ > 0 && wipes_ > 0 && restores_ > 0);
  }

  void Replace(const std::string& leaving, const std::string& joining) {
    Start(joining);
    Eventually([&] {
      return Rpc(folder + leaving, "weight 0").value_or("") == "left";
    });
    running.erase(leaving);
  }

  // Takes one copy away, but never the last.
  void ChangeDisk(const std::string& id, const std::string& from) {
    AwaitHealthy(id);  // Its mark is now ahead of the backup's.
    Eventually([&] { return Report().short_of_copies.empty(); });
    running.erase(id);
    if (Report().short_of_copies.empty()) {
      ++(std::filesystem::exists(DiskOf(from)) ? restores_ : wipes_);
      CopyDisk(from, id);
    }
    Start(id);
    AwaitHealthy(id);
  }

  // Kills a zone. Unless it has a shard's last copy, its disks are lost too,
  // and it returns only once the other zones have all copies.
  void LoseZone(char zone) {
    Settle();
    Words victims;
    for (const auto& [id, process] : running) {
      if (id[0] == zone) victims.push_back(id);
    }
    for (const std::string& id : victims) running.erase(id);
    // An overloaded machine may have cost the other zones a lease meanwhile.
    const ShardReport report = Report();
    if (copies > 1 && report.short_of_copies.empty() &&
        report.crowded.empty()) {
      ++zones_lost_;
      for (const std::string& id : victims) CopyDisk("none", id);
      Settle();
    }
    for (const std::string& id : victims) Start(id);
    for (const std::string& id : victims) AwaitHealthy(id);
  }

  void Load(size_t first) {
    for (size_t i = 0; !done_; ++i, LetTimePass(absl::Milliseconds(20))) {
      if (Write(first + i % kDevicesPerThread)) ++writes_;
    }
  }

  std::atomic<int> writes_{0};
  std::atomic<bool> done_{false};
  int zones_lost_ = 0;
  int wipes_ = 0;
  int restores_ = 0;
};

TEST(ShardKillTest, OnSqliteWithOneCopy) { Nemesis("", 1).Run(); }
TEST(ShardKillTest, OnSqliteWithTwoCopies) { Nemesis("", 2).Run(); }
TEST(ShardKillTest, OnSqliteWithThreeCopies) { Nemesis("", 3).Run(); }

TEST(ShardKillTest, OnPostgres) {
  const PostgresServer server({"max_connections=80"});
  Nemesis(absl::StrCat("postgres://postgres@127.0.0.1:", server.port(),
                       "/postgres?sslmode=disable"),
          3)
      .Run();
}

TEST(ShardKillTest, OnEtcd) {
  const EtcdServer server;
  Nemesis(absl::StrCat("etcd://127.0.0.1:", server.ports()[0]), 3).Run();
}

TEST(ShardKillTest, OnMariaDb) {
  const MysqlServer server;
  Nemesis(server.Url()).Run();
}

TEST(ShardKillTest, OnKubernetes) {
  const KubernetesServer server;
  Nemesis(server.Url()).Run();
}

TEST(ShardKillTest, OnMinio) {
  const S3Server server;
  Nemesis(server.Url()).Run();
}

}  // namespace
}  // namespace kill_test
}  // namespace trivet
