// SPDX-License-Identifier: Apache-2.0

#include "gtest/gtest.h"
#include "tests/adapters/zookeeper/servers/zookeeper_nemesis.h"

namespace trivet {
namespace zookeepers_nemesis_test {
namespace {

TEST(ZooKeepersNemesisTest, NothingIsViolated) {
  TryZooKeeper("zookeepers", 3);
}

}  // namespace
}  // namespace zookeepers_nemesis_test
}  // namespace trivet
