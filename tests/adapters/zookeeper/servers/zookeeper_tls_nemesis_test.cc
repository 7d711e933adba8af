// SPDX-License-Identifier: Apache-2.0
//
// The nemesis and the conformance suite on ZooKeeper with TLS.

#include <memory>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/zookeeper/servers/zookeeper_test_support.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/locks_on.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/shared_server.h"
#include "tests/servers/tls_servers.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"

namespace trivet {
namespace zookeeper_tls_nemesis_test {
namespace {

using testing::LockBackendSuite;

ZooKeeperOptions TlsOptions(const TlsZooKeeper& zookeeper, int port,
                            absl::Duration session_timeout) {
  ZooKeeperOptions options = At({port}, kTestHost);
  options.session_timeout = session_timeout;
  return zookeeper.files.AddTo(options);
}

TRIVET_TEST_CONFORMANCE(ZooKeeperTls, LockBackendSuite, [] {
  using Shared = SharedServer<TlsZooKeeper>;
  return std::make_unique<LocksOn<Shared>>(
      absl::Seconds(1), [](const Shared& shared, Executor*) {
        ZooKeeperOptions options = TlsOptions(
            shared.server(), shared.server().port, absl::Seconds(10));
        options.base = "/" + shared.name();
        auto backend = Open(options);
        // A new JVM's first handshake can take longer than the ttl.
        const LeaseKey key = {"warm-up", "lease", ""};
        EXPECT_TRUE(AcquireAtLast(backend.get(), key, absl::Seconds(1)).ok());
        return backend;
      });
});

struct WithTls : NemesisSubject {
  std::vector<int> ports() const override { return {zookeeper.port}; }
  std::unique_ptr<LockBackend> Open(const std::vector<int>& proxies) override {
    return trivet::Open(TlsOptions(zookeeper, proxies[0], absl::Seconds(2)));
  }
  std::vector<Fault> faults() override { return TlsFaults(&zookeeper); }
  FenceStrength fence() const override { return FenceStrength::kMonotonic; }

  TlsZooKeeper zookeeper;
};

TEST(ZooKeeperTlsNemesisTest, NothingIsViolated) {
  WithTls subject;
  ExpectNoViolations("zookeeper with TLS", &subject);
}

}  // namespace
}  // namespace zookeeper_tls_nemesis_test
}  // namespace trivet
