// SPDX-License-Identifier: Apache-2.0

#include <functional>
#include <memory>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/fork.h"
#include "tests/support/real_time.h"
#include "tests/support/switchable_backend.h"
#include "trivet/locks.h"

namespace trivet {
namespace nested_work_test {
namespace {

using ::testing::HasSubstr;

absl::Status NoWork(const HeldLock& /*held*/) { return absl::OkStatus(); }

struct NestedWorkTest : ::testing::Test {
  NestedWorkTest() { Open(/*reentrant=*/false); }

  void Open(bool reentrant, absl::Duration ttl = absl::Hours(1)) {
    auto backend = std::make_unique<SwitchableBackend>(executor.get());
    store = backend.get();
    LocksOptions options;
    options.client.lease.ttl = ttl;
    options.client.lease.renew_after = absl::Milliseconds(20);
    options.reentrant = reentrant;
    locks = Locks::Open(std::move(backend), options).value();
  }
  absl::Status Run(Locks::Work work) const {
    return locks->RunLocked("job", kPatience, work);
  }

  const std::unique_ptr<ThreadExecutor> executor =
      ThreadExecutor::Create().value();
  SwitchableBackend* store = nullptr;
  std::unique_ptr<Locks> locks;
};

TEST_F(NestedWorkTest, EveryNestedWaitFailsAtOnce) {
  const auto outer = [&](const HeldLock&) {
    for (const absl::Status& status :
         {Run(NoWork), locks->Lock("job", kPatience).status(),
          LockAll(locks->client(), {"a", "job"}, kPatience).status(),
          locks->RunOncePer("job", absl::Hours(1), kPatience, NoWork).status(),
          locks->RunAtMostEvery("job", absl::Hours(1), kPatience, NoWork)
              .status()}) {
      EXPECT_THAT(status.ToString(),
                  HasSubstr("FAILED_PRECONDITION: lock \"job\": this thread "
                            "already runs under it"));
    }
    EXPECT_FALSE(locks->TryLock("job").value().has_value());
    return locks->RunLocked("other", kPatience, NoWork);
  };
  EXPECT_EQ(Run(outer), absl::OkStatus());
  EXPECT_EQ(Run(NoWork), absl::OkStatus());
}

TEST_F(NestedWorkTest, AReaderMayReadAgainButNeverWrite) {
  for (const bool reentrant : {false, true}) {
    Open(reentrant);
    const auto read = [&](const HeldLock&) {
      EXPECT_THAT(locks->RunLocked("a#shared", kPatience, NoWork).ToString(),
                  HasSubstr("take it exclusively"));
      return locks->RunShared("a#shared", kPatience, NoWork);
    };
    EXPECT_EQ(locks->RunShared("a#shared", kPatience, read), absl::OkStatus());
  }
}

TEST_F(NestedWorkTest, ANestedWaitForAPermitNamesTheOuterCall) {
  Open(/*reentrant=*/false);
  const auto outer = [&](const HeldLock&) {
    return locks->RunShared("a#shared", absl::Milliseconds(50), NoWork,
                            /*limit=*/1);
  };
  EXPECT_THAT(
      locks->RunShared("a#shared", kPatience, outer, /*limit=*/1).ToString(),
      HasSubstr("may have waited for itself"));
}

TEST_F(NestedWorkTest, OnlyItsOwnThreadReentersALock) {
  Open(/*reentrant=*/true);
  const auto work = [&](const HeldLock& outer) {
    const auto nested = [&](const HeldLock& inner) {
      EXPECT_EQ(inner.fencing_token(), outer.fencing_token());
      return Run(NoWork);
    };
    EXPECT_EQ(Run(nested), absl::OkStatus());
    std::thread([&] {
      EXPECT_TRUE(absl::IsDeadlineExceeded(
          locks->RunLocked("job", absl::Milliseconds(1), NoWork)));
    }).join();
    return outer.CheckHeld();
  };
  EXPECT_EQ(Run(work), absl::OkStatus());
  EXPECT_EQ(locks->client()->Counters().grants, 1U);
}

TEST_F(NestedWorkTest, InnerWorkHasItsOwnCallbacksAndResult) {
  Open(/*reentrant=*/true);
  const auto returned = [](const HeldLock& inner) {
    inner.OnStop([] { ADD_FAILURE() << "it runs after its work"; });
    return absl::OkStatus();
  };
  const auto stopped = [&](const HeldLock& inner) {
    locks->RequestStop();
    EXPECT_FALSE(inner.SleepFor(kPatience));
    return inner.Finished();
  };
  EXPECT_TRUE(absl::IsAborted(Run([&](const HeldLock&) {
    EXPECT_EQ(Run(returned), absl::OkStatus());
    EXPECT_EQ(Run(stopped), absl::OkStatus());
    return absl::OkStatus();
  })));
}

// The inner locks are in another store, which stays healthy.
struct InnerWorkTest : NestedWorkTest {
  // Runs `inner` in work that is asked to stop once `inner` waits for a lock.
  absl::Status StopDuring(const std::function<absl::Status()>& inner) {
    Open(/*reentrant=*/false);
    std::thread stopper([&] {
      Eventually([&] { return other->client()->Counters().waiting() > 0; });
      locks->RequestStop();
    });
    absl::Status result = Run([&](const HeldLock&) { return inner(); });
    stopper.join();
    return result;
  }

  const std::unique_ptr<Locks> other = Locks::Open("memory:").value();
};

TEST_F(InnerWorkTest, AStopEndsEveryKindOfWait) {
  const Lease plain = other->Lock("b", kPatience).value();
  const Lease writer = other->Lock("b#shared", kPatience).value();
  const absl::Duration hour = absl::Hours(1);
  const std::function<absl::Status()> waits[] = {
      [&] { return other->RunLocked("b", kPatience, NoWork); },
      [&] { return other->RunShared("b#shared", kPatience, NoWork); },
      [&] { return other->RunOncePer("b", hour, kPatience, NoWork).status(); },
      [&] {
        return other->RunAtMostEvery("b", hour, kPatience, NoWork).status();
      },
      [&] {
        return LockAll(other->client(), {"b", "c"}, kPatience).status();
      }};
  for (const auto& wait : waits)
    EXPECT_THAT(StopDuring(wait).ToString(),
                HasSubstr("CANCELLED: the work around"));
}

TEST_F(InnerWorkTest, AStopReachesItButNotTheCleanUp) {
  const auto inner = [&](const HeldLock& held) {
    locks->RequestStop();
    EXPECT_FALSE(held.SleepFor(kPatience));
    return absl::OkStatus();
  };
  const auto clean_up = [](const HeldLock& held) {
    EXPECT_FALSE(held.StopRequested());
    return absl::OkStatus();
  };
  EXPECT_EQ(
      Run([&](const HeldLock& held) {
        EXPECT_TRUE(absl::IsAborted(other->RunLocked("b", kPatience, inner)));
        return held.Finished(other->RunLocked("b", kPatience, clean_up));
      }),
      absl::OkStatus());
}

TEST_F(InnerWorkTest, ALostLeaseStopsTheCleanUpAndStartsNoMoreWork) {
  int starts = 0;
  const auto clean_up = [&](const HeldLock& held) {
    ++starts;
    store->renewals = SwitchableBackend::Renewals::kRefused;
    EXPECT_FALSE(held.SleepFor(kPatience));
    return absl::OkStatus();
  };
  EXPECT_TRUE(absl::IsCancelled(Run([&](const HeldLock& held) {
    locks->RequestStop();
    EXPECT_FALSE(held.SleepFor(kPatience));
    EXPECT_TRUE(absl::IsAborted(other->RunLocked("b", kPatience, clean_up)));
    return other->RunLocked("b", kPatience, clean_up);
  })));
  EXPECT_EQ(starts, 1);
}

TEST_F(InnerWorkTest, ALoopOfCallsEndsOneTtlAfterTheStop) {
  Open(/*reentrant=*/false, absl::Seconds(3));
  const auto endless = [](const HeldLock& held) {
    EXPECT_FALSE(held.SleepFor(kPatience));
    return absl::OkStatus();
  };
  const auto deeper = [&](const HeldLock&) {
    EXPECT_TRUE(absl::IsAborted(other->RunLocked("c", kPatience, endless)));
    return other->RunLocked("c", kPatience, NoWork);
  };
  const absl::Status result = Run([&](const HeldLock& held) {
    locks->RequestStop();
    EXPECT_FALSE(held.SleepFor(kPatience));
    EXPECT_TRUE(absl::IsCancelled(other->RunLocked("b", kPatience, deeper)));
    return other->RunLocked("b", kPatience, NoWork);
  });
  EXPECT_THAT(result.ToString(), HasSubstr("one ttl to clean up"));
}

TEST_F(InnerWorkTest, AWaitOfTheCleanUpEndsOneTtlAfterTheStop) {
  Open(/*reentrant=*/false, absl::Seconds(3));
  const Lease taken = other->Lock("b", kPatience).value();
  EXPECT_TRUE(absl::IsCancelled(Run([&](const HeldLock& held) {
    locks->RequestStop();
    EXPECT_FALSE(held.SleepFor(kPatience));
    return other->RunLocked("b", kPatience, NoWork);
  })));
}

using FinishedWorkTest = NestedWorkTest;

TEST_F(FinishedWorkTest, KeepsItsStatusDespiteAStop) {
  const auto work = [&](const HeldLock& held) {
    locks->RequestStop();
    EXPECT_FALSE(held.SleepFor(kPatience));
    return held.Finished();
  };
  EXPECT_EQ(Run(work), absl::OkStatus());
  Open(/*reentrant=*/false);
  OnceOptions options;
  options.until_success = true;
  EXPECT_EQ(locks->RunOncePer("job", absl::Hours(1), kPatience, work, options)
                .status(),
            absl::OkStatus());
}

TEST_F(FinishedWorkTest, HidesNoLostLease) {
  EXPECT_TRUE(absl::IsAborted(Run([&](const HeldLock& held) {
    store->renewals = SwitchableBackend::Renewals::kRefused;
    EXPECT_FALSE(held.SleepFor(kPatience));
    return held.Finished();
  })));
}

TEST(ForkedLocksTest, AChildOpensItsOwn) {
  ASSERT_TRUE(Locks::Open("memory:").ok());
  EXPECT_TRUE(InChild([] {
    return Locks::Open("memory:")
        .value()
        ->RunLocked("job", kPatience, NoWork)
        .ok();
  }));
}

}  // namespace

}  // namespace nested_work_test
}  // namespace trivet
