// SPDX-License-Identifier: Apache-2.0
//
// Each resource in each host, and each URL of a service in `trivet txn`.

#include <future>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/cli/txn/txn_tool.h"
#include "tests/parts/roles/account.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/resource_calls.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/node/node.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace parts_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kWork[] = "a -40";

enum class Data { kFiles, kSqlite, kPostgres };
enum class Host { kParticipant, kElected, kNode, kDatabaseTransaction };

struct Parts : ::testing::Test {
  std::string PostgresUrl() {
    if (postgres == nullptr) {
      postgres = std::make_unique<PostgresServer>(
          std::vector<std::string>{"max_prepared_transactions=8"});
      Session(*postgres).Run(kAccountSchema);
    }
    return absl::StrCat("postgres://postgres@127.0.0.1:", postgres->port(),
                        "/postgres");
  }

  std::unique_ptr<Resource> Open(Data data) {
    if (data == Data::kFiles)
      return std::make_unique<FileResource>(folder.path());
    if (data == Data::kSqlite)
      return SqliteResource::Open(folder.Sub("data"), SqliteAccount()).value();
    return PostgresResource::Open({PostgresUrl()}, PostgresAccount).value();
  }

  std::string Commits(Data data) const {
    constexpr char kCount[] = "SELECT count(*) FROM entry";
    if (data == Data::kFiles)
      return absl::StrCat(FileResource(folder.path()).committed().size());
    return data == Data::kSqlite ? SqliteFile(folder.Sub("data")).Run(kCount)
                                 : Session(*postgres).Run(kCount);
  }

  // Each of these runs `work` on `resource`, and waits until it is applied.

  absl::Status InParticipant(Resource* resource, const std::string& work) {
    const auto east_log = FileLogStore::Create(folder.Sub("east")).value();
    const auto bank_log = FileLogStore::Create(folder.Sub("bank")).value();
    const auto east = Participant::Open(threads.get(), &transport,
                                        east_log.get(), resource, "east", {});
    if (!east.ok()) return east.status();
    const auto bank =
        Coordinator::Open(threads.get(), &transport, bank_log.get(), "bank", {})
            .value();
    transport.Register("east",
                       [&](Envelope e) { (*east)->Receive(std::move(e)); });
    transport.Register("bank",
                       [&](Envelope e) { bank->Receive(std::move(e)); });
    absl::Status status = bank->TryCommit({{"east", work}}).status();
    Eventually([&] { return bank->Status().unfinished.empty(); });
    transport.Unregister("east");
    transport.Unregister("bank");
    return status;
  }

  absl::Status InElected(const RoleNetwork& network, Resource* resource,
                         const std::string& work) const {
    const ElectedOptions where = {"file://" + folder.Sub("logs"), true};
    const auto east =
        ElectedParticipant::Start(network, "east", resource, where).value();
    const auto bank = ElectedCoordinator::Start(network, "bank", where).value();
    absl::Status status = east->AwaitServing(kPatience);
    status.Update(bank->AwaitServing(kPatience));
    // Without a key, which the files do not support.
    std::future<CommitResult> result;
    if (!status.ok() || !bank->With([&](Coordinator& role) {
          result = role.TryCommitAsync({{"east", work}}, kFuture);
        }))
      return absl::InternalError(status.message());
    status = result.get().status();
    Eventually([&] { return bank->Status().unfinished.empty(); });
    return status;
  }

  absl::Status InNode(Resource* resource, const std::string& work) const {
    NodeOptions options;
    options.net.listen = "unix:" + folder.Sub("socket");
    const auto node = Node::Open(options).value();
    return InElected(RoleNetwork(node->executor(), node->transport()), resource,
                     work);
  }

  absl::Status InDatabaseTransaction(Resource* resource,
                                     const std::string& work) const {
    const SqliteFile own(folder.Sub("orders"));
    own.Run("CREATE TABLE IF NOT EXISTS t (x)");
    const auto orders = SqliteDatabase::Open(folder.Sub("orders")).value();
    ResourceDatabase account("account", resource, kPatience);
    Databases all({orders.get(), &account}, {absl::InfiniteDuration()});
    DatabaseTransaction txn(&all);
    absl::Status status = orders->Begin(own.get(), &txn);
    if (status.ok()) status = account.Add(work, &txn);
    if (status.ok()) status = txn.CommitOrError();
    if (status.ok()) status = all.Recover();
    return status;
  }

  absl::Status Run(Host host, Resource* resource, const std::string& work) {
    if (host == Host::kParticipant) return InParticipant(resource, work);
    if (host == Host::kElected) return InElected(net, resource, work);
    if (host == Host::kNode) return InNode(resource, work);
    return InDatabaseTransaction(resource, work);
  }

  const TempDir folder{WhereSyncsAreCheap()};
  std::unique_ptr<PostgresServer> postgres;
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  InProcessTransport transport{threads.get()};
  const RoleNetwork net{threads.get(), &transport};
};

struct ResourceInHostTest
    : Parts,
      ::testing::WithParamInterface<std::tuple<Data, Host>> {};

TEST_P(ResourceInHostTest, Commits) {
  const auto [data, host] = GetParam();
  EXPECT_EQ(Run(host, Open(data).get(), kWork), absl::OkStatus());
  EXPECT_EQ(Commits(data), "1");
}

INSTANTIATE_TEST_SUITE_P(
    Each, ResourceInHostTest,
    ::testing::Combine(
        ::testing::Values(Data::kFiles, Data::kSqlite, Data::kPostgres),
        ::testing::Values(Host::kParticipant, Host::kElected, Host::kNode,
                          Host::kDatabaseTransaction)));

struct SqlResourceTest : Parts, ::testing::WithParamInterface<Data> {};

TEST_P(SqlResourceTest, ServesTheTransactionsOfSeveralProcesses) {
  const std::unique_ptr<Resource> one = Open(GetParam());
  const std::unique_ptr<Resource> other = Open(GetParam());
  EXPECT_EQ(InDatabaseTransaction(one.get(), kWork), absl::OkStatus());
  EXPECT_EQ(InDatabaseTransaction(other.get(), kWork), absl::OkStatus());
  EXPECT_EQ(VoteOf(*one, 1, kWork).kind, Vote::kYes);  // It is not deposed.
  EXPECT_EQ(Commits(GetParam()), "2");
}

TEST_P(SqlResourceTest, ARefusalIsOneInADatabaseTransaction) {
  const absl::Status status =
      InDatabaseTransaction(Open(GetParam()).get(), "a -999999");
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_EQ(status.message(), "refused: resource.account: no funds");
}

TEST_P(SqlResourceTest, OfAParticipantIsRefusedByResourceDatabase) {
  const std::unique_ptr<Resource> resource = Open(GetParam());
  ASSERT_EQ(InParticipant(resource.get(), kWork), absl::OkStatus());
  EXPECT_THAT(InDatabaseTransaction(resource.get(), kWork).ToString(),
              AllOf(HasSubstr("FAILED_PRECONDITION"), HasSubstr("\"east\"")));
}

TEST_P(SqlResourceTest, OfAResourceDatabaseIsRefusedByAParticipant) {
  const std::unique_ptr<Resource> resource = Open(GetParam());
  ASSERT_EQ(InDatabaseTransaction(resource.get(), kWork), absl::OkStatus());
  EXPECT_THAT(InParticipant(resource.get(), kWork).ToString(),
              HasSubstr("the ResourceDatabase resource.account"));
}

INSTANTIATE_TEST_SUITE_P(Each, SqlResourceTest,
                         ::testing::Values(Data::kSqlite, Data::kPostgres));

struct ServiceUrlTest : Parts, ::testing::WithParamInterface<std::string> {};

TEST_P(ServiceUrlTest, TheToolListsABranchInDoubt) {
  std::optional<EtcdServer> etcd;
  std::string url = GetParam() + folder.Sub("roles");
  if (GetParam() == "postgres") url = PostgresUrl();
  if (GetParam() == "etcd")
    url = absl::StrCat("etcd://127.0.0.1:", etcd.emplace().ports()[0]);
  ElectedOptions where = {url, true};
  where.drain_timeout = absl::ZeroDuration();
  const std::unique_ptr<Resource> data = Open(Data::kSqlite);
  const auto east =
      ElectedParticipant::Start(net, "east", data.get(), where).value();
  const auto bank = ElectedCoordinator::Start(net, "bank", where).value();
  ASSERT_EQ(east->AwaitServing(kPatience), absl::OkStatus());
  ASSERT_EQ(bank->AwaitServing(kPatience), absl::OkStatus());
  EXPECT_EQ(TxnTool({{url}}), "0 unfinished\n");
  ASSERT_TRUE(bank->With([](Coordinator& role) {
    CommitOptions patient;
    patient.prepare_timeout = absl::Hours(1);
    role.TryCommitAsync(
        {{"east", kWork}, {"absent", ""}}, [](const CommitResult&) {}, patient);
  }));
  Eventually([&] { return !east->Status().unfinished.empty(); });
  for (const std::string& source : {url, url + "?log=east"}) {
    EXPECT_THAT(TxnTool({{source}}),
                AllOf(::testing::ContainsRegex("east +prepared"),
                      HasSubstr("1 unfinished"), Not(HasSubstr("not read:"))));
  }
}

INSTANTIATE_TEST_SUITE_P(Each, ServiceUrlTest,
                         ::testing::Values("file://", "sqlite://",
                                           "sqlite:", "postgres", "etcd"));

}  // namespace
}  // namespace parts_test
}  // namespace trivet
