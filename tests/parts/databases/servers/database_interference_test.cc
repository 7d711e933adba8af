// SPDX-License-Identifier: Apache-2.0
//
// CommitOrError when a pooler or an operator comes between a branch's steps.

#include <libpq-fe.h>

#include <array>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/pgbouncer.h"
#include "tests/support/real_time.h"
#include "trivet/parts/databases/databases.h"

namespace trivet {
namespace database_interference_test {
namespace {

using ::testing::HasSubstr;

struct DatabaseInterferenceTest : TwoServers {
  absl::Status Move(Session& in_east, Session& in_west) {
    DatabaseTransaction txn(&service.all);
    absl::Status status = service.east_db->Begin(in_east.get(), &txn);
    if (status.ok()) status = service.west_db->Begin(in_west.get(), &txn);
    if (!status.ok()) return status;
    in_east.Run("UPDATE account SET money = money - 1");
    in_west.Run("UPDATE account SET money = money + 1");
    return txn.CommitOrError();
  }

  Service service = New();
};

// A restart changes the server's start, as a switch to another server does.
TEST_F(DatabaseInterferenceTest,
       AServerThatChangesUnderACheckedConnectionIsNoticed) {
  const PgBouncer east_pool(east.port(), "app");
  const PgBouncer west_pool(west.port(), "app");
  Session in_east(UrlOf(east_pool.port()));
  Session in_west(UrlOf(west_pool.port()));
  int moved = 0;
  for (const auto& [server, session] :
       {std::pair(&east, &in_east), std::pair(&west, &in_west)}) {
    ASSERT_EQ(Move(in_east, in_west), absl::OkStatus());
    server->Kill();
    server->Start();
    ASSERT_EQ(session->Run("SELECT 1"), "1");
    const absl::Status refused = Move(in_east, in_west);
    EXPECT_TRUE(absl::IsAborted(refused)) << refused;
    EXPECT_THAT(refused.ToString(), HasSubstr("leads to another server"));
    ExpectMoved(++moved);
  }
  EXPECT_EQ(Move(in_east, in_west), absl::OkStatus());
}

TEST_F(DatabaseInterferenceTest, ABranchCommitsAlthoughItsWaitersFillThePool) {
  const PgBouncer pool(west.port(), "app");
  Session in_west(UrlOf(pool.port()));
  std::array<std::thread, 3> waiters;
  Once(kDecision, kBefore, [&](PGconn*) {
    for (std::thread& waiter : waiters) {
      waiter = std::thread([&] {
        EXPECT_EQ(Session(UrlOf(pool.port()))
                      .Run("BEGIN; SET LOCAL lock_timeout = '15s'; UPDATE "
                           "account SET money = money; COMMIT"),
                  "");
      });
    }
    Eventually([&] {  // The branch keeps the third server connection.
      return Session(west).Run(
                 "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type "
                 "= 'Lock'") == "2";
    });
  });
  EXPECT_EQ(Move(service.east, in_west), absl::OkStatus());
  for (std::thread& waiter : waiters) waiter.join();
  ExpectMoved(1);
}

TEST_F(DatabaseInterferenceTest, NewClientsOfFullPoolsNeitherDeadlockNorFail) {
  const PgBouncer east_pool(east.port(), "app");
  const PgBouncer west_pool(west.port(), "app");
  std::array<std::thread, 12> clients;
  for (std::thread& client : clients) {
    client = std::thread([&] {
      PGconn* first = nullptr;
      SetStatementHook([&](PGconn* connection, const std::string& sql, int) {
        EXPECT_THAT(sql, ::testing::Not(HasSubstr("PREPARE trivet_")));
        EXPECT_TRUE(connection == first ||
                    !absl::StartsWith(sql, "BEGIN; SHOW") ||
                    PQtransactionStatus(first) == PQTRANS_INTRANS);
      });
      for (int i = 0; i < 3; ++i) {
        Session in_east(UrlOf(east_pool.port()));
        Session in_west(UrlOf(west_pool.port()));
        first = in_east.get();
        DatabaseTransaction txn(&service.all);
        EXPECT_EQ(txn.BeginAll({service.east_db->On(first),
                                service.west_db->On(in_west.get())}),
                  absl::OkStatus());
        in_east.Run("UPDATE account SET money = money - 1");
        in_west.Run("UPDATE account SET money = money + 1");
        EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
        EXPECT_EQ(std::string(PQerrorMessage(in_west.get())), "");
        EXPECT_EQ(in_west.Run("SELECT 1"), "1");
      }
      SetStatementHook(nullptr);
    });
  }
  for (std::thread& client : clients) client.join();
  ExpectMoved(36);
}

TEST_F(DatabaseInterferenceTest, AnUnreadResultIsRefused) {
  for (const Session* const busy : {&service.west, &service.east}) {
    PQreset(service.west.get());
    DatabaseTransaction txn(&service.all);
    ASSERT_TRUE(txn.BeginAll({service.east_db->On(service.east.get()),
                              service.west_db->On(service.west.get())})
                    .ok());
    PQsendQuery(busy->get(), "SELECT 1");
    EXPECT_TRUE(absl::IsFailedPrecondition(txn.CommitOrError()));
  }
}

TEST_F(DatabaseInterferenceTest, ABranchThatWasRolledBackByHandIsNoSuccess) {
  Once("COMMIT PREPARED", kBefore, [&](PGconn*) {
    Session admin(west);
    admin.Run(admin.Run(
        "SELECT format('ROLLBACK PREPARED %L', gid) FROM pg_prepared_xacts"));
  });
  const absl::Status status = Move(service.east, service.west);
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
}

}  // namespace
}  // namespace database_interference_test
}  // namespace trivet
