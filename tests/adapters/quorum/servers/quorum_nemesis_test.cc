// SPDX-License-Identifier: Apache-2.0

#include <array>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/random.h"
#include "tests/adapters/quorum/servers/redis_quorum.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/redis_server.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace {

// Of three stock servers. One at a time is struck.
class QuorumSubject final : public NemesisSubject {
 public:
  QuorumSubject() {
    for (RedisServer& server : servers_) server.ShowRealUptime();
  }

  std::vector<int> ports() const override {
    return {servers_[0].port(), servers_[1].port(), servers_[2].port()};
  }

  std::unique_ptr<LockBackend> Open(const std::vector<int>& ports) override {
    quorum_ = std::make_unique<RedisQuorum>(
        ports, /*answer_timeout=*/absl::Milliseconds(500));
    return std::move(quorum_->backend);
  }

  std::vector<Fault> faults() override {
    std::vector<Fault> faults;
    for (RedisServer& one : servers_) {
      RedisServer* const server = &one;
      faults.push_back({"a Redis is stopped", [server] { server->Pause(); },
                        [server] { server->Continue(); }});
      faults.push_back({"a Redis is killed", [server] { server->Kill(); },
                        [server] { server->Start(); }});
    }
    return faults;
  }

  FenceStrength fence() const override { return FenceStrength::kNone; }

 private:
  std::array<RedisServer, 3> servers_;
  std::unique_ptr<RedisQuorum> quorum_;  // Outlives what Open returned.
};

TEST(QuorumNemesisTest, NothingIsViolated) {
  QuorumSubject quorum;
  const uint64_t seed = internal::RandomSeed();
  const NemesisResult result = RunNemesis(&quorum, NemesisDuration(), seed);
  std::printf("nemesis of quorum, seed %llu: %s",
              static_cast<unsigned long long>(seed), result.ToString().c_str());
  EXPECT_TRUE(result.violations.empty()) << result.ToString();
  EXPECT_GT(result.admitted, 0);
}

}  // namespace
}  // namespace trivet
