// SPDX-License-Identifier: Apache-2.0
//
// What a long-lived connection learns from the looks in the background.

#include "src/io/primary_watch.h"

#include <atomic>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_options.h"

namespace trivet {
namespace primary_watch_test {
namespace {

using internal::PrimaryWatch;
using internal::ServerView;

TEST(PrimaryWatchTest, AConnectionThatNeverBreaksLeavesItsFormerPrimary) {
  const ServerView old = {"a", "a1", true, "", 1, "a", "a"};
  const ServerView next = {"b", "b1", true, "", 2, "b", "b"};
  std::atomic<int> looks{0};
  const auto all = [&]() -> PrimaryWatch::Probes {
    return {{"b", [&](absl::Duration) -> absl::StatusOr<ServerView> {
               ++looks;
               return next;
             }}};
  };
  PrimaryWatch watch(absl::Seconds(5), "");
  ASSERT_EQ(watch.Admit(old, {}), absl::OkStatus());
  EXPECT_EQ(watch.Recheck(old, MonotonicTime::InfinitePast(), all),
            absl::OkStatus());
  const MonotonicTime later = MonotonicTime() + absl::Hours(1000000);
  Eventually([&] { return !watch.Recheck(old, later, all).ok(); });
  EXPECT_THAT(watch.Recheck(old, later, all).ToString(),
              ::testing::HasSubstr("a was left behind"));
  EXPECT_EQ(looks, 1);
}

TEST(PrimaryWatchTest, EachRenewalOfALeaseStartsAProbe) {
  const ServerView own = {"a", "a1", true, "", 1, "a", "a"};
  int rounds = 0;
  const auto all = [&] {
    ++rounds;
    return PrimaryWatch::Probes();
  };
  PrimaryWatch watch(absl::Seconds(5), "");
  watch.GuardLeases();
  ASSERT_EQ(watch.Admit(own, {}), absl::OkStatus());
  MonotonicTime now = MonotonicTime() + absl::Hours(1000000);
  for (int i = 0; i < 3; ++i, now = now + LeaseOptions().renew_after)
    EXPECT_EQ(watch.Recheck(own, now, all), absl::OkStatus());
  EXPECT_EQ(rounds, 3);
}

TEST(PrimaryWatchTest, ASuccessorWaitsUntilTheFormerPrimaryHasStoppedOnce) {
  ServerView old = {"a", "a1", true, "", 1, "a", "a"};
  const ServerView next = {"b", "b1", true, "", 2, "b", "b"};
  const PrimaryWatch::Probes others = {
      {"a", [&](absl::Duration) -> absl::StatusOr<ServerView> { return old; }}};
  PrimaryWatch watch(absl::Seconds(5), "");
  EXPECT_THAT(watch.Admit(next, others).ToString(),
              ::testing::HasSubstr("clients have last used b"));
  for (const bool is_writable : {false, true}) {
    old.is_writable = is_writable;
    EXPECT_EQ(watch.Admit(next, others), absl::OkStatus());
  }
}

TEST(PrimaryWatchTest, ALaggingReplicaAndARestoredPrimaryAreNotLeftBehind) {
  PrimaryWatch watch(absl::Seconds(5), "");
  ASSERT_EQ(watch.Admit({"b", "b1", true, "", 9, "b", "b"}, {}),
            absl::OkStatus());
  EXPECT_EQ(watch.Admit({"c", "c1", true, "", 8, "b", "c"}, {}),
            absl::OkStatus());
  EXPECT_EQ(watch.Admit({"b", "b2", true, "", 1, "a", "b"}, {}),
            absl::OkStatus());
  EXPECT_FALSE(watch.Admit({"d", "d1", true, "", 1, "a", "d"}, {}).ok());
}

TEST(PrimaryWatchTest, OneAddressIsNotCalledItsOwnSuccessor) {
  PrimaryWatch watch(absl::Seconds(5), "");
  ASSERT_EQ(watch.Admit({"db", "b1", true, "", 2, "b", "b"}, {}),
            absl::OkStatus());
  EXPECT_THAT(watch.Admit({"db", "a1", true, "", 1, "a", "a"}, {}).ToString(),
              ::testing::HasSubstr("this address has led to a later primary"));
}

TEST(PrimaryWatchTest, AnUnknownInstanceCostsOnlyItsOwnCheck) {
  PrimaryWatch watch(absl::Seconds(5), "");
  ServerView server = {"db", "", true, "", 2, "b", "b"};
  EXPECT_EQ(watch.Admit(server, {}), absl::OkStatus());
  EXPECT_FALSE(watch.Admit({"db", "", true, "", 1, "a", "a"}, {}).ok());
  server.is_frozen = true;
  EXPECT_FALSE(watch.Admit(server, {}).ok());
}

TEST(PrimaryWatchTest, TheStoresOfAProcessShareTheLatestGeneration) {
  const ServerView former = {"a", "1", true, "", 1, "a", "a"};
  PrimaryWatch locks(absl::Seconds(5), "", "a b");
  PrimaryWatch registers(absl::Seconds(5), "", "a b");
  PrimaryWatch other(absl::Seconds(5), "", "c");
  EXPECT_EQ(registers.Admit(former, {}), absl::OkStatus());
  EXPECT_EQ(locks.Admit({"b", "2", true, "", 2, "b", "b"}, {}),
            absl::OkStatus());
  EXPECT_FALSE(registers.Check(former).ok());
  EXPECT_EQ(other.Admit(former, {}), absl::OkStatus());
}

}  // namespace
}  // namespace primary_watch_test
}  // namespace trivet
