// SPDX-License-Identifier: Apache-2.0

#include "tests/adapters/etcd/etcd_nemesis.h"

#include "gtest/gtest.h"

namespace trivet {
namespace etcd_nemesis_test {
namespace {

TEST(EtcdNemesisTest, NothingIsViolated) { StrikeEtcd("etcd", 1); }

}  // namespace
}  // namespace etcd_nemesis_test
}  // namespace trivet
