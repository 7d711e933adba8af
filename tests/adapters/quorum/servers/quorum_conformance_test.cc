// SPDX-License-Identifier: Apache-2.0
//
// A quorum of real Redis servers conforms, in real time: of three, and where
// one of them says nothing.

#include <array>
#include <memory>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/quorum/servers/redis_quorum.h"
#include "tests/servers/redis_server.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"
#include "trivet/testing/conformance/pace.h"

namespace trivet {
namespace {

using testing::LockBackendSubject;
using testing::LockBackendSuite;
using testing::Pace;

class QuorumOfRedis final : public LockBackendSubject {
 public:
  explicit QuorumOfRedis(bool one_is_silent)
      : first_port_(FirstPort(one_is_silent)) {}

  LockBackend* backend() override { return quorum_.backend.get(); }
  Pace pace() const override { return pace_; }
  MonotonicTime Now() const override { return quorum_.executor->Now(); }
  absl::Duration ttl() const override { return absl::Seconds(1); }
  bool Destroy() override {
    quorum_.backend.reset();
    return true;
  }

 private:
  // Silent from the start. A connection that falls silent is replaced, and a
  // renewal that it fails may get an error instead of a refusal.
  int FirstPort(bool is_silent) {
    if (is_silent) servers_[0].Pause();
    return servers_[0].port();
  }

  const Pace pace_;
  std::array<RedisServer, 3> servers_;
  const int first_port_;
  // A lease may have expired on only one of the two that answer. That request
  // waits for the silent member, and the suite needs time for another.
  RedisQuorum quorum_{{first_port_, servers_[1].port(), servers_[2].port()},
                      /*answer_timeout=*/absl::Seconds(1)};
};

TRIVET_TEST_CONFORMANCE(QuorumOfRedis, LockBackendSuite,
                        [] { return std::make_unique<QuorumOfRedis>(false); });
TRIVET_TEST_CONFORMANCE(QuorumOfRedisWhereOneIsSilent, LockBackendSuite,
                        [] { return std::make_unique<QuorumOfRedis>(true); });

}  // namespace
}  // namespace trivet
