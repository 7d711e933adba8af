// SPDX-License-Identifier: Apache-2.0
//
// A process that takes locks until it is killed.
//
//   lock_member FOLDER contend URL FIRST_PERIOD
//     Competes for a lock, a semaphore and a job. FIRST_PERIOD is in minutes
//     since 1970.
//   lock_member FOLDER hold URL LOCK
//     Takes LOCK with a short ttl, and keeps it.

#include <cstdint>
#include <filesystem>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/fleet/members/member.h"
#include "tests/support/real_time_passing.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"
#include "trivet/locks.h"

namespace trivet::fleet {
namespace {

// A member holds a lock for most of the time, so that the holders of two
// releases overlap at once if the releases do not exclude each other.
constexpr absl::Duration kHold = absl::Milliseconds(80);
constexpr absl::Duration kRest = absl::Milliseconds(20);

absl::Status Occupy(const std::string& place, const HeldLock& held) {
  Report("enters ", place, " ", ToString(held.fencing_token()));
  LetTimePass(kHold);
  Report("leaves ", place);
  return held.Finished();
}

[[noreturn]] void TakeTheLock(Locks* locks) {
  while (true) {
    OrExit(locks->RunLocked("ledger", kWholeTest, [](const HeldLock& held) {
      return Occupy("lock", held);
    }));
    LetTimePass(kRest);
  }
}

[[noreturn]] void TakePermits(Locks* locks, bool also_writes) {
  const auto read = [](const HeldLock& held) {
    return Occupy("slot" + std::to_string(held.slot()), held);
  };
  const auto write = [](const HeldLock& held) {
    return Occupy("writer", held);
  };
  for (int turn = 1;; ++turn) {
    OrExit(locks->RunShared("pool#shared", kWholeTest, read, /*limit=*/2));
    if (also_writes && turn % 8 == 2)
      OrExit(locks->RunLocked("pool#shared", kWholeTest, write));
    LetTimePass(kRest);
  }
}

// Calls the job for one period after another, without waiting for the clock.
[[noreturn]] void RunJobs(Locks* locks, int64_t first_period) {
  for (int64_t period = 0;; ++period) {
    OnceOptions options;
    options.at = absl::UnixEpoch() + absl::Minutes(first_period + period);
    options.until_success = period % 2 == 1;
    const auto work = [period](const HeldLock& held) {
      Report("runs ", period);
      return Occupy("job", held);
    };
    if (OrExit(locks->RunOncePer("report", absl::Minutes(1), kWholeTest, work,
                                 options))) {
      LetTimePass(2 * kHold);  // Lets the other release get ahead.
    } else {
      Report("skips ", period);
    }
  }
}

[[noreturn]] void Contend(const std::string& url, int64_t first_period) {
  LocksOptions options;
  // A lease that expired on a busy machine would look like a second holder.
  options.client.lease.ttl = absl::Seconds(20);
  options.client.lease.retry_max = absl::Milliseconds(200);
  const auto locks = OrExit(Locks::Open(url, options));
  // Each release keeps half of this semaphore's permits, so that both hold
  // permits at the same time, however slow the store is.
  std::vector<Lease> seats;
  while (seats.size() < 4) {
    const Lease& seat = seats.emplace_back(
        OrExit(locks->LockShared("seats#shared", kWholeTest, /*limit=*/8)));
    Report("enters seat", seat.slot(), " ", ToString(seat.fencing_token()));
  }
  std::thread(TakeTheLock, locks.get()).detach();
  std::thread(TakePermits, locks.get(), /*also_writes=*/true).detach();
  std::thread(TakePermits, locks.get(), /*also_writes=*/false).detach();
  RunJobs(locks.get(), first_period);
}

void Hold(const std::string& url, const std::string& lock) {
  LocksOptions options;
  options.client.lease.ttl = absl::Seconds(2);
  const auto locks = OrExit(Locks::Open(url, options));
  const Lease lease = OrExit(locks->Lock(lock, kWholeTest));
  Report("holds ", lock, " ", ToString(lease.fencing_token()));
  LetTimePass(kWholeTest);
}

}  // namespace
}  // namespace trivet::fleet

// NOLINTNEXTLINE(bugprone-exception-escape): the test sees the process end.
int main(int argc, char** argv) {
  if (argc != 5) {
    std::cerr << "usage: lock_member FOLDER contend|hold URL ARGUMENT\n";
    return 2;
  }
  std::filesystem::current_path(argv[1]);
  if (std::string(argv[2]) == "contend")
    trivet::fleet::Contend(argv[3], std::stoll(argv[4]));
  trivet::fleet::Hold(argv[3], argv[4]);
}
