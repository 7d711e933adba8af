// SPDX-License-Identifier: Apache-2.0
//
// EtcdLockBackend::AwaitRelease: who is woken, and by what. Leases here outlive
// the tests' patience unless a test says otherwise.

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/line_of_waiters.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace etcd_hints_test {
namespace {

constexpr absl::Duration kTtl = absl::Minutes(10);

class EtcdHintsTest : public ::testing::Test {
 protected:
  // Asks and is refused; from then on waits for a hint.
  std::unique_ptr<Event> Wait(const LeaseKey& key) {
    EXPECT_EQ(TokenOf(Acquire(waiting_.get(), key, kTtl)), 0U);
    auto hint = std::make_unique<Event>();
    waiting_->AwaitRelease(key, [at = hint.get()] { at->Notify(); });
    return hint;
  }

  EtcdServer server_;
  TcpProxy proxy_{server_.ports()[0]};
  std::unique_ptr<EtcdLockBackend> holding_ = Open(At(server_));
  std::unique_ptr<EtcdLockBackend> waiting_ =
      Open(At(std::vector<int>{proxy_.port()}));
  const LeaseKey a_ = {"job", "lease a", "host a"};
  const LeaseKey b_ = {"job", "lease b", "host b"};
  const LeaseKey c_ = {"job", "lease c", "host c"};
};

TEST_F(EtcdHintsTest, OneReleaseWakesOneWaiterTheFirst) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto first = Wait(b_);
  const auto second = Wait(c_);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(first->Wait());
  EXPECT_NE(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
  EXPECT_FALSE(second->HasHappened());
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_TRUE(second->Wait());
  EXPECT_NE(TokenOf(Acquire(waiting_.get(), c_, kTtl)), 0U);
}

// It comes between the refusal and the wait.
TEST_F(EtcdHintsTest, AReleaseThatNobodyWaitedForIsTold) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  Event hint;
  waiting_->AwaitRelease(b_, [&] { hint.Notify(); });
  EXPECT_TRUE(hint.Wait());
}

TEST_F(EtcdHintsTest, WhoWaitsBehindOneThatGivesUpWaitsOn) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto first = Wait(b_);
  const auto second = Wait(c_);
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_EQ(TokenOf(Renew(waiting_.get(), c_, kTtl)), 0U);
  EXPECT_FALSE(second->HasHappened());
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(second->Wait());
  EXPECT_NE(TokenOf(Acquire(waiting_.get(), c_, kTtl)), 0U);
  EXPECT_FALSE(first->HasHappened());
}

// What it was told may be old by then.
TEST_F(EtcdHintsTest, WhoseTurnHasPassedComesAgain) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto hint = Wait(b_);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(hint->Wait());
  EXPECT_EQ(server_.Run({"del", "job/lease b"}), "1");
  const uint64_t token = TokenOf(Acquire(holding_.get(), a_, kTtl));
  EXPECT_NE(token, 0U);
  EXPECT_EQ(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_GT(TokenOf(Acquire(waiting_.get(), b_, kTtl)), token);
}

TEST_F(EtcdHintsTest, ALeaseThatRunsOutWakes) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, absl::Seconds(1))), 0U);
  EXPECT_TRUE(Wait(b_)->Wait());
  EXPECT_NE(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
}

TEST_F(EtcdHintsTest, WhosePlaceHasRunOutComesAgain) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
  EXPECT_EQ(server_.Run({"del", "job/lease b"}), "1");
  Event hint;
  waiting_->AwaitRelease(b_, [&] { hint.Notify(); });
  EXPECT_TRUE(hint.Wait());
  Wait(b_);
}

// Once it has waited for a while: then it may ask, and wait, again.
TEST_F(EtcdHintsTest, WhoseConnectionWasCutAsksAgain) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto hint = Wait(b_);
  const auto executor = *ThreadExecutor::Create();
  Event later;
  executor->PostAt(executor->Now() + absl::Seconds(2), [&] { later.Notify(); });
  EXPECT_TRUE(later.Wait());
  EXPECT_FALSE(hint->HasHappened());
  proxy_.Cut();
  EXPECT_TRUE(hint->Wait());
}

TEST_F(EtcdHintsTest, ALineOfWaitersIsServed) {
  ExpectALineIsServed(waiting_.get(), kTtl);
}

TEST(EtcdLimitsTest, WaitersShareOneStream) {
  constexpr int kWaiters = 100;
  const EtcdServer server(1, {"--max-concurrent-streams", "8"});
  SharedState state;
  int woken = 0;
  const auto backend = Open(At(server));
  const auto key = [](int i, const char* id) {
    return LeaseKey{std::to_string(i), id, ""};
  };
  for (int i = 0; i < kWaiters; ++i) {
    ASSERT_NE(TokenOf(Acquire(backend.get(), key(i, "a"), kTtl)), 0U);
    ASSERT_EQ(TokenOf(Acquire(backend.get(), key(i, "b"), kTtl)), 0U);
    backend->AwaitRelease(key(i, "b"), [&, i] {
      EXPECT_EQ(i % 2, 0);
      state.Update([&] { ++woken; });
    });
  }
  // Half of the holders release, and the waiters of the others give up.
  for (int i = 0; i < kWaiters; ++i) {
    ASSERT_TRUE(Release(backend.get(), key(i, i % 2 == 0 ? "a" : "b")).ok());
  }
  EXPECT_TRUE(state.WaitFor([&] { return woken == kWaiters / 2; }));
}

TEST(EtcdLimitsTest, AFullDatabaseNamesTheQuota) {
  const EtcdServer server(1, {"--quota-backend-bytes", "1"});
  const absl::Status status =
      Acquire(Open(At(server)).get(), {"job", "a", ""}, kTtl).status();
  EXPECT_TRUE(absl::IsResourceExhausted(status)) << status;
  EXPECT_TRUE(absl::StrContains(status.message(), "--quota-backend-bytes"));
}

}  // namespace
}  // namespace etcd_hints_test
}  // namespace trivet
