// SPDX-License-Identifier: Apache-2.0

#include "bench/locks/contention.h"

#include <atomic>
#include <chrono>
#include <iomanip>
#include <ios>
#include <iostream>
#include <ostream>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "tests/servers/far_store.h"
#include "tests/support/temp_dir.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace bench {
namespace {

constexpr absl::Duration kTimeout = absl::Seconds(2);
constexpr absl::Duration kRound = absl::Seconds(5);
constexpr int kRounds = 2;

// Counts the grants of one round, which begins once callers time out.
int Grants(Locks& locks, unsigned count) {
  const absl::Time begin = absl::Now() + kTimeout;
  const absl::Time end = begin + kRound;
  std::atomic<int> grants{0};
  const auto work = [&](const HeldLock& held) {
    if (const absl::Time now = absl::Now(); begin <= now && now < end) ++grants;
    held.SleepFor(absl::Milliseconds(1));
    return held.Finished();
  };
  std::vector<std::thread> threads(count);
  for (unsigned i = 0; i < count; ++i) {
    threads[i] = std::thread([&, i] {
      absl::SleepFor(kTimeout * i / count);
      while (absl::Now() < end) {
        const absl::Status ran = locks.RunLocked("hot", kTimeout, work);
        if (!ran.ok() && !absl::IsDeadlineExceeded(ran)) Fail(ran);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  return grants;
}

void ShowRow(const std::string& store, const std::string& url) {
  const auto locks = Locks::Open(url).value();
  if (const auto lease = locks->Lock("hot", absl::Minutes(1)); !lease.ok())
    Fail(lease.status());
  double few = 0;
  double many = 0;
  for (int round = 0; round < kRounds; ++round) {
    few += Grants(*locks, 10);
    many += Grants(*locks, 100);
  }
  const double seconds = absl::ToDoubleSeconds(kRounds * kRound);
  std::cout << std::fixed << std::setprecision(1) << "| " << store << " | "
            << few / seconds << " | " << many / seconds << " | "
            << std::setprecision(2) << many / few << " |\n"
            << std::flush;
}

}  // namespace

void ShowContention() {
  std::cout << "\n| store | grants a second, 10 threads | 100 threads | ratio "
               "|\n|---|---|---|---|\n";
  for (const char* const name : FarStore::kNames)
    ShowRow(name, FarStore(name, std::chrono::milliseconds(100)).url());
  ShowRow("SQLite, local", "sqlite://" + TempDir().Sub("locks.db"));
}

}  // namespace bench
}  // namespace trivet
