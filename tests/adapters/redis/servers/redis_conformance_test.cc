// SPDX-License-Identifier: Apache-2.0
//
// RedisLockBackend conforms, on a real Redis and in real time.

#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/locks_on.h"
#include "tests/servers/redis_server.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/executor.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"

namespace trivet {
namespace redis_conformance_test {
namespace {

using testing::LockBackendSuite;

auto LocksOnRedis(RedisLayout layout) {
  return std::make_unique<LocksOn<RedisServer>>(
      absl::Seconds(1),
      [layout](const RedisServer& server, Executor*) {
        RedisOptions options = At(server);
        options.layout = layout;
        return Open(options);
      },
      std::vector<std::string>{"--appendonly", "yes", "--appendfsync",
                               "always"});
}

TRIVET_TEST_CONFORMANCE(RedisLockBackend, LockBackendSuite,
                        [] { return LocksOnRedis(RedisLayout::kTrivet); });

TRIVET_TEST_CONFORMANCE(RedisLockBackendPlain, LockBackendSuite,
                        [] { return LocksOnRedis(RedisLayout::kPlain); });

}  // namespace
}  // namespace redis_conformance_test
}  // namespace trivet
