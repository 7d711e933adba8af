// SPDX-License-Identifier: Apache-2.0
//
// What the tests of the SQL resources' stored refusals share.

#ifndef TRIVET_TESTS_SUPPORT_REFUSAL_CALLS_H_
#define TRIVET_TESTS_SUPPORT_REFUSAL_CALLS_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "tests/support/refusal_checker.h"
#include "tests/support/resource_calls.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {

// Like Shown, but tells the causes of a no vote apart.
inline std::string ShownWithCause(const Vote& vote) {
  if (vote.cause == Vote::kStoredRefusal) return "stored: " + vote.reason;
  if (vote.cause == Vote::kRepeatedRefusal) return "repeated: " + vote.reason;
  if (vote.cause == Vote::kOtherWork) return "other work";
  if (vote.cause == Vote::kKeyInProgress) return "in progress";
  return Shown(vote);
}

inline Vote VoteWithoutStoring(Resource& resource, uint64_t txn,
                               const std::string& work,
                               const std::string& key) {
  Awaiter<Vote> vote;
  resource.PrepareOnce(Txn(txn), {key, work, /*stores_refusal=*/false},
                       vote.Done());
  return vote.Wait();
}

inline absl::StatusOr<std::optional<std::string>> ResultOfKey(
    Resource& resource, const std::string& key) {
  Awaiter<absl::StatusOr<std::optional<std::string>>> found;
  resource.FindKey(key, found.Done());
  return found.Wait();
}

// Returns the longest reason that a refusal may have, with every byte value.
inline std::string LongestReason() {
  std::string reason;
  while (reason.size() < Vote::kRefusalBytesMax)
    reason += static_cast<char>(reason.size() % 256);
  return reason;
}

// Sends four copies of each of many requests at once, and checks that no
// request is both refused and committed. The resource must accept `work` on
// about half of its runs, and refuse it on the others.
inline void RaceCopiesOfRequests(Resource& resource, const std::string& work) {
  constexpr unsigned kRequests = 60;
  testing::Violations violations;
  RefusalChecker checker(&violations);
  std::mutex mu;
  std::atomic<uint64_t> txns{0};
  const auto send = [&](const std::string& key) {
    const uint64_t txn = ++txns;
    const Vote vote = VoteOf(resource, txn, work, key);
    if (vote.kind == Vote::kNo && !vote.is_refusal) return false;
    if (vote.kind == Vote::kYes) {
      EXPECT_EQ(Finish(resource, txn), absl::OkStatus());
    }
    const std::scoped_lock lock(mu);
    checker.Told(key, vote.is_refusal
                          ? absl::FailedPreconditionError(vote.reason)
                          : absl::OkStatus());
    return true;
  };
  std::array<std::thread, 4> clients;
  for (std::thread& client : clients) {
    client = std::thread([&] {
      for (unsigned i = 0; i < kRequests; ++i)
        Eventually([&] { return send(absl::StrCat("order ", i)); });
    });
  }
  for (std::thread& client : clients) client.join();
  EXPECT_EQ(violations.ToString(), "");
  EXPECT_GT(checker.refusals(), 0U);
  EXPECT_LT(checker.refusals(), kRequests);
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_REFUSAL_CALLS_H_
