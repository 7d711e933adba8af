// SPDX-License-Identifier: Apache-2.0
//
// The conformance suites, on MariaDB and on MySQL.

#include <memory>

#include "absl/time/time.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/store_at_url.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/lock_backend_suite.h"
#include "trivet/testing/conformance/versioned_store_suite.h"

namespace trivet {
namespace mysql_conformance_test {
namespace {

using testing::LockBackendSuite;
using testing::VersionedStoreSuite;
using Product = MysqlServer::Product;

TRIVET_TEST_CONFORMANCE(MariaDbLockBackend, LockBackendSuite, [] {
  return LocksAtUrl<MysqlServer>(absl::Seconds(1), "", Product::kMariaDb);
});

TRIVET_TEST_CONFORMANCE(MariaDbVersionedStore, VersionedStoreSuite, [] {
  return std::make_unique<RegistersAtUrl<MysqlServer>>(Product::kMariaDb);
});

TRIVET_TEST_CONFORMANCE(MysqlLockBackend, LockBackendSuite, [] {
  return LocksAtUrl<MysqlServer>(absl::Seconds(1), "", Product::kMysql);
});

TRIVET_TEST_CONFORMANCE(MysqlVersionedStore, VersionedStoreSuite, [] {
  return std::make_unique<RegistersAtUrl<MysqlServer>>(Product::kMysql);
});

}  // namespace
}  // namespace mysql_conformance_test
}  // namespace trivet
