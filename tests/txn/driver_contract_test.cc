// SPDX-License-Identifier: Apache-2.0
//
// Each row of the contract of CommitResult, on a plain Coordinator.
// driver_await_test.cc tests when OK is reported.

#include <chrono>
#include <cstddef>
#include <future>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/own_adapters.h"
#include "tests/support/real_time.h"
#include "tests/txn/driver_fixture.h"
#include "tests/txn/keyed_world.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace driver_contract_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using Code = absl::StatusCode;

struct ContractTest : ::testing::Test, KeyedWorld {
  CommitResult Transfer(const std::string& key) {
    return Settled(world.Commit(key, transfer));
  }

  static void ExpectNoRefusal(const CommitResult& result, Code code,
                              const char* text) {
    EXPECT_EQ(result.status().code(), code) << result.status();
    EXPECT_THAT(result.status().ToString(), HasSubstr(text));
    EXPECT_EQ(RefusalOf(result.status()), absl::OkStatus());
  }

  const absl::Status sold_out = absl::OutOfRangeError("sold out");
};

TEST_F(ContractTest, OkHasTheResultsAndARepeatChangesNothing) {
  for (int i = 0; i < 2; ++i)
    EXPECT_THAT(Transfer("k").value(), ElementsAre("did debit", "did credit"));
  EXPECT_THAT(east.data.committed, SizeIs(1));
  EXPECT_THAT(west.data.committed, SizeIs(1));
}

TEST_F(ContractTest, ARefusalHasTheHandlersStatusAndTheTransactionsId) {
  west.data.refusal = sold_out;
  const absl::Status error = Transfer("k").status();
  EXPECT_EQ(error.code(), Code::kFailedPrecondition);
  EXPECT_EQ(error.message(), "refused: participant \"west\": sold out");
  EXPECT_EQ(RefusalOf(error), sold_out);
  EXPECT_EQ(TxnIdOf(error), east.data.aborted.at(0));
  EXPECT_THAT(east.data.committed, IsEmpty());
}

TEST_F(ContractTest, ARefusalIsFinalForItsKeyAndARepeatSaysSo) {
  west.data.refusal = sold_out;
  ASSERT_THAT(Transfer("k"), IsRefusal("sold out"));
  west.data.refusal = absl::OkStatus();
  const absl::Status repeat = Transfer("k").status();
  EXPECT_EQ(repeat.code(), Code::kFailedPrecondition);
  EXPECT_TRUE(IsRepeatedRefusal(repeat)) << repeat;
  EXPECT_EQ(RefusalOf(repeat), sold_out);
  EXPECT_THAT(east.data.committed, IsEmpty());
  EXPECT_THAT(Transfer("new key"), HasCommitted());
}

TEST_F(ContractTest, CO33_ARepeatGetsTheFirstRefusalThoughAnotherIsNew) {
  west.data.refusal = sold_out;
  ASSERT_THAT(Transfer("k"), IsRefusal("sold out"));
  east.data.refusal = absl::FailedPreconditionError("no funds");
  EXPECT_EQ(RefusalOf(Transfer("k").status()), sold_out);
}

TEST_F(ContractTest, ARefusalMayHaveAnEmptyOrALongMessage) {
  for (const size_t size : {size_t{0}, size_t{257}, size_t{16000}}) {
    west.data.refusal = absl::NotFoundError(std::string(size, 'r'));
    const std::string key = absl::StrCat("key ", size);
    for (int i = 0; i < 2; ++i)
      EXPECT_EQ(RefusalOf(Transfer(key).status()), west.data.refusal) << size;
  }
}

TEST_F(ContractTest, OtherWorkUnderAUsedKeyIsAlreadyExists) {
  ASSERT_THAT(Transfer("committed"), HasCommitted());
  west.data.refusal = sold_out;
  ASSERT_THAT(Transfer("refused"), IsRefusal("sold out"));
  west.data.refusal = absl::OkStatus();
  for (const char* const key : {"committed", "refused"}) {
    ExpectNoRefusal(Settled(world.Commit(key, {{"west", "other"}})),
                    Code::kAlreadyExists, "the key was used for other work");
  }
}

TEST_F(ContractTest, ARefusalDoesNotHideThatTheKeyHasCommittedElsewhere) {
  ASSERT_THAT(Settled(world.Commit("k", {transfer[0]})), HasCommitted());
  west.data.refusal = sold_out;
  ExpectNoRefusal(Transfer("k"), Code::kAlreadyExists, "has committed");
}

TEST_F(ContractTest, PA59_APlainRefusalIsUnimplementedAndNamesTheStep) {
  west.data.refusal = sold_out;
  west.data.stores_refusals = false;
  const CommitResult result = Transfer("k");
  ExpectNoRefusal(result, Code::kUnimplemented, "sold out");
  EXPECT_THAT(result.status().ToString(),
              AllOf(HasSubstr("\"west\""), HasSubstr("Vote::StoredRefusal"),
                    HasSubstr("Resource::PrepareOnce")));
  west.data.refusal = absl::OkStatus();
  EXPECT_THAT(Transfer("k"), HasCommitted());
}

TEST_F(ContractTest, AResourceWithoutPrepareOnceIsUnimplemented) {
  world.OpenShard("old");
  ExpectNoRefusal(Settled(world.Commit("k", {{"old", "w"}})),
                  Code::kUnimplemented, "does not implement PrepareOnce");
  EXPECT_THAT(Settled(world.TryCommit({{"old", "w"}})), HasCommitted());
}

TEST_F(ContractTest, PA51_ADoubtedRefusalIsNotStoredButAStoredOneIsFound) {
  west.data.refusal = sold_out;
  ASSERT_THAT(Transfer("stored"), IsRefusal("sold out"));
  west.data.refusal = absl::OkStatus();
  west.data.apply_status = absl::UnavailableError("the disk is full");
  world.TryCommit({{"west", "restock"}});
  world.executor.AdvanceBy(absl::Seconds(5));

  west.data.refusal = sold_out;
  const CommitReply doubted = world.Commit("doubted", transfer);
  world.executor.AdvanceBy(absl::Seconds(10));
  ExpectNoRefusal(doubted.result(), Code::kAborted, "the disk is full");
  const absl::Status repeat = Transfer("stored").status();
  EXPECT_TRUE(IsRepeatedRefusal(repeat)) << repeat;

  west.data.refusal = west.data.apply_status = absl::OkStatus();
  world.executor.AdvanceBy(absl::Seconds(30));
  EXPECT_THAT(Transfer("doubted"), HasCommitted());
}

TEST_F(ContractTest, TooLargeWorkOrResultIsInvalidAndLeavesTheKeyFree) {
  // The first size is too large by itself, and the second with its result.
  for (const size_t size : {size_t{101}, size_t{60}}) {
    const Branch large = {"west", std::string(size, 'w')};
    ExpectNoRefusal(Settled(world.Commit("k", {large})), Code::kInvalidArgument,
                    "max_work_bytes is 100");
    ExpectNoRefusal(Settled(world.TryCommit({large})), Code::kInvalidArgument,
                    "max_work_bytes is 100");
  }
  EXPECT_THAT(west.data.prepared, IsEmpty());
  EXPECT_THAT(Transfer("k"), HasCommitted());
}

TEST_F(ContractTest, AParticipantWithoutARouteIsNotFound) {
  world.net.check_route = [](const std::string& to, size_t /*size*/) {
    return to == "west" ? absl::NotFoundError("no address") : absl::OkStatus();
  };
  ExpectNoRefusal(Transfer("k"), Code::kNotFound, "no address");
  world.net.check_route = nullptr;
  EXPECT_THAT(Transfer("k"), HasCommitted());
}

TEST_F(ContractTest, AfterATimeoutTheSameKeyCommits) {
  world.net.lose = [](const Envelope& e) { return e.to == "west"; };
  const CommitReply late = world.Commit("k", transfer, absl::Seconds(3));
  world.executor.AdvanceBy(absl::Seconds(3));
  ExpectNoRefusal(late.result(), Code::kDeadlineExceeded, "the same key");
  EXPECT_EQ(TxnIdOf(late.status()), std::nullopt);
  world.net.lose = nullptr;
  const CommitReply repeat = world.Commit("k", transfer);
  world.executor.AdvanceBy(absl::Seconds(3));
  EXPECT_THAT(repeat.result(), HasCommitted());
}

TEST_F(ContractTest, AfterAStopTheSameKeyFindsItsCommitOnANewCoordinator) {
  world.log.FailNextAppend(absl::InternalError("bad disk"),
                           MemoryLogStore::Written::kYes);
  ExpectNoRefusal(Transfer("k"), Code::kUnavailable, "bad disk");
  world.CrashBank();
  world.OpenBank();
  const CommitReply repeat = world.Commit("k", transfer);
  world.executor.AdvanceBy(absl::Seconds(3));
  EXPECT_THAT(repeat.result().value(), ElementsAre("did debit", "did credit"));
  EXPECT_EQ(west.data.committed, world.untold);
}

TEST_F(ContractTest, ADrainingCoordinatorRefusesNothing) {
  world.bank->Drain([] {});
  ExpectNoRefusal(Transfer("k"), Code::kCancelled, "draining");
  ExpectNoRefusal(Settled(world.TryCommit(transfer)), Code::kUnavailable,
                  "draining");
}

TEST_F(ContractTest, CommitDoesNotBlockTheExecutorsThread) {
  ExpectNoRefusal(world.bank->Commit("k", transfer, absl::Seconds(1)),
                  Code::kInvalidArgument, "call CommitAsync");
}

TEST_F(ContractTest, TryCommitReportsACommitARefusalOrARollback) {
  EXPECT_THAT(Settled(world.TryCommit(transfer)).value(),
              ElementsAre("did debit", "did credit"));

  west.data.refusal = sold_out;
  const absl::Status refused = Settled(world.TryCommit(transfer)).status();
  EXPECT_EQ(refused.code(), Code::kFailedPrecondition);
  EXPECT_EQ(RefusalOf(refused), sold_out);

  const CommitReply late = world.TryCommit(
      {transfer[0], {"nobody", "w"}}, WithPrepareTimeout(absl::Seconds(1)));
  world.executor.AdvanceBy(absl::Seconds(1));
  ExpectNoRefusal(late.result(), Code::kAborted, "rolled back");
  EXPECT_THAT(east.data.aborted,
              ElementsAre(TxnIdOf(refused), TxnIdOf(late.status())));
}

TEST_F(ContractTest, ATokenGivesTheSameResults) {
  const auto get = [this](std::future<CommitResult> pending) -> CommitResult {
    world.executor.RunUntilIdle();
    if (pending.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
      return absl::InternalError("no reply has come");
    return pending.get();
  };
  const auto commit = [&](const char* key) {
    return get(
        world.bank->CommitAsync(key, transfer, absl::Seconds(1), kFuture));
  };
  const auto try_commit = [&] {
    return get(world.bank->TryCommitAsync(transfer, kFuture));
  };
  EXPECT_THAT(commit("a").value(), ElementsAre("did debit", "did credit"));
  EXPECT_THAT(try_commit().value(), ElementsAre("did debit", "did credit"));
  west.data.refusal = sold_out;
  EXPECT_THAT(commit("b"), IsRefusal("sold out"));
  EXPECT_THAT(try_commit(), IsRefusal("sold out"));
}

TEST(BlockingContractTest, AfterOkAReadSeesTheChange) {
  const auto executor = ThreadExecutor::Create({2}).value();
  InProcessTransport net(executor.get());
  MemoryLogStore bank_log;
  MemoryLogStore east_log;
  OneRow row;
  const auto bank =
      Coordinator::Open(executor.get(), &net, &bank_log, "bank", {}).value();
  const auto east =
      Participant::Open(executor.get(), &net, &east_log, &row, "east", {})
          .value();
  net.Register("bank", [&](Envelope e) { bank->Receive(std::move(e)); });
  net.Register("east", [&](Envelope e) { east->Receive(std::move(e)); });
  for (int i = 0; i < 200; ++i) {
    const std::string key = absl::StrCat("key ", i);
    EXPECT_THAT(bank->Commit(key, {{"east", "paid"}}, kPatience),
                HasCommitted());
    EXPECT_EQ(row.ResultOf(key), "paid");
  }
  EXPECT_THAT(bank->Commit("k", {{"east", "no funds"}}, kPatience),
              IsRefusal("no funds"));
  EXPECT_THAT(bank->TryCommit({{"east", "no funds"}}), IsRefusal("no funds"));
  net.Unregister("bank");
  net.Unregister("east");
}

}  // namespace
}  // namespace driver_contract_test
}  // namespace trivet
