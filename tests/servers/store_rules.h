// SPDX-License-Identifier: Apache-2.0
//
// The checks that Kubernetes, S3 and MySQL share, on a real server.

#ifndef TRIVET_TESTS_SERVERS_STORE_RULES_H_
#define TRIVET_TESTS_SERVERS_STORE_RULES_H_

#include <cstddef>
#include <cstdint>
#include <future>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/servers/store_at_url.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/fork.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/lock/once_options.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {

// `erase` deletes the object of the lock "job".
inline void ExpectDeletionIsSurvived(const std::string& url,
                                     absl::FunctionRef<void()> erase) {
  StoreClient holder(url);
  StoreClient waiter(url);
  const uint64_t first = TokenOf(holder.Take("job"));
  ASSERT_GT(first, 1U);
  ASSERT_EQ(TokenOf(waiter.Take("job")), 0U);
  erase();
  EXPECT_EQ(TokenOf(waiter.Take("job")), 0U) << "it may still be held";
  EXPECT_EQ(TokenOf(holder.Keep("job")), 0U);
  LetTimePass(absl::Seconds(1));  // S3's first version counts whole seconds.
  erase();
  EXPECT_GT(TokenOf(StoreClient(url).Take("job")), first);
}

// `clean_up` deletes the objects of free locks, and returns their number.
inline void ExpectAJobOutlivesACleanUp(const std::string& url,
                                       absl::FunctionRef<int()> clean_up) {
  const auto locks = Locks::Open(url).value();
  const auto run = [&](int day) {
    OnceOptions options;
    options.at = absl::UnixEpoch() + day * absl::Hours(24);
    return locks->RunOncePer(
        "job", absl::Hours(24), kPatience,
        [](const HeldLock&) { return absl::OkStatus(); }, options);
  };
  for (int day = 1; day <= 4; ++day) {
    EXPECT_TRUE(run(day).value());
    EXPECT_GT(clean_up(), 0);
    EXPECT_FALSE(run(day).value());
  }
}

inline void ExpectTakeOverAtTheFirstTry(const std::string& url) {
  const uint64_t dead = TokenOf(StoreClient(url).Take("job", absl::Seconds(1)));
  // Each client is new, so it has not watched the lease.
  LetTimePass(absl::Seconds(4));
  EXPECT_EQ(TokenOf(StoreClient(url).Take("job")), 0U) << "within clock_skew";
  EXPECT_FALSE(HolderOf(StoreClient(url + "&clock_skew=0").locks(), "job")
                   .value()
                   .has_value());
  EXPECT_GT(TokenOf(StoreClient(url + "&clock_skew=0").Take("job")), dead);
  EXPECT_EQ(TokenOf(StoreClient(url + "&clock_skew=0").Take("job")), 0U);
}

template <typename Server>
void ExpectALostReplyIsNoConflict(const Server& server) {
  TcpProxy proxy(server.port());
  StoreClient client(server.Url(proxy.port()) + "&answer_timeout=1m");
  StoreClient direct(server.Url());
  const uint64_t version = client.Set("key", 0, "a").value();
  proxy.Hold(/*to_server=*/false, /*to_client=*/true);
  auto write = std::async(std::launch::async,
                          [&] { return client.Set("key", version, "b"); });
  Eventually([&] { return direct.Get("key").value().value == "b"; });
  proxy.Cut();
  proxy.Hold(false, false);
  EXPECT_TRUE(absl::IsUnavailable(write.get().status()));
}

// The renewal must not wait for the configured minute, and its successor must
// use another connection.
template <typename Server>
void ExpectASilentConnectionIsReplaced(const Server& server) {
  TcpProxy proxy(server.port());
  const std::string url = server.Url(proxy.port());
  StoreClient client(url + (absl::StrContains(url, '?') ? "&" : "?") +
                     "answer_timeout=1m");
  const uint64_t token = TokenOf(client.Take("job"));
  // A first grant starts a sweep, which may keep its connection busy.
  EXPECT_EQ(TokenOf(client.Keep("job")), token);
  proxy.Forget(/*idle_only=*/false);
  EXPECT_TRUE(
      absl::IsUnavailable(client.Keep("job", absl::Seconds(2)).status()));
  Eventually([&] { return client.Keep("job").ok(); });
  EXPECT_EQ(TokenOf(client.Keep("job")), token);
}

inline void ExpectLimitsAndFork(const std::string& url) {
  StoreClient client(url + (absl::StrContains(url, '?') ? "&" : "?") +
                     "answer_timeout=1m");
  const std::string key(2048, '\xff');
  const std::string value(size_t{1} << 20, '\x80');
  const uint64_t version = client.Set(key, 0, value).value();
  EXPECT_TRUE(client.Get(key).value().value == value);
  EXPECT_TRUE(Says(client.Set(key, version, value + "x").status(),
                   absl::StatusCode::kInvalidArgument, {"1048577", "1048576"}));
  EXPECT_TRUE(absl::IsInvalidArgument(client.Get(key + "x").status()));
  const uint64_t token = TokenOf(client.Take("job"));
  EXPECT_TRUE(InChild([&] {
    return absl::IsFailedPrecondition(client.Free("job")) &&
           absl::IsFailedPrecondition(client.Get("key").status());
  }));
  EXPECT_EQ(TokenOf(client.Keep("job")), token);
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_STORE_RULES_H_
