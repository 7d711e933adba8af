// SPDX-License-Identifier: Apache-2.0
//
// RedisLockBackend::AwaitRelease: who is woken, and by what. Leases here
// outlive the tests' patience, so no timer helps unless a test says so.

#include <fstream>
#include <memory>
#include <string>

#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/store/reservation.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/line_of_waiters.h"
#include "tests/servers/redis_server.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/redis/redis_lock_backend.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace redis_hints_test {
namespace {

using ::testing::HasSubstr;

constexpr absl::Duration kTtl = absl::Minutes(10);

class RedisHintsTest : public ::testing::Test {
 protected:
  // Asks until it is refused; from then on waits for a hint.
  std::unique_ptr<Event> Wait(const LeaseKey& key) {
    EXPECT_EQ(TokenOf(Acquire(waiting_.get(), key, kTtl)), 0U);
    auto hint = std::make_unique<Event>();
    waiting_->AwaitRelease(key, [at = hint.get()] { at->Notify(); });
    return hint;
  }

  // As Wait, and returns when it is listened for: that gives a first hint.
  std::unique_ptr<Event> Listen(const LeaseKey& key) {
    Wait(key)->Wait();
    return Wait(key);
  }

  RedisServer server_;
  Connection other_{server_.port()};
  std::unique_ptr<RedisLockBackend> holding_ = Open(At(server_));
  std::unique_ptr<RedisLockBackend> waiting_ = Open(At(server_));
  const LeaseKey a_ = {"job", "lease a", "host a"};
  const LeaseKey b_ = {"job", "lease b", "host b"};
  const LeaseKey c_ = {"job", "lease c", "host c"};
};

TEST_F(RedisHintsTest, AReleaseElsewhereWakes) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto hint = Listen(b_);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(hint->Wait());
  EXPECT_NE(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
}

TEST_F(RedisHintsTest, OneReleaseWakesOneWaiterTheFirst) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto first = Listen(b_);
  const auto second = Wait(c_);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(first->Wait());
  EXPECT_NE(TokenOf(Acquire(waiting_.get(), b_, kTtl)), 0U);
  EXPECT_FALSE(second->HasHappened());
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_TRUE(second->Wait());
}

TEST_F(RedisHintsTest, WhoGivesUpWhenWokenWakesTheNext) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto first = Listen(b_);
  const auto second = Wait(c_);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(first->Wait());
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_TRUE(second->Wait());
}

TEST_F(RedisHintsTest, WhoGaveUpIsNotWoken) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto first = Listen(b_);
  const auto second = Wait(c_);
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(second->Wait());
  EXPECT_FALSE(first->HasHappened());
}

// It comes between the refusal and the wait.
TEST_F(RedisHintsTest, AReleaseThatNobodyWaitedForIsToldToTheNextWho) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto first = Listen(b_);
  EXPECT_EQ(TokenOf(Acquire(waiting_.get(), c_, kTtl)), 0U);
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_TRUE(*Release(holding_.get(), a_));
  Event hint;
  waiting_->AwaitRelease(c_, [&] { hint.Notify(); });
  EXPECT_TRUE(hint.Wait());
}

TEST_F(RedisHintsTest, WhoseConnectionWasCutIsWokenWhenItListensAgain) {
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto hint = Listen(b_);
  EXPECT_EQ(other_.Run({"CLIENT", "KILL", "TYPE", "pubsub"}), "1");
  EXPECT_TRUE(hint->Wait());
}

// Foreign clients tell nobody of their releases.
TEST_F(RedisHintsTest, AnEndThatNobodyTellsIsWaitedFor) {
  RedisOptions options = At(server_);
  options.layout = RedisLayout::kPlain;
  waiting_ = Open(options);
  EXPECT_EQ(other_.Run({"SET", "job", "theirs", "PX", "500", "NX"}), "OK");
  Event hint;
  waiting_->AwaitRelease(b_, [&] { hint.Notify(); });
  EXPECT_TRUE(hint.Wait());  // It listens.
  while (TokenOf(Acquire(waiting_.get(), b_, kTtl)) == 0) {
    Event ended;
    waiting_->AwaitRelease(b_, [&] { ended.Notify(); });
    ASSERT_TRUE(ended.Wait());
  }
  // Of these none is an end that is waited for.
  EXPECT_TRUE(*Release(waiting_.get(), b_));
  EXPECT_EQ(other_.Run({"SET", "job", "theirs", "NX"}), "OK");
  Wait(b_);
}

// As the adapter's README has it.
TEST_F(RedisHintsTest, AUserNeedsNoMoreRightsThanSaid) {
  EXPECT_EQ(other_.Run(
                {"ACL",           "SETUSER",      "small",    "on",     ">pw",
                 "resetchannels", "+evalsha",     "+eval",    "+info",  "+ping",
                 "+subscribe",    "+unsubscribe", "+publish", "+get",   "+set",
                 "+del",          "+pttl",        "+pexpire", "+hmget", "+hset",
                 "+time",         "~trivet:*",    "&trivet:*"}),
            "OK");
  RedisOptions options = At(server_);
  options.username = "small";
  options.password = "pw";
  holding_ = Open(options);
  waiting_ = Open(options);
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, 2 * kTtl)), 0U);
  EXPECT_NE(TokenOf(Renew(holding_.get(), a_, 3 * kTtl)), 0U);
  const auto hint = Listen(b_);
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(hint->Wait());
}

TEST_F(RedisHintsTest, WhoMayNotPublishReleasesAllTheSame) {
  EXPECT_EQ(other_.Run({"ACL", "SETUSER", "mute", "on", ">pw", "~*",
                        "resetchannels", "+@all"}),
            "OK");
  RedisOptions options = At(server_);
  options.username = "mute";
  options.password = "pw";
  const auto mute = Open(options);
  EXPECT_NE(TokenOf(Acquire(mute.get(), a_, kTtl)), 0U);
  mute->AwaitRelease(b_, [] {});  // May not listen either.
  EXPECT_TRUE(*Release(mute.get(), a_));
  EXPECT_NE(TokenOf(Acquire(mute.get(), b_, kTtl)), 0U);
}

TEST_F(RedisHintsTest, AListenerThatHearsNothingAsksWhetherAnybodyIsThere) {
  RedisOptions options = At(server_);
  options.answer_timeout = absl::Seconds(2);
  waiting_ = Open(options);
  EXPECT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  const auto hint = Listen(b_);
  for (int ping = 0; ping < 2; ++ping) {
    EXPECT_EQ(other_.Run({"CONFIG", "RESETSTAT"}), "OK");
    Eventually([&] {
      return ::testing::Value(other_.Run({"INFO", "commandstats"}),
                              HasSubstr("cmdstat_ping"));
    });
  }
  EXPECT_FALSE(hint->HasHappened());
  server_.Pause();
  server_.Continue();
  EXPECT_TRUE(*Release(holding_.get(), a_));
  EXPECT_TRUE(hint->Wait());
}

TEST_F(RedisHintsTest, ALineOfWaitersIsServed) {
  ExpectALineIsServed(waiting_.get(), kTtl);
}

class RedisReservationTest : public RedisHintsTest {
 protected:
  void SetUp() override {
    ASSERT_NE(TokenOf(Acquire(holding_.get(), a_, kTtl)), 0U);
  }

  bool Gets(const LeaseKey& key, absl::Duration waited, bool is_try = false) {
    Awaiter<Granted> answer;
    waiting_->AcquireWithIntent(key, kTtl, {is_try, waited},
                                MonotonicTime::InfiniteFuture(), answer.Done());
    return TokenOf(answer.Wait()) != 0;
  }
  std::string Field(const char* name) {
    return other_.Run({"HGET", "trivet:fence:job", name});
  }

  // The reservation's time then starts with the next request, however late.
  void ExpireLease() {
    other_.Run({"HSET", "trivet:fence:job", "ends", "1"});
    other_.Run({"DEL", "trivet:lease:job"});
  }
};

TEST_F(RedisReservationTest, ALongWaiterGoesBeforeAFasterOne) {
  EXPECT_FALSE(Gets(b_, absl::Milliseconds(249)));
  EXPECT_EQ(Field("next"), "nil");
  EXPECT_FALSE(Gets(b_, absl::Milliseconds(250)));
  ExpireLease();
  EXPECT_FALSE(Gets(c_, absl::ZeroDuration()));
  EXPECT_TRUE(Gets(b_, absl::Seconds(1)));
  ExpireLease();
  EXPECT_TRUE(Gets(c_, absl::ZeroDuration()));
}

TEST_F(RedisReservationTest, TheOldestWaiterHasItUntilItGivesUp) {
  EXPECT_FALSE(Gets(b_, absl::Hours(1)));
  EXPECT_FALSE(Gets(c_, absl::Hours(2)));
  EXPECT_FALSE(Gets(b_, absl::Hours(1)));
  EXPECT_EQ(Field("next"), c_.lease_id);
  const auto hint = Listen(b_);
  ExpireLease();
  EXPECT_TRUE(Release(holding_.get(), c_).ok());
  EXPECT_TRUE(hint->Wait());
  EXPECT_TRUE(Gets(b_, absl::ZeroDuration()));
}

TEST_F(RedisReservationTest, ATryYieldsAfterARelease) {
  EXPECT_FALSE(Gets(b_, absl::Hours(1)));
  const absl::Time before = absl::Now() - absl::Milliseconds(1);
  EXPECT_TRUE(Release(holding_.get(), a_).ok());
  EXPECT_TRUE(Eventually([&] { return Gets(c_, {}, /*is_try=*/true); }));
  EXPECT_GE(absl::Now(), before + internal::kReservationLasts);
}

TEST_F(RedisReservationTest, ATryYieldsToNoWaiterThatHasLeft) {
  EXPECT_FALSE(Gets(b_, absl::Hours(1)));
  ExpireLease();  // The waiter may have died long ago.
  EXPECT_TRUE(Gets(c_, {}, /*is_try=*/true));
  EXPECT_EQ(Field("next"), "nil");
  EXPECT_FALSE(Gets(b_, absl::Hours(1)));
  EXPECT_TRUE(Release(holding_.get(), b_).ok());
  EXPECT_TRUE(Release(holding_.get(), c_).ok());
  EXPECT_TRUE(Gets(a_, {}, /*is_try=*/true));
}

TEST_F(RedisReservationTest, APlainAcquireNeitherHeedsNorProlongsIt) {
  EXPECT_FALSE(Gets(b_, absl::Hours(1)));
  EXPECT_TRUE(Release(holding_.get(), a_).ok());
  const std::string until = Field("next_until");
  EXPECT_NE(until, "");
  EXPECT_NE(TokenOf(Acquire(holding_.get(), c_, kTtl)), 0U);
  EXPECT_TRUE(Release(holding_.get(), c_).ok());
  EXPECT_EQ(Field("next_until"), until);
  EXPECT_EQ(Field("next"), b_.lease_id);
}

TEST_F(RedisReservationTest, TheEndOfADeadWaitersReservationWakes) {
  EXPECT_FALSE(Gets(b_, absl::Hours(1)));
  ASSERT_TRUE(Wait(c_)->Wait());  // Subscribed.
  ExpireLease();
  EXPECT_FALSE(Gets(c_, absl::Seconds(1)));
  Event hint;
  waiting_->AwaitRelease(c_, [&] { hint.Notify(); });
  EXPECT_TRUE(hint.Wait());
  EXPECT_TRUE(Gets(c_, absl::Seconds(1)));
}

TEST_F(RedisReservationTest, AReleaseWakesAReserverThatIsNotFirst) {
  const auto first = Listen(b_);
  EXPECT_FALSE(Gets(c_, absl::Hours(1)));
  const auto reserver = Wait(c_);
  EXPECT_TRUE(Release(holding_.get(), a_).ok());
  EXPECT_TRUE(first->Wait());
  EXPECT_TRUE(reserver->Wait());
}

TEST_F(RedisReservationTest, AWaiterThatYieldsIsStillWokenByARelease) {
  EXPECT_FALSE(Gets(b_, absl::Hours(1)));
  ASSERT_TRUE(Wait(c_)->Wait());  // Subscribed.
  ExpireLease();
  EXPECT_FALSE(Gets(c_, absl::ZeroDuration()));
  EXPECT_TRUE(Gets(b_, absl::Hours(1)));
  const auto hint = Wait(c_);
  EXPECT_TRUE(Release(holding_.get(), b_).ok());
  EXPECT_TRUE(hint->Wait());
}

TEST_F(RedisReservationTest, AClockThatIsSetBackDoesNotProlongIt) {
  EXPECT_FALSE(Gets(b_, absl::Hours(1)));
  ExpireLease();
  other_.Run({"HSET", "trivet:fence:job", "next_until", "8000000000000"});
  EXPECT_TRUE(Gets(c_, absl::ZeroDuration()));
}

TEST_F(RedisReservationTest, ReadsTheGoldenLayout) {
  other_.Run({"FLUSHALL"});
  std::ifstream golden("tests/golden/redis_reservation_v1.txt");
  for (std::string line; std::getline(golden, line);)
    other_.Run(absl::StrSplit(line, ','));
  EXPECT_FALSE(Gets(c_, absl::Hours(1)));
  EXPECT_TRUE(Gets(b_, absl::Hours(1)));
}

}  // namespace
}  // namespace redis_hints_test
}  // namespace trivet
