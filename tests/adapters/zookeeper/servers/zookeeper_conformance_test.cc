// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperLockBackend conforms, on a real ZooKeeper and in real time.

#include <memory>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/zookeeper/servers/zookeeper_test_support.h"
#include "tests/servers/locks_on.h"
#include "tests/servers/shared_server.h"
#include "tests/servers/zookeeper_servers.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/executor.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"

namespace trivet {
namespace zookeeper_conformance_test {
namespace {

using testing::LockBackendSuite;

TRIVET_TEST_CONFORMANCE(ZooKeeperLockBackend, LockBackendSuite, [] {
  using Shared = SharedServer<ZooKeeperServers>;
  return std::make_unique<LocksOn<Shared>>(
      absl::Seconds(1), [](const Shared& shared, Executor*) {
        ZooKeeperOptions options = At(shared.server().ports());
        options.base = "/" + shared.name();
        options.session_timeout =
            absl::Seconds(10);  // Leases of five ttls fit.
        return Open(options);
      });
});

}  // namespace
}  // namespace zookeeper_conformance_test
}  // namespace trivet
