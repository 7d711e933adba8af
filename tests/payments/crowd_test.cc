// SPDX-License-Identifier: Apache-2.0
//
// Payments with more checkouts than threads. The test runs the tasks itself and
// moves a virtual clock, so no result depends on the machine's speed. Run this
// program through the example's rig.py.

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "payments.h"
#include "pool.h"
#include "setting.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet::crowd_test {
namespace {

// An executor whose only thread is the test's.
struct SteppedExecutor : Executor {
  MonotonicTime Now() const override { return now; }
  void Post(Task task) override { tasks.push_back(std::move(task)); }
  void PostAt(MonotonicTime /*when*/, Task /*task*/) override {
    ADD_FAILURE() << "Payments needs no timer";
  }
  bool MayBlock() const override { return false; }

  void RunAll() {
    while (!tasks.empty()) {
      Task task = std::move(tasks.front());
      tasks.pop_front();
      std::move(task)();
    }
  }

  MonotonicTime now;
  std::deque<Task> tasks;
};

struct CrowdTest : ::testing::Test {
  CrowdTest() {
    auto owned = std::make_unique<SteppedExecutor>();
    executor = owned.get();
    payments = std::make_unique<Payments>(
        Setting("SHOP_DATABASE"), Setting("SHOP_API"), std::move(owned));
    EXPECT_TRUE(payments->JoinDatabases("resource.cards").ok());
    EXPECT_TRUE(pool.Run("TRUNCATE payment").ok());
  }

  TxnId NewId() { return {"crowd", {1, ++last_number}}; }

  static std::string WorkOf(const TxnId& id) {
    const std::string order = absl::StrCat(id.number.sequence);
    return Payments::Work(order, "card" + order, 100);
  }

  // Runs one checkout after another until `end`. Each authorization keeps the
  // thread for 2 s. A checkout aborts if its vote takes longer than `patience`.
  void RunClient(MonotonicTime end) {
    if (executor->now >= end) return;
    const TxnId id = NewId();
    const MonotonicTime deadline = executor->now + DatabasesOptions().patience;
    payments->Prepare(
        id, WorkOf(id), [this, id, end, deadline](const Vote& vote) {
          if (vote.kind != Vote::kYes) return RunClient(end);
          executor->now = executor->now + absl::Seconds(2);
          const Decision decision =
              executor->now < deadline ? Decision::kCommit : Decision::kAbort;
          payments->Apply(id, decision, "",
                          [this, end](const absl::Status& status) {
                            EXPECT_EQ(status, absl::OkStatus());
                            RunClient(end);
                          });
        });
  }

  // Returns the payments that `clients` clients add in 40 s, by their state.
  Rows RunClients(int clients) {
    EXPECT_TRUE(pool.Run("TRUNCATE payment").ok());
    const MonotonicTime end = executor->now + absl::Seconds(40);
    for (int i = 0; i < clients; ++i) RunClient(end);
    executor->RunAll();
    return States();
  }

  Rows States() {
    return pool.Run("SELECT state, count(*) FROM payment GROUP BY 1").value();
  }

  Pool pool{Setting("SHOP_DATABASE")};
  SteppedExecutor* executor = nullptr;
  std::unique_ptr<Payments> payments;
  uint64_t last_number = 0;
};

TEST_F(CrowdTest, TenTimesTheClientsPlaceAsManyOrdersAndAuthorizeNoneInVain) {
  const Rows expected = {Row{"captured", "20"}};
  EXPECT_EQ(RunClients(1), expected);
  EXPECT_EQ(RunClients(10), expected);
}

TEST_F(CrowdTest, ACheckoutThatEndsInTheQueueIsNotAuthorized) {
  const TxnId id = NewId();
  Vote result(Vote::kYes);
  payments->Prepare(id, WorkOf(id), [&](const Vote& vote) { result = vote; });
  payments->InterruptAbortedBranch(id);
  executor->RunAll();
  EXPECT_EQ(result.kind, Vote::kNo);
  EXPECT_EQ(States(), Rows());
}

TEST_F(CrowdTest, AWaitInTheQueueDoesNotCountAsAnAttempt) {
  const std::string work = Payments::Work("1", "alice", 100);
  Vote result;
  const auto prepare_after = [&](absl::Duration wait) {
    payments->Prepare(NewId(), work, [&](const Vote& vote) { result = vote; });
    executor->now = executor->now + wait;
    executor->RunAll();
  };
  for (int i = 0; i < 5; ++i) {
    prepare_after(absl::Seconds(1));
    EXPECT_EQ(result.obstacle, Vote::kOverload);
  }
  prepare_after(absl::Milliseconds(100));
  EXPECT_EQ(result.kind, Vote::kYes) << result.reason;
}

}  // namespace
}  // namespace trivet::crowd_test
