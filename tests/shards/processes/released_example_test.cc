// SPDX-License-Identifier: Apache-2.0
//
// Example 11 beside its release 0.8.

#include "gtest/gtest.h"
#include "tests/shards/processes/gateways.h"

namespace trivet {
namespace released_example_test {
namespace {

struct ReleasedExampleTest : ::testing::Test, Gateways {};

TEST_F(ReleasedExampleTest, SharesFilesWritesAndMovesInBothDirections) {
  const auto restart = [&](const char* id, const char* program) {
    Start(id, program);
    AwaitHealthy(id);
    Settle();
    WriteAll();
  };
  Start("a", "iot_0_8");
  restart("b", "iot_0_8");
  restart("a", "iot");
  // With two gateways, an empty disk gets every shard from the other release.
  running.erase("a");
  CopyDisk("none", "a");
  restart("a", "iot");
  running.erase("b");
  CopyDisk("none", "b");
  restart("b", "iot_0_8");
  restart("b", "iot");
  restart("a", "iot_0_8");
  Audit();
}

}  // namespace
}  // namespace released_example_test
}  // namespace trivet
