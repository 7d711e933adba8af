// SPDX-License-Identifier: Apache-2.0

#include "src/internal/runbooks.h"

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "src/internal/status.h"

namespace trivet {
namespace runbooks_test {
namespace {

using internal::WithRunbook;
using internal::runbook::kLockStuck;
using internal::runbook::kRoleMoved;

TEST(RunbooksTest, AMessageEndsWithTheRunbookOfItsFirstCause) {
  EXPECT_EQ(WithRunbook(kLockStuck, "a"), "a (runbook: lock-stuck)");
  EXPECT_EQ(WithRunbook(kLockStuck, WithRunbook(kRoleMoved, "a") + "; b (c)"),
            "a; b (c) (runbook: role-moved)");
  EXPECT_EQ(internal::WithRunbookLast(WithRunbook(kRoleMoved, "a") + "; " +
                                      WithRunbook(kLockStuck, "b")),
            "a; b (runbook: role-moved)");
}

TEST(RunbooksTest, OtherTextStaysTheSame) {
  for (const char* const text : {"", "a (b)", "a (runbook: cut of"}) {
    EXPECT_EQ(internal::WithRunbookLast(text), text);
    EXPECT_EQ(internal::WithoutRunbook(text), text);
  }
}

TEST(RunbooksTest, AStatusKeepsItsCodeAndPayloads) {
  EXPECT_EQ(WithRunbook(kLockStuck, absl::OkStatus()), absl::OkStatus());
  EXPECT_EQ(
      WithRunbook(kLockStuck, internal::Permanent(absl::AbortedError("a"))),
      internal::Permanent(absl::AbortedError("a (runbook: lock-stuck)")));
}

}  // namespace
}  // namespace runbooks_test
}  // namespace trivet
