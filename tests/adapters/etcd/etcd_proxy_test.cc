// SPDX-License-Identifier: Apache-2.0
//
// etcd behind its own gRPC proxy and gateway.

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/server_process.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace etcd_proxy_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr absl::Duration kLong = absl::Minutes(5);

class EtcdProxyTest : public ::testing::Test {
 protected:
  // Returns the port of a new "grpc-proxy" or "gateway".
  int Start(const std::string& kind) {
    const int port = FreePort();
    const std::string address = absl::StrCat("127.0.0.1:", port);
    std::vector<std::string> words = {
        EtcdServer::Program("etcd"), kind, "start",
        absl::StrCat("--endpoints=127.0.0.1:", server_.ports()[0]),
        "--listen-addr=" + address};
    if (kind == "grpc-proxy") {
      words.push_back("--advertise-client-url=" + address);
      words.push_back("--data-dir=" + folder_.path());
    }
    proxies_.push_back(std::make_unique<ServerProcess>(words));
    EXPECT_TRUE(proxies_.back()->Start(kind == "gateway" ? "ready to proxy"
                                                         : "started gRPC"))
        << proxies_.back()->said();
    return port;
  }

  EtcdOptions AsUserAt(int port) {
    server_.Run({"user", "add", "root:r00t"});
    server_.Run({"user", "grant-role", "root", "root"});
    server_.Run({"user", "add", "me:s3cret"});
    server_.Run({"role", "add", "locks"});
    server_.Run({"user", "grant-role", "me", "locks"});
    server_.Run(
        {"role", "grant-permission", "locks", "readwrite", "--prefix", "job/"});
    server_.Run({"auth", "enable"});
    EtcdOptions options = At(std::vector<int>{port});
    options.username = "me";
    options.password = "s3cret";
    return options;
  }

  const LeaseKey holder_ = {"job", "holder", "host"};
  const TempDir folder_;
  EtcdServer server_;
  std::vector<std::unique_ptr<ServerProcess>> proxies_;
};

TEST_F(EtcdProxyTest, AWaiterFollowsTheHolder) {
  for (const char* const kind : {"grpc-proxy", "gateway"}) {
    const auto backend = Open(At(std::vector<int>{Start(kind)}));
    const LeaseKey waiter = {"job", "waiter", "host"};
    const auto token = TokenOf(Acquire(backend.get(), holder_, kLong));
    EXPECT_EQ(TokenOf(Acquire(backend.get(), waiter, kLong)), 0U);
    Event hint;
    backend->AwaitRelease(waiter, [&] { hint.Notify(); });
    EXPECT_TRUE(Release(backend.get(), holder_).ok());
    EXPECT_TRUE(hint.Wait());
    EXPECT_GT(TokenOf(Acquire(backend.get(), waiter, kLong)), token);
    EXPECT_TRUE(Release(backend.get(), waiter).ok());
    EXPECT_THAT(backend->SafetyWarnings(), IsEmpty());
  }
}

// The proxy confirms a burst of watches in any order.
TEST_F(EtcdProxyTest, AWaiterDoesNotFollowTheHolderOfAnotherLock) {
  constexpr size_t kLocks = 200;
  SharedState state;
  size_t hints = 0;
  const auto backend = Open(At(std::vector<int>{Start("grpc-proxy")}));
  const auto key_of = [](size_t lock, const char* lease) {
    return LeaseKey{absl::StrCat("job-", lock), lease, "host"};
  };
  for (size_t lock = 0; lock < kLocks; ++lock) {
    ASSERT_NE(TokenOf(Acquire(backend.get(), key_of(lock, "holder"), kLong)),
              0U);
    ASSERT_EQ(TokenOf(Acquire(backend.get(), key_of(lock, "waiter"), kLong)),
              0U);
  }
  for (size_t lock = 0; lock < kLocks; ++lock) {
    backend->AwaitRelease(key_of(lock, "waiter"),
                          [&] { state.Update([&] { ++hints; }); });
  }
  for (size_t lock = 0; lock < kLocks; lock += 2)
    ASSERT_TRUE(Release(backend.get(), key_of(lock, "holder")).ok());
  // A cancelled watch may be that of another waiter, which then only polls.
  ASSERT_TRUE(state.WaitFor([&] { return hints >= kLocks / 4; }));
  for (size_t lock = 0; lock < kLocks; ++lock) {
    const auto token =
        TokenOf(Acquire(backend.get(), key_of(lock, "waiter"), kLong));
    EXPECT_EQ(token != 0, lock % 2 == 0) << lock;
  }
}

TEST_F(EtcdProxyTest, AMissingRightIsNotAnOutage) {
  const auto backend = Open(AsUserAt(Start("grpc-proxy")));
  const absl::Status status =
      Acquire(backend.get(), {"payroll", "lease", ""}, kLong).status();
  EXPECT_TRUE(absl::IsPermissionDenied(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("readwrite"));
}

// etcd forgets its tokens when authentication is switched off.
TEST_F(EtcdProxyTest, AForgottenTokenIsReplaced) {
  const auto backend = Open(AsUserAt(Start("grpc-proxy")));
  const auto token = TokenOf(Acquire(backend.get(), holder_, kLong));
  server_.Run({"--user", "root:r00t", "auth", "disable"});
  server_.Run({"auth", "enable"});
  EXPECT_EQ(TokenOf(Renew(backend.get(), holder_, kLong)), token);
}

TEST_F(EtcdProxyTest, ARevokedLeaseIsReplaced) {
  const auto backend = Open(At(std::vector<int>{Start("grpc-proxy")}));
  ASSERT_NE(TokenOf(Acquire(backend.get(), holder_, absl::Hours(1))), 0U);
  const std::string leases = server_.Run({"lease", "list"});
  server_.Run({"lease", "revoke", leases.substr(leases.rfind('\n') + 1)});
  EXPECT_NE(TokenOf(AcquireWhenUp(backend.get(), holder_, absl::Hours(1))), 0U);
}

TEST_F(EtcdProxyTest, ProxiesThatHideTheirClusterAreAWarning) {
  const auto backend =
      Open(At(std::vector<int>{Start("grpc-proxy"), Start("grpc-proxy")}));
  EXPECT_NE(TokenOf(AcquireWhenUp(backend.get(), holder_, kLong)), 0U);
  EXPECT_THAT(backend->SafetyWarnings(),
              ElementsAre(HasSubstr("endpoints are in one cluster")));
}

}  // namespace
}  // namespace etcd_proxy_test
}  // namespace trivet
