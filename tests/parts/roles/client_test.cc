// SPDX-License-Identifier: Apache-2.0
//
// CoordinatorClient over a function of the host, and the answers that it gets.

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/roles/account.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/invalid_requests.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/roles/elected.h"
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

  static CommitResult Pay(CoordinatorClient& client, const std::string& key,
                          const std::string& cents) {
    return client.Commit(key, {{"east", key + " " + cents}}, kPatience);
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
  EXPECT_THAT(Pay(*client, "rent", "-40").value(), ElementsAre("99960"));
  calls.clear();
  EXPECT_EQ(client->LookUp("rent", "east", kPatience).value(), "99960");
  EXPECT_EQ(calls.size(), 1U);
  EXPECT_EQ(client->LookUp("car", "east", kPatience).value(), std::nullopt);
  EXPECT_THAT(Pay(*client, "rent", "-40").value(), ElementsAre("99960"));
  EXPECT_TRUE(absl::IsAlreadyExists(
      client->Commit("rent", {{"east", "rent -41"}}, kPatience).status()));
}

TEST_F(ClientTest, ARequestInALineGetsARefusalAsAnError) {
  StartAll();
  const auto client = NewClient();
  const auto pay = [&](const std::string& id, const std::string& work) {
    CommitOptions options;
    options.line = "east's account";  // All payments need this one row.
    return client->Commit(id, {{"east", work}}, absl::Minutes(1), options);
  };
  EXPECT_THAT(pay("rent", "rent -40").value(), ElementsAre("99960"));
  EXPECT_THAT(calls.back(), HasSubstr("east's account"));
  EXPECT_TRUE(absl::IsAlreadyExists(pay("rent", "rent -41").status()));
  EXPECT_THAT(pay("car", "car -150000"), IsRefusal("no funds"));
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
      absl::IsInvalidArgument(client->Commit("k", {}, kPatience).status()));
  EXPECT_THAT(
      CoordinatorClient::Create("bank", {}, nullptr).status().ToString(),
      HasSubstr("addresses is empty"));
  EXPECT_THAT(
      NewClient({"frozen"})
          ->Commit("k", {{"east", "k 1"}}, absl::Milliseconds(10))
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
            ->Commit(request.key, request.branches, kPatience, request.options)
            .status();
    ASSERT_TRUE(request.IsRejectedBy(status))
        << request.error << ": " << status;
  }
}

TEST_F(ClientTest, ALateCopyOfARefusedCallDoesNotRun) {
  StartAll();
  const auto client = NewClient();
  ASSERT_THAT(Pay(*client, "car", "-150000"), IsRefusal("no funds"));
  const std::string late = calls.back();
  ASSERT_EQ(Pay(*client, "salary", "50000").status(), absl::OkStatus());
  Awaiter<std::string> reply;
  bank->ServeCall("web", late, reply.Done());
  reply.Wait();
  // Its stamp has stopped the copy, before the participant could refuse it.
  EXPECT_EQ(bank->Counters().requests_refused, 1U);
  EXPECT_EQ(client->LookUp("car", "east", kPatience).value(), std::nullopt);
  EXPECT_THAT(Pay(*client, "car-2", "-150000").value(), ElementsAre("0"));
}

TEST_F(ClientTest, ARefusalKeepsItsCodeAndItsText) {
  account.reserve = [](SqlSession&, const std::string& work) {
    return absl::OutOfRangeError(work);
  };
  StartAll();
  const auto client = NewClient();
  const auto refusal_of = [&](const std::string& text) {
    const std::string key = std::to_string(text.size());
    return RefusalOf(client->Commit(key, {{"east", text}}, kPatience).status());
  };
  const std::string longest(Vote::kRefusalBytesMax, 'x');
  for (const std::string& text : {std::string("sold out"), longest})
    EXPECT_EQ(refusal_of(text), absl::OutOfRangeError(text));
  const std::string cut(refusal_of(longest + "x").message());
  EXPECT_LE(cut.size(), longest.size());
  EXPECT_NE(cut.back(), 'x') << "the cut has a mark";

  // The note that a refusal is a repeat takes up to 100 bytes of the limit.
  const std::string fits = longest.substr(100);
  for (const char* const call : {"first", "repeat"})
    EXPECT_EQ(refusal_of(fits), absl::OutOfRangeError(fits)) << call;
  const absl::Status repeat = refusal_of(longest);
  EXPECT_TRUE(absl::IsOutOfRange(repeat));
  EXPECT_THAT(std::string(repeat.message()), HasSubstr("(cut from"));
}

TEST_F(ClientTest, ARefusalBesideAFailingCommitArrivesWithBothCauses) {
  account.confirm = [](SqlSession& sql, const std::string&) {
    sql.Run("INSERT INTO misspelt VALUES (1)");
  };
  StartAll();
  const auto client = NewClient();
  ASSERT_EQ(Pay(*client, "rent", "-40").status(), absl::OkStatus());
  const absl::Status status = Pay(*client, "car", "-150000").status();
  EXPECT_TRUE(absl::IsAborted(status)) << status;
  EXPECT_THAT(status.ToString(),
              AllOf(HasSubstr("no funds"), HasSubstr("misspelt")));
}

}  // namespace
}  // namespace client_test
}  // namespace trivet
