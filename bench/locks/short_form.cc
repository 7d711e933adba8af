// SPDX-License-Identifier: Apache-2.0

#include "bench/locks/short_form.h"

#include <malloc.h>

#include <cstddef>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "tests/servers/redis_server.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/lock_observer.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace bench {
namespace {

constexpr absl::Duration kWait = absl::Seconds(30);

std::string UrlOf(const RedisServer& server) {
  return absl::StrCat("redis://127.0.0.1:", server.port());
}

struct BothForms {
  RedisServer server;
  std::unique_ptr<Locks> locks = Locks::Open(UrlOf(server)).value();
  std::unique_ptr<ThreadExecutor> executor = ThreadExecutor::Create().value();
  std::unique_ptr<LockBackend> backend =
      OpenLockBackend(UrlOf(server), executor.get()).value();
  std::unique_ptr<LockClient> client =
      LockClient::Create(executor.get(), backend.get(), "bench", {}).value();
};

template <typename Step>
Contest::Side Repeat(Step step) {
  return [step = std::move(step)](int, int times) {
    return TimeOf([&] {
      for (int i = 0; i < times; ++i) {
        if (const absl::Status status = step(); !status.ok()) Fail(status);
      }
    });
  };
}

double HeapBytes() {
  const auto heap = mallinfo2();
  return static_cast<double>(heap.uordblks + heap.hblkhd);
}

auto Threads() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/task"),
                       {});
}

void HoldMany(int count) {
  const RedisServer server;
  const auto threads_before = Threads();
  const double bytes_before = HeapBytes();
  LocksOptions options;
  options.client.lease.ttl = absl::Seconds(3);
  const auto locks = Locks::Open(UrlOf(server), options).value();
  std::vector<Lease> leases;
  leases.reserve(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) {
    leases.push_back(locks->Lock(LockName(i), kWait).value());
  }
  absl::SleepFor(10 * options.client.lease.ttl);
  const LockCounters counters = locks->client()->Counters();
  std::cout << "| " << count << " | " << counters.renewals << " | "
            << absl::ToInt64Microseconds(counters.renewal_time /
                                         counters.renewals)
            << " | " << counters.losses << " | "
            << static_cast<int>((HeapBytes() - bytes_before) / count) << " | "
            << Threads() - threads_before << " |\n";
}

}  // namespace

std::vector<Contest> ShortFormContests() {
  const auto both = std::make_shared<BothForms>();
  const auto by_hand = Repeat(
      [both] { return both->client->Lock("job", kWait).value().Release(); });
  const auto lock = Repeat(
      [both] { return both->locks->Lock("job", kWait).value().Release(); });
  const auto run = Repeat([both] {
    return both->locks->RunLocked(
        "job", kWait, [](const HeldLock& held) { return held.CheckHeld(); });
  });
  const auto shared = [both](int limit) {
    return Repeat([both, limit] {
      return both->client->LockShared("job#shared", kWait, limit)
          .value()
          .Release();
    });
  };
  const auto writer = Repeat([both] {
    return both->client->Lock("job#shared", kWait).value().Release();
  });
  return {{"Redis, a permit", "a plain lock", shared(4), by_hand, 1},
          {"Redis, a reader", "a plain lock", shared(kSharedHoldersMax),
           by_hand, 1},
          {"Redis, a writer", "a plain lock", writer, by_hand, 1},
          {"Redis, Locks::Lock", "LockClient", lock, by_hand, 1},
          {"Redis, Locks::RunLocked", "LockClient", run, by_hand, 1}};
}

void ShowManyLocks() {
  std::cout << "\n| locks held | renewals | mean renewal, us | losses | heap "
               "bytes per lock | threads |\n|---|---|---|---|---|---|\n";
  HoldMany(1'000);
  HoldMany(10'000);
}

}  // namespace bench
}  // namespace trivet
