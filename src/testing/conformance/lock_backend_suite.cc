// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/conformance/lock_backend_suite.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/testing/conformance/lock_limits.h"
#include "src/testing/conformance/lock_operator_promises.h"
#include "src/testing/conformance/lock_trial.h"
#include "src/testing/conformance/trial.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {
namespace {

using internal::LockTrial;
using Grant = LockTrial::Grant;

Finding KeptIf(bool kept, const std::string& failure) {
  return kept ? Finding::Kept() : Finding::Broken(failure);
}

// Fails the trial unless `kept`. Use this function for a failure that a stall
// of the machine cannot explain, because the suite never excuses such a
// failure.
Finding AlwaysKeptIf(LockTrial& trial, bool kept, const std::string& failure) {
  trial.Expect(kept, failure);
  return trial.Result();
}

Finding Exclusive(LockTrial& trial) {
  if (!trial.TryAcquire("lock", "a")) {
    return Finding::Broken("a free lock was not granted");
  }
  if (trial.TryAcquire("lock", "b"))
    return Finding::Broken("a held lock was granted to a second client");
  return KeptIf(trial.TryAcquire("other", "b"),
                "a free lock was not granted while a different lock is held");
}

Finding ExclusiveAfterRelease(LockTrial& trial) {
  trial.Acquire("lock", "a").IgnoreError();
  if (trial.Release("lock", "a") != absl::StatusOr<bool>(true)) {
    return Finding::Broken("the holder cannot release");
  }
  if (!trial.TryAcquire("lock", "b")) {
    return Finding::Broken("a released lock was not granted");
  }
  return KeptIf(!trial.TryAcquire("lock", "a"),
                "a held lock was granted to a second client");
}

// Starts several Acquires of `lock` at once, and returns how many were granted.
// The result may be 0, because a quorum can split its votes. Releases all but
// `keep` of the granted leases.
int RaceFor(LockTrial& trial, const std::string& lock, const std::string& round,
            int keep) {
  trial.BeginAnew();
  LockBackend* const sides[] = {&trial.backend(), trial.subject().rival()};
  std::vector<LockTrial::Pending<std::optional<LeaseGrant>>> racers(6);
  for (size_t i = 0; i < racers.size(); ++i) {
    racers[i] = trial.StartAcquire(lock, absl::StrCat(round, i), trial.ttl(),
                                   sides[i % 2]);
  }
  std::vector<bool> won;
  won.reserve(racers.size());
  for (const auto& racer : racers)
    won.push_back(trial.Wait(racer).value_or(std::nullopt).has_value());
  for (size_t i = 0; i < racers.size(); ++i) {
    if (won[i] && keep-- > 0) continue;
    trial.Wait(trial.StartRelease(lock, racers[i]->key.lease_id, sides[i % 2]))
        .IgnoreError();
  }
  return static_cast<int>(std::count(won.begin(), won.end(), true));
}

// A store may create, replace and take over a lease by different writes.
Finding ARaceHasOneWinner(LockTrial& trial) {
  constexpr int kLocks = 8;
  const auto broken = [](const char* state) {
    return Finding::Broken(
        absl::StrCat("two racing Acquires both got a lock that was ", state));
  };
  for (int i = 0; i < kLocks && trial.ok(); ++i) {
    const std::string lock = std::to_string(i);
    if (RaceFor(trial, lock, "new", /*keep=*/0) > 1) return broken("new");
    if (RaceFor(trial, lock, "free", /*keep=*/1) > 1) return broken("released");
  }
  trial.Pass(trial.ttl() + trial.ttl() / 10);
  for (int i = 0; i < kLocks && trial.ok(); ++i) {
    if (RaceFor(trial, std::to_string(i), "late", /*keep=*/0) > 1)
      return broken("expired");
  }
  // One backend may queue its own requests, so a real race needs a second one.
  if (trial.subject().rival() == nullptr) return internal::NeedsHook("rival()");
  return Finding::Kept();
}

// Grants one lock `leases` times, and expects rising tokens. `end` ends the
// lease of the given id and number, or returns a finding that ends the trial.
Finding TokensRise(
    LockTrial& trial, int leases,
    absl::FunctionRef<std::optional<Finding>(const std::string&, int)> end) {
  if (trial.backend().Traits().fence == FenceStrength::kNone)
    return Finding::NotChecked("the backend's Traits().fence is kNone");
  FencingGate gate;
  for (int i = 0; i < leases; ++i) {
    const std::string id = "id" + std::to_string(i);
    const auto grant = trial.AcquireWithin("lock", id, trial.ExpiryTimeout());
    if (!grant.has_value())
      return Finding::Broken("the lock was not granted within five ttls");
    trial.Expect(gate.highest() != grant->token, "a token was repeated");
    const absl::Status admitted = gate.Admit(grant->token);
    trial.Expect(admitted.ok(), std::string(admitted.message()));
    if (!trial.ok()) return trial.Result();
    if (const std::optional<Finding> finding = end(id, i)) return *finding;
  }
  return Finding::Kept();
}

Finding FencedAcrossRelease(LockTrial& trial) {
  return TokensRise(trial, 5, [&](const std::string& id, int) {
    trial.Release("lock", id).IgnoreError();
    return std::nullopt;
  });
}

Finding FencedAcrossExpiry(LockTrial& trial) {
  return TokensRise(trial, 5,
                    [](const std::string&, int) { return std::nullopt; });
}

Finding FencedWithinALease(LockTrial& trial) {
  const auto first = trial.AcquireWithin("lock", "a", trial.ExpiryTimeout());
  if (!first.has_value())
    return Finding::Broken("the lock was not granted within five ttls");
  const auto result = trial.Renew("lock", "a");
  const auto renewed = result.ok() ? *result : std::nullopt;
  if (!renewed.has_value())
    return Finding::Broken("the holder could not renew its lease");
  return AlwaysKeptIf(trial, renewed->token == first->token,
                      "renewing changed the token");
}

Finding Idempotent(LockTrial& trial) {
  const auto first = trial.AcquireWithin("lock", "a", trial.ExpiryTimeout());
  if (!first.has_value())
    return Finding::Broken("the lock was not granted within five ttls");
  const auto result = trial.Acquire("lock", "a");
  const auto again = result.ok() ? *result : std::nullopt;
  if (!again.has_value())
    return Finding::Broken("the holder's repeated Acquire was not granted");
  return KeptIf(first->token == again->token,
                "a repeated Acquire returned a different token");
}

// Whether the lease lasts as long as `grant` says.
bool KeepsItsWord(LockTrial& trial, const LeaseGrant& grant) {
  const absl::Duration more =
      std::min(grant.granted_ttl, trial.ExpiryTimeout()) - trial.ttl();
  return !trial.AcquiresBefore("lock", "b", trial.EarliestExpiry() + more);
}

// The granted_ttl of a repeated Acquire counts from the repeated request.
Finding IdempotentRepeatKeepsItsWord(LockTrial& trial) {
  trial.Acquire("lock", "a").IgnoreError();
  trial.Pass(trial.ttl() / 2);
  const auto result = trial.Acquire("lock", "a");
  const auto again = result.ok() ? *result : std::nullopt;
  if (!again.has_value())
    return Finding::Broken("the holder's repeated Acquire was not granted");
  return KeptIf(
      KeepsItsWord(trial, *again),
      "the lease expired before the granted_ttl of a repeated Acquire");
}

// A stall may explain an error, but not a grant.
bool IsRefusal(LockTrial& trial, const Grant& reply, const char* failure) {
  return reply.ok() && trial.Expect(!reply->has_value(), failure);
}

Finding OwnedRenewal(LockTrial& trial) {
  trial.Acquire("lock", "a").IgnoreError();
  const auto renewed = trial.Renew("lock", "b");
  if (!IsRefusal(trial, renewed,
                 "Renew by a non-holder did not return a refusal"))
    return Finding::Broken("Renew must refuse, and not fail: " +
                           renewed.status().ToString());
  const auto free = trial.Renew("free", "b");
  if (!IsRefusal(trial, free, "Renew of a free lock did not return a refusal"))
    return Finding::Broken("Renew must refuse, and not fail: " +
                           free.status().ToString());
  trial.Release("lock", "a").IgnoreError();
  trial.Expect(!trial.Renew("lock", "a").value_or(std::nullopt).has_value(),
               "a released lease was renewed");
  return KeptIf(trial.TryAcquire("free", "c"), "Renew acquired a free lock");
}

Finding OwnedRelease(LockTrial& trial) {
  trial.Acquire("lock", "a").IgnoreError();
  trial.Release("lock", "b").IgnoreError();
  return KeptIf(!trial.TryAcquire("lock", "c"),
                "Release by a non-holder freed the lock");
}

Finding OwnedAfterLoss(LockTrial& trial) {
  trial.Acquire("lock", "a").IgnoreError();
  if (!trial.AcquireWithin("lock", "b", trial.ExpiryTimeout()).has_value()) {
    return Finding::Broken("the lock was not granted within five ttls");
  }
  const auto renewed = trial.Renew("lock", "a");
  if (!IsRefusal(trial, renewed,
                 "Renew of a lost lease did not return a refusal"))
    return Finding::Broken("Renew must refuse, and not fail: " +
                           renewed.status().ToString());
  trial.Release("lock", "a").IgnoreError();
  return KeptIf(!trial.TryAcquire("lock", "c"),
                "a late release ended the next holder's lease");
}

Finding ReleaseOfWhatHasEnded(LockTrial& trial) {
  trial.Acquire("lock", "a").IgnoreError();
  trial.Release("lock", "a").IgnoreError();
  const auto again = trial.Release("lock", "a");
  if (!again.ok() || !*again) {
    return Finding::Broken("a repeated Release did not return true");
  }
  const auto never = trial.Release("free", "a");
  return KeptIf(never.ok() && *never,
                "Release of a free lock did not return true");
}

// The ttl is no whole number of seconds, so a store that rounds it down fails.
Finding NotBefore(LockTrial& trial) {
  const absl::Duration ttl = trial.ClampTtl(trial.ttl() * 1.19);
  const auto grant =
      trial.AcquireWithin("lock", "a", trial.ExpiryTimeout(), ttl);
  if (!grant.has_value())
    return Finding::Broken("the lock was not granted within five ttls");
  trial.Expect(grant->granted_ttl >= ttl,
               "granted_ttl is less than the requested ttl");
  return KeptIf(KeepsItsWord(trial, *grant),
                "the lease expired before its ttl had passed");
}

Finding NotBeforeAfterRenewal(LockTrial& trial) {
  trial.Acquire("lock", "a").IgnoreError();
  trial.Pass(trial.ttl() / 2);
  const auto renewed =
      trial.Renew("lock", "a", trial.ttl() * 1.19).value_or(std::nullopt);
  return KeptIf(renewed.has_value() && renewed->granted_ttl >= trial.ttl() &&
                    KeepsItsWord(trial, *renewed),
                "a renewal did not extend the lease by its ttl");
}

Finding NotBeforeAfterShorterRenewal(LockTrial& trial) {
  trial.Acquire("lock", "a", trial.ttl()).IgnoreError();
  const MonotonicTime end = trial.EarliestExpiry();
  trial.Renew("lock", "a", trial.ttl() / 10).IgnoreError();
  return KeptIf(!trial.AcquiresBefore("lock", "b", end),
                "renewing shortened the lease");
}

Finding Ends(LockTrial& trial) {
  trial.Acquire("lock", "a").IgnoreError();
  return KeptIf(
      trial.AcquireWithin("lock", "b", trial.ExpiryTimeout()).has_value(),
      "an unrenewed lease did not expire within five ttls");
}

// After the holder's crash, each new process tries the lock only once, as under
// cron. The first process may be refused, as long as the second gets the lock.
Finding EndsForAProcessThatTriesOnce(LockTrial& trial) {
  trial.Acquire("lock", "dies").IgnoreError();
  if (!trial.Restart()) return internal::NeedsHook("Restart()");
  trial.Pass(trial.ttl() * 1.25);
  if (trial.TryAcquire("lock", "first")) return Finding::Kept();
  trial.Release("lock", "first").IgnoreError();
  // Use the rival backend as the second process if there is one, because a
  // store may extend its leases in Restart.
  LockBackend* const second = trial.subject().rival();
  if (second == nullptr) trial.Restart();
  trial.Pass(trial.ExpiryTimeout() + absl::Seconds(1));
  const Grant grant =
      trial.Wait(trial.StartAcquire("lock", "second", trial.ttl(), second));
  if (grant.value_or(std::nullopt).has_value()) return Finding::Kept();
  return Finding::Broken(
      "a dead holder's lock was granted to no new process that tries once; "
      "CasLockBackend needs VersionedValue::age or Executor::ClockName");
}

// Skips names that exceed the backend's length limit.
Finding AnyName(LockTrial& trial) {
  const size_t max_size =
      std::min<size_t>(trial.backend().Traits().lock_name_max, 65536);
  const std::string names[] = {std::string(1, '\0'),
                               std::string("a\0b", 3),
                               "a",
                               "A",
                               "a ",
                               "a/b",
                               "a%2Fb",
                               "'; DROP TABLE locks; --",
                               "\xff\xfe",
                               " ",
                               "..",
                               std::string(max_size, 'x'),
                               std::string(max_size - 1, 'x')};
  int holder = 0;
  for (const std::string& name : names) {
    if (name.size() > max_size || name.empty()) continue;
    // Fails if the backend maps an earlier name to the same lock.
    if (!trial.TryAcquire(name, "id" + std::to_string(holder++))) {
      return Finding::Broken("a free lock was not granted; its name is: " +
                             name);
    }
  }
  return KeptIf(!trial.TryAcquire("a", "b"),
                "a held lock was granted to a second client");
}

Finding SkipUnfair() { return Finding::NotChecked("the backend is not fair"); }

Finding InLine(LockTrial& trial) {
  if (!trial.backend().Traits().fair) return SkipUnfair();
  trial.Acquire("lock", "a").IgnoreError();
  trial.Acquire("lock", "b").IgnoreError();
  trial.Acquire("lock", "c").IgnoreError();
  trial.Release("lock", "a").IgnoreError();
  if (trial.TryAcquire("lock", "c"))
    return Finding::Broken("c was granted before b");
  if (trial.TryAcquire("lock", "d"))
    return Finding::Broken("d was granted before b");
  if (!trial.TryAcquire("lock", "b")) {
    return Finding::Broken("the first waiter was not granted a free lock");
  }
  trial.Release("lock", "c").IgnoreError();  // Leaves the queue.
  trial.Release("lock", "b").IgnoreError();
  return KeptIf(trial.TryAcquire("lock", "d"),
                "a waiter still blocks the queue after its Release");
}

Finding InLineOnlyForATtl(LockTrial& trial) {
  if (trial.ClampTtl(trial.ExpiryTimeout()) < trial.ExpiryTimeout()) {
    return Finding::NotChecked(
        "Traits().ttl_max is too short for a lease to outlast a queue entry");
  }
  trial.Acquire("lock", "a", trial.ExpiryTimeout()).IgnoreError();
  trial.Acquire("lock", "vanishes").IgnoreError();
  trial.Pass(trial.ttl() + trial.ttl() / 10);
  trial.Release("lock", "a").IgnoreError();
  return KeptIf(
      trial.AcquireWithin("lock", "b", trial.ExpiryTimeout()).has_value(),
      "an expired waiter blocks the queue");
}

Finding SkipWithoutNotifications() {
  return Finding::NotChecked("the backend's Traits().notifies is false");
}

Finding Notifies(LockTrial& trial) {
  if (!trial.backend().Traits().notifies) return SkipWithoutNotifications();
  trial.Acquire("lock", "a").IgnoreError();
  trial.Acquire("lock", "b").IgnoreError();
  const auto notifications = trial.WatchRelease("lock", "b");
  trial.Release("lock", "a").IgnoreError();
  // A notification is useful only if it arrives before the lease would expire.
  const bool notified = trial.pace().AwaitFor(
      trial.ttl() / 2, [&] { return *notifications > 0; });
  return KeptIf(notified, "the waiter was not notified of a release");
}

Finding FencedAcrossRestart(LockTrial& trial) {
  return TokensRise(
      trial, 3, [&](const std::string& id, int i) -> std::optional<Finding> {
        if (i % 2 == 0) trial.Release("lock", id).IgnoreError();
        if (trial.Restart()) return std::nullopt;
        return internal::NeedsHook("Restart()");
      });
}

Finding FencedAcrossAPowerCut(LockTrial& trial) {
  return TokensRise(trial, 2,
                    [&](const std::string&, int) -> std::optional<Finding> {
                      if (trial.CutPower()) return std::nullopt;
                      return internal::NeedsPowerCut();
                    });
}

Finding AnsweredOnce(LockTrial& trial) {
  const auto first = trial.StartAcquire("lock", "a", trial.ttl());
  const auto refused = trial.StartAcquire("lock", "b", trial.ttl());
  trial.Wait(first).IgnoreError();
  const auto renewed = trial.StartRenew("lock", "a", trial.ttl());
  trial.Wait(renewed).IgnoreError();
  const auto released = trial.StartRelease("lock", "a");
  trial.Wait(released).IgnoreError();
  trial.Wait(refused).IgnoreError();
  trial.Pass(trial.ttl() / 10);
  bool once = true;
  trial.pace().Update([&] {
    once = first->completions == 1 && refused->completions == 1 &&
           renewed->completions == 1 && released->completions == 1;
  });
  return AlwaysKeptIf(trial, once, "a request was answered twice");
}

Finding AnsweredBeforeTheDestructorReturns(LockTrial& trial) {
  std::vector<LockTrial::Pending<std::optional<LeaseGrant>>> requests;
  requests.reserve(10);
  for (int i = 0; i < 10; ++i) {
    requests.push_back(
        trial.StartAcquire("lock", std::to_string(i), trial.ttl()));
  }
  if (!trial.subject().Destroy()) {
    return internal::NeedsHook("Destroy()");
  }
  bool all = true;
  trial.pace().Update([&] {
    for (const auto& request : requests) all = all && request->completions == 1;
  });
  return AlwaysKeptIf(
      trial, all, "a request was not answered before the destructor returned");
}

Finding ShowsTheHolder(LockTrial& trial) {
  const auto before = trial.Inspect("lock");
  if (absl::IsUnimplemented(before.status())) {
    return Finding::NotChecked("the backend does not implement Inspect");
  }
  if (!before.ok() || before->has_value()) {
    return Finding::Broken(
        "Inspect of a free lock failed or returned a holder");
  }
  const auto grant = trial.AcquireWithin("lock", "a", trial.ExpiryTimeout());
  if (!grant.has_value())
    return Finding::Broken("the lock was not granted within five ttls");
  const LeaseHolder holder =
      trial.Inspect("lock").value_or(std::nullopt).value_or(LeaseHolder());
  if (holder.token != grant->token || holder.owner != LockTrial::kOwner) {
    return Finding::Broken(
        "Inspect did not return the holder's owner and token");
  }
  trial.Release("lock", "a").IgnoreError();
  const auto after = trial.Inspect("lock");
  return KeptIf(after.ok() && !after->has_value(),
                "Inspect after Release failed or returned a holder");
}

// Deadlocks if the backend holds a mutex while it calls `done`.
Finding EveryMethodMayBeCalledInsideDone(LockTrial& trial) {
  struct State {
    LeaseKey key{"lock", "a", "owner"};
    LeaseKey other{"lock", "b", "owner"};
    bool released = false;
  };
  const auto state = std::make_shared<State>();
  LockBackend* const backend = &trial.backend();
  const MonotonicTime deadline = trial.subject().Now() + absl::Minutes(1);
  const absl::Duration ttl = trial.ttl();
  const bool notifies = backend->Traits().notifies;
  const auto call_again = [=, pace = trial.pace()](const Grant&) {
    backend->Acquire(state->other, ttl, deadline, [=](const Grant&) {
      if (notifies) backend->AwaitRelease(state->other, [state] {});
      backend->Renew(state->key, ttl, deadline, [=](const Grant&) {
        backend->Release(state->key, deadline,
                         [=](const absl::StatusOr<bool>&) {
                           pace.Update([&] { state->released = true; });
                         });
      });
    });
  };
  trial.AwaitNestedCalls(
      [=] { backend->Acquire(state->key, ttl, deadline, call_again); },
      [&] { return state->released; },
      "a call inside `done` was never answered");
  return trial.Result();
}

Finding NotifiesAtMostOnce(LockTrial& trial) {
  if (!trial.backend().Traits().notifies) return SkipWithoutNotifications();
  trial.Acquire("lock", "a").IgnoreError();
  trial.Acquire("lock", "b").IgnoreError();
  const auto notifications = trial.WatchRelease("lock", "b");
  for (const char* const id : {"a", "b", "c"}) {
    trial.Release("lock", id).IgnoreError();
    trial.Pass(trial.ttl() / 10);
    trial.Acquire("lock", "c").IgnoreError();
  }
  return AlwaysKeptIf(trial, trial.NotificationCount(notifications) <= 1,
                      "an AwaitRelease callback ran twice");
}

Finding NotifiesNobodyWhoReleased(LockTrial& trial) {
  if (!trial.backend().Traits().notifies) return SkipWithoutNotifications();
  trial.Acquire("lock", "a").IgnoreError();
  trial.Acquire("lock", "b").IgnoreError();
  const auto notifications = trial.WatchRelease("lock", "b");
  trial.Release("lock", "b").IgnoreError();
  const int before = trial.NotificationCount(notifications);
  trial.Release("lock", "a").IgnoreError();
  trial.Pass(2 * trial.ttl());
  return AlwaysKeptIf(
      trial, trial.NotificationCount(notifications) == before,
      "an AwaitRelease callback ran after Release cancelled it");
}

// Adapts `Check` to a Promise. A failure of the trial takes precedence over
// the finding of `Check`.
template <Finding (*Check)(LockTrial&)>
Finding On(LockBackendSubject& subject) {
  LockTrial trial(&subject);
  Finding finding = Check(trial);
  Finding calls = trial.Result();
  if (calls.kind == Finding::kBroken) return calls;
  if (finding.kind != Finding::kBroken) return finding;
  finding.text = trial.record()->WithErrors(finding.text);
  const std::optional<absl::Duration> stall = trial.ExcessiveStall();
  if (!stall.has_value()) return finding;
  return Finding::NotChecked(absl::StrCat(
      "a step was delayed by ", absl::FormatDuration(*stall),
      ", too much to test leases of ", absl::FormatDuration(trial.ttl()),
      ": choose a longer ttl(). The finding was: ", finding.text));
}

}  // namespace

const std::vector<Promise<LockBackendSubject>>& LockBackendSuite::Promises() {
  static const auto* const promises =
      new std::vector<Promise<LockBackendSubject>>{
          {"Exclusive", On<Exclusive>},
          {"ExclusiveAfterRelease", On<ExclusiveAfterRelease>},
          {"FencedAcrossRelease", On<FencedAcrossRelease>},
          {"FencedAcrossExpiry", On<FencedAcrossExpiry>},
          {"FencedWithinALease", On<FencedWithinALease>},
          {"FencedAcrossRestart", On<FencedAcrossRestart>},
          {"Idempotent", On<Idempotent>},
          {"IdempotentRepeatKeepsItsWord", On<IdempotentRepeatKeepsItsWord>},
          {"OwnedRenewal", On<OwnedRenewal>},
          {"OwnedRelease", On<OwnedRelease>},
          {"OwnedAfterLoss", On<OwnedAfterLoss>},
          {"ReleaseOfWhatHasEnded", On<ReleaseOfWhatHasEnded>},
          {"NotBefore", On<NotBefore>},
          {"NotBeforeAfterRenewal", On<NotBeforeAfterRenewal>},
          {"NotBeforeAfterShorterRenewal", On<NotBeforeAfterShorterRenewal>},
          {"Ends", On<Ends>},
          {"AnyName", On<AnyName>},
          {"InLine", On<InLine>},
          {"InLineOnlyForATtl", On<InLineOnlyForATtl>},
          {"Notifies", On<Notifies>},
          {"NotifiesAtMostOnce", On<NotifiesAtMostOnce>},
          {"NotifiesNobodyWhoReleased", On<NotifiesNobodyWhoReleased>},
          {"ShowsTheHolder", On<ShowsTheHolder>},
          {"AnsweredOnce", On<AnsweredOnce>},
          {"AnsweredBeforeTheDestructorReturns",
           On<AnsweredBeforeTheDestructorReturns>},
          {"EveryMethodMayBeCalledInsideDone",
           On<EveryMethodMayBeCalledInsideDone>},
          {"ARaceHasOneWinner", On<ARaceHasOneWinner>},
          {"EndsForAProcessThatTriesOnce", On<EndsForAProcessThatTriesOnce>},
          {"ListsWhatIsHeld", On<internal::ListsWhatIsHeld>},
          {"ABrokenLeaseEndsAtItsExpiry",
           On<internal::ABrokenLeaseEndsAtItsExpiry>},
          {"FindsEachHeldSlot", On<internal::FindsEachHeldSlot>},
          {"TellsTheTime", On<internal::TellsTheTime>},
          {"FencedAcrossAPowerCut", On<FencedAcrossAPowerCut>},
          {"TheLongestLeaseIdsStayApart",
           On<internal::TheLongestLeaseIdsStayApart>},
          {"TheLongestOwnerIsKept", On<internal::TheLongestOwnerIsKept>},
          {"TheLongestTtlIsKept", On<internal::TheLongestTtlIsKept>},
          {"TheLongestWaitIsAccepted", On<internal::TheLongestWaitIsAccepted>},
          {"TheLongestPrefixIsKept", On<internal::TheLongestPrefixIsKept>},
          {"TheLargestTokensStayApart",
           On<internal::TheLargestTokensStayApart>},
          {"CallsDoNotWaitForTheStore", On<internal::LockCallsDoNotWait>},
      };
  return *promises;
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
