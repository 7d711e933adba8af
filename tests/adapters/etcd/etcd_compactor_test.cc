// SPDX-License-Identifier: Apache-2.0
//
// Lock clients compact a full etcd. A proxy in front of a real server makes it
// seem a million revisions older, and multiplies its size.

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_forwarder.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/adapters/etcd/fake_etcd.h"
#include "tests/servers/etcd_server.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/lock/lock_backend.h"

namespace trivet::etcd_compactor_test {
namespace {

class EtcdCompactorTest : public ::testing::Test {
 protected:
  FakeEtcd::Answer Forward(const std::string& method, const std::string& said) {
    FakeEtcd::Answer answer = forwarder_.Forward(method, said);
    if (answer.messages.empty()) return answer;
    std::string& bytes = answer.messages[0];
    trivet_etcd::TxnResponse txn;
    trivet_etcd::StatusResponse status;
    if (absl::EndsWith(method, "/Txn") && is_old_ &&
        txn.ParseFromString(bytes)) {
      txn.mutable_header()->set_revision(txn.header().revision() + 1'000'000);
      bytes = txn.SerializeAsString();
    } else if (absl::EndsWith(method, "/Status") &&
               status.ParseFromString(bytes)) {
      status.set_db_size_in_use(status.db_size_in_use() * growth_);
      bytes = status.SerializeAsString();
      ++size_checks_;
    } else if (absl::EndsWith(method, "/Compact") && answer.status.ok()) {
      ++compactions_;
    }
    return answer;
  }

  // Takes a lock, and renews it once the server seems old.
  void UseAnOldServer(int renewals) {
    const LeaseKey key = {"leader", "id", "host"};
    ASSERT_NE(TokenOf(AcquireWhenUp(backend_.get(), key, absl::Hours(1))), 0U);
    EXPECT_EQ(size_checks_, 0);
    is_old_ = true;
    for (int i = 0; i < renewals; ++i)
      EXPECT_NE(TokenOf(RenewWhenUp(backend_.get(), key, absl::Hours(1))), 0U);
    Eventually([&] { return size_checks_ > 0; });
  }

  std::atomic<bool> is_old_{false};
  std::atomic<int64_t> growth_{1};
  std::atomic<int> size_checks_{0};
  std::atomic<int> compactions_{0};
  EtcdServer server_;
  EtcdForwarder forwarder_{server_.ports()[0]};
  const FakeEtcd proxy_{
      [this](const std::string& method, const std::string& said) {
        return Forward(method, said);
      }};
  std::unique_ptr<EtcdLockBackend> backend_ =
      Open(At(std::vector<int>{proxy_.port()}));
};

TEST_F(EtcdCompactorTest, ALargeDatabaseIsCompacted) {
  growth_ = 1'000'000;
  UseAnOldServer(/*renewals=*/1);
  EXPECT_TRUE(Eventually([&] { return compactions_ == 1; }));
}

TEST_F(EtcdCompactorTest, ASmallDatabaseKeepsItsHistory) {
  UseAnOldServer(/*renewals=*/10);
  backend_.reset();
  EXPECT_EQ(size_checks_, 1);
  EXPECT_EQ(compactions_, 0);
}

}  // namespace
}  // namespace trivet::etcd_compactor_test
