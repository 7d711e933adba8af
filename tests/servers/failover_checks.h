// SPDX-License-Identifier: Apache-2.0
//
// Checks of the grace period, for a store with a primary and one replica.

#ifndef TRIVET_TESTS_SERVERS_FAILOVER_CHECKS_H_
#define TRIVET_TESTS_SERVERS_FAILOVER_CHECKS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/lock/grace_period.h"
#include "src/lock/jobs/job_names.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {

class ReplicatedStore {
 public:
  virtual ~ReplicatedStore() = default;

  virtual std::string Url() const = 0;  // Lists both servers.

  // Lets the replica catch up, and then stops the replication.
  virtual void CutOffReplica() = 0;

  // Kills the primary, and promotes the replica.
  virtual void FailOver() = 0;
};

inline Granted TakeWhenUp(StoreClient& client, const std::string& lock,
                          absl::Duration ttl = absl::Minutes(5)) {
  return WhenUp([&] { return client.Take(lock, ttl); });
}

inline ::testing::AssertionResult AwaitsGrace(const Granted& granted) {
  const absl::Status& status = granted.status();
  return ::testing::AssertionResult(
             internal::IsGraceRefusal(status) &&
             absl::StrContains(status.message(), "has had a failover"))
         << status;
}

// Asks for `lock` until it is granted. Returns the token, or 0 if it never is.
inline uint64_t TakeAfterGrace(StoreClient& client, const std::string& lock,
                               absl::Duration ttl) {
  uint64_t token = 0;
  Eventually([&] {
    const Granted granted = client.Take(lock, ttl);
    if (granted.ok()) token = TokenOf(granted);
    return token > 0;
  });
  return token;
}

inline void ExpectOnlyHoldersGoOn(ReplicatedStore& store) {
  StoreClient holder(store.Url());
  const uint64_t token = TokenOf(holder.Take("replicated"));
  store.CutOffReplica();
  ASSERT_GT(TokenOf(holder.Take("forgotten")), token);
  store.FailOver();

  StoreClient rival(store.Url());
  EXPECT_TRUE(AwaitsGrace(TakeWhenUp(rival, "forgotten")));
  EXPECT_EQ(TokenOf(rival.Take("replicated")), 0U);
  EXPECT_EQ(TokenOf(holder.KeepWhenUp("replicated", absl::Minutes(5))), token);
  EXPECT_EQ(TokenOf(holder.Take("replicated")), token);
  EXPECT_EQ(TokenOf(holder.Keep("forgotten")), 0U);
  EXPECT_TRUE(holder.Free("replicated").ok());
  EXPECT_TRUE(AwaitsGrace(rival.Take("replicated")));
  EXPECT_GT(TokenOf(rival.Take(internal::JobPlaceName("job", absl::Hours(1), 0),
                               absl::Hours(24))),
            0U);
}

inline void ExpectAWaiterOutwaitsAForgottenHolder(ReplicatedStore& store) {
  LocksOptions options;
  options.client.lease.ttl = absl::Seconds(6);
  options.stop_before = absl::Seconds(1);
  const auto holder = Locks::Open(store.Url(), options).value();
  const auto waiter = Locks::Open(store.Url(), options).value();
  ASSERT_TRUE(holder->Lock("earlier", kPatience).ok());
  store.CutOffReplica();
  const auto first = holder->Lock("job", kPatience);
  ASSERT_EQ(first.status(), absl::OkStatus());
  const absl::Time failed_at = absl::Now();
  store.FailOver();

  const auto second = waiter->Lock("job", kPatience);
  ASSERT_EQ(second.status(), absl::OkStatus());
  EXPECT_FALSE(first->CheckHeld().ok());
  EXPECT_GE(absl::Now() - failed_at, options.client.lease.ttl);
  EXPECT_GT(second->fencing_token().value, first->fencing_token().value);
}

inline void ExpectAWriterSeesForgottenReaders(ReplicatedStore& store) {
  const auto held_slots = [](const StoreClient& client) {
    return WhenUp([&] {
             Awaiter<absl::StatusOr<std::vector<int>>> found;
             client.locks()->FindHeld("doc#shared.", 3,
                                      MonotonicTime::InfiniteFuture(),
                                      found.Done());
             return found.Wait();
           })
        .value();
  };
  StoreClient writer(store.Url());
  StoreClient reader(store.Url());
  ASSERT_GT(TokenOf(writer.Take("doc#shared")), 0U);
  EXPECT_THAT(held_slots(writer), ::testing::IsEmpty());
  store.CutOffReplica();
  ASSERT_GT(TokenOf(reader.Take("doc#shared.1")), 0U);
  EXPECT_THAT(held_slots(writer), ::testing::ElementsAre(1));
  store.FailOver();
  EXPECT_THAT(held_slots(writer), ::testing::ElementsAre(0, 1, 2));
}

// REQUIRES: the primary's commits wait for the replica.
inline void ExpectALosslessFailOver(ReplicatedStore& store) {
  StoreClient holder(store.Url());
  ASSERT_GT(TokenOf(holder.Take("held")), 0U);
  store.FailOver();
  StoreClient rival(store.Url());
  EXPECT_GT(TokenOf(TakeWhenUp(rival, "free")), 0U);
  EXPECT_EQ(TokenOf(rival.Take("held")), 0U);
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_FAILOVER_CHECKS_H_
