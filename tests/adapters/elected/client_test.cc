// SPDX-License-Identifier: Apache-2.0
//
// CoordinatorClient over a function of the host, and the answers that it gets.

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/elected/account.h"
#include "tests/support/invalid_requests.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/databases/sql_session.h"
#include "trivet/adapters/elected/elected.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/txn/coordinator_client.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace client_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct ClientTest : ::testing::Test {
  void StartAll(const std::vector<std::string>& callers = {"web"}) {
    ElectedOptions where = {"file://" + folder.Sub("logs"), /*create=*/true};
    where.callers = callers;
    where.drain_timeout = absl::ZeroDuration();
    ParticipantOptions quick;
    quick.inquire_min = absl::Milliseconds(20);
    data = SqliteResource::Open(folder.Sub("east"), account).value();
    east = ElectedParticipant::Start(net, "east", data.get(), where, quick)
               .value();
    bank = ElectedCoordinator::Start(net, "bank", where).value();
  }

  // The candidate "frozen" never answers.
  std::unique_ptr<CoordinatorClient> NewClient(
      const std::vector<std::string>& addresses = {"leader"}) {
    const auto carry = [this](const std::string& address,
                              const std::string& call, absl::Duration,
                              CoordinatorClient::ReplyDone done) {
      if (address == "frozen") return;
      calls.push_back(call);
      bank->ServeCall("web", call, std::move(done));
    };
    return CoordinatorClient::Create("bank", addresses, carry).value();
  }

  static absl::StatusOr<Outcome> Pay(CoordinatorClient& client,
                                     const std::string& key,
                                     const std::string& cents) {
    return client.RunOnce(key, {{"east", key + " " + cents}}, kPatience);
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  InProcessTransport transport{threads.get()};
  const RoleNetwork net{threads.get(), &transport};
  SqliteResourceOptions account = SqliteAccount();
  std::vector<std::string> calls;
  std::unique_ptr<SqliteResource> data;
  std::unique_ptr<ElectedParticipant> east;
  std::unique_ptr<ElectedCoordinator> bank;
};

TEST_F(ClientTest, PassesAFrozenCandidateAndThenNeedsOneCall) {
  StartAll();
  const auto client = NewClient({"frozen", "leader"});
  EXPECT_THAT(Pay(*client, "rent", "-40").value().results,
              ElementsAre("99960"));
  calls.clear();
  EXPECT_EQ(client->LookUp("rent", "east", kPatience).value(), "99960");
  EXPECT_EQ(calls.size(), 1U);
  EXPECT_EQ(client->LookUp("car", "east", kPatience).value(), std::nullopt);
  EXPECT_TRUE(Pay(*client, "rent", "-40").value().key_has_committed);
  EXPECT_TRUE(absl::IsAlreadyExists(
      client->RunOnceOrError("rent", {{"east", "rent -41"}}, kPatience)
          .status()));
}

TEST_F(ClientTest, ARequestInALineGetsARefusalAsAnError) {
  StartAll();
  const auto client = NewClient();
  const auto pay = [&](const std::string& id, const std::string& work) {
    RunOptions options;
    options.key = id;
    options.line = "east's account";  // All payments need this one row.
    absl::StatusOr<std::vector<std::string>> results =
        client->RunOnceWithOrError(options, {{"east", work}}, absl::Minutes(1));
    return results;
  };
  EXPECT_THAT(pay("rent", "rent -40").value(), ElementsAre("99960"));
  EXPECT_THAT(calls.back(), HasSubstr("east's account"));
  EXPECT_TRUE(absl::IsAlreadyExists(pay("rent", "rent -41").status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(pay("car", "car -150000").status()));
}

TEST_F(ClientTest, NoCallerIsAdmittedByDefault) {
  StartAll(ElectedOptions().callers);
  const absl::Status status = Pay(*NewClient(), "rent", "-40").status();
  EXPECT_TRUE(absl::IsPermissionDenied(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("\"web\""));
}

TEST_F(ClientTest, BadInputIsNamed) {
  StartAll();
  const auto client = NewClient();
  EXPECT_THAT(Pay(*client, "", "1").status().ToString(), HasSubstr("key"));
  EXPECT_TRUE(
      absl::IsInvalidArgument(client->RunOnce("k", {}, kPatience).status()));
  EXPECT_THAT(
      CoordinatorClient::Create("bank", {}, nullptr).status().ToString(),
      HasSubstr("addresses is empty"));
  EXPECT_THAT(
      NewClient({"frozen"})
          ->RunOnce("k", {{"east", "k 1"}}, absl::Milliseconds(10))
          .status()
          .ToString(),
      AllOf(HasSubstr("DEADLINE_EXCEEDED"), HasSubstr("frozen: no reply")));
}

// Only the coordinator knows its limits.
TEST_F(ClientTest, RQ9_AMalformedRequestNeedsNoCoordinator) {
  StartAll();
  for (const InvalidRequest& request :
       InvalidRequests("bank", {}, "k", "east", "west")) {
    const bool is_too_large = request.kind == InvalidRequest::kTooLarge;
    const absl::Status status =
        NewClient({is_too_large ? "leader" : "frozen"})
            ->RunOnceWith(request.options, request.branches, kPatience)
            .status();
    ASSERT_TRUE(request.IsRejectedBy(status))
        << request.error << ": " << status;
  }
}

TEST_F(ClientTest, ALateCopyOfARefusedCallDoesNotRun) {
  StartAll();
  const auto client = NewClient();
  ASSERT_TRUE(Pay(*client, "car", "-150000").value().is_refusal);
  const std::string late = calls.back();
  ASSERT_EQ(Pay(*client, "salary", "50000").value().ToStatus(),
            absl::OkStatus());
  Awaiter<std::string> reply;
  bank->ServeCall("web", late, reply.Done());
  reply.Wait();
  EXPECT_EQ(client->LookUp("car", "east", kPatience).value(), std::nullopt);
  EXPECT_THAT(Pay(*client, "car", "-150000").value().results, ElementsAre("0"));
}

TEST_F(ClientTest, ARefusalKeepsItsCodeAndItsText) {
  account.reserve = [](SqlSession&, const std::string& work) {
    return absl::OutOfRangeError(work);
  };
  StartAll();
  const auto client = NewClient();
  const auto refusal_of = [&](const std::string& text) {
    return client->RunOnce("k", {{"east", text}}, kPatience)
        .value()
        .RefusalStatus();
  };
  const std::string longest(Vote::kRefusalBytesMax, 'x');
  for (const std::string& text : {std::string("sold out"), longest})
    EXPECT_EQ(refusal_of(text), absl::OutOfRangeError(text));
  const std::string cut(refusal_of(longest + "x").message());
  EXPECT_LE(cut.size(), longest.size());
  EXPECT_NE(cut.back(), 'x') << "the cut has a mark";
}

TEST_F(ClientTest, ARefusalBesideAFailingCommitArrivesWithBothCauses) {
  account.confirm = [](SqlSession& sql, const std::string&) {
    sql.Run("INSERT INTO misspelt VALUES (1)");
  };
  StartAll();
  const auto client = NewClient();
  ASSERT_EQ(Pay(*client, "rent", "-40").value().ToStatus(), absl::OkStatus());
  const absl::Status status = Pay(*client, "car", "-150000").status();
  EXPECT_TRUE(absl::IsAborted(status)) << status;
  EXPECT_THAT(status.ToString(),
              AllOf(HasSubstr("no funds"), HasSubstr("misspelt")));
}

}  // namespace
}  // namespace client_test
}  // namespace trivet
