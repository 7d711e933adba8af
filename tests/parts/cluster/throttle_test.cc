// SPDX-License-Identifier: Apache-2.0
//
// Which groups the Throttle holds back, and that the copy outruns all of them.

#include "src/parts/cluster/store/throttle.h"

#include <cstdint>
#include <string>

#include "gtest/gtest.h"
#include "trivet/ring/placement.h"

namespace trivet::embed::cluster {
namespace {

TEST(ClusterThrottleTest, N6_ARowIsChargedOncePerPage) {
  Throttle throttle;
  for (int i = 0; i < 100; ++i) throttle.Charge(1, "row", 20'000);
  EXPECT_TRUE(throttle.Admits(1));
}

TEST(ClusterThrottleTest, N6_TheHeaviestGroupWaitsAndNotTheLastWriter) {
  Throttle throttle;
  throttle.Charge(1, "large", kPageBytes / 2 - 1);
  throttle.Charge(2, "small", 300);
  throttle.Charge(1, "admitted earlier", kPageBytes);
  EXPECT_FALSE(throttle.Admits(1));
  EXPECT_TRUE(throttle.Admits(2));
}

TEST(ClusterThrottleTest, N6_BusyNeighboursStarveNoHeavyGroup) {
  Throttle throttle;
  throttle.Charge(0, "large", kPageBytes);
  for (int page = 0; page < 5; ++page) {
    EXPECT_FALSE(throttle.Admits(0));
    for (Token group = 1; throttle.Admits(group); ++group)
      throttle.Charge(group, std::to_string(group), 4096);
    throttle.OnPage(kPageBytes, /*has_all_marks=*/true);
  }
  EXPECT_TRUE(throttle.Admits(0));
}

// Returns the bytes per page that eager writers of new rows get through.
int64_t AdmittedPerPage(Token groups, int64_t row_bytes) {
  constexpr int kPages = 200;
  Throttle throttle;
  int64_t admitted = 0;
  Token turn = 0;
  for (int page = 0; page < kPages; ++page) {
    for (int offer = 0; offer < 100; ++offer, ++turn) {
      if (!throttle.Admits(turn % groups)) continue;
      throttle.Charge(turn % groups, std::to_string(turn), row_bytes);
      admitted += row_bytes;
    }
    throttle.OnPage(kPageBytes, /*has_all_marks=*/false);
  }
  return admitted / kPages;
}

TEST(ClusterThrottleTest, N6_NoLoadOutrunsThePages) {
  for (const Token groups : {1U, 5U, 20U, 100'000U}) {
    for (const int64_t bytes : {8'000, 200'000, 1'000'000}) {
      SCOPED_TRACE(std::to_string(groups) + " x " + std::to_string(bytes));
      const int64_t admitted = AdmittedPerPage(groups, bytes);
      EXPECT_LT(admitted, kPageBytes * 3 / 4);
      EXPECT_GT(admitted, kPageBytes / 3);
    }
  }
}

}  // namespace
}  // namespace trivet::embed::cluster
