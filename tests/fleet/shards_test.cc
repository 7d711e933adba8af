// SPDX-License-Identifier: Apache-2.0
//
// Gateways of examples/11_iot_gateways, of the previous release and of today's
// code.

#include <atomic>
#include <cstddef>
#include <string>
#include <thread>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/processes/gateways.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"

namespace trivet {
namespace {

struct ShardUpgradeTest : ::testing::Test, Gateways {};

TEST_F(ShardUpgradeTest, AClusterIsUpgradedNodeByNodeUnderLoad) {
  const Words ids = {"a", "b", "c"};
  for (const std::string& id : ids) Start(id, TRIVET_PREVIOUS_RELEASE "/iot");
  Settle();
  WriteAll();
  std::atomic<bool> is_done{false};
  std::atomic<int> writes{0};
  std::thread load([&] {
    for (size_t i = 0; !is_done; ++i, LetTimePass(absl::Milliseconds(5))) {
      if (Write(i % kDevices)) ++writes;
    }
  });
  for (const std::string& id : ids) {
    Start(id);
    AwaitHealthy(id);
    Settle();
    Eventually([&, goal = writes + 200] { return writes >= goal; });
  }
  is_done = true;
  load.join();
  Audit();
}

}  // namespace
}  // namespace trivet
