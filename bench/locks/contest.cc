// SPDX-License-Identifier: Apache-2.0

#include "bench/locks/contest.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "src/internal/notification.h"
#include "tests/support/countdown.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace bench {
namespace {

constexpr int kRounds = 15;
constexpr absl::Duration kRound = absl::Milliseconds(100);
constexpr absl::Duration kTtl = absl::Seconds(20);

// One lock that is acquired and released again and again.
class Turns {
 public:
  Turns(LockBackend* backend, int lock, int times, Countdown* ended)
      : backend_(backend),
        key_{LockName(lock), "bench-" + std::to_string(lock), "bench"},
        left_(times),
        ended_(ended) {}

  void Next() {
    if (left_-- == 0) {
      ended_->DecrementCount();
      return;
    }
    backend_->Acquire(key_, kTtl, MonotonicTime::InfiniteFuture(),
                      [this](absl::StatusOr<std::optional<LeaseGrant>> grant) {
                        if (!grant.ok()) Fail(grant.status());
                        if (!grant->has_value()) {
                          Fail(absl::InternalError("a free lock was refused"));
                        }
                        Release();
                      });
  }

 private:
  void Release() {
    backend_->Release(key_, MonotonicTime::InfiniteFuture(),
                      [this](absl::StatusOr<bool> released) {
                        if (!released.ok()) Fail(released.status());
                        Next();
                      });
  }

  LockBackend* const backend_;
  const LeaseKey key_;
  int left_;
  Countdown* const ended_;
};

// Has a lock handed over, once.
class HandedOver {
 public:
  HandedOver(LockBackend* holder, LockBackend* waiter)
      : holder_(holder), waiter_(waiter) {}

  absl::Duration Time() {
    internal::Notification taken;
    holder_->Acquire(first_, kTtl, MonotonicTime::InfiniteFuture(),
                     [&](absl::StatusOr<std::optional<LeaseGrant>> grant) {
                       if (!grant.ok()) Fail(grant.status());
                       taken.Notify();
                     });
    taken.WaitForNotification();
    Ask();
    waits_.WaitForNotification();
    Settle();
    internal::Notification released[2];
    const absl::Time begin = absl::Now();
    Release(holder_, first_, &released[0]);
    had_.WaitForNotification();
    released[0].WaitForNotification();
    Release(waiter_, second_, &released[1]);
    released[1].WaitForNotification();
    return had_at_ - begin;
  }

 private:
  static void Release(LockBackend* backend, const LeaseKey& key,
                      internal::Notification* done) {
    backend->Release(key, MonotonicTime::InfiniteFuture(),
                     [done](absl::StatusOr<bool> released) {
                       if (!released.ok()) Fail(released.status());
                       done->Notify();
                     });
  }

  // Again at each hint, which may come for nothing.
  void Ask() {
    waiter_->Acquire(second_, kTtl, MonotonicTime::InfiniteFuture(),
                     [this](absl::StatusOr<std::optional<LeaseGrant>> grant) {
                       if (!grant.ok()) Fail(grant.status());
                       if (grant->has_value()) {
                         had_at_ = absl::Now();
                         return had_.Notify();
                       }
                       waiter_->AwaitRelease(second_, [this] { Ask(); });
                       if (!waits_.HasBeenNotified()) waits_.Notify();
                     });
  }

  LockBackend* const holder_;
  LockBackend* const waiter_;
  const LeaseKey first_ = {LockName(0), "first", "bench"};
  const LeaseKey second_ = {LockName(0), "second", "bench"};
  internal::Notification waits_;
  internal::Notification had_;
  absl::Time had_at_;
};

// Seconds for one.
double Measure(const Contest::Side& side, int in_flight, int times) {
  return absl::ToDoubleSeconds(side(in_flight, times)) / times;
}

// How many take a round, with all that does not count. All in flight have the
// same share of them.
int Enough(const Contest::Side& side, int in_flight) {
  int times = in_flight;
  while (true) {
    const absl::Duration took = TimeOf([&] { side(in_flight, times); });
    if (took >= kRound / 4) {
      const int each = static_cast<int>(times * (kRound / took)) / in_flight;
      return std::max(each, 1) * in_flight;
    }
    times *= 4;
  }
}

double Median(std::vector<double> values) {
  const auto middle =
      values.begin() + static_cast<ptrdiff_t>(values.size() / 2);
  std::nth_element(values.begin(), middle, values.end());
  return *middle;
}

void Hold(const Contest& contest) {
  const auto times = [&](const Contest::Side& side) {
    const int enough = Enough(side, contest.in_flight);  // Also warms up.
    return contest.times > 0 ? contest.times : enough;
  };
  const int ours = times(contest.ours);
  const int theirs = times(contest.theirs);
  std::vector<double> our_times;
  std::vector<double> their_times;
  for (int round = 0; round < kRounds; ++round) {
    our_times.push_back(Measure(contest.ours, contest.in_flight, ours));
    their_times.push_back(Measure(contest.theirs, contest.in_flight, theirs));
  }
  const double our_us = Median(our_times) * 1e6;
  const double their_us = Median(their_times) * 1e6;
  std::printf("| %s | %d | %s | %.1f | %.1f | %.2f |\n", contest.store.c_str(),
              contest.in_flight, contest.rival.c_str(), their_us, our_us,
              our_us / their_us);
  std::fflush(stdout);
}

}  // namespace

std::string LockName(int i) { return "bench/" + std::to_string(i); }

Contest::Side AcquireAndRelease(LockBackend* backend) {
  return [backend](int in_flight, int times) {
    return TimeOf([&] {
      Countdown ended(in_flight);
      std::vector<Turns> turns;
      turns.reserve(static_cast<size_t>(in_flight));
      for (int i = 0; i < in_flight; ++i) {
        turns.emplace_back(backend, i, times / in_flight, &ended);
      }
      for (Turns& each : turns) each.Next();
      ended.Wait();
    });
  };
}

Contest::Side HandOver(LockBackend* holder, LockBackend* waiter) {
  return [holder, waiter](int, int times) {
    absl::Duration taken;
    for (int i = 0; i < times; ++i) taken += HandedOver(holder, waiter).Time();
    return taken;
  };
}

void Settle() { absl::SleepFor(absl::Milliseconds(5)); }

absl::Duration TimeOf(absl::FunctionRef<void()> act) {
  const absl::Time begin = absl::Now();
  act();
  return absl::Now() - begin;
}

double MicrosecondsOf(const Contest::Side& side) {
  const int times = Enough(side, 1);
  std::vector<double> rounds;
  for (int i = 0; i < kRounds; ++i) rounds.push_back(Measure(side, 1, times));
  return Median(rounds) * 1e6;
}

void Fail(const absl::Status& why) {
  std::cerr << "cannot measure: " << why << "\n";
  std::exit(1);
}

void Hold(const std::vector<Contest>& contests) {
  std::printf(
      "| store | in flight | baseline | baseline, us | trivet, us | ratio |\n"
      "|---|---|---|---|---|---|\n");
  for (const Contest& contest : contests) Hold(contest);
}

}  // namespace bench
}  // namespace trivet
