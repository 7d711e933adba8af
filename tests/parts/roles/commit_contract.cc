// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/roles/commit_contract.h"

#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/roles/account.h"
#include "tests/parts/roles/commit_ids.h"
#include "tests/parts/roles/lost_acks.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/file_resource.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator_client.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/resource_wrapper.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace commit_contract {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr int kAboveTheBalance = 150000;

struct Network : InProcessTransport {
  using InProcessTransport::InProcessTransport;
  void Send(Envelope envelope) override {
    if (!loses_acks || !IsAck(envelope))
      InProcessTransport::Send(std::move(envelope));
  }
  std::atomic<bool> loses_acks{false};
};

// Behaves like an own resource whose PrepareOnce stores no refusal.
struct ForgetfulResource : ResourceWrapper {
  using ResourceWrapper::ResourceWrapper;
  void PrepareOnce(const TxnId& id, KeyedWork request,
                   absl::AnyInvocable<void(Vote) &&> done) override {
    request.stores_refusal = false;
    target()->PrepareOnce(id, std::move(request), std::move(done));
  }
};

std::vector<Branch> Transfer(const std::string& key, int cents) {
  return {{"east", key + " " + std::to_string(-cents)},
          {"west", key + " " + std::to_string(cents)}};
}

struct Bank {
  explicit Bank(const Variant& variant) : accounts(variant.create_accounts()) {
    where.callers = {"web"};
    where.drain_timeout = absl::ZeroDuration();
    Restart("east");
    Restart("west");
    leader = StartCandidate(ids.Options());
    EXPECT_EQ(leader->AwaitServing(kPatience), absl::OkStatus());
    if (!variant.has_front_end) return;
    const auto carry = [this](const std::string& /*address*/,
                              const std::string& call, absl::Duration,
                              CoordinatorClient::ReplyDone done) {
      leader->ServeCall("web", call, std::move(done));
    };
    front_end = CoordinatorClient::Create("bank", {"leader"}, carry).value();
  }

  std::unique_ptr<ElectedCoordinator> StartCandidate(
      CoordinatorOptions options = {}) const {
    return ElectedCoordinator::Start(net, "bank", where, std::move(options))
        .value();
  }

  std::unique_ptr<ElectedParticipant> StartParticipant(
      const std::string& name, Resource* resource,
      const ParticipantOptions& options = {}) const {
    auto role =
        ElectedParticipant::Start(net, name, resource, where, options).value();
    EXPECT_EQ(role->AwaitServing(kPatience), absl::OkStatus());
    return role;
  }

  void Restart(const std::string& name,
               const ParticipantOptions& options = {}) {
    const auto handler =
        [this](SqlSession& sql,
               const std::string& work) -> absl::StatusOr<std::string> {
      if (is_sold_out && absl::StrContains(work, " -"))
        return absl::OutOfRangeError("sold out");
      return ChangeBalance(sql, work);
    };
    roles.erase(name);
    data.erase(name);
    data[name] = accounts->Open(name, handler);
    roles[name] = StartParticipant(name, data[name].get(), options);
  }

  CommitResult Commit(const std::string& key,
                      const std::vector<Branch>& branches,
                      const CommitOptions& options = {}) const {
    return front_end != nullptr
               ? front_end->Commit(key, branches, kPatience, options)
               : leader->Commit(key, branches, kPatience, options);
  }
  CommitResult Pay(const std::string& key, int cents) const {
    return Commit(key, Transfer(key, cents));
  }

  std::string EntriesAt(const std::string& name) const {
    return accounts->Read(name, "SELECT count(*) FROM entry");
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::unique_ptr<Accounts> accounts;
  std::atomic<bool> is_sold_out{false};  // Makes east refuse each payment.
  CommitIds ids;
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  Network transport{threads.get()};
  const RoleNetwork net{threads.get(), &transport};
  ElectedOptions where = {"file://" + folder.Sub("logs"), /*create=*/true};
  std::map<std::string, std::unique_ptr<Resource>> data;
  std::map<std::string, std::unique_ptr<ElectedParticipant>> roles;
  std::unique_ptr<ElectedCoordinator> leader;
  std::unique_ptr<CoordinatorClient> front_end;
};

}  // namespace

// The customer's first call waits in a standby. The customer gives up on it,
// repeats the order, is refused, pays money in, and orders again.
TEST_P(CommitContractTest, ADelayedCallOfARefusedOrderIsRefusedToo) {
  const Bank bank(GetParam());
  const auto standby = bank.StartCandidate();
  std::future<CommitResult> first = standby->CommitAsync(
      "order", Transfer("order", kAboveTheBalance), kPatience, kFuture);
  ASSERT_THAT(bank.Pay("order", kAboveTheBalance), IsRefusal("no funds"));
  ASSERT_THAT(bank.Commit("deposit", {{"east", "deposit 500000"}}),
              HasCommitted());
  ASSERT_THAT(bank.Pay("new-order", kAboveTheBalance), HasCommitted());
  bank.leader->Stop();

  const absl::Status late = first.get().status();
  EXPECT_THAT(late, IsRefusal("no funds"));
  EXPECT_TRUE(IsRepeatedRefusal(late)) << late;
  EXPECT_EQ(bank.EntriesAt("west"), "1");
}

TEST_P(CommitContractTest, ARepeatGetsTheFirstRefusalAndSaysSo) {
  Bank bank(GetParam());
  bank.is_sold_out = true;
  const absl::Status first = bank.Pay("order", 40).status();
  EXPECT_FALSE(IsRepeatedRefusal(first)) << first;
  bank.is_sold_out = false;
  bank.Restart("east");
  const absl::Status repeat = bank.Pay("order", 40).status();
  EXPECT_TRUE(IsRepeatedRefusal(repeat)) << repeat;
  for (const absl::Status& error : {first, repeat}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(error)) << error;
    EXPECT_EQ(RefusalOf(error), absl::OutOfRangeError("sold out"));
    EXPECT_THAT(std::string(error.message()),
                AllOf(HasSubstr("\"east\""), HasSubstr("sold out")));
    EXPECT_TRUE(TxnIdOf(error).has_value());
  }
  EXPECT_EQ(bank.leader->LookUp("order", "east", kPatience).value(),
            std::nullopt);
  EXPECT_THAT(bank.Pay("new-order", 40), HasCommitted());
  EXPECT_EQ(bank.EntriesAt("east"), "1");
}

TEST_P(CommitContractTest, ARefusedKeyTakesNoOtherWork) {
  const Bank bank(GetParam());
  ASSERT_THAT(bank.Pay("order", kAboveTheBalance), IsRefusal("no funds"));
  const absl::Status error = bank.Pay("order", 40).status();
  EXPECT_TRUE(absl::IsAlreadyExists(error)) << error;
  EXPECT_EQ(RefusalOf(error), absl::OkStatus());
}

TEST_P(CommitContractTest, AReadOfEachDatabaseSeesEachReportedCommit) {
  const Bank bank(GetParam());
  for (int i = 1; i <= 50; ++i) {
    const std::string count = std::to_string(i);
    ASSERT_THAT(bank.Pay(count, 1), HasCommitted());
    // Each database is read first in every other round.
    ASSERT_EQ(bank.EntriesAt(i % 2 == 0 ? "east" : "west"), count);
    ASSERT_EQ(bank.EntriesAt(i % 2 == 0 ? "west" : "east"), count);
  }
}

TEST_P(CommitContractTest, AStopOfTheCoordinatorEndsTheWaitWithOk) {
  Bank bank(GetParam());
  bank.transport.loses_acks = true;
  std::future<CommitResult> result =
      std::async(std::launch::async, [&] { return bank.Pay("order", 40); });
  bank.ids.Of("order");
  EXPECT_FALSE(bank.leader->Stop());
  EXPECT_THAT(result.get().value(), ElementsAre("99960", "100040"));
}

TEST_P(CommitContractTest, ANewTermPassesAnUnfinishedCommitToOnUntold) {
  Bank bank(GetParam());
  std::vector<TxnId> untold;
  CoordinatorOptions options;
  options.on_untold = [&](const TxnId& id) { untold.push_back(id); };
  bank.where.drain_timeout = kPatience;
  const auto standby = bank.StartCandidate(options);
  bank.transport.loses_acks = true;
  CommitOptions at_decision;
  at_decision.await_apply = false;
  ASSERT_THAT(bank.Commit("order", Transfer("order", 40), at_decision),
              HasCommitted());
  EXPECT_FALSE(bank.leader->Stop());
  ASSERT_EQ(standby->AwaitServing(kPatience), absl::OkStatus());
  EXPECT_THAT(untold, ElementsAre(bank.ids.Of("order")));

  // The log forgets the commit without any call. The next commit's record makes
  // that durable.
  bank.transport.loses_acks = false;
  Eventually([&] { return standby->Status().unfinished.empty(); });
  ASSERT_THAT(standby->Commit("next", Transfer("next", 1), kPatience),
              HasCommitted());
  EXPECT_TRUE(standby->Stop());
  untold.clear();
  ASSERT_EQ(bank.StartCandidate(options)->AwaitServing(kPatience),
            absl::OkStatus());
  EXPECT_THAT(untold,
              ::testing::Not(::testing::Contains(bank.ids.Of("order"))));
}

TEST_P(CommitContractTest, AResourceWithoutKeysIsUnimplemented) {
  const Bank bank(GetParam());
  FileResource files(bank.folder.Sub("files"));
  const auto north = bank.StartParticipant("north", &files);
  const absl::Status error = bank.Commit("order", {{"north", "w"}}).status();
  EXPECT_TRUE(absl::IsUnimplemented(error)) << error;
  EXPECT_THAT(error.ToString(), HasSubstr("PrepareOnce"));
  EXPECT_EQ(RefusalOf(error), absl::OkStatus());
  EXPECT_THAT(files.prepared(), IsEmpty());
}

TEST_P(CommitContractTest, AnUnstoredRefusalIsUnimplementedAndKeepsItsKey) {
  Bank bank(GetParam());
  bank.roles.erase("east");
  {
    ForgetfulResource forgetful(bank.data.at("east").get());
    const auto east = bank.StartParticipant("east", &forgetful);
    bank.is_sold_out = true;
    const absl::Status error = bank.Pay("order", 40).status();
    EXPECT_TRUE(absl::IsUnimplemented(error)) << error;
    EXPECT_THAT(error.ToString(),
                AllOf(HasSubstr("Vote::StoredRefusal"), HasSubstr("sold out")));
    EXPECT_EQ(RefusalOf(error), absl::OkStatus());
  }
  bank.is_sold_out = false;
  bank.Restart("east");
  EXPECT_THAT(bank.Pay("order", 40), HasCommitted());
}

TEST_P(CommitContractTest, ALimitOfAParticipantIsInvalidAndKeepsItsKey) {
  Bank bank(GetParam());
  const std::string work = "order -40";
  // The first limit rejects the work, and the second the work with its result.
  for (const auto limit : {work.size() - 1, work.size()}) {
    ParticipantOptions strict;
    strict.max_work_bytes = limit;
    bank.Restart("east", strict);
    const absl::Status error = bank.Commit("order", {{"east", work}}).status();
    EXPECT_TRUE(absl::IsInvalidArgument(error)) << error;
    EXPECT_THAT(error.ToString(), HasSubstr("max_work_bytes"));
    EXPECT_EQ(RefusalOf(error), absl::OkStatus());
  }
  bank.Restart("east");
  EXPECT_THAT(bank.Commit("order", {{"east", work}}).value(),
              ElementsAre("99960"));
}

}  // namespace commit_contract
}  // namespace trivet
