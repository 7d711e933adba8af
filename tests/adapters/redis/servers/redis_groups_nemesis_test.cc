// SPDX-License-Identifier: Apache-2.0
//
// The nemesis on Redis with TLS, under Sentinel and as a cluster.

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/redis/servers/redis_groups.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/nemesis_client.h"
#include "tests/servers/server_process.h"
#include "tests/servers/tls_servers.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace redis_groups_nemesis_test {
namespace {

struct RedisSubject : NemesisSubject {
  static std::unique_ptr<LockBackend> Connect(RedisOptions options) {
    options.answer_timeout = absl::Milliseconds(500);
    return RedisLockBackend::Open(options).value();
  }
  FenceStrength fence() const override {
    return FenceStrength::kMonotonicUnlessDataLost;
  }
};

struct WithTls : RedisSubject {
  std::vector<int> ports() const override { return {redis.port}; }
  std::unique_ptr<LockBackend> Open(const std::vector<int>& proxies) override {
    RedisOptions options;
    options.host = kTestHost;
    options.port = proxies[0];
    return Connect(redis.files.AddTo(options));
  }
  std::vector<Fault> faults() override { return TlsFaults(&redis); }

  TlsRedis redis;
};

template <typename Group>
struct Replicated : RedisSubject {
  std::vector<int> ports() const override { return group.ports(); }

  std::unique_ptr<LockBackend> Open(const std::vector<int>& proxies) override {
    RedisOptions options = group.options();
    options.min_replicas = min_replicas;
    for (size_t i = 0; i < proxies.size(); ++i) {
      options.address_map[absl::StrCat("127.0.0.1:", group.ports()[i])] =
          absl::StrCat(kTestHost, ":", proxies[i]);
    }
    for (auto* const seeds : {&options.sentinels, &options.cluster_nodes}) {
      for (std::string& seed : *seeds) seed = options.address_map[seed];
    }
    return Connect(options);
  }

  std::string NextLock() { return NemesisLock(++turn % kNemesisLocks); }

  Fault KillMaster() {
    const std::string lock = NextLock();
    const size_t master = group.MasterOf(lock);
    const auto rejoin = [this, lock, master] {
      EXPECT_NE(group.MasterOf(lock), master);
      group.Rejoin(master);
    };
    return {"the master is killed", [this, master] { group.Kill(master); },
            rejoin, /*loses_data=*/true, absl::Seconds(4)};
  }

  Group group{{absl::Milliseconds(1500)}};
  int turn = 0;
  int min_replicas = 0;
};

struct UnderSentinel : Replicated<RedisSentinels> {
  std::vector<Fault> faults() override {
    ServerProcess* const one = &group.sentinel(static_cast<size_t>(turn % 3));
    return {KillMaster(),
            {"a Sentinel is killed", [one] { one->Kill(); },
             [one] { EXPECT_TRUE(one->Start("+monitor")); }}};
  }
};

struct AsCluster : Replicated<RedisCluster> {
  // During the fault, the slot's first `keys` keys are on the new master.
  Fault MoveSlot(const char* name, size_t keys) {
    const auto begin = [this, keys] {
      group.BeginMove(NextLock());
      group.MoveKeys(keys);
    };
    return {name, begin, [this] { group.FinishMove(); }};
  }
  std::vector<Fault> faults() override {
    return {MoveSlot("a slot moves", 4),
            MoveSlot("a slot's move stalls halfway", 2), KillMaster()};
  }
};

// No fault here excuses two holders.
template <typename Group>
struct InMaintenance : Replicated<Group> {
  using Fault = NemesisSubject::Fault;

  InMaintenance() { this->min_replicas = 1; }

  // A master's turn in a rolling restart: it fails over, and restarts as a
  // replica.
  std::vector<Fault> faults() override {
    Group* const servers = &this->group;
    const auto stop = [this, servers] {
      replica =
          (servers->MasterOf(lock) + servers->size() / 2) % servers->size();
      servers->Stop(replica);
    };
    Fault kill = this->KillMaster();
    kill.loses_data = false;
    return {{"a planned fail-over",
             [this, servers] {
               replica = servers->BeginFailOver(lock = this->NextLock());
             },
             [this, servers] { servers->FinishFailOver(replica); }, false,
             absl::Seconds(2)},
            {"a step of a rolling restart", stop,
             [this, servers] { servers->Rejoin(replica); }},
            kill};
  }

  std::string lock = NemesisLock(0);
  size_t replica = 0;
};

TEST(RedisSentinelMaintenanceTest, NothingIsViolated) {
  InMaintenance<RedisSentinels> subject;
  ExpectNoViolations("redis under Sentinel with min_replicas", &subject);
}

TEST(RedisClusterMaintenanceTest, NothingIsViolated) {
  InMaintenance<RedisCluster> subject;
  ExpectNoViolations("redis as a cluster with min_replicas", &subject);
}

TEST(RedisTlsNemesisTest, NothingIsViolated) {
  WithTls subject;
  ExpectNoViolations("redis with TLS", &subject);
}

TEST(RedisSentinelNemesisTest, NothingIsViolated) {
  UnderSentinel subject;
  ExpectNoViolations("redis under Sentinel", &subject);
}

TEST(RedisClusterNemesisTest, NothingIsViolated) {
  AsCluster subject;
  ExpectNoViolations("redis as a cluster", &subject);
}

}  // namespace
}  // namespace redis_groups_nemesis_test
}  // namespace trivet
