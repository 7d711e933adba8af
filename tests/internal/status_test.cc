// SPDX-License-Identifier: Apache-2.0

#include "src/internal/status.h"

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "gtest/gtest.h"

namespace trivet {
namespace internal {
namespace {

TEST(WithContext, KeepsTheCodeAndEveryPayload) {
  absl::Status error = Permanent(absl::UnavailableError("refused"));
  error.SetPayload("other", absl::Cord("value"));
  const absl::Status named = WithContext("server", error);
  EXPECT_TRUE(absl::IsUnavailable(named));
  EXPECT_EQ(named.message(), "server: refused");
  EXPECT_TRUE(IsPermanent(named));
  EXPECT_EQ(named.GetPayload("other"), absl::Cord("value"));
}

}  // namespace
}  // namespace internal
}  // namespace trivet
