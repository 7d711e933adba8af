// SPDX-License-Identifier: Apache-2.0
//
// Clients contend for locks while they and the server fail.

#include "gtest/gtest.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/nemesis.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/lease_calls.h"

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
  // The replica is a copy of the server's files, from after trivet's first use.
  MysqlServer replica(product);
  replica.Kill();
  const auto fall_behind = [&] {
    StoreClient client(server.Url());
    WhenUp([&] { return client.Take("first use"); }).IgnoreError();
    server.Kill();
    replica.CopyDataFrom(server);
    server.Start();
  };
  const auto promote = [&] {
    server.Kill();
    server.CopyDataFrom(replica);
    server.ChangeServerId();
    server.Start();
  };
  NemesisSubject::Fault failover = {"a lagging replica is promoted",
                                    fall_behind, promote};
  failover.forgets_jobs = true;
  subject.more_faults = {failover,
                         {"the server restarts", [&] { server.Stop(); }, start},
                         {"the server loses its data", wipe, start, true}};
  // The grace period covers only holders whose ttl is no longer than the
  // caller's.
  subject.ttl_of_writer = kNemesisTtl;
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
