// SPDX-License-Identifier: Apache-2.0
//
// The choice of a cluster whose members demand a login for MemberList, as
// current releases do.

#include <grpcpp/support/status.h>
#include <grpcpp/support/status_code_enum.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "etcd_messages.pb.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/adapters/etcd/fake_etcd.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace etcd_login_probe_test {
namespace {

FakeEtcd::Answer Refusal(const char* why) {
  return {{}, {grpc::StatusCode::INVALID_ARGUMENT, why}};
}

FakeEtcd::Answer AnswerLogin(uint64_t cluster, const std::string& said) {
  trivet_etcd::AuthenticateRequest login;
  EXPECT_TRUE(login.ParseFromString(said));
  if (login.password() != "s3cret")
    return Refusal("etcdserver: authentication failed, invalid user ID");
  trivet_etcd::AnyResponse header;
  header.mutable_header()->set_cluster_id(cluster);
  trivet_etcd::AuthenticateResponse token;
  token.set_token("token");
  return {{header.SerializeAsString() + token.SerializeAsString()}, {}};
}

// In each cluster, one lock is held, whose number is the cluster's id.
FakeEtcd::Answers MemberOf(uint64_t cluster) {
  return [cluster](const std::string& method, const std::string& said) {
    if (absl::EndsWith(method, "/MemberList"))
      return Refusal("etcdserver: user name is empty");
    if (absl::EndsWith(method, "/Authenticate"))
      return AnswerLogin(cluster, said);
    trivet_etcd::RangeResponse range;
    range.add_kvs()->set_key("slot" + std::to_string(cluster) + "/id");
    return FakeEtcd::Answer{{range.SerializeAsString()}, {}};
  };
}

absl::StatusOr<std::vector<int>> ClusterOf(LockBackend* backend) {
  Awaiter<absl::StatusOr<std::vector<int>>> held;
  backend->FindHeld("slot", 3, MonotonicTime::InfiniteFuture(), held.Done());
  return held.Wait();
}

class EtcdLoginProbeTest : public ::testing::Test {
 protected:
  EtcdOptions With(const std::string& password) const {
    EtcdOptions options = At({first_.port(), second_.port(), stray_.port()});
    options.username = "me";
    options.password = password;
    return options;
  }

  const FakeEtcd first_{MemberOf(1)};
  const FakeEtcd second_{MemberOf(1)};
  const FakeEtcd stray_{MemberOf(2)};
};

TEST_F(EtcdLoginProbeTest, TheMajorityIsChosenWithoutAWarning) {
  for (int i = 0; i < 30; ++i) {  // Each client starts at a random endpoint.
    const auto backend = Open(With("s3cret"));
    ASSERT_THAT(ClusterOf(backend.get()).value(), ::testing::ElementsAre(1));
    ASSERT_THAT(backend->SafetyWarnings(), ::testing::IsEmpty());
  }
}

TEST_F(EtcdLoginProbeTest, AWrongPasswordIsAnErrorAndNoWarning) {
  const auto backend = Open(With("wr0ng"));
  const absl::Status status = ClusterOf(backend.get()).status();
  EXPECT_TRUE(absl::IsUnauthenticated(status)) << status;
  EXPECT_THAT(backend->SafetyWarnings(), ::testing::IsEmpty());
}

}  // namespace
}  // namespace etcd_login_probe_test
}  // namespace trivet
