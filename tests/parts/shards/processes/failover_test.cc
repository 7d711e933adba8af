// SPDX-License-Identifier: Apache-2.0
//
// Gateways whose table is in a PostgreSQL that fails over.

#include <libpq-fe.h>

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "examples/11_iot_gateways/rpc.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/shards/processes/gateways.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"

namespace trivet {
namespace failover_test {
namespace {

TEST(ShardFailOverTest, ASynchronousFailOverOfPostgresRaisesNoAlarm) {
  PostgresServer primary({"max_connections=80"});
  PostgresServer standby({"max_connections=80"});
  Session(primary).Run("ALTER SYSTEM SET synchronous_standby_names = '*'");
  standby.Follow(&primary);
  Gateways gateways(
      absl::StrCat("postgres://postgres@127.0.0.1:", primary.port(),
                   ",127.0.0.1:", standby.port(), "/postgres?sslmode=disable"));
  for (const char* const id : {"a", "b"}) gateways.Start(id);
  gateways.Settle();
  gateways.WriteAll();

  // The primary crashes while a write of the table waits for the standby. A
  // gateway would make that write only if its lease lasted long enough.
  standby.Kill();
  const Session writer(primary);
  PQsendQuery(writer.get(), "UPDATE trivet_register SET version = version + 1");
  Eventually([&] {
    return Session(primary).Run(
               "SELECT count(*) > 0 FROM pg_stat_activity JOIN trivet_register "
               "r "
               "ON r.xmax = backend_xid WHERE wait_event = 'SyncRep'") == "t";
  });
  primary.Kill();
  primary.Start();
  // The gateways read from it until a commit has timed out.
  Eventually([&] {
    return absl::StrContains(Rpc(gateways.folder + "b", "health").value_or(""),
                             "start the standby");
  });

  primary.Kill();
  standby.Start();
  ASSERT_EQ(Session(standby).Run("SELECT pg_promote()"), "t");
  gateways.WriteAll();
  EXPECT_EQ(gateways.Report().alarm, "");
}

}  // namespace
}  // namespace failover_test
}  // namespace trivet
