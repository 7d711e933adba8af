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

TEST(MissingTableTest, IsKnownByItsMarkAndNotByItsText) {
  const absl::Status error =
      internal::WithContext("store", internal::MissingTableError("gone"));
  EXPECT_TRUE(internal::IsMissingTable(error));
  EXPECT_TRUE(internal::IsPermanent(error));
  EXPECT_EQ(internal::Unmarked(error), absl::NotFoundError("store: gone"));
  EXPECT_FALSE(
      internal::IsMissingTable(absl::NotFoundError("there is no table")));
}

}  // namespace
}  // namespace internal
}  // namespace trivet
