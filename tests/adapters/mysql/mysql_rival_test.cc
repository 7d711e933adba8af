// SPDX-License-Identifier: Apache-2.0
//
// A program whose mysql_ functions are not libmariadb's, as if it linked
// Oracle's libmysqlclient first.

#include <mysql.h>

#include <cstdlib>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/lease_calls.h"
#include "trivet/adapters/mysql/mysql_fence.h"

namespace trivet {
namespace mysql_rival_test {
namespace {

TEST(MysqlRivalTest, LocksWorkAndItsConnectionsAreRefused) {
  const MysqlServer server;
  StoreClient client(server.Url());
  EXPECT_GT(TokenOf(client.Take("job")), 0U);
  EXPECT_GT(client.Set("key", 0, "value").value(), 0U);
  EXPECT_TRUE(Says(AdmitInMysql(nullptr, "report", {0, 1}),
                   absl::StatusCode::kFailedPrecondition, {"libmysqlclient"}));
}

}  // namespace
}  // namespace mysql_rival_test
}  // namespace trivet

// NOLINTBEGIN(google-runtime-int): libmariadb's signatures.
unsigned long mysql_get_client_version() { return 80400; }
MYSQL* mysql_real_connect(MYSQL*, const char*, const char*, const char*,
                          const char*, unsigned, const char*, unsigned long) {
  std::abort();
}
// NOLINTEND(google-runtime-int)
