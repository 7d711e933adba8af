// SPDX-License-Identifier: Apache-2.0
//
// The plain layout excludes redis-py's Lock, and the other way round.

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/foreign_client.h"
#include "tests/servers/redis_server.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace redis_foreign_test {
namespace {

// "take" tries once, "give" releases, "count" adds 1 to a number as often as it
// is told, each time under the lock.
constexpr char kPython[] = R"py(
import redis, sys
client = redis.Redis(port=int(sys.argv[1]))
lock = client.lock('job', timeout=60, sleep=0.001)
for line in sys.stdin:
  word, *times = line.split()
  if word == 'take':
    print('had' if lock.acquire(blocking=False) else 'refused', flush=True)
  elif word == 'give':
    lock.release()
    print('given', flush=True)
  else:
    for _ in range(int(times[0])):
      with lock:
        client.set('number', int(client.get('number') or 0) + 1)
    print('counted', flush=True)
)py";

class RedisForeignTest : public ::testing::Test {
 protected:
  static std::unique_ptr<RedisLockBackend> OpenPlain(int port) {
    RedisOptions options;
    options.port = port;
    options.layout = RedisLayout::kPlain;
    return Open(options);
  }

  static LockClientOptions Eager() {
    LockClientOptions options;  // Who is foreign tells nobody of a release.
    options.lease.retry_min = absl::Milliseconds(1);
    options.lease.retry_max = absl::Milliseconds(2);
    return options;
  }

  RedisServer server_;
  Connection redis_{server_.port()};
  ForeignClient python_{
      {"/usr/bin/python3", "-c", kPython, std::to_string(server_.port())}};
  std::unique_ptr<ThreadExecutor> executor_ = *ThreadExecutor::Create();
  std::unique_ptr<RedisLockBackend> backend_ = OpenPlain(server_.port());
  std::unique_ptr<LockClient> locks_ =
      *LockClient::Create(executor_.get(), backend_.get(), "us", Eager());
};

TEST_F(RedisForeignTest, WhatWeHoldIsRefusedToRedisPy) {
  absl::StatusOr<std::optional<Lease>> lease = locks_->TryLock("job");
  ASSERT_TRUE(lease.ok() && lease->has_value()) << lease.status();
  EXPECT_EQ(python_.Ask("take"), "refused");
  EXPECT_TRUE((*lease)->Release().ok());
  EXPECT_EQ(python_.Ask("take"), "had");
}

TEST_F(RedisForeignTest, WhatRedisPyHoldsIsRefusedToUs) {
  ASSERT_EQ(python_.Ask("take"), "had");
  const auto refused = locks_->TryLock("job");
  ASSERT_TRUE(refused.ok()) << refused.status();
  EXPECT_FALSE(refused->has_value());
  EXPECT_EQ(python_.Ask("give"), "given");
  const auto had = locks_->TryLock("job");
  ASSERT_TRUE(had.ok()) << had.status();
  EXPECT_TRUE(had->has_value());
}

TEST_F(RedisForeignTest, NoUpdateOfEitherIsLost) {
  constexpr int kTimes = 300;
  python_.Tell("count " + std::to_string(kTimes));
  for (int i = 0; i < kTimes; ++i) {
    const absl::StatusOr<Lease> lease = locks_->Lock("job", absl::Minutes(1));
    ASSERT_TRUE(lease.ok()) << lease.status();
    const std::string number = redis_.Run({"GET", "number"});
    redis_.Run({"SET", "number",
                std::to_string(number == "nil" ? 1 : std::stoi(number) + 1)});
  }
  EXPECT_EQ(python_.Answer(), "counted");
  EXPECT_EQ(redis_.Run({"GET", "number"}), std::to_string(2 * kTimes));
}

}  // namespace
}  // namespace redis_foreign_test
}  // namespace trivet
