// SPDX-License-Identifier: Apache-2.0
//
// PostgresLockBackend::AwaitRelease: who is woken, and by what. Unless a test
// says so, leases here outlive the tests' patience, and so does the time after
// which a lock is looked at anew: only messages help.

#include <memory>
#include <string>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/line_of_waiters.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/adapters/postgres/postgres_options.h"

namespace trivet {
namespace postgres_hints_test {
namespace {

constexpr absl::Duration kTtl = absl::Minutes(10);

class PostgresHintsTest : public ::testing::Test {
 protected:
  PostgresOptions Patient() const {
    PostgresOptions options = At(server_);
    options.answer_timeout = absl::Minutes(1);
    return options;
  }

  // Asks until it is refused; from then on waits for a hint.
  std::unique_ptr<Event> Wait(const LeaseKey& key) {
    EXPECT_EQ(TokenOf(Acquire(waiting_.get(), key, kTtl)), 0U);
    auto hint = std::make_unique<Event>();
    waiting_->AwaitRelease(key, [at = hint.get()] { at->Notify(); });
    return hint;
  }

  // As Wait, and returns when it is listened for.
  std::unique_ptr<Event> Listen(const LeaseKey& key) {
    auto hint = Wait(key);
    while (other_.Run("SELECT count(*) FROM pg_stat_activity WHERE "
                      "application_name = 'trivet' AND state = 'idle' AND "
                      "query = 'COMMIT' AND backend_xmin IS NULL") != "3") {
    }
    return hint;
  }

  PostgresServer server_;
  Session other_{server_};
  std::unique_ptr<PostgresLockBackend> holding_ = Open(Patient());
  std::unique_ptr<PostgresLockBackend> waiting_ = Open(Patient());
  const LeaseKey a_ = {"job", "lease a", "host a"};
  const LeaseKey b_ = {"job", "lease b", "host b"};
  const LeaseKey c_ = {"job", "lease c", "host c"};
};

TEST_F(PostgresHintsTest, AReleaseElsewhereWakes) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto hint = Listen(b_);
  EXPECT_FALSE(hint->HasHappened());
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(hint->Wait(absl::Seconds(30)));
  EXPECT_NE(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
}

TEST_F(PostgresHintsTest, AWaiterWithOneConnectionIsWokenAlsoAfterACut) {
  PostgresOptions options = Patient();
  options.listen = false;
  waiting_ = Open(options);
  for (int round = 0; round < 2; ++round) {
    Eventually([&] { return Acquire(holding_.get(), a_, kTtl).ok(); });
    Eventually([&] { return Acquire(waiting_.get(), b_, kTtl).ok(); });
    Event hint;
    waiting_->AwaitRelease(b_, [&] { hint.Notify(); });
    // LISTEN and the first poll each get a turn between two requests.
    for (int i = 0; i < 10; ++i)
      EXPECT_EQ(TokenOf(Acquire(waiting_.get(), c_, kTtl)), 0U);
    EXPECT_FALSE(hint.HasHappened());
    EXPECT_EQ(other_.Run("SELECT count(*) FROM pg_stat_activity WHERE "
                         "application_name = 'trivet'"),
              "2");
    EXPECT_TRUE(*Release(holding_.get(), a_));
    ASSERT_TRUE(hint.Wait(absl::Seconds(30)));
    EXPECT_TRUE(*Release(waiting_.get(), b_));
    other_.Run(
        "SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity "
        "WHERE application_name = 'trivet'");
  }
}

TEST_F(PostgresHintsTest, OneReleaseWakesOneWaiterTheFirst) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto first = Listen(b_);
  const auto second = Wait(c_);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(first->Wait(absl::Seconds(30)));
  EXPECT_NE(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
  EXPECT_FALSE(second->HasHappened());
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_TRUE(second->Wait(absl::Seconds(30)));
}

TEST_F(PostgresHintsTest, WhoGivesUpWhenWokenWakesTheNext) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto first = Listen(b_);
  const auto second = Wait(c_);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(first->Wait(absl::Seconds(30)));
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_TRUE(second->Wait(absl::Seconds(30)));
}

TEST_F(PostgresHintsTest, WhoGaveUpIsNotWoken) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto first = Listen(b_);
  const auto second = Wait(c_);
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(second->Wait(absl::Seconds(30)));
  EXPECT_FALSE(first->HasHappened());
}

// It comes between the refusal and the wait, or before anybody listens.
TEST_F(PostgresHintsTest, AReleaseThatNobodyWaitedForIsSeenByTheNextWho) {
  for (int i = 0; i < 2; ++i) {
    EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
    EXPECT_EQ(TokenOf(Acquire(waiting_.get(), c_, kTtl)), 0U);
    EXPECT_TRUE(*Release(holding_.get(), a_));
    Event hint;
    waiting_->AwaitRelease(c_, [&] { hint.Notify(); });
    EXPECT_TRUE(hint.Wait(absl::Seconds(30)));
    EXPECT_TRUE(*Release(waiting_.get(), c_));
  }
}

TEST_F(PostgresHintsTest, WhoseConnectionWasCutListensAgain) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto hint = Listen(b_);
  other_.Run(
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
      "WHERE application_name = 'trivet'");
  absl::StatusOr<bool> released = Release(holding_.get(), a_);
  while (!released.ok()) released = Release(holding_.get(), a_);
  EXPECT_TRUE(hint->Wait(absl::Seconds(30)));
}

TEST_F(PostgresHintsTest, AnEndThatNobodyTellsIsWaitedFor) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, absl::Milliseconds(500))), 0U);
  Event hint;
  waiting_->AwaitRelease(b_, [&] { hint.Notify(); });
  EXPECT_TRUE(hint.Wait(absl::Seconds(30)));
  EXPECT_NE(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
}

// Messages may be lost for any reason: here nobody has sent one.
TEST_F(PostgresHintsTest, AReleaseWithoutAMessageIsSeenAllTheSame) {
  PostgresOptions options = At(server_);
  options.answer_timeout = absl::Seconds(2);
  waiting_ = Open(options);
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  Event hint;
  waiting_->AwaitRelease(b_, [&] { hint.Notify(); });
  EXPECT_EQ(other_.Run("SELECT 1 FROM pg_sleep(4)"), "1");
  EXPECT_FALSE(hint.HasHappened());
  EXPECT_EQ(other_.Run("UPDATE trivet_lease SET lease_id = '', until = 0"), "");
  EXPECT_TRUE(hint.Wait());
}

TEST_F(PostgresHintsTest, ALineOfWaitersIsServed) {
  ExpectALineIsServed(waiting_.get(), kTtl);
}

}  // namespace
}  // namespace postgres_hints_test
}  // namespace trivet
