// SPDX-License-Identifier: Apache-2.0
//
// The nemesis of a ZooKeeper of one server, or of several.

#ifndef TRIVET_TESTS_ADAPTERS_ZOOKEEPER_SERVERS_ZOOKEEPER_NEMESIS_H_
#define TRIVET_TESTS_ADAPTERS_ZOOKEEPER_SERVERS_ZOOKEEPER_NEMESIS_H_

#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/random.h"
#include "tests/adapters/zookeeper/servers/zookeeper_test_support.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/zookeeper_servers.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {

class ZooKeeperSubject final : public NemesisSubject {
 public:
  explicit ZooKeeperSubject(size_t servers) : servers_(servers) {}

  std::vector<int> ports() const override { return servers_.ports(); }

  std::unique_ptr<LockBackend> Open(const std::vector<int>& ports) override {
    ZooKeeperOptions options = At(ports, kTestHost);
    options.session_timeout = absl::Seconds(2);  // Leases last a second.
    return trivet::Open(options);
  }

  std::vector<Fault> faults() override {
    // Of several, the one that leads is worth the most.
    const size_t victim = servers_.Leader().value_or(0);
    const std::string name = servers_.size() > 1 ? "the leader" : "ZooKeeper";
    std::vector<Fault> faults = {
        {name + " is stopped",
         [this, victim] { servers_.process(victim).Pause(); },
         [this, victim] { servers_.process(victim).Continue(); }},
        {name + " is killed", [this, victim] { servers_.Kill(victim); },
         [this] { servers_.Start(); }},
    };
    for (size_t i = 0; i < servers_.size(); ++i) {
      faults.push_back({"a step of a rolling restart",
                        [this, i] { servers_.process(i).Stop(SIGTERM); },
                        [this] { servers_.Start(); }});
    }
    return faults;
  }

  FenceStrength fence() const override { return FenceStrength::kMonotonic; }

 private:
  ZooKeeperServers servers_;
};

inline void TryZooKeeper(const char* name, size_t servers) {
  ZooKeeperSubject subject(servers);
  const uint64_t seed = internal::RandomSeed();
  const NemesisResult result = RunNemesis(&subject, NemesisDuration(), seed);
  std::printf("nemesis of %s, seed %llu: %s", name,
              static_cast<unsigned long long>(seed), result.ToString().c_str());
  EXPECT_TRUE(result.violations.empty()) << result.ToString();
  EXPECT_GT(result.admitted, 0);
}

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_ZOOKEEPER_SERVERS_ZOOKEEPER_NEMESIS_H_
