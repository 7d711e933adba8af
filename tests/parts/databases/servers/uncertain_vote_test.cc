// SPDX-License-Identifier: Apache-2.0
//
// A resource votes no although its branch is prepared, because its server has
// stopped before the reply.

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"

namespace trivet::uncertain_vote_test {
namespace {

constexpr char kCredit[] = "UPDATE account SET money = money + 1 RETURNING 1";

// The resource is in west.
struct UncertainVoteTest : TwoServers {
  UncertainVoteTest() {
    for (const char* const name : {"bank", "west"})
      EXPECT_TRUE(FileLogStore::Create(logs.Sub(name)).ok());
  }

  std::unique_ptr<PostgresResource> OpenResource() {
    const auto work = [this](SqlSession& sql, const std::string& statement) {
      auto result = RunAsSql(sql, statement);
      if (holds_next_reply.exchange(false)) {
        proxy.Hold(/*to_server=*/false, /*to_client=*/true);
        is_holding.Notify();
      }
      return result;
    };
    return PostgresResource::Open(
               {ConnectionTo(proxy.port()), "public", kPatience}, work)
        .value();
  }

  // Stops west when it has prepared the branch of `commit`, and has not
  // replied.
  void StopAfterPrepare(absl::FunctionRef<absl::Status()> commit) {
    holds_next_reply = true;
    std::future<absl::Status> running = std::async(std::launch::async, commit);
    is_holding.Wait();
    Eventually([&] { return PreparedIn(west) == 1; });
    west.Stop();
    proxy.Cut();
    proxy.Hold(/*to_server=*/false, /*to_client=*/false);
    const absl::Status error = running.get();
    EXPECT_TRUE(absl::IsAborted(error)) << error;
  }

  TempDir logs;
  TcpProxy proxy{west.port()};
  std::atomic<bool> holds_next_reply{false};
  Event is_holding;
};

// One process of a service whose commit point is east.
struct Shop {
  explicit Shop(UncertainVoteTest* test)
      : east(test->east),
        east_db(PostgresDatabase::Open(At(test->east)).value()),
        resource(test->OpenResource()) {}

  absl::Status Move() {
    DatabaseTransaction txn(&all);
    EXPECT_EQ(east_db->Begin(east.get(), &txn), absl::OkStatus());
    EXPECT_EQ(wallet.Add(kCredit, &txn), absl::OkStatus());
    east.Run("UPDATE account SET money = money - 1");
    return txn.CommitOrError();
  }

  Session east;
  std::unique_ptr<PostgresDatabase> east_db;
  std::unique_ptr<PostgresResource> resource;
  ResourceDatabase wallet{"wallet", resource.get(), kPatience};
  Databases all{{east_db.get(), &wallet}, {absl::InfiniteDuration(), {}}};
};

TEST_F(UncertainVoteTest, RecoveryRollsTheBranchBackAfterACleanRestart) {
  {
    Shop before(this);
    StopAfterPrepare([&] { return before.Move(); });
  }
  west.Start();
  ASSERT_EQ(PreparedIn(west), 1);

  Shop after(this);
  ASSERT_EQ(after.all.Recover(), absl::OkStatus());
  ExpectMoved(0);
  EXPECT_EQ(after.Move(), absl::OkStatus());
  ExpectMoved(1);
}

// One process with a coordinator and a participant.
struct Roles {
  explicit Roles(UncertainVoteTest* test)
      : resource(test->OpenResource()),
        bank_log(FileLogStore::Open(test->logs.Sub("bank")).value()),
        west_log(FileLogStore::Open(test->logs.Sub("west")).value()) {
    CoordinatorOptions options;
    options.prepare_timeout = kPatience;
    bank =
        Coordinator::Open(threads.get(), &net, bank_log.get(), "bank", options)
            .value();
    net.Register("bank", [this](Envelope e) { bank->Receive(std::move(e)); });
    west = Participant::Open(threads.get(), &net, west_log.get(),
                             resource.get(), "west", {})
               .value();
    net.Register("west", [this](Envelope e) { west->Receive(std::move(e)); });
  }
  ~Roles() {
    net.Unregister("bank");
    net.Unregister("west");
  }

  absl::Status Credit() const {
    return bank->TryCommit({{"west", kCredit}}).status();
  }

  std::unique_ptr<ThreadExecutor> threads = ThreadExecutor::Create().value();
  InProcessTransport net{threads.get()};
  std::unique_ptr<PostgresResource> resource;
  std::unique_ptr<FileLogStore> bank_log;
  std::unique_ptr<FileLogStore> west_log;
  std::unique_ptr<Coordinator> bank;
  std::unique_ptr<Participant> west;
};

TEST_F(UncertainVoteTest, ARunningParticipantRollsTheBranchBack) {
  const Roles roles(this);
  StopAfterPrepare([&] { return roles.Credit(); });
  west.Start();
  Eventually([&] { return PreparedIn(west) == 0; });
  EXPECT_EQ(MoneyIn(west), 0);
  EXPECT_EQ(roles.west->Health(), absl::OkStatus());
}

TEST_F(UncertainVoteTest, AParticipantRollsTheBranchBackAfterACleanRestart) {
  {
    const Roles before(this);
    StopAfterPrepare([&] { return before.Credit(); });
  }
  west.Start();
  ASSERT_EQ(PreparedIn(west), 1);

  const Roles after(this);
  Eventually([&] { return PreparedIn(west) == 0; });
  EXPECT_EQ(MoneyIn(west), 0);
  EXPECT_EQ(after.Credit(), absl::OkStatus());
  Eventually([&] { return MoneyIn(west) == 1; });
  EXPECT_EQ(after.west->Health(), absl::OkStatus());
}

}  // namespace
}  // namespace trivet::uncertain_vote_test
