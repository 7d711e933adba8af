// SPDX-License-Identifier: Apache-2.0
//
// Checks for the stores that keep a queue for each lock: ZooKeeper and etcd.

#ifndef TRIVET_TESTS_SERVERS_QUEUE_CHECKS_H_
#define TRIVET_TESTS_SERVERS_QUEUE_CHECKS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {

inline Granted TryOnce(LockBackend* backend, const LeaseKey& key,
                       absl::Duration ttl) {
  Awaiter<Granted> answer;
  backend->AcquireWithIntent(key, ttl, {/*is_try=*/true},
                             MonotonicTime::InfiniteFuture(), answer.Done());
  return answer.Wait();
}

inline std::vector<std::string> HeldLocks(LockBackend* backend,
                                          const std::string& prefix) {
  Awaiter<absl::StatusOr<std::vector<HeldLease>>> answer;
  backend->ListHeld(prefix, MonotonicTime::InfiniteFuture(), answer.Done());
  const auto held = answer.Wait();
  if (!held.ok()) return {held.status().ToString()};
  std::vector<std::string> locks;
  for (const HeldLease& lease : *held) locks.push_back(lease.lock);
  std::sort(locks.begin(), locks.end());
  return locks;
}

// 16 backends try a held lock. Before their releases arrive, the lock becomes
// free, and all try again at once.
template <typename OpenBackend>
void CheckAFreeLockGoesToOneOfACrowd(OpenBackend open, absl::Duration ttl) {
  constexpr size_t kCrowd = 16;
  const auto holder = open();
  const LeaseKey held = {"hot", "holder", ""};
  ASSERT_NE(TokenOf(TryOnce(holder.get(), held, ttl)), 0U);
  std::array<LeaseKey, kCrowd> keys;
  std::array<Awaiter<Granted>, kCrowd> answers;
  std::array<std::unique_ptr<LockBackend>, kCrowd> crowd;
  for (size_t i = 0; i < kCrowd; ++i) {
    crowd[i] = open();
    EXPECT_NE(TokenOf(TryOnce(holder.get(), held, ttl)), 0U);  // Idempotent.
    EXPECT_EQ(TokenOf(TryOnce(crowd[i].get(),
                              {"hot", absl::StrCat("early", i), ""}, ttl)),
              0U);
  }
  ASSERT_TRUE(Release(holder.get(), held).ok());
  for (size_t i = 0; i < kCrowd; ++i) {
    keys[i] = {"hot", absl::StrCat("late", i), ""};
    crowd[i]->AcquireWithIntent(keys[i], ttl, {/*is_try=*/true},
                                MonotonicTime::InfiniteFuture(),
                                answers[i].Done());
  }
  int grants = 0;
  for (auto& answer : answers) grants += TokenOf(answer.Wait()) != 0 ? 1 : 0;
  EXPECT_EQ(grants, 1);
}

// A step of the next check. The newest entry before the waiter's is that of an
// inner lock.
inline uint64_t TokenAfterWaitingForOuter(LockBackend* backend,
                                          absl::Duration ttl) {
  const LeaseKey waiter = {"account", "waiter", ""};
  EXPECT_EQ(TokenOf(Acquire(backend, waiter, ttl)), 0U);
  const auto hint = std::make_shared<Event>();
  backend->AwaitRelease(waiter, [hint] { hint->Notify(); });
  EXPECT_EQ(TokenOf(Acquire(backend, waiter, ttl)), 0U);
  EXPECT_TRUE(Release(backend, {"account/7/x", "inner", ""}).ok());
  EXPECT_EQ(TokenOf(Acquire(backend, waiter, ttl)), 0U);
  EXPECT_TRUE(Release(backend, {"account", "outer", ""}).ok());
  EXPECT_TRUE(hint->Wait());
  return TokenOf(Acquire(backend, waiter, ttl));
}

inline void CheckNestedNamesAreSeparateLocks(LockBackend* backend,
                                             absl::Duration ttl) {
  using ::testing::ElementsAre;
  const auto take = [&](const char* lock, const char* id) {
    return TokenOf(TryOnce(backend, {lock, id, id}, ttl));
  };
  EXPECT_NE(take("account/0000000000", "inner"), 0U);
  EXPECT_FALSE(HolderOf(backend, "account").value().has_value());
  EXPECT_THAT(HeldLocks(backend, ""), ElementsAre("account/0000000000"));
  const auto first = take("account", "outer");
  EXPECT_NE(first, 0U);
  EXPECT_EQ(take("account", "rival"), 0U);
  EXPECT_TRUE(Release(backend, {"account", "rival", ""}).ok());
  EXPECT_EQ(HolderOf(backend, "account").value().value_or(LeaseHolder()).owner,
            "outer");
  EXPECT_NE(take("account/7/x", "inner"), 0U);
  EXPECT_THAT(HeldLocks(backend, "acc"),
              ElementsAre("account", "account/0000000000", "account/7/x"));
  EXPECT_THAT(HeldLocks(backend, "account/7"), ElementsAre("account/7/x"));
  EXPECT_GT(TokenAfterWaitingForOuter(backend, ttl), first);
}

inline void CheckASharedLockWithASlash(LockBackend* backend) {
  const auto executor = *ThreadExecutor::Create();
  const auto locks = *LockClient::Create(executor.get(), backend, "us", {});
  const auto share = [&](absl::Duration timeout) {
    return locks->LockShared("gpu/1#shared", timeout, /*limit=*/2);
  };
  auto first = share(kPatience);
  const auto second = share(kPatience);
  ASSERT_TRUE(first.ok() && second.ok()) << first.status() << second.status();
  EXPECT_FALSE(share(absl::ZeroDuration()).ok());
  EXPECT_TRUE(first->Release().ok());
  EXPECT_TRUE(share(kPatience).ok());
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_QUEUE_CHECKS_H_
