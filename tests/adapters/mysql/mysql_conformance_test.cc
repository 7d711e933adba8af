// SPDX-License-Identifier: Apache-2.0
//
// The conformance suites, on MariaDB and on MySQL.

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/shared_server.h"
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

template <Product Which>
struct ServerOf : MysqlServer {
  ServerOf() : MysqlServer(Which) {}
};

template <Product Which>
struct OwnDatabase : SharedServer<ServerOf<Which>> {
  OwnDatabase() {
    MysqlSession(this->server())
        .Must(absl::StrCat(
            "CREATE DATABASE shop_", this->name(),
            "; GRANT SELECT, INSERT, UPDATE, DELETE, CREATE ON shop_",
            this->name(), ".* TO app"));
  }
  std::string Url() const { return this->server().Url() + "_" + this->name(); }
};
using MariaDb = OwnDatabase<Product::kMariaDb>;
using Mysql = OwnDatabase<Product::kMysql>;

TRIVET_TEST_CONFORMANCE(MariaDbLockBackend, LockBackendSuite, [] {
  return LocksAtUrl<MariaDb>(absl::Seconds(1), "");
});

TRIVET_TEST_CONFORMANCE(MariaDbVersionedStore, VersionedStoreSuite, [] {
  return std::make_unique<RegistersAtUrl<MariaDb>>();
});

TRIVET_TEST_CONFORMANCE(MysqlLockBackend, LockBackendSuite,
                        [] { return LocksAtUrl<Mysql>(absl::Seconds(1), ""); });

TRIVET_TEST_CONFORMANCE(MysqlVersionedStore, VersionedStoreSuite, [] {
  return std::make_unique<RegistersAtUrl<Mysql>>();
});

}  // namespace
}  // namespace mysql_conformance_test
}  // namespace trivet
