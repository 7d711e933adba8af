// SPDX-License-Identifier: Apache-2.0

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/random.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/redis_server.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace redis_nemesis_test {
namespace {

// A stock Redis, with the eviction policy that managed services add.
class Redis : public NemesisSubject {
 public:
  explicit Redis(RedisLayout layout = RedisLayout::kTrivet) : layout_(layout) {
    server_.ShowRealUptime();
  }

  std::vector<int> ports() const override { return {server_.port()}; }

  std::unique_ptr<LockBackend> Open(const std::vector<int>& ports) override {
    RedisOptions options;
    options.host = kTestHost;
    options.port = ports[0];
    options.layout = layout_;
    options.answer_timeout = absl::Milliseconds(500);
    return *RedisLockBackend::Open(options);
  }

  std::vector<Fault> faults() override {
    const auto lose_data = [this] {
      server_.Kill();
      server_.LoseData();
      server_.Start();
    };
    const auto crash = [this] {
      server_.Kill();
      server_.Start();
    };
    const auto limit = [this](const char* bytes) {
      Connection(server_.port()).Run({"CONFIG", "SET", "maxmemory", bytes});
    };
    return {
        {"Redis evicts all keys with an expiry",
         [limit] { limit("1"), limit("1gb"); }},
        {"Redis is stopped", [this] { server_.Pause(); },
         [this] { server_.Continue(); }},
        Forgetting("Redis restarts without its disk", lose_data, [] {}),
        Forgetting(
            "Redis crashes after a snapshot",
            [this] { Connection(server_.port()).Run({"SAVE"}); }, crash),
        Forgetting(
            "Redis is killed", [this] { server_.Kill(); },
            [this] { server_.Start(); }),
    };
  }

  FenceStrength fence() const override {
    return FenceStrength::kMonotonicUnlessDataLost;
  }

 private:
  static Fault Forgetting(const char* name, std::function<void()> begin,
                          std::function<void()> end) {
    Fault fault = {name, std::move(begin), std::move(end)};
    fault.forgets_jobs = true;
    return fault;
  }

  const RedisLayout layout_;
  RedisServer server_{
      {"--maxmemory", "1gb", "--maxmemory-policy", "volatile-lru"}};
};

TEST(RedisNemesisTest, NothingIsViolated) {
  Redis redis;
  const uint64_t seed = internal::RandomSeed();
  const NemesisResult result = RunNemesis(&redis, NemesisDuration(), seed);
  std::printf("nemesis of redis, seed %llu: %s",
              static_cast<unsigned long long>(seed), result.ToString().c_str());
  EXPECT_TRUE(result.violations.empty()) << result.ToString();
  EXPECT_GT(result.admitted, 0);
}

// Says that it has renewed what it has not asked to.
class RenewsNothing final : public LockBackend {
 public:
  explicit RenewsNothing(std::unique_ptr<LockBackend> backend)
      : backend_(std::move(backend)) {}

  LockBackendTraits Traits() const override { return backend_->Traits(); }
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    backend_->Acquire(
        key, ttl, deadline,
        [this, done = std::move(done)](
            absl::StatusOr<std::optional<LeaseGrant>> grant) mutable {
          if (grant.ok() && grant->has_value()) granted_ = **grant;
          std::move(done)(std::move(grant));
        });
  }
  void Renew(const LeaseKey&, absl::Duration, MonotonicTime,
             Done<std::optional<LeaseGrant>> done) override {
    std::move(done)(granted_);
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    backend_->Release(key, deadline, std::move(done));
  }

 private:
  const std::unique_ptr<LockBackend> backend_;
  LeaseGrant granted_{};  // A client of the nemesis has one lease at a time.
};

TEST(RedisNemesisTest, ALiarIsFound) {
  class Liar final : public Redis {
   public:
    std::unique_ptr<LockBackend> Open(const std::vector<int>& ports) override {
      return std::make_unique<RenewsNothing>(Redis::Open(ports));
    }
    std::vector<Fault> faults() override { return {}; }
  } liar;
  const NemesisResult result = RunNemesis(&liar, absl::Seconds(10), 1);
  EXPECT_FALSE(result.violations.empty()) << result.ToString();
}

}  // namespace
}  // namespace redis_nemesis_test
}  // namespace trivet
