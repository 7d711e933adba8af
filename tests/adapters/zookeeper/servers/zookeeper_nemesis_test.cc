// SPDX-License-Identifier: Apache-2.0

#include "tests/adapters/zookeeper/servers/zookeeper_nemesis.h"

#include "gtest/gtest.h"

namespace trivet {
namespace zookeeper_nemesis_test {
namespace {

TEST(ZooKeeperNemesisTest, NothingIsViolated) { TryZooKeeper("zookeeper", 1); }

}  // namespace
}  // namespace zookeeper_nemesis_test
}  // namespace trivet
