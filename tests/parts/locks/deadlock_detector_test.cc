// SPDX-License-Identifier: Apache-2.0
//
// trivet beside abseil's deadlock detector; see src/internal/mutex.h. The long
// cases can fail only with NDEBUG on Debian 13, where `check debian` runs them.

#include <memory>
#include <string>
#include <thread>

#include "absl/base/config.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace deadlock_detector_test {
namespace {

// NOLINTNEXTLINE(misc-no-recursion): at most three levels.
absl::Status Nest(Locks& locks, const std::string& name, int depth) {
  if (depth == 0) return absl::OkStatus();
  return locks.RunLocked(name, absl::Seconds(30), [&](const HeldLock& held) {
    LetTimePass(absl::Microseconds(200));
    return held.Finished(Nest(locks, name + "/in", depth - 1));
  });
}

// Runs each request on a new thread. A lease's timer keeps its memory for 10 s,
// so addresses are reused only after that time.
void Serve(absl::FunctionRef<absl::Status(Locks&, int depth)> request) {
  const auto locks = Locks::Open("memory:").value();
  const absl::Time end = absl::Now() + absl::Seconds(45);
  absl::Status status;
  for (int i = 0; status.ok() && absl::Now() < end; ++i)
    std::thread([&] { status = request(*locks, 1 + (i % 7 % 3)); }).join();
  EXPECT_EQ(status, absl::OkStatus());
}

TEST(DeadlockDetectorTest, NestedLocksAbortNoProcess) {
  Serve([](Locks& locks, int depth) { return Nest(locks, "order", depth); });
}

TEST(DeadlockDetectorTest, ACallerMayHoldItsOwnMutex) {
  Serve([](Locks& locks, int depth) {
    const auto own = std::make_unique<absl::Mutex>();
#if defined(ABSL_LTS_RELEASE_VERSION) && ABSL_LTS_RELEASE_VERSION < 20260000
    const absl::MutexLock lock(own.get());
#else
    const absl::MutexLock lock(*own);
#endif
    return Nest(locks, "order", depth);
  });
}

}  // namespace
}  // namespace deadlock_detector_test
}  // namespace trivet
