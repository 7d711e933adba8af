// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/locks/locks.h"

#include <unistd.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/locks/stop_state.h"
#include "tests/support/fork.h"
#include "tests/support/manual_executor.h"
#include "tests/support/real_time.h"
#include "tests/support/switchable_backend.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace locks_test {
namespace {

using ::testing::HasSubstr;
using Renewals = SwitchableBackend::Renewals;

struct LocksTest : ::testing::Test {
  LocksTest() { Reopen(absl::Hours(1)); }

  void Reopen(absl::Duration ttl) {
    auto backend = std::make_unique<SwitchableBackend>(executor.get());
    store = backend.get();
    LocksOptions options;
    options.client.lease.ttl = ttl;
    options.client.lease.renew_after = absl::Milliseconds(20);
    locks = Locks::Open(std::move(backend), options).value();
  }
  absl::Status Run(Locks::Work work) const {
    return locks->RunLocked("job", kPatience, work);
  }
  bool IsFree() const { return locks->Lock("job", kPatience).ok(); }

  std::unique_ptr<ThreadExecutor> executor = ThreadExecutor::Create().value();
  SwitchableBackend* store = nullptr;
  std::unique_ptr<Locks> locks;
};

TEST_F(LocksTest, TheTimeOutsOfAHotLockShareAReadOfItsHolder) {
  const Lease lease = locks->Lock("job", kPatience).value();
  const auto time_out = [&] {
    return locks->Lock("job", absl::ZeroDuration()).status().ToString();
  };
  const auto is_shared = HasSubstr("its holder a moment ago: \"");
  auto other = locks->client()->LockAsync("job", absl::InfiniteDuration(),
                                          [](const auto&) {});
  Eventually([&] { return ::testing::Value(time_out(), is_shared); });
  other.Cancel();
  EXPECT_THAT(time_out(), HasSubstr("holds the lock: \""));
}

TEST_F(LocksTest, RunsWorkUnderTheLock) {
  for (const absl::Status& result :
       {absl::OkStatus(), absl::DataLossError("")}) {
    EXPECT_EQ(
        result, Run([&](const HeldLock& held) {
          EXPECT_GT(held.fencing_token().value, 0U);
          EXPECT_TRUE(held.CheckHeld().ok());
          EXPECT_TRUE(held.SleepFor(absl::ZeroDuration()));
          EXPECT_EQ(locks->TryLock("job").value(), std::nullopt);
          held.OnStop([] { ADD_FAILURE() << "stopped without a reason"; });
          return result;
        }));
    EXPECT_TRUE(IsFree());
  }
}

TEST_F(LocksTest, ReleasesIfTheWorkThrows) {
  const auto work = [](const HeldLock&) -> absl::Status { throw 7; };
  EXPECT_THROW(Run(work).IgnoreError(), int);
  EXPECT_TRUE(IsFree());
}

TEST_F(LocksTest, ATimeOutNamesTheHolder) {
  const Lease lease = locks->Lock("job", kPatience).value();
  const absl::Status error = locks->Lock("job", absl::ZeroDuration()).status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(error));
  EXPECT_THAT(error.ToString(),
              HasSubstr(absl::StrCat(":", getpid(), "\", token ",
                                     ToString(lease.fencing_token()))));
}

TEST_F(LocksTest, StopsWorkWhenTheStoreFailsOrRefuses) {
  for (const Renewals fault : {Renewals::kFail, Renewals::kRefused}) {
    Reopen(absl::Milliseconds(600));
    Event stopped;
    const absl::Status result = Run([&](const HeldLock& held) {
      held.OnStop([&] { stopped.Notify(); });
      store->renewals = fault;
      EXPECT_FALSE(held.SleepFor(kPatience));
      EXPECT_TRUE(held.StopRequested());
      EXPECT_TRUE(stopped.Wait());
      return absl::OkStatus();
    });
    EXPECT_TRUE(absl::IsAborted(result)) << result;
  }
}

TEST_F(LocksTest, AForkedChildHoldsNothingAndCanExit) {
  const LockedWorker worker(locks.get(), "other",
                            [](const HeldLock&) { return absl::OkStatus(); });
  EXPECT_EQ(absl::OkStatus(), Run([&](const HeldLock& held) {
              EXPECT_TRUE(InChild([&] {
                const absl::Status error = locks->Lock("x", kPatience).status();
                locks.reset();
                return held.StopRequested() &&
                       absl::IsFailedPrecondition(error) &&
                       !worker.status().ok();
              }));
              return absl::OkStatus();
            }));
}

TEST_F(LocksTest, NamesBadArguments) {
  LocksOptions options;
  options.stop_before = absl::Seconds(-1);
  EXPECT_THAT(Locks::Open("memory:", options).status().ToString(),
              HasSubstr("stop_before is -1s"));
  EXPECT_THAT(Locks::Open("floppy://a").status().ToString(),
              HasSubstr("floppy"));
}

TEST_F(LocksTest, AStandbyWorkerTakesOver) {
  SharedState state;
  int started = 0;
  int running = 0;
  const auto work = [&](const HeldLock& held) {
    state.Update([&] {
      ++started;
      EXPECT_EQ(++running, 1);
    });
    EXPECT_FALSE(held.SleepFor(kPatience));
    state.Update([&] { --running; });
    return absl::OkStatus();
  };
  auto leader = std::make_unique<LockedWorker>(locks.get(), "job", work);
  ASSERT_TRUE(state.WaitFor([&] { return started == 1; }));
  for (int i = 0; i < 50; ++i) {  // Each is destroyed while it waits.
    EXPECT_TRUE(LockedWorker(locks.get(), "job", work).status().ok());
  }
  auto standby = std::make_unique<LockedWorker>(locks.get(), "job", work);
  leader.reset();
  ASSERT_TRUE(state.WaitFor([&] { return started == 2; }));
  standby.reset();
  EXPECT_EQ(running, 0);
  EXPECT_TRUE(IsFree());
}

TEST_F(LocksTest, AWorkerStartsAgainAfterALoss) {
  store->renewals = Renewals::kRefused;
  SharedState state;
  std::set<uint64_t> tokens;
  const auto work = [&](const HeldLock& held) {
    state.Update([&] { tokens.insert(held.fencing_token().value); });
    held.SleepFor(kPatience);
    return absl::OkStatus();
  };
  const LockedWorker worker(locks.get(), "job", work, absl::ZeroDuration());
  EXPECT_TRUE(state.WaitFor([&] { return tokens.size() >= 3; }));
}

// In virtual time, with a ttl of 15 s and a margin of 5 s.
struct StopStateTest : ::testing::Test {
  StopStateTest() { stop->Attach(&lease, absl::Seconds(5), absl::Seconds(15)); }
  ~StopStateTest() override { stop->Detach(); }

  Lease Lock() {
    auto pending = client->LockAsync("job", absl::Seconds(1), kFuture);
    executor.RunUntilIdle();
    return pending.get().value();
  }

  ManualExecutor executor;
  SwitchableBackend backend{&executor};
  std::unique_ptr<LockClient> client =
      LockClient::Create(&executor, &backend, "me", {}).value();
  Lease lease = Lock();
  std::shared_ptr<internal::StopState> stop =
      std::make_shared<internal::StopState>(&executor);
};

TEST_F(StopStateTest, StopsOneMarginBeforeTheLeaseEnds) {
  std::optional<absl::Duration> left;
  stop->OnStop([&] { left = lease.ValidFor(); });
  executor.AdvanceBy(absl::Minutes(10));
  EXPECT_EQ(left, std::nullopt);
  backend.renewals = Renewals::kFail;
  executor.AdvanceBy(absl::Minutes(1));
  EXPECT_EQ(left, absl::Seconds(5));
}

TEST_F(StopStateTest, APausedProcessSeesTheStopBeforeAnyTimerRuns) {
  executor.JumpBy(absl::Seconds(11));
  EXPECT_TRUE(stop->Poll());
  executor.AdvanceBy(absl::Seconds(1));
  EXPECT_GT(lease.ValidFor(), absl::Seconds(10));  // Renewed after all.
  bool called = false;
  stop->OnStop([&] { called = true; });
  EXPECT_TRUE(called);
}

}  // namespace
}  // namespace locks_test
}  // namespace trivet
