// SPDX-License-Identifier: Apache-2.0
//
// Calls that concern many leases at once, on Redis.

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "bench/parts/parts.h"
#include "tests/servers/far_store.h"
#include "tests/servers/redis_server.h"
#include "tests/support/countdown.h"
#include "trivet/lock/lease_set.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet::bench {
namespace {

std::vector<std::string> Names(int count) {
  std::vector<std::string> names(static_cast<size_t>(count));
  int number = 0;
  for (std::string& name : names) name = LockName(number++);
  return names;
}

// Asks for each lock without waiting for the others, and releases it at once.
void StartEach(Locks* locks, int count, Countdown* ended) {
  for (const std::string& name : Names(count)) {
    locks->client()->LockAsync(name, kWait, [ended](absl::StatusOr<Lease> got) {
      Must(std::move(got)).ReleaseAsync([ended](const absl::Status& status) {
        Must(status);
        ended->DecrementCount();
      });
    });
  }
}

Contest::Side EachAtOnce(Locks* locks, int count) {
  return Repeated([locks, count] {
    Countdown ended(count);
    StartEach(locks, count, &ended);
    ended.Wait();
  });
}

Contest::Side All(Locks* locks, int count, int calls = 1) {
  return Repeated([locks, names = Names(count), calls] {
    for (int i = 0; i < calls; ++i)
      Must(Must(LockAll(locks->client(), names, kWait)).Release());
  });
}

Contest::Side OwnLocks(Locks* locks) {
  return OnThreads([locks](int thread) {
    Must(locks->RunLocked(LockName(thread), kWait, Nothing));
  });
}

void WaitForLocks(Locks* holder, Locks* waiter, int count) {
  LeaseSet held = Must(LockAll(holder->client(), Names(count), kWait));
  Countdown ended(count);
  StartEach(waiter, count, &ended);
  absl::SleepFor(absl::Seconds(1));  // Lets the waiters subscribe.
  Must(held.Release());
  ended.Wait();
}

}  // namespace

void ShowLockGroups() {
  const RedisServer server;
  const FarStore at_4ms("Redis", std::chrono::milliseconds(4));
  const FarStore at_10ms("Redis", std::chrono::milliseconds(10));
  const auto near = Must(Locks::Open(UrlOf(server)));
  const auto middle = Must(Locks::Open(at_4ms.url()));
  const auto far = Must(Locks::Open(at_10ms.url()));
  const Contest::Side readers = Repeated(
      [&] { Must(middle->RunShared("document#shared", kWait, Nothing)); });
  const char* const at_once = "as many locks, asked for at once";
  Hold({{"`LockAll` of 2 at 10 ms", at_once, All(far.get(), 2),
         EachAtOnce(far.get(), 2)},
        {"`LockAll` of 100 at 10 ms", at_once, All(far.get(), 100),
         EachAtOnce(far.get(), 100)},
        {"`LockAll` of 30,000", "30 times `LockAll` of 1,000",
         All(near.get(), 30000), All(near.get(), 1000, 30), 1, 1},
        {"`RunShared` at 4 ms", "a lock for each thread", readers,
         OwnLocks(middle.get()), 1},
        {"`RunShared` at 4 ms", "a lock for each thread", readers,
         OwnLocks(middle.get()), 32, 320}});

  const auto busy = Must(Locks::Open(UrlOf(server)));
  const auto fresh = Must(Locks::Open(UrlOf(server)));
  WaitForLocks(near.get(), busy.get(), 5000);
  Hold({{"a free lock after 5,000 waits", "the same in a new client",
         OwnLocks(busy.get()), OwnLocks(fresh.get())}});
}

}  // namespace trivet::bench
