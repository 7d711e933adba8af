// SPDX-License-Identifier: Apache-2.0
//
// Transactions and recovery with a resource that is slow, overloaded or
// failing. The simulator's deploy_world.cc checks the times of recovery.

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/databases/recovery_clock.h"
#include "tests/support/file_resource.h"
#include "tests/support/recorded_log.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/adapters/sqlite/sqlite_database.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"
#include "trivet/txn/transaction.h"

namespace trivet::slow_resource_test {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// The work "hang" gets a vote only when it is interrupted, the work "busy"
// gets Vote::kOverload, and the work "limit" gets a refusal.
struct ScriptedResource : FileResource {
  using FileResource::FileResource;

  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    if (work == "hang") {
      hanging[id] = std::move(done);
    } else if (work == "busy") {
      Vote no(Vote::kNo, "all threads are busy");
      no.obstacle = Vote::kOverload;
      std::move(done)(no);
    } else if (work == "limit") {
      Vote no(Vote::kNo, "too many attempts");
      no.is_refusal = true;
      std::move(done)(no);
    } else {
      FileResource::Prepare(id, std::move(work), std::move(done));
    }
  }

  void InterruptAbortedBranch(const TxnId& id) override {
    interrupted.push_back(id);
    std::move(hanging.at(id))({Vote::kNo, "interrupted"});
  }

  // Answers only when `group_size` calls are running.
  void Apply(const TxnId& id, Decision decision, std::string work,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    if (is_silent) return unanswered.push_back(std::move(done));
    group.emplace_back(
        [this, id, decision, work, reply = std::move(done)]() mutable {
          FileResource::Apply(id, decision, work, std::move(reply));
        });
    if (group.size() < group_size) return;
    for (auto& call : std::exchange(group, {})) call();
  }

  std::map<TxnId, absl::AnyInvocable<void(Vote) &&>> hanging;
  std::vector<TxnId> interrupted;
  bool is_silent = false;
  std::vector<absl::AnyInvocable<void(absl::Status) &&>> unanswered;
  size_t group_size = 1;
  std::vector<absl::AnyInvocable<void()>> group;
};

struct SlowResourceTest : ::testing::Test {
  // Sets `last_id`.
  absl::Status Commit(const std::string& card,
                      const std::string& gift = "read") {
    DatabaseTransaction txn(&all);
    EXPECT_EQ(cards.Add(card, &txn), absl::OkStatus());
    EXPECT_EQ(gifts.Add(gift, &txn), absl::OkStatus());
    EXPECT_EQ(sqlite->Begin(db.get(), &txn), absl::OkStatus());
    absl::Status status = txn.CommitOrError();
    last_id = txn.id();
    return status;
  }

  // Leaves a committed transaction whose branch in `cards` is still prepared.
  void CommitDuringOutage(const std::string& work) {
    auto before = std::exchange(card_api.on_apply, [](const std::string&) {
      return absl::UnavailableError("an outage");
    });
    EXPECT_EQ(Commit(work), absl::OkStatus());
    card_api.on_apply = std::move(before);
  }

  // Returns a process whose recovery takes its time from `now`.
  std::unique_ptr<Databases> NewProcessOnFakeTime() {
    const internal::RecoverySources sources = {[this] {
      return internal::RecoveryTime() + absl::ToChronoSeconds(now);
    }};
    internal::RecoverySourcesOfThisThread() = &sources;
    auto process = std::make_unique<Databases>(
        std::vector<Database*>{sqlite.get(), &cards},
        DatabasesOptions{absl::InfiniteDuration(), absl::ZeroDuration(), &log});
    internal::RecoverySourcesOfThisThread() = nullptr;
    return process;
  }

  // Leaves a branch in `cards` whose process has crashed before its decision.
  void CrashAfterPrepare() {
    ASSERT_EQ(Commit("read"), absl::OkStatus());
    TxnId id = last_id;
    id.number.sequence += 1000;
    card_api.Prepare(id, "work", [](const Vote&) {});
  }

  // Runs a process on fake time, whose destructor begins at `exit_at`. Calls to
  // the resource time out after 15 s. Returns how long the destructor takes.
  absl::Duration TimeOfExit(absl::Duration exit_at) {
    internal::RecoverySources sources = {[this] {
      return internal::RecoveryTime() + absl::ToChronoNanoseconds(now);
    }};
    sources.simulate_wait = [this](absl::Duration wait) {
      now += std::max(wait, absl::ZeroDuration());
    };
    sources.is_stopping = [&] { return now >= exit_at; };
    ResourceDatabase patient("cards", &card_api, absl::Seconds(15));
    internal::RecoverySourcesOfThisThread() = &sources;
    const Databases process({sqlite.get(), &patient},
                            {absl::Seconds(5), absl::Seconds(5), &log});
    internal::RecoverySourcesOfThisThread() = nullptr;
    return now - exit_at;
  }

  TempDir folder{WhereSyncsAreCheap()};
  SqliteFile db{folder.Sub("db")};
  std::unique_ptr<SqliteDatabase> sqlite =
      SqliteDatabase::Open(folder.Sub("db")).value();
  ScriptedResource card_api{folder.Sub("cards")};
  ScriptedResource gift_api{folder.Sub("gifts")};
  ResourceDatabase cards{"cards", &card_api, absl::Milliseconds(100)};
  ResourceDatabase gifts{"gifts", &gift_api, absl::InfiniteDuration()};
  RecordedLog log;
  absl::Duration now;
  Databases all{{sqlite.get(), &cards, &gifts},
                {absl::InfiniteDuration(), absl::ZeroDuration(), &log}};
  std::vector<bool> reusable;
  ConnectionSource<sqlite3> source{
      sqlite.get(), [this] { return db.get(); },
      [this](sqlite3*, bool is_reusable) { reusable.push_back(is_reusable); }};
  TxnId last_id;
};

TEST_F(SlowResourceTest, APrepareThatTimesOutIsInterrupted) {
  EXPECT_THAT(Commit("hang").ToString(),
              HasSubstr("did not answer within 100ms"));
  EXPECT_THAT(card_api.interrupted, ElementsAre(last_id));
  EXPECT_THAT(gift_api.interrupted, IsEmpty());
}

TEST_F(SlowResourceTest, ANoVoteInterruptsTheOtherResource) {
  EXPECT_EQ(Commit("no", "hang").message(),
            "rolled back, and may be run again: resource.cards: refused");
  EXPECT_THAT(card_api.interrupted, IsEmpty());
  EXPECT_THAT(gift_api.interrupted, ElementsAre(last_id));
}

TEST_F(SlowResourceTest, AnOverloadIsRetriedAfterGrowingPauses) {
  int tries = 0;
  const auto buy = [&](sqlite3*, DatabaseTransaction* txn) {
    return cards.Add(++tries < 4 ? "busy" : "work", txn);
  };
  const absl::Time began = absl::Now();
  EXPECT_EQ(RunTransaction(&all, std::tie(source), absl::Minutes(1), buy),
            absl::OkStatus());
  // A busy machine can only lengthen the pauses of 50, 100 and 200 ms.
  EXPECT_GE(absl::Now() - began, absl::Milliseconds(350));
  EXPECT_THAT(reusable, ElementsAre(true, true, true, true));
}

TEST_F(SlowResourceTest, AFunctionThatLimitsItsTriesLearnsTheCause) {
  int tries = 0;
  const auto buy = [&](sqlite3*, DatabaseTransaction* txn) {
    if (++tries == 1) return cards.Add("no", txn);
    return tries == 2 ? absl::AbortedError("too soon")
                      : absl::ResourceExhaustedError("2 tries have failed");
  };
  EXPECT_EQ(RunTransaction(&all, std::tie(source), absl::Minutes(1), buy),
            absl::ResourceExhaustedError(
                "2 tries have failed; the last commit: rolled back, and may be "
                "run again: resource.cards: refused"));
}

TEST_F(SlowResourceTest, ARefusalNamesTheFailureOfAnotherResource) {
  int tries = 0;
  const auto buy = [&](sqlite3*, DatabaseTransaction* txn) {
    if (++tries == 1) return gifts.Add("busy", txn);
    return cards.Add(tries == 2 ? "no" : "limit", txn);
  };
  const absl::Status status =
      RunTransaction(&all, std::tie(source), absl::Minutes(1), buy);
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
  EXPECT_THAT(
      std::string(status.message()),
      EndsWith("too many attempts; an earlier commit: rolled back, and "
               "may be run again: resource.gifts: all threads are busy"));
}

TEST_F(SlowResourceTest, RecoveryMakesEightCallsAtOnce) {
  for (int i = 0; i < 16; ++i) CommitDuringOutage("work");
  card_api.group_size = 8;
  EXPECT_EQ(all.Recover(), absl::OkStatus());
  EXPECT_EQ(card_api.committed().size(), 16U);
}

TEST_F(SlowResourceTest, RecoveryAwaitsAtMostEightCalls) {
  for (int i = 0; i < 9; ++i) CommitDuringOutage("work");
  card_api.group_size = 9;
  EXPECT_THAT(all.Recover().ToString(), HasSubstr("did not answer"));
  EXPECT_THAT(log.Text(), HasSubstr("did not answer within 100ms"));
}

TEST_F(SlowResourceTest, RecoveryCallsTheOverridesOfASubclass) {
  struct Counting : ResourceDatabase {
    using ResourceDatabase::ResourceDatabase;
    absl::Status Finish(const TxnId& txn, Decision decision,
                        const std::string& receipt) override {
      ++calls;
      return ResourceDatabase::Finish(txn, decision, receipt);
    }
    int calls = 0;
  };
  CommitDuringOutage("work");
  Counting counting("cards", &card_api);
  Databases other({sqlite.get(), &counting},
                  {absl::InfiniteDuration(), absl::ZeroDuration(), &log});
  EXPECT_EQ(other.Recover(), absl::OkStatus());
  EXPECT_EQ(counting.calls, 1);
  EXPECT_EQ(card_api.committed().size(), 1U);
}

TEST_F(SlowResourceTest, ALossOutranksAnOutage) {
  CommitDuringOutage("stuck");
  CommitDuringOutage("expired");
  card_api.on_apply = [](const std::string& work) {
    return work == "stuck" ? absl::UnavailableError("HTTP 500")
                           : absl::DataLossError("the hold has expired");
  };
  EXPECT_TRUE(absl::IsDataLoss(all.Recover()));
  EXPECT_TRUE(absl::IsDataLoss(all.Health()));
}

TEST_F(SlowResourceTest, ACallThatUsesUpTheTimeHidesNoLoss) {
  CommitDuringOutage("expired");
  card_api.Apply(card_api.prepared().at(0), Decision::kAbort, "",
                 [](const absl::Status&) {});
  CommitDuringOutage("stuck");
  card_api.on_apply = [this](const std::string& work) {
    if (work == "expired") return absl::DataLossError("the hold has expired");
    now += absl::Seconds(8);
    return absl::UnavailableError("HTTP 504");
  };
  EXPECT_TRUE(absl::IsDataLoss(NewProcessOnFakeTime()->Recover()));
}

TEST_F(SlowResourceTest, ABacklogHidesNoLossOfAListedBranch) {
  CommitDuringOutage("expired");
  CommitDuringOutage("stuck");
  card_api.on_apply = [this](const std::string& work) {
    now += absl::Seconds(work == "stuck" ? 8 : 1);
    return work == "stuck" ? absl::UnavailableError("HTTP 504")
                           : absl::DataLossError("the hold has expired");
  };
  for (int i = 0; i < 3; ++i) CommitDuringOutage("stuck");
  const std::unique_ptr<Databases> process = NewProcessOnFakeTime();
  for (int run = 0; run < 5; ++run)
    EXPECT_TRUE(absl::IsDataLoss(process->Recover())) << run;
}

TEST_F(SlowResourceTest, TheLogHasAMessageThatTheResourceAllows) {
  CommitDuringOutage("work");
  card_api.on_apply = [](const std::string&) {
    return ResourceDatabase::AllowInLog(absl::UnavailableError("HTTP 500"));
  };
  EXPECT_EQ(all.Recover(), absl::UnavailableError("HTTP 500"));
  EXPECT_THAT(log.Text(),
              HasSubstr("UNAVAILABLE: HTTP 500 (runbook: database-branch-"));
}

TEST_F(SlowResourceTest, AStartAbortsNoRunningTransaction) {
  // SQLite's write lock would keep the new process from storing an abort, so
  // the transaction's branch is prepared by hand.
  ASSERT_EQ(Commit("read"), absl::OkStatus());
  TxnId id = last_id;
  ++id.number.sequence;
  card_api.Prepare(id, "work", [](const Vote&) {});
  const Databases next({sqlite.get(), &cards},
                       {absl::Milliseconds(10), absl::Hours(1), &log});
  EXPECT_EQ(next.Health(), absl::OkStatus());
  EXPECT_THAT(card_api.prepared(), ElementsAre(id));
  // The destructor returns once the branch has ended.
  card_api.FileResource::Apply(id, Decision::kCommit, "work",
                               [](const absl::Status&) {});
}

TEST_F(SlowResourceTest, AShortJobFinishesWhatACrashHasLeft) {
  ASSERT_EQ(Commit("read"), absl::OkStatus());
  TxnId id = last_id;
  ++id.number.sequence;
  card_api.Prepare(id, "work", [](const Vote&) {});
  {
    const Databases job({sqlite.get(), &cards},
                        {absl::Seconds(5), absl::Milliseconds(500), &log});
  }
  EXPECT_THAT(card_api.prepared(), IsEmpty());
  EXPECT_THAT(log.Names(), IsEmpty());
}

TEST_F(SlowResourceTest, AFailureIsReportedWhileTheFirstRunGoesOn) {
  for (const char* work : {"stuck", "expired", "stuck", "stuck"})
    CommitDuringOutage(work);
  const std::unique_ptr<Databases> process = NewProcessOnFakeTime();
  std::vector<absl::StatusCode> healths;
  std::vector<bool> logged;
  card_api.on_apply = [&](const std::string& work) {
    healths.push_back(process->Health().code());
    logged.push_back(!log.Names().empty());
    now += absl::Seconds(1);
    return work == "stuck" ? absl::UnavailableError("HTTP 504")
                           : absl::DataLossError("the hold has expired");
  };
  EXPECT_THAT(process->Recover().ToString(),
              HasSubstr("expired (runbook: database-branch-stuck)"));
  using Code = absl::StatusCode;
  EXPECT_THAT(healths, ElementsAre(Code::kOk, Code::kUnavailable,
                                   Code::kDataLoss, Code::kDataLoss));
  EXPECT_THAT(logged, ElementsAre(false, true, true, true));
  EXPECT_THAT(log.Text(), Not(HasSubstr("database-fail-over")));
}

TEST_F(SlowResourceTest, ALongRunEndsNoProblemThatItHasNotChecked) {
  CommitDuringOutage("stuck");
  CommitDuringOutage("expired");
  const std::unique_ptr<Databases> process = NewProcessOnFakeTime();
  std::vector<bool> losses;
  card_api.on_apply = [&](const std::string& work) {
    losses.push_back(absl::IsDataLoss(process->Health()));
    now += absl::Seconds(1);
    return work == "stuck" ? absl::UnavailableError("HTTP 504")
                           : absl::DataLossError("the hold has expired");
  };
  for (int run = 0; run < 2; ++run) process->Recover().IgnoreError();
  EXPECT_THAT(losses, ElementsAre(false, false, true, true));
  EXPECT_THAT(log.Text(), Not(HasSubstr("over after")));
}

TEST_F(SlowResourceTest, AnExitWaitsForOneTimeoutOfASilentResource) {
  for (int i = 0; i < 10; ++i) CommitDuringOutage("work");
  CrashAfterPrepare();
  card_api.is_silent = true;
  EXPECT_LE(TimeOfExit(absl::ZeroDuration()), absl::Seconds(5 + 15 + 1));
  EXPECT_EQ(card_api.unanswered.size(), 8U);
}

TEST_F(SlowResourceTest, AnExitSoonLeavesAResourceThatFails) {
  for (int i = 0; i < 10; ++i) CommitDuringOutage("work");
  CrashAfterPrepare();
  card_api.on_apply = [this](const std::string&) {
    now += absl::Seconds(2);
    return absl::UnavailableError("HTTP 504");
  };
  EXPECT_LE(TimeOfExit(absl::ZeroDuration()), absl::Seconds(5 + 2 + 1));
}

TEST_F(SlowResourceTest, AnExitStopsALaterRunAfterItsCurrentCall) {
  for (int i = 0; i < 20; ++i) CommitDuringOutage("work");
  card_api.on_apply = [this](const std::string&) {
    now += absl::Seconds(1);
    return absl::OkStatus();
  };
  EXPECT_LE(TimeOfExit(absl::Milliseconds(12500)), absl::Seconds(1));
  EXPECT_THAT(card_api.prepared(), Not(IsEmpty()));
}

TEST_F(SlowResourceTest, OneBadBranchKeepsNoShortJobFromTheOthers) {
  CommitDuringOutage("stuck");
  CrashAfterPrepare();
  card_api.on_apply = [](const std::string& work) {
    return work == "stuck" ? absl::UnavailableError("HTTP 500")
                           : absl::OkStatus();
  };
  TimeOfExit(absl::ZeroDuration());
  EXPECT_EQ(card_api.prepared().size(), 1U);
}

TEST_F(SlowResourceTest, AnUnansweredCallHidesNoOtherError) {
  card_api.is_silent = true;
  EXPECT_EQ(Commit("work"), absl::OkStatus());
  card_api.is_silent = false;
  CommitDuringOutage("work");
  card_api.on_apply = [](const std::string&) {
    return absl::UnavailableError("HTTP 504");
  };
  EXPECT_EQ(all.Recover(), absl::UnavailableError("HTTP 504"));
}

TEST_F(SlowResourceTest, AnOpenBranchOfAResourceLocksNoRows) {
  {
    Databases process({sqlite.get(), &cards},
                      {absl::InfiniteDuration(), absl::ZeroDuration(), &log});
    DatabaseTransaction txn(&process);
    ASSERT_EQ(cards.Add("work", &txn), absl::OkStatus());
    ASSERT_EQ(sqlite->Begin(db.get(), &txn), absl::OkStatus());
    card_api.is_silent = true;
    EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
  }
  EXPECT_THAT(log.Text(), HasSubstr("may stay unfinished in a resource"));
}

}  // namespace
}  // namespace trivet::slow_resource_test
