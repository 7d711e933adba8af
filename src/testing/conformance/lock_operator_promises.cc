// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/lock_operator_promises.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/testing/conformance/lock_trial.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

testing::Finding ListsWhatIsHeld(LockTrial& trial) {
  const auto none = trial.ListHeld("");
  if (absl::IsUnimplemented(none.status()))
    return testing::Finding::NotChecked("the backend has no ListHeld");
  // The prefix has characters that are special in SQL and Redis patterns and in
  // URLs.
  const std::string prefix = "A/%_*[\\\xff";
  const absl::Duration ttl = trial.ClampTtl(100 * trial.ttl());
  std::map<std::string, FencingToken> expected;
  for (const std::string& lock :
       {prefix, prefix + "/1", prefix + "free", std::string("A/b_*[\\\xff"),
        "a" + prefix.substr(1), std::string("plain")}) {
    const LockTrial::Grant grant = trial.Acquire(lock, "a", ttl);
    expected[lock] = grant.value_or(std::nullopt).value_or(LeaseGrant()).token;
  }
  trial.Acquire(prefix, "waiter").IgnoreError();
  trial.Release(prefix + "free", "a").IgnoreError();
  expected.erase(prefix + "free");

  const auto expect = [&](const std::string& start, size_t count) {
    const auto held = trial.ListHeld(start);
    if (!trial.Expect(held.ok(),
                      "ListHeld failed: " + held.status().ToString()))
      return;
    trial.Expect(held->size() == count,
                 "ListHeld returned too many or too few");
    for (const auto& [lock, holder] : *held) {
      const absl::Duration left = holder.remaining.value_or(ttl);
      trial.Expect(lock.compare(0, start.size(), start) == 0 &&
                       expected.count(lock) > 0 &&
                       holder.token == expected[lock] &&
                       holder.owner == LockTrial::kOwner && !holder.is_broken,
                   "ListHeld returned a wrong lock, owner or token");
      trial.Expect(left > ttl / 2 && left < 2 * ttl + absl::Seconds(2),
                   "ListHeld returned a wrong remaining time");
    }
  };
  trial.Expect(none.ok(), "ListHeld failed: " + none.status().ToString());
  expect(prefix, 2);
  expect("pla", 1);
  expect("nothing", 0);
  return trial.Result();
}

testing::Finding FindsEachHeldSlot(LockTrial& trial) {
  const std::string prefix = "a%_'#shared.";
  if (absl::IsUnimplemented(trial.FindHeld(prefix, 64).status()))
    return testing::Finding::NotChecked("the backend has no FindHeld");
  const absl::Duration ttl = trial.ClampTtl(100 * trial.ttl());
  for (const char* const slot : {"0", "7", "10", "11", "63", "64", "07", "x"})
    trial.Acquire(prefix + slot, "a", ttl).IgnoreError();
  trial.Release(prefix + "11", "a").IgnoreError();
  const auto broken = trial.Inspect(prefix + "10").value_or(std::nullopt);
  if (broken.has_value())
    trial.Break(prefix + "10", broken->token).IgnoreError();
  const auto expect = [&](int count, const std::vector<int>& held) {
    absl::StatusOr<std::vector<int>> found = trial.FindHeld(prefix, count);
    if (found.ok()) std::sort(found->begin(), found->end());
    trial.Expect(found.ok(), "FindHeld failed: " + found.status().ToString());
    trial.Expect(!found.ok() || *found == held,
                 "FindHeld did not report exactly the held locks");
  };
  expect(64, {0, 7, 10, 63});
  expect(10, {0, 7});
  return trial.Result();
}

testing::Finding TellsTheTime(LockTrial& trial) {
  const absl::StatusOr<absl::Time> first = trial.ReadClock("lock");
  if (absl::IsUnimplemented(first.status()))
    return testing::Finding::NotChecked("the backend has no ReadClock");
  if (!first.ok())
    return testing::Finding::Broken("ReadClock failed: " +
                                    first.status().ToString());
  trial.Expect(*first >= absl::UnixEpoch() &&
                   *first < absl::UnixEpoch() + absl::Hours(24 * 365 * 200),
               "ReadClock reported no time of day");
  return trial.Result();
}

testing::Finding ABrokenLeaseEndsAtItsExpiry(LockTrial& trial) {
  using testing::Finding;
  if (absl::IsUnimplemented(trial.Break("lock", {}).status()))
    return Finding::NotChecked("the backend has no BreakLease");
  const auto grant = trial.AcquireWithin("lock", "a", trial.ExpiryTimeout());
  if (!grant.has_value()) return Finding::Broken("the lock was not granted");
  const FencingToken token = grant->token;
  const auto renews = [&] {
    const LockTrial::Grant renewed = trial.Renew("lock", "a");
    return !renewed.ok() || renewed->has_value();
  };
  if (trial.Break("lock", {token.generation, token.value + 1}).value_or(true) ||
      !renews())
    return Finding::Broken("BreakLease accepted another lease's token");
  const MonotonicTime expiry = trial.EarliestExpiry();
  if (!trial.Break("lock", token).value_or(false))
    return Finding::Broken("BreakLease failed, or refused the holder's token");
  const LeaseHolder holder =
      trial.Inspect("lock").value_or(std::nullopt).value_or(LeaseHolder());
  if (!holder.is_broken || holder.token != token ||
      holder.owner != LockTrial::kOwner)
    return Finding::Broken("Inspect did not show the broken lease");
  if (renews())
    return Finding::Broken("a broken lease was not refused renewal");
  if (!trial.Release("lock", "a").ok())
    return Finding::Broken("the release of a broken lease failed");
  if (trial.AcquiresBefore("lock", "b", expiry))
    return Finding::Broken(
        "the lock was granted before the broken lease's end");
  const auto next = trial.AcquireWithin("lock", "b", trial.ExpiryTimeout());
  if (!next.has_value()) return Finding::Broken("a broken lease did not end");
  return Finding::Kept();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
