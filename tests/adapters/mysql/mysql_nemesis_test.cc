// SPDX-License-Identifier: Apache-2.0
//
// Clients contend for locks while they and the server fail.

#include "gtest/gtest.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/store_at_url.h"

namespace trivet {
namespace mysql_nemesis_test {
namespace {

void Strike(const char* name, MysqlServer::Product product) {
  NemesisAtUrl<MysqlServer> subject(product);
  MysqlServer& server = subject.server;
  const auto start = [&] { server.Start(); };
  const auto wipe = [&] {
    server.Kill();
    server.LoseData();
  };
  subject.more_faults = {{"the server restarts", [&] { server.Stop(); }, start},
                         {"the server loses its data", wipe, start, true}};
  ExpectNoViolations(name, &subject);
}

TEST(MariaDbNemesisTest, NothingIsViolated) {
  Strike("MariaDB", MysqlServer::Product::kMariaDb);
}

TEST(MysqlNemesisTest, NothingIsViolated) {
  Strike("MySQL", MysqlServer::Product::kMysql);
}

}  // namespace
}  // namespace mysql_nemesis_test
}  // namespace trivet
