// SPDX-License-Identifier: Apache-2.0
//
// Listings on etcd 3.7, which omits the leases from a range with only keys. A
// proxy in front of a real server imitates that.

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_forwarder.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/adapters/etcd/fake_etcd.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/queue_checks.h"
#include "tests/support/lease_calls.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {
namespace etcd_keys_only_test {
namespace {

using ::testing::ElementsAre;

std::string WithoutLeases(const std::string& bytes) {
  trivet_etcd::RangeResponse response;
  EXPECT_TRUE(response.ParseFromString(bytes));
  for (trivet_etcd::KeyValue& key : *response.mutable_kvs()) key.clear_lease();
  return response.SerializeAsString();
}

class EtcdKeysOnlyTest : public ::testing::Test {
 protected:
  FakeEtcd::Answer Forward(const std::string& method, const std::string& said) {
    FakeEtcd::Answer answer = forwarder_.Forward(method, said);
    if (answer.messages.empty()) return answer;
    const std::string bytes = answer.messages[0];
    EXPECT_FALSE(absl::StrContains(bytes, "large value"));
    trivet_etcd::RangeRequest range;
    const bool has_only_keys = absl::EndsWith(method, "/Range") &&
                               range.ParseFromString(said) && range.keys_only();
    answer.messages = {has_only_keys ? WithoutLeases(bytes) : bytes};
    return answer;
  }

  EtcdServer server_;
  EtcdForwarder forwarder_{server_.ports()[0]};
  const FakeEtcd proxy_{
      [this](const std::string& method, const std::string& said) {
        return Forward(method, said);
      }};
};

TEST_F(EtcdKeysOnlyTest, LocksAndJobsAreListedButOtherDataIsNotRead) {
  for (const EtcdLayout layout : {EtcdLayout::kTrivet, EtcdLayout::kPlain}) {
    EtcdOptions options = At(std::vector<int>{proxy_.port()});
    options.layout = layout;
    options.prefix = layout == EtcdLayout::kPlain ? "plain/" : "escaped/";
    const auto backend = Open(options);
    server_.Run({"put", options.prefix + "config/color", "large value"});
    server_.Run({"put", options.prefix + "account/owner", "ann"});
    for (const char* const lock : {"account/7", "report#once.86400s.0"}) {
      ASSERT_NE(
          TokenOf(Acquire(backend.get(), {lock, "id", "host"}, absl::Hours(1))),
          0U);
    }
    EXPECT_THAT(HeldLocks(backend.get(), ""),
                ElementsAre("account/7", "report#once.86400s.0"));
  }
}

}  // namespace
}  // namespace etcd_keys_only_test
}  // namespace trivet
