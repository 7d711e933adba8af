// SPDX-License-Identifier: Apache-2.0

#include "src/internal/fork_generation.h"

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "tests/support/fork.h"

namespace trivet {
namespace fork_generation_test {
namespace {

TEST(ForkGuardTest, RefusesOnlyInAChild) {
  const internal::ForkGuard guard;
  EXPECT_EQ(guard.CheckNotForked(), absl::OkStatus());
  EXPECT_TRUE(InChild(
      [&] { return absl::IsFailedPrecondition(guard.CheckNotForked()); }));
}

}  // namespace
}  // namespace fork_generation_test
}  // namespace trivet
