// SPDX-License-Identifier: Apache-2.0
//
// What the nemesis does to an etcd of one member and to one of several.

#ifndef TRIVET_TESTS_ADAPTERS_ETCD_ETCD_NEMESIS_H_
#define TRIVET_TESTS_ADAPTERS_ETCD_ETCD_NEMESIS_H_

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/random.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/nemesis.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {

// The leader is struck, which others replace where there are others.
class EtcdSubject final : public NemesisSubject {
 public:
  explicit EtcdSubject(int members) : server_(members) {}

  std::vector<int> ports() const override { return server_.ports(); }

  std::unique_ptr<LockBackend> Open(const std::vector<int>& ports) override {
    EtcdOptions options = At(ports, kTestHost);
    options.answer_timeout = absl::Milliseconds(500);
    return ::trivet::Open(options);
  }

  std::vector<Fault> faults() override {
    std::vector<Fault> faults = {
        {"the leader is stopped",
         [this] { server_.Pause(struck_ = server_.Leader()); },
         [this] { server_.Continue(struck_); }},
        {"the leader is killed",
         [this] { server_.Kill(struck_ = server_.Leader()); },
         [this] { server_.Start(struck_); }},
    };
    for (int i = 0; i < static_cast<int>(ports().size()); ++i) {
      faults.push_back({"a step of a rolling restart",
                        [this, i] { server_.Stop(i); },
                        [this, i] { server_.Start(i); }});
    }
    return faults;
  }

  FenceStrength fence() const override { return FenceStrength::kMonotonic; }

 private:
  EtcdServer server_;
  int struck_ = 0;
};

// With as many members, until nothing is held any more.
inline void StrikeEtcd(const std::string& name, int members) {
  EtcdSubject etcd(members);
  const uint64_t seed = internal::RandomSeed();
  const NemesisResult result = RunNemesis(&etcd, NemesisDuration(), seed);
  std::printf("nemesis of %s, seed %llu: %s", name.c_str(),
              static_cast<unsigned long long>(seed), result.ToString().c_str());
  EXPECT_TRUE(result.violations.empty()) << result.ToString();
  EXPECT_GT(result.admitted, 0);
}

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_ETCD_ETCD_NEMESIS_H_
