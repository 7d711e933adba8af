// SPDX-License-Identifier: Apache-2.0
//
// A leader of a LeaderElection is cut off from a real Redis.

#include <memory>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/real_time.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/leader_election.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace redis_leader_test {
namespace {

constexpr absl::Duration kTtl = absl::Seconds(9);

std::unique_ptr<Locks> OpenLocksAt(int port) {
  LocksOptions options;
  options.client.lease.ttl = kTtl;
  return Locks::Open(absl::StrCat("redis://127.0.0.1:", port), options).value();
}

struct Candidate final : LeaderEvents {
  explicit Candidate(int port)
      : locks(OpenLocksAt(port)), election(locks->client(), "role", this) {
    election.Campaign();
  }

  void OnElected(FencingToken /*term*/) override { elected.Notify(); }
  void OnDeposed(absl::Status /*why*/) override {
    // Without this call, the same candidate could win the next election.
    election.ResignAsync([](const absl::Status&) {});
    deposed.Notify();
  }
  void OnCampaignFailed(absl::Status why) override { ADD_FAILURE() << why; }

  Event elected;
  Event deposed;
  const std::unique_ptr<Locks> locks;
  LeaderElection election;
};

// The parameter says whether the network heals as soon as the leader is told.
using RedisLeaderTest = ::testing::TestWithParam<bool>;

// A busy machine can only lengthen the time that this test measures.
TEST_P(RedisLeaderTest, ALeaderThatIsCutOffHasAThirdOfTheTtlForItsLastStep) {
  const RedisServer server;
  TcpProxy network(server.port());
  Candidate first(network.port());
  ASSERT_TRUE(first.elected.Wait());
  Candidate second(server.port());
  const auto now = [&] { return first.locks->executor()->Now(); };

  MonotonicTime last_step = now();
  ASSERT_EQ(first.election.CheckLeading(), absl::OkStatus());
  network.Hold(/*to_server=*/true, /*to_client=*/true);
  Eventually([&] {
    const MonotonicTime checked_at = now();
    if (first.election.CheckLeading().ok()) last_step = checked_at;
    return first.deposed.HasHappened();
  });
  if (GetParam()) network.Hold(/*to_server=*/false, /*to_client=*/false);

  ASSERT_TRUE(second.elected.Wait());
  EXPECT_GE(now() - last_step, kTtl / 3);
  EXPECT_FALSE(first.election.CheckLeading().ok());
}

INSTANTIATE_TEST_SUITE_P(Network, RedisLeaderTest, ::testing::Bool(),
                         [](const auto& heals) {
                           return heals.param ? "Heals" : "StaysDown";
                         });

}  // namespace
}  // namespace redis_leader_test
}  // namespace trivet
