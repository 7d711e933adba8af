// SPDX-License-Identifier: Apache-2.0
//
// Elected roles on a host's own loop, network and log.

#include <atomic>
#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/mutex.h"
#include "tests/parts/roles/commit_ids.h"
#include "tests/parts/roles/lost_acks.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/invalid_requests.h"
#include "tests/support/manual_executor.h"
#include "tests/support/memory_log_store.h"
#include "tests/support/own_adapters.h"
#include "tests/support/real_time.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/completion.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace own_log_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

// It keeps calling a receiver after Unregister.
struct OwnNet : Transport {
  explicit OwnNet(Executor* loop) : inner(loop) {}
  void Register(const std::string& role, RoleNetwork::Receiver receiver) {
    inner.Connect(role, [to = std::make_shared<RoleNetwork::Receiver>(
                             std::move(receiver))](Envelope envelope) {
      (*to)(std::move(envelope));
    });
  }
  void Unregister(const std::string& /*role*/) {}
  void Send(Envelope envelope) override {
    if (!loses_acks || !IsAck(envelope)) inner.Send(std::move(envelope));
  }
  TestNet inner;
  std::atomic<bool> loses_acks{false};
};

bool IsReady(const std::future<CommitResult>& result) {
  return result.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

// The test's thread is the loop.
struct OwnLogTest : ::testing::Test {
  OwnLogTest() {
    options.create = true;
    options.pause = absl::Milliseconds(10);
    options.drain_timeout = absl::InfiniteDuration();
    options.locks = locks.get();
    options.open_log =
        [this](const std::string& name,
               bool create) -> absl::StatusOr<std::shared_ptr<LogStore>> {
      const internal::MutexLock lock(&mu);
      if (logs.count(name) == 0) {
        if (!create) return absl::NotFoundError("no such log");
        (logs[name] = std::make_shared<LoopLog>(&loop))->is_shared = true;
      }
      return logs.at(name);
    };
  }

  void RunUntil(absl::FunctionRef<bool()> goal) {
    Eventually([&] {
      loop.AdvanceBy(absl::Milliseconds(20));
      return goal();
    });
  }
  auto StartBank() const {
    return ElectedCoordinator::StartOnOwnLog(net, "bank", options);
  }
  auto StartEast() {
    return ElectedParticipant::StartOnOwnLog(net, "east", &row, options);
  }
  static std::future<CommitResult> Begin(ElectedCoordinator& bank,
                                         const std::string& key) {
    return bank.CommitAsync(key, {{"east", "paid"}}, absl::InfiniteDuration(),
                            kFuture);
  }
  absl::Status Finish(std::future<CommitResult> result) {
    RunUntil([&] { return IsReady(result); });
    if (!IsReady(result)) return absl::UnknownError("no answer has come");
    return result.get().status();
  }
  absl::Status Pay(ElectedCoordinator& bank, const std::string& key) {
    return Finish(Begin(bank, key));
  }
  bool StopAsync(ElectedRole& role) {
    std::optional<bool> result;
    role.StopAsync([&](bool is_drained) { result = is_drained; });
    RunUntil([&] { return result.has_value(); });
    return result.value_or(false);
  }

  ManualExecutor loop;
  OwnNet transport{&loop};
  const RoleNetwork net{&loop, &transport};
  const std::unique_ptr<Locks> locks = Locks::Open("memory:").value();
  internal::Mutex mu;
  std::map<std::string, std::shared_ptr<LoopLog>> logs;
  OneRow row;
  ElectedOptions options;
};

TEST_F(OwnLogTest, AStandbyTakesOverWithoutBlockingTheLoop) {
  const auto east = StartEast().value();
  const auto bank = StartBank().value();
  EXPECT_THAT(Pay(*bank, "a"), HasCommitted());
  const auto next = StartBank().value();
  std::future<CommitResult> waiting = Begin(*next, "b");
  EXPECT_TRUE(StopAsync(*bank));
  EXPECT_TRUE(absl::IsCancelled(Pay(*bank, "c")));
  EXPECT_THAT(Finish(std::move(waiting)), HasCommitted());
  absl::StatusOr<std::optional<std::string>> found;
  next->LookUpAsync("a", "east", absl::InfiniteDuration(),
                    [&](auto result) { found = std::move(result); });
  RunUntil([&] { return found.ok(); });
  EXPECT_EQ(found.value(), "paid");
  EXPECT_TRUE(StopAsync(*next) && StopAsync(*east) && StopAsync(*east));
  transport.inner.Deliver({"bank", "east", "late"});
  EXPECT_EQ(logs.size(), 2U);
}

TEST_F(OwnLogTest, RQ9_AnInvalidRequestDoesNotWaitForAnElection) {
  const auto bank = StartBank().value();
  RunUntil([&] { return bank->Health().ok(); });
  const auto standby = StartBank().value();
  for (const InvalidRequest& request :
       InvalidRequests("bank", {}, "a", "east", "west")) {
    const absl::Status status = Finish(standby->CommitAsync(
        request.key, request.branches, absl::InfiniteDuration(), kFuture,
        request.options));
    EXPECT_TRUE(request.IsRejectedBy(status))
        << request.error << ": " << status;
  }
  EXPECT_TRUE(StopAsync(*standby) && StopAsync(*bank));
}

TEST_F(OwnLogTest, TheGuidesCodeRuns) {
  const auto east = StartEast().value();
  const ElectedOptions::OpenLog open_my_log = options.open_log;
  std::string answer;
  const auto reply = [&](const std::string& text) { answer = text; };
  ElectedOptions where;
  where.create = true;
  where.locks = locks.get();
  where.open_log = open_my_log;  // Gets a name and `create`.
  const auto bank =
      ElectedCoordinator::StartOnOwnLog({&loop, &transport}, "bank", where)
          .value();
  bank->CommitAsync(
      "order-17", {{"east", "-40"}}, absl::Minutes(1),
      [reply](const CommitResult& results) {
        reply(results.ok() ? "paid" : results.status().ToString());
      });
  RunUntil([&] { return !answer.empty(); });
  EXPECT_EQ(answer, "paid");
}

TEST_F(OwnLogTest, CommitAsyncReportsARefusalAsAnError) {
  const auto east = StartEast().value();
  const auto bank = StartBank().value();
  EXPECT_THAT(Finish(bank->CommitAsync("a", {{"east", "no funds"}},
                                       absl::InfiniteDuration(), kFuture)),
              IsRefusal("no funds"));
}

// The loop's clock stands still after the decision, so only Stop can end the
// wait.
TEST_F(OwnLogTest, StopEndsTheWaitForAcksAtOnce) {
  const auto east = StartEast().value();
  const auto bank = StartBank().value();
  transport.loses_acks = true;
  std::future<CommitResult> result = Begin(*bank, "a");
  RunUntil([&] { return row.ResultOf("a") == "paid"; });
  loop.RunUntilIdle();
  ASSERT_FALSE(IsReady(result));
  EXPECT_FALSE(bank->Stop());
  loop.RunUntilIdle();
  ASSERT_TRUE(IsReady(result));
  EXPECT_THAT(result.get(), HasCommitted());
}

TEST_F(OwnLogTest, ARequestOutlivesAFailedWrite) {
  options.locks = nullptr;
  options.store = "memory:";
  const auto east =
      ElectedParticipant::Start(net, "east", &row, options).value();
  CommitIds ids;
  const auto bank =
      ElectedCoordinator::Start(net, "bank", options, ids.Options()).value();
  ASSERT_THAT(Pay(*bank, "a"), HasCommitted());
  logs.at("bank")->FailNextAppend(absl::InternalError("bad disk"),
                                  MemoryLogStore::Written::kYes);
  ASSERT_THAT(Pay(*bank, "b"), HasCommitted());
  EXPECT_GT(ids.Of("b").number.epoch, ids.Of("a").number.epoch);
  RunUntil([&] { return row.ResultOf("b") == "paid"; });
}

TEST_F(OwnLogTest, BlockingCallsReturnOnTheLoop) {
  auto east = StartEast().value();
  Eventually([&] { return loop.pending() > 1; });  // It waits for an append.
  EXPECT_TRUE(east->Stop());
  auto bank = StartBank().value();
  RunUntil([&] { return bank->Health().ok(); });
  EXPECT_THAT(bank->Commit("a", {{"east", "1"}}, absl::InfiniteDuration())
                  .status()
                  .ToString(),
              AllOf(HasSubstr("INVALID_ARGUMENT"), HasSubstr("CommitAsync")));
  std::future<CommitResult> unfinished = Begin(*bank, "a");
  RunUntil([&] { return bank->Counters().messages_sent > 0; });
  EXPECT_FALSE(bank->Stop());
  bank = nullptr;
  ASSERT_TRUE(IsReady(unfinished));
  EXPECT_TRUE(absl::IsCancelled(unfinished.get().status()));
  loop.AdvanceBy(absl::Minutes(1));
}

TEST_F(OwnLogTest, AnIdleRoleStopsAfterItsLoopHasEnded) {
  struct EndedLoop : Executor {
    MonotonicTime Now() const override { return {}; }
    void Post(Task /*task*/) override {}
    void PostAt(MonotonicTime /*when*/, Task /*task*/) override {}
    bool MayBlock() const override { return true; }
  } ended;
  const auto bank =
      ElectedCoordinator::StartOnOwnLog({&ended, &transport}, "bank", options)
          .value();
  ASSERT_EQ(bank->AwaitServing(kPatience), absl::OkStatus());
  EXPECT_TRUE(bank->Stop());
}

// The roles take their leases through a client that runs on the loop.
struct OwnLockClientTest : OwnLogTest {
  OwnLockClientTest() {
    options.locks = nullptr;
    options.lock_client = client.get();
  }

  MemoryLockBackend backend{&loop};
  const std::unique_ptr<LockClient> client =
      LockClient::Create(&loop, &backend, "own client", {}).value();
};

TEST_F(OwnLockClientTest, AStandbyNamesTheHolderAndTakesOver) {
  const auto east = StartEast().value();
  const auto bank = StartBank().value();
  EXPECT_THAT(Pay(*bank, "a"), HasCommitted());
  options.standby_refuses = true;
  const auto next = StartBank().value();
  RunUntil([&] { return next->IsStandby(); });
  EXPECT_THAT(Pay(*next, "b").ToString(), HasSubstr("to \"own client\""));

  EXPECT_TRUE(StopAsync(*bank));
  RunUntil([&] { return next->Health().ok(); });
  EXPECT_THAT(Pay(*next, "b"), HasCommitted());
  EXPECT_TRUE(StopAsync(*next) && StopAsync(*east));
}

TEST_F(OwnLockClientTest, TheClientsOtherLocksOutliveTheRole) {
  std::future<absl::StatusOr<Lease>> held =
      client->LockAsync("job", absl::InfiniteDuration(), kFuture);
  std::future<absl::StatusOr<Lease>> waiting =
      client->LockAsync("job", absl::InfiniteDuration(), kFuture);
  auto bank = StartBank().value();
  RunUntil([&] { return bank->Health().ok(); });
  EXPECT_TRUE(StopAsync(*bank));
  bank = nullptr;

  EXPECT_EQ(held.get().value().CheckHeld(), absl::OkStatus());
  loop.AdvanceBy(absl::Seconds(5));
  EXPECT_EQ(waiting.get().status(), absl::OkStatus());
}

TEST_F(OwnLockClientTest, RolesEndWhileTheLoopStandsStill) {
  auto bank = StartBank().value();
  RunUntil([&] { return bank->Health().ok(); });
  auto standby = StartBank().value();
  RunUntil([&] { return client->Counters().waiting() == 1; });
  standby = nullptr;
  bank = nullptr;

  const auto next = StartBank().value();
  RunUntil([&] { return next->Health().ok(); });
  EXPECT_TRUE(StopAsync(*next));
}

TEST_F(OwnLockClientTest, LocksMayNotBeSetToo) {
  options.locks = locks.get();
  EXPECT_THAT(StartBank().status().ToString(), HasSubstr("set only one"));
}

TEST_F(OwnLogTest, ACopyOfTheDataIsRefused) {
  for (const std::string place : {"original", "copy"}) {
    row.place = place;
    const auto east = StartEast().value();
    RunUntil([&] { return !absl::IsUnavailable(east->Health()); });
    EXPECT_EQ(absl::IsDataLoss(east->Health()), place == "copy");
  }
}

TEST_F(OwnLogTest, RefusesWrongOptionsAtOnce) {
  const auto error = [this] { return StartBank().status().ToString(); };
  TestResource unfenced;
  EXPECT_THAT(ElectedParticipant::StartOnOwnLog(net, "east", &unfenced, options)
                  .status()
                  .ToString(),
              HasSubstr("Resource::Fence"));
  options.create = false;
  EXPECT_THAT(error(), HasSubstr("ElectedOptions.open_log: no such log"));
  options.create = true;
  options.locks = nullptr;
  EXPECT_THAT(error(), HasSubstr("set ElectedOptions.locks"));
  options.open_log = [](const std::string&, bool) {
    return std::unique_ptr<LogStore>();
  };
  EXPECT_THAT(error(), HasSubstr("has returned null"));
  options.store = "memory:";
  EXPECT_THAT(error(), HasSubstr("or call Start"));
}

}  // namespace

}  // namespace own_log_test
}  // namespace trivet
