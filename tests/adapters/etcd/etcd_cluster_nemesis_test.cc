// SPDX-License-Identifier: Apache-2.0

#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_nemesis.h"

namespace trivet {
namespace etcd_cluster_nemesis_test {
namespace {

TEST(EtcdClusterNemesisTest, NothingIsViolated) { StrikeEtcd("etcds", 3); }

}  // namespace
}  // namespace etcd_cluster_nemesis_test
}  // namespace trivet
