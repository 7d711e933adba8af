// SPDX-License-Identifier: Apache-2.0
//
// Five gateways of examples/11_iot_gateways under load and random faults.

#include <array>
#include <atomic>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <iostream>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "examples/11_iot_gateways/rpc.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/internal/random.h"
#include "src/shards/key_hash.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/foreign_client.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/host/completion.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_router.h"

namespace trivet {
namespace kill_test {
namespace {

class Gateways {
 public:
  explicit Gateways(const std::string& url)
      : url_(url), store_(OpenVersionedStore(url).value()) {}

  void Run() {
    EXPECT_EQ(ForeignClient({"/bin/sh", "tests/shards/processes/examples.sh",
                             TRIVET_PROGRAMS, url_})
                  .Answer(),
              "passed");
    const uint64_t seed = internal::RandomSeed();
    SCOPED_TRACE(seed);
    internal::SplitMix64 random(seed);
    for (int i = 0; i < 5; ++i) Start(absl::StrCat("first", i));
    std::vector<std::thread> devices(acknowledged_.size() / kDevicesPerThread);
    for (size_t i = 0; i < devices.size(); ++i)
      devices[i] = std::thread([this, i] { Load(i * kDevicesPerThread); });
    for (int fault = 0; fault < 100 && !::testing::Test::HasFailure();
         ++fault) {
      Eventually([this, goal = writes_ + 10] { return writes_ >= goal; });
      const std::string victim =
          std::next(running_.begin(), static_cast<int>(random.Next() % 5))
              ->first;
      // Shorter or longer than a lease.
      const absl::Duration down =
          absl::Milliseconds(random.Next() % (fault % 3 == 0 ? 4000 : 300));
      if (const uint64_t kind = random.Next() % 8; kind < 2) {
        Replace(victim, absl::StrCat("later", fault));
      } else {
        kill(running_.at(victim).pid(), kind < 5 ? SIGKILL : SIGSTOP);
        LetTimePass(down);
        kill(running_.at(victim).pid(), SIGCONT);
        if (kind < 5) Start(victim);
      }
    }
    done_ = true;
    for (std::thread& thread : devices) thread.join();
    Audit();
  }

 private:
  static constexpr size_t kDevicesPerThread = 16;

  void Start(const std::string& id) {
    running_.erase(id);
    running_.try_emplace(id, std::vector<std::string>{TRIVET_PROGRAMS "/iot",
                                                      url_, folder_, id});
  }

  void Replace(const std::string& leaving, const std::string& joining) {
    Start(joining);
    Eventually([&] { return Rpc(folder_ + leaving, "weight 0") == "left"; });
    running_.erase(leaving);
  }

  std::string Ask(const char* verb, size_t device) {
    const auto [node, seen] = router_.Find(absl::StrCat(device));
    std::string reply = Rpc(
        folder_ + node,
        absl::StrCat(verb, seen, " ", device, " ", acknowledged_[device] + 1));
    if (reply.empty()) router_.Refresh(kFuture).wait();
    return reply;
  }

  bool Check(size_t device) {
    const std::string reading = Ask("get ", device);
    if (reading.empty()) return false;
    EXPECT_GE(std::stoi(reading), acknowledged_[device]) << "device " << device;
    return true;
  }

  // Reads first, because a write would hide a loss.
  void Load(size_t first) {
    for (size_t i = 0; !done_; ++i, LetTimePass(absl::Milliseconds(20))) {
      const size_t device = first + i % kDevicesPerThread;
      if (!Check(device) || Ask("put ", device) != "ok") continue;
      ++acknowledged_[device];
      ++writes_;
    }
  }

  size_t CopiesOf(size_t device) const {
    size_t copies = 0;
    for (const auto& [id, process] : running_) {
      std::ifstream file(absl::StrCat(
          folder_, id, ".", internal::ShardOfKey(absl::StrCat(device), 32)));
      size_t name = 0;
      for (int reading = 0; file >> name >> reading;)
        copies += name == device && reading >= acknowledged_[device] ? 1U : 0U;
    }
    return copies;
  }

  void Audit() {
    Eventually([&] {
      router_.Refresh(kFuture).wait();
      const ShardReport report = router_.Report();
      return report.nodes.size() == 5 && report.moves.empty() &&
             report.short_of_copies.empty();
    });
    for (size_t device = 0; device < acknowledged_.size(); ++device) {
      ASSERT_TRUE(
          Eventually([&] { return Check(device) && CopiesOf(device) == 2; }));
    }
    std::cout << "acknowledged writes: " << writes_ << "\n";
  }

  const TempDir temp_{WhereSyncsAreCheap()};
  const std::string folder_ = temp_.path() + "/";
  const std::string url_;
  const std::unique_ptr<VersionedStore> store_;
  ShardRouter router_{store_.get(), folder_};
  std::map<std::string, ForeignClient> running_;
  std::array<int, 64> acknowledged_ = {};
  std::atomic<int> writes_{0};
  std::atomic<bool> done_{false};
};

TEST(ShardKillTest, OnSqlite) {
  const TempDir folder(WhereSyncsAreCheap());
  Gateways("sqlite://" + folder.Sub("shards.db")).Run();
}

TEST(ShardKillTest, OnPostgres) {
  const PostgresServer server({"max_connections=60"});
  Gateways(absl::StrCat("postgres://postgres@127.0.0.1:", server.port(),
                        "/postgres?sslmode=disable"))
      .Run();
}

TEST(ShardKillTest, OnEtcd) {
  const EtcdServer server;
  Gateways(absl::StrCat("etcd://127.0.0.1:", server.ports()[0])).Run();
}

}  // namespace
}  // namespace kill_test
}  // namespace trivet
