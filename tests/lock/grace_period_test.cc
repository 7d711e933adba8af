// SPDX-License-Identifier: Apache-2.0

#include "src/lock/grace_period.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/lock/jobs/job_names.h"
#include "src/lock/jobs/job_record.h"
#include "tests/lock/support/modes_fixture.h"
#include "tests/support/recorded_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace grace_period_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr absl::Duration kTtl = LeaseOptions().ttl;

// A store that has restarted at the time of its construction.
class RestartedStore final : public LockBackendWrapper {
 public:
  RestartedStore(LockBackend* target, const Executor* executor)
      : LockBackendWrapper(target), executor_(executor) {}

  void RestartAgain() { started_at_ = executor_->Now(); }

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    const absl::Duration left =
        started_at_ + grace_.OfAcquire(key.lock, ttl) - executor_->Now();
    if (left > absl::ZeroDuration())
      return std::move(done)(internal::GraceRefusal("it has restarted", left));
    LockBackendWrapper::Acquire(key, ttl, deadline, std::move(done));
  }

 private:
  const Executor* const executor_;
  MonotonicTime started_at_ = executor_->Now();
  internal::GracePeriod grace_;
};

struct GracePeriodTest : ModesFixture {
  std::unique_ptr<LockClient> Connect() {
    LockClientOptions options;
    options.event_log = &events;
    return LockClient::Create(&executor_, &store, "tests", options).value();
  }

  RecordedLog events;
  RestartedStore store{&memory_, &executor_};
  const std::unique_ptr<LockClient> client = Connect();
};

TEST_F(GracePeriodTest, L9_AWaiterGetsTheLockAfterItsTtlAndLogsOneLine) {
  const MonotonicTime began = executor_.Now();
  const Locked other = Start(*client, "other", absl::Minutes(1));
  EXPECT_TRUE(Await(Start(*client, "jobs", absl::Minutes(1))).ok());
  EXPECT_EQ(executor_.Now() - began, kTtl);
  EXPECT_THAT(events.Names(), ElementsAre("lock.grace_period"));
  EXPECT_EQ(client->Counters().failed_attempts, 0U);
}

TEST_F(GracePeriodTest, L9_ATimeoutNamesTheRestart) {
  const absl::Status why =
      Await(Start(*client, "jobs", absl::ZeroDuration())).status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(why)) << why;
  EXPECT_THAT(std::string(why.message()),
              AllOf(HasSubstr("it has restarted"), HasSubstr("another 15s")));
}

TEST_F(GracePeriodTest, L9_ATryFindsTheLockHeld) {
  const auto tried = Await(StartTry(*client, "jobs"));
  ASSERT_TRUE(tried.ok()) << tried.status();
  EXPECT_FALSE(tried->has_value());
  EXPECT_THAT(events.Text(), HasSubstr("it has restarted"));
}

TEST_F(GracePeriodTest, L9_ASemaphoreNamesTheRestartAndNotItsLimit) {
  const auto result = std::make_shared<std::optional<absl::StatusOr<Lease>>>();
  client->LockSharedAsync(
      "jobs#shared", absl::Seconds(8),
      [result](absl::StatusOr<Lease> lease) { *result = std::move(lease); },
      /*limit=*/2);
  EXPECT_THAT(std::string(Await(result).status().message()),
              HasSubstr("it has restarted"));
}

TEST_F(GracePeriodTest, L9_AJobIsNotMissedBesideACallerOfTheSameSchedule) {
  const Tried job = std::make_shared<Tried::element_type>();
  client->LockAtMostEveryAsync(
      "job", absl::Hours(20), absl::Minutes(10),
      [job](absl::StatusOr<std::optional<Lease>> lease) {
        *job = std::move(lease);
      });
  const absl::Time later = absl::Now() + absl::Seconds(1);
  memory_.Acquire({internal::JobPlaceName("job", absl::ZeroDuration(), 4), "id",
                   internal::EncodeNote(absl::ToUnixMillis(later))},
                  absl::Hours(1), {}, [](const auto&) {});
  for (int i = 0; i < 20; ++i) {
    executor_.AdvanceBy(kTtl / 2);
    store.RestartAgain();
  }
  const auto lease = Await(job);
  ASSERT_TRUE(lease.ok()) << lease.status();
  EXPECT_TRUE(lease->has_value());
}

TEST(GracePeriodRuleTest, L9_AJobsRecordDoesNotWaitForItsYear) {
  internal::GracePeriod grace;
  EXPECT_EQ(grace.OfAcquire(internal::JobPlaceName("job", absl::Hours(24), 0),
                            absl::Hours(8760)),
            absl::ZeroDuration());
}

TEST(GracePeriodRuleTest, L9_FindHeldWaitsAsLongAsTheLongestGate) {
  internal::GracePeriod grace;
  grace.OfAcquire("a#shared", 2 * kTtl);
  grace.OfAcquire("b#shared", kTtl);
  grace.OfAcquire("plain", absl::Hours(1));
  EXPECT_EQ(grace.OfFindHeld(), 2 * kTtl);
}

}  // namespace
}  // namespace grace_period_test
}  // namespace trivet
