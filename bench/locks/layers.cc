// SPDX-License-Identifier: Apache-2.0

#include "bench/locks/layers.h"

#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "bench/memory.h"
#include "src/internal/notification.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_machine.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace bench {
namespace {

// One lock that is taken and given back again and again.
class Turns {
 public:
  Turns(LockClient* locks, int times) : locks_(*locks), left_(times) {}

  void TakeAll() {
    Next();
    ended_.WaitForNotification();
  }

 private:
  void Next() {
    if (left_-- == 0) return ended_.Notify();
    locks_.LockAsync(
        LockName(0), absl::Seconds(1), [this](absl::StatusOr<Lease> lease) {
          if (!lease.ok()) Fail(lease.status());
          lease->ReleaseAsync([this](const absl::Status& released) {
            if (!released.ok()) Fail(released);
            Next();
          });
        });
  }

  LockClient& locks_;
  int left_;
  internal::Notification ended_;
};

// A lease whose requests are answered at once.
class Life {
 public:
  explicit Life(LeaseMachine::Effects* effects) : effects_(*effects) {}

  void Acquire() {
    Step(LeaseMachine::Started{MonotonicTime::InfiniteFuture()});
    Step(LeaseMachine::Acquired{Asked(), kGrant});
  }
  void Renew() {
    now_ = machine_.NextWakeup();
    Step(LeaseMachine::Ticked{});
    Step(LeaseMachine::Renewed{Asked(), kGrant});
  }
  void Release() {
    Step(LeaseMachine::ReleaseRequested{});
    Step(LeaseMachine::Released{Asked(), true});
    if (!machine_.Finished()) Fail(absl::InternalError("a lease lives on"));
  }

 private:
  static constexpr LeaseGrant kGrant = {{0, 1}, absl::Seconds(15)};

  void Step(LeaseMachine::Event&& event) {
    effects_.Clear();
    machine_.Step(now_, std::move(event), &effects_);
  }
  uint64_t Asked() const { return effects_.requests.at(0).id; }

  LeaseMachine::Effects& effects_;
  MonotonicTime now_;
  LeaseMachine machine_{LeaseOptions(), /*jitter_seed=*/1};
};

double AllocationsOfARenewal() {
  constexpr int kRenewals = 1000;
  LeaseMachine::Effects effects;
  Life life(&effects);
  life.Acquire();
  const Memory before = MemoryOfThisThread();
  for (int i = 0; i < kRenewals; ++i) life.Renew();
  const Memory used = MemoryOfThisThread() - before;
  life.Release();
  return static_cast<double>(used.allocations) / kRenewals;
}

}  // namespace

void ShowLayers() {
  const std::unique_ptr<ThreadExecutor> executor = *ThreadExecutor::Create({1});
  MemoryLockBackend backend(executor.get());
  const std::unique_ptr<LockClient> locks =
      *LockClient::Create(executor.get(), &backend, "bench", {});
  const double client = MicrosecondsOf([&](int, int times) {
    return TimeOf([&] { Turns(locks.get(), times).TakeAll(); });
  });
  const double blocking = MicrosecondsOf([&](int, int times) {
    return TimeOf([&] {
      for (int i = 0; i < times; ++i) {
        const absl::Status released =
            locks->Lock(LockName(0), absl::Seconds(1)).value().Release();
        if (!released.ok()) Fail(released);
      }
    });
  });
  LeaseMachine::Effects effects;  // Keeps its memory, as a LockClient's does.
  const double machine = MicrosecondsOf([&](int, int times) {
    return TimeOf([&] {
      for (int i = 0; i < times; ++i) {
        Life life(&effects);
        life.Acquire();
        life.Renew();
        life.Release();
      }
    });
  });
  std::printf(
      "\n| above the store | us | allocations a renewal |\n"
      "|---|---|---|\n"
      "| LockClient: lock, release; in memory | %.2f | |\n"
      "| the same with blocking calls | %.2f | |\n"
      "| LeaseMachine: acquire, renew, release | %.2f | %.2f |\n",
      client, blocking, machine, AllocationsOfARenewal());
}

}  // namespace bench
}  // namespace trivet
