// SPDX-License-Identifier: Apache-2.0

#include <set>

#include "gtest/gtest.h"
#include "tests/servers/server_process.h"

namespace trivet {
namespace {

// The kernel picks among about 7,000 ports at random. Without the reservation,
// about 17 of these would be repeats.
TEST(FreePortTest, APortIsNeverGivenOutTwice) {
  std::set<int> ports;
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(ports.insert(FreePort()).second);
}

}  // namespace
}  // namespace trivet
