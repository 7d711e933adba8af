// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/lock_limits.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/testing/conformance/lock_trial.h"
#include "src/testing/conformance/store_hold.h"
#include "src/testing/conformance/trial.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::Finding;

constexpr absl::Duration kJobRecordLife = absl::Hours(24 * 365);
constexpr absl::Duration kCentury = absl::Hours(24 * 365 * 100);

// A ttl that outlasts a promise, so that a stall cannot end the lease.
absl::Duration AmpleTtl(const LockTrial& trial) { return 100 * trial.ttl(); }

std::optional<LeaseGrant> GrantIn(const LockTrial::Grant& reply) {
  return reply.value_or(std::nullopt);
}

// Returns the backend's longest ttl, and those that become very short or
// negative in an integer of 16 or 32 bits.
std::vector<absl::Duration> LongTtls(const LockTrial& trial) {
  const absl::Duration longest = trial.ClampTtl(kCentury);
  std::vector<absl::Duration> ttls = {longest};
  for (const absl::Duration overflows :
       {absl::Microseconds(int64_t{1} << 32), absl::Seconds(1 << 16),
        absl::Milliseconds(int64_t{1} << 32)}) {
    for (const absl::Duration ttl : {overflows / 2, overflows}) {
      if (ttl < longest && ttl > trial.ttl())
        ttls.push_back(ttl + absl::Milliseconds(1));
    }
  }
  return ttls;
}

// Returns what is wrong with a lease that was granted or renewed for `ttl`, or
// "" if nothing is.
std::string FaultOfLongLease(LockTrial& trial, const std::string& lock,
                             absl::Duration ttl) {
  const LeaseHolder holder =
      trial.Inspect(lock).value_or(std::nullopt).value_or(LeaseHolder());
  const absl::Duration left = holder.remaining.value_or(ttl);
  if (left < ttl / 2 && ttl > 10 * trial.ttl())
    return "has only " + absl::FormatDuration(left) + " left";
  if (trial.TryAcquire(lock, "b")) return "has already ended";
  trial.Release(lock, "b").IgnoreError();
  trial.Release(lock, "a").IgnoreError();
  return "";
}

// For a backend with LockBackendTraits::keeps_job_records.
Finding AJobsRecordIsKept(LockTrial& trial) {
  const std::string place = "job#once.3600s.2";
  const auto write = [&](const std::string& id) {
    // The trial's own Acquire would shorten the ttl to ttl_max.
    const auto request = trial.New<std::optional<LeaseGrant>>(place, id);
    trial.backend().Acquire(request->key, kJobRecordLife,
                            MonotonicTime::InfiniteFuture(),
                            trial.CallbackOf(request, "Acquire"));
    return GrantIn(trial.Wait(request));
  };
  const auto broken = [](const char* fault) {
    return Finding::Broken(absl::StrCat(
        "Traits().keeps_job_records is set, but a job's record ", fault));
  };
  trial.Acquire("job", "run", AmpleTtl(trial)).IgnoreError();
  if (write("a").value_or(LeaseGrant()).granted_ttl < kJobRecordLife)
    return broken("was not granted for a year");
  if (write("b").has_value()) return broken("was overwritten");
  trial.Release(place, "a").IgnoreError();
  if (!write("c").has_value()) return broken("was queued, or not released");
  trial.Release("job", "run").IgnoreError();
  trial.Restart();
  trial.Pass(trial.ttl());
  if (!trial.Inspect(place).value_or(std::nullopt).has_value())
    return broken("has not outlived its writer");
  return Finding::Kept();
}

}  // namespace

Finding TheLongestLeaseIdsStayApart(LockTrial& trial) {
  // Only the ids of cron jobs are this long, and they contain these characters.
  std::string mine = "-1~2~_~host.example:80";
  mine.resize(LeaseKey::kLeaseIdBytesMax, 'a');
  std::string other = mine;
  other.back() = 'A';
  if (!GrantIn(trial.Acquire("lock", mine, AmpleTtl(trial))))
    return Finding::Broken("the longest lease id was not granted a free lock");
  const char* const confused =
      "two lease ids that differ only in their last byte were confused; store "
      "and compare all of LeaseKey::kLeaseIdBytesMax";
  trial.Expect(!GrantIn(trial.Renew("lock", other)), confused);
  trial.Release("lock", other).IgnoreError();
  if (!GrantIn(trial.Renew("lock", mine, AmpleTtl(trial))))
    return Finding::Broken(confused);
  trial.Release("lock", mine).IgnoreError();
  if (!trial.TryAcquire("lock", "next"))
    return Finding::Broken("the longest lease id could not release its lock");
  return Finding::Kept();
}

Finding TheLongestOwnerIsKept(LockTrial& trial) {
  const std::string owner = VariedBytes(LeaseKey::kOwnerBytesMax);
  trial.UseOwner(owner);
  if (!GrantIn(trial.Acquire("lock", "a", AmpleTtl(trial))) ||
      !GrantIn(trial.Renew("lock", "a", AmpleTtl(trial))))
    return Finding::Broken("the longest owner could not take and renew a lock");
  const auto holder = trial.Inspect("lock");
  if (!absl::IsUnimplemented(holder.status()) &&
      holder.value_or(std::nullopt).value_or(LeaseHolder()).owner != owner) {
    return Finding::Broken(
        "Inspect returned another owner; store all of "
        "LeaseKey::kOwnerBytesMax, as bytes and not as text");
  }
  const auto held = trial.ListHeld("lock");
  if (held.ok() && (held->size() != 1 || held->front().holder.owner != owner))
    return Finding::Broken("ListHeld did not return the longest owner whole");
  return Finding::Kept();
}

Finding TheLongestTtlIsKept(LockTrial& trial) {
  const std::vector<absl::Duration> ttls = LongTtls(trial);
  const auto broken = [](absl::Duration ttl, const std::string& fault) {
    return Finding::Broken(absl::StrCat(
        "a lease with a ttl of ", absl::FormatDuration(ttl), " ", fault,
        "; keep times in 64 bits, or lower Traits().ttl_max"));
  };
  for (size_t i = 0; i < ttls.size(); ++i) {
    trial.Acquire(absl::StrCat("r", i), "a").IgnoreError();
    for (const auto& reply :
         {trial.Renew(absl::StrCat("r", i), "a", ttls[i]),
          trial.Acquire(absl::StrCat("a", i), "a", ttls[i])}) {
      if (GrantIn(reply).value_or(LeaseGrant()).granted_ttl < ttls[i])
        return broken(ttls[i], "was not granted: " + reply.status().ToString());
    }
  }
  // Wait until the original ttl has passed, so that a lease whose renewal had
  // no effect has ended.
  if (ttls[0] > 2 * trial.ttl()) trial.Pass(trial.ttl() * 1.1);
  for (size_t i = 0; i < ttls.size(); ++i) {
    for (const char* const kind : {"a", "r"}) {
      const std::string fault =
          FaultOfLongLease(trial, absl::StrCat(kind, i), ttls[i]);
      if (!fault.empty()) return broken(ttls[i], fault);
    }
  }
  if (trial.backend().Traits().keeps_job_records)
    return AJobsRecordIsKept(trial);
  return Finding::Kept();
}

Finding TheLongestWaitIsAccepted(LockTrial& trial) {
  trial.UseNoDeadline();
  const auto request = trial.New<std::optional<LeaseGrant>>("lock", "a");
  trial.backend().AcquireWithIntent(
      request->key, trial.ClampTtl(AmpleTtl(trial)),
      {/*is_try=*/false, /*waited=*/kCentury}, MonotonicTime::InfiniteFuture(),
      trial.CallbackOf(request, "AcquireWithIntent"));
  if (GrantIn(trial.Wait(request)) && GrantIn(trial.Renew("lock", "a")) &&
      trial.Release("lock", "a").ok())
    return Finding::Kept();
  return Finding::Broken(
      "a request failed whose deadline is InfiniteFuture(), or whose caller "
      "has waited for very long; check for an overflow of the timeout");
}

Finding TheLongestPrefixIsKept(LockTrial& trial) {
  const size_t size =
      std::min<size_t>(trial.backend().Traits().lock_name_max, 65536);
  if (size < 3) return Finding::NotChecked("Traits().lock_name_max is below 3");
  const std::string start(size - 3, 'p');
  const std::string prefix = start + "a";
  for (const std::string& lock : {prefix + "63", start + "b62"})
    trial.Acquire(lock, "a", AmpleTtl(trial)).IgnoreError();
  const auto listed = trial.ListHeld(prefix + "63");
  const auto found = trial.FindHeld(prefix, 64);
  const bool has_list = !absl::IsUnimplemented(listed.status());
  const bool has_find = !absl::IsUnimplemented(found.status());
  if (!has_list && !has_find)
    return Finding::NotChecked("the backend has no ListHeld and no FindHeld");
  if (has_list && (!listed.ok() || listed->size() != 1 ||
                   listed->front().lock != prefix + "63"))
    return Finding::Broken("ListHeld is wrong for the longest lock name");
  if (has_find && (!found.ok() || *found != std::vector<int>{63}))
    return Finding::Broken("FindHeld is wrong for the longest lock name");
  return Finding::Kept();
}

Finding TheLargestTokensStayApart(LockTrial& trial) {
  if (absl::IsUnimplemented(trial.Break("lock", {}).status()))
    return Finding::NotChecked("the backend has no BreakLease");
  const auto grant = GrantIn(trial.Acquire("lock", "a", AmpleTtl(trial)));
  if (!grant.has_value()) return Finding::Broken("a free lock was not granted");
  const auto [generation, value] = grant->token;
  for (const uint64_t other :
       {value ^ (uint64_t{1} << 32), value ^ (uint64_t{1} << 63), UINT64_MAX}) {
    trial.Expect(!trial.Break("lock", {generation, other}).value_or(false),
                 "BreakLease accepted a token that differs in its high bits");
  }
  return Finding::Kept();
}

Finding LockCallsDoNotWait(LockTrial& trial) {
  LockBackend& backend = trial.backend();
  const absl::Duration ttl = trial.ttl();
  int rounds = 0;
  return TryWhileHeldUp(trial.subject(), trial, [&](StoreHold& hold) {
    // Each request has a lock of its own, so that none depends on another.
    int locks = 0;
    const auto new_key = [&, round = ++rounds] {
      const std::string lock = absl::StrCat(round, ".", ++locks);
      return std::make_shared<LeaseKey>(trial.New<bool>(lock, "a")->key);
    };
    const auto held = new_key();
    trial.Acquire(held->lock, "a").IgnoreError();
    const auto awaited = new_key();
    trial.Acquire(awaited->lock, "b").IgnoreError();
    trial.Acquire(awaited->lock, "a").IgnoreError();
    if (!hold.Begin()) return;

    const MonotonicTime end = trial.subject().Now() + absl::Minutes(1);
    auto key = new_key();
    hold.Call("Acquire",
              [&] { backend.Acquire(*key, ttl, end, hold.WriteDone(key)); });
    hold.Call("Renew",
              [&] { backend.Renew(*held, ttl, end, hold.Done(held)); });
    key = new_key();
    hold.Call("AcquireWithIntent", [&] {
      backend.AcquireWithIntent(*key, ttl, {}, end, hold.Done(key));
    });
    key = new_key();
    hold.Call("Release", [&] { backend.Release(*key, end, hold.Done(key)); });
    hold.Call("Inspect", [&] { backend.Inspect(*key, end, hold.Done(key)); });
    hold.Call("ListHeld",
              [&] { backend.ListHeld(key->lock, end, hold.Done(key)); });
    hold.Call("FindHeld",
              [&] { backend.FindHeld(key->lock, 2, end, hold.Done(key)); });
    hold.Call("ReadClock",
              [&] { backend.ReadClock(*key, end, hold.Done(key)); });
    hold.Call("BreakLease", [&] {
      backend.BreakLease(*key, {0, 1}, end, hold.Done(key));
    });
    hold.Call("AwaitRelease", [&] {
      if (backend.Traits().notifies)
        backend.AwaitRelease(*awaited, [awaited] {});
    });
    hold.Call("Progress", [&] { backend.Progress(); });
    hold.Call("SafetyWarnings", [&] { backend.SafetyWarnings(); });
    hold.End();
  });
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
