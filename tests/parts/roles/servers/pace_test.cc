// SPDX-License-Identifier: Apache-2.0
//
// A service under load. Time-outs that could end a wait are an hour long, so
// each test ends only if the rule that it names holds.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace pace_test {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;

constexpr absl::Duration kNever = absl::Hours(1);
constexpr char kSchema[] =
    "CREATE TABLE account (id int PRIMARY KEY, cents int);"
    "INSERT INTO account VALUES (1, 0), (2, 0), (3, 0)";

// The work is "ACCOUNT CENTS".
absl::StatusOr<std::string> Change(SqlSession& sql, const std::string& work,
                                   const std::string& new_cents) {
  const std::pair<std::string, std::string> words = absl::StrSplit(work, ' ');
  const auto rows = sql.Run(
      "UPDATE account SET cents = " + new_cents +
          " WHERE id = $1 AND cents + $2 >= 0 RETURNING cents",
      {SqlValue::Numeric(words.first), SqlValue::Numeric(words.second)});
  if (rows.empty()) return absl::FailedPreconditionError("no funds");
  return rows[0][0].text;
}

absl::Status Fence(Resource* east, Epoch epoch) {
  return internal::ResourceAccess::FenceWithMarkers(east, "east", epoch, {});
}

struct Network : InProcessTransport {
  using InProcessTransport::InProcessTransport;
  void Send(Envelope envelope) override {
    constexpr char kDecisionFrame = 3;
    if (!loses_decisions || envelope.payload[1] != kDecisionFrame)
      InProcessTransport::Send(std::move(envelope));
  }
  TransportStatus Diagnose() const override {
    TransportStatus status;
    status.links.emplace_back().role = "absent";
    status.links[0].error = absl::UnavailableError("connection refused");
    return status;
  }
  std::atomic<bool> loses_decisions{false};
};

struct Pace : ::testing::Test {
  explicit Pace(bool sqlite = false) : is_sqlite(sqlite) {
    for (const char* const database : {"east", "west"}) {
      EXPECT_EQ(
          Session(postgres).Run(absl::StrCat("CREATE DATABASE ", database)),
          "");
      EXPECT_EQ(Session(Url(database)).Run(kSchema), "");
    }
    tuning.lock_timeout = tuning.statement_timeout = timing.prepare_timeout =
        kNever;
    where.drain_timeout = absl::ZeroDuration();
  }

  std::string Url(const std::string& database) const {
    return absl::StrCat("postgres://postgres@127.0.0.1:", postgres.port(), "/",
                        database);
  }

  Resource& Open(const std::string& name) {
    const auto run = [this, name](SqlSession& sql, const std::string& work) {
      if (name == "east") in_east(sql);
      return Change(sql, work, is_sqlite ? "cents" : "cents + $2");
    };
    if (is_sqlite) {
      const auto confirm = [](SqlSession& sql, const std::string& work) {
        Change(sql, work, "cents + $2").IgnoreError();
      };
      data[name] =
          SqliteResource::Open(folder.Sub(name),
                               {/*create=*/true, kSchema, run, confirm,
                                [](SqlSession&, const std::string&) {}})
              .value();
    } else {
      data[name] = PostgresResource::Open({Url(name)}, run, tuning).value();
    }
    return *data[name];
  }
  void StartAll() {
    ParticipantOptions options;
    options.inquire_min = options.inquire_max = kPatience;
    bank = ElectedCoordinator::Start(net, "bank", where, timing).value();
    for (const char* const name : {"east", "west"})
      roles[name] =
          ElectedParticipant::Start(net, name, &Open(name), where, options)
              .value();
    ASSERT_EQ(Pay("1 0"), absl::OkStatus());
  }

  absl::Status Pay(const std::string& work) {
    return bank
        ->Commit(absl::StrCat("key-", ++keys), {{"east", work}, {"west", work}},
                 kPatience, payment)
        .status();
  }
  void PayAtOnce(int clients, int each, const std::string& work) {
    std::vector<std::thread> all(static_cast<size_t>(clients));
    for (std::thread& client : all) {
      client = std::thread([&] {
        for (int i = 0; i < each; ++i) EXPECT_EQ(Pay(work), absl::OkStatus());
      });
    }
    for (std::thread& client : all) client.join();
  }

  // These call east's resource directly.
  void FenceEast() { ASSERT_EQ(Fence(&Open("east"), 1), absl::OkStatus()); }
  std::future<Vote> Prepare(uint64_t sequence, const std::string& work,
                            bool has_key = true) {
    std::promise<Vote> vote;
    std::future<Vote> result = vote.get_future();
    const TxnId id = {"bank#1", {1, sequence}};
    auto done = [to = std::move(vote)](Vote given) mutable {
      to.set_value(std::move(given));
    };
    if (has_key) {
      data["east"]->PrepareOnce(id, {absl::StrCat(sequence), work},
                                std::move(done));
    } else {
      data["east"]->Prepare(id, work, std::move(done));
    }
    return result;
  }
  void Commit(uint64_t sequence) {
    data["east"]->Apply({"bank#1", {1, sequence}}, Decision::kCommit, "",
                        [](const absl::Status& status) {
                          EXPECT_EQ(status, absl::OkStatus());
                        });
  }

  const bool is_sqlite;
  const TempDir folder{WhereSyncsAreCheap()};
  PostgresServer postgres{
      {"max_prepared_transactions=64", "max_connections=60"}};
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  Network transport{threads.get()};
  const RoleNetwork net{threads.get(), &transport};
  ElectedOptions where = {"file://" + folder.Sub("logs"), /*create=*/true};
  PostgresResourceOptions tuning;
  CoordinatorOptions timing;
  CommitOptions payment;
  std::function<void(SqlSession&)> in_east = [](SqlSession&) {};
  std::atomic<int> keys{0};
  std::atomic<int> runs{0};
  std::map<std::string, std::unique_ptr<Resource>> data;
  std::map<std::string, std::unique_ptr<ElectedParticipant>> roles;
  std::unique_ptr<ElectedCoordinator> bank;
};

struct PaceTest : Pace, ::testing::WithParamInterface<bool> {
  PaceTest() : Pace(GetParam()) {}
};
INSTANTIATE_TEST_SUITE_P(IsSqlite, PaceTest, ::testing::Bool());

TEST_P(PaceTest, ADepositCanBeSpentAtOnceEvenIfItsCommitIsLost) {
  timing.resend_max = timing.resend_min = absl::Milliseconds(20);
  payment.await_apply = false;
  StartAll();
  for (int i = 0; i < 40; ++i) {
    transport.loses_decisions = i % 2 == 0;
    ASSERT_EQ(Pay("1 100"), absl::OkStatus());
    ASSERT_EQ(Pay("1 -100"), absl::OkStatus());
  }
  EXPECT_TRUE(absl::IsFailedPrecondition(Pay("1 -1")));
}

TEST_P(PaceTest, ABranchWithoutAKeyBeginsAfterAnEarlierCommit) {
  FenceEast();
  for (uint64_t i = 1; i <= 40; ++i) {
    const Vote vote =
        Prepare(i, i % 2 == 1 ? "1 100" : "1 -100", /*has_key=*/false).get();
    ASSERT_EQ(vote.kind, Vote::kYes) << vote.reason;
    if (i < 40) Commit(i);
  }
}

// The queue of all clients is five times as long as the time-out.
TEST_P(PaceTest, OverloadWastesLittleWork) {
  constexpr int kClients = 100;
  constexpr int kEach = 2;
  timing.prepare_timeout = tuning.statement_timeout = absl::Milliseconds(400);
  in_east = [this](SqlSession&) {
    ++runs;
    LetTimePass(absl::Milliseconds(20));  // The slow work.
  };
  StartAll();
  PayAtOnce(kClients, kEach, "1 1");
  EXPECT_LE(runs, kClients * (kEach + 3));
}

TEST_P(PaceTest, ABranchThatHasQueuedForTooLongDoesNotRun) {
  tuning.statement_timeout = absl::Seconds(5);
  std::promise<void> queued;
  in_east = [this, &queued](SqlSession&) {
    if (++runs > 1) return;
    queued.get_future().wait();
    LetTimePass(absl::Milliseconds(2600));  // The slow work.
  };
  FenceEast();
  std::future<Vote> slow = Prepare(1, "1 1", /*has_key=*/false);
  std::future<Vote> late = Prepare(2, "2 1");
  queued.set_value();
  EXPECT_EQ(slow.get().kind, Vote::kYes);
  EXPECT_EQ(late.get().obstacle, Vote::kOverload);
  EXPECT_EQ(runs, 1);
}

TEST_F(Pace, ALockedRowDelaysOnlyThoseWhoNeedIt) {
  StartAll();
  Session office(Url("east") + "?application_name=office");
  ASSERT_EQ(office.Run("BEGIN; SELECT id FROM account WHERE id = 1 FOR UPDATE"),
            "1");
  std::thread blocked([this] { PayAtOnce(10, 1, "1 1"); });
  Eventually([&] {
    EXPECT_EQ(Pay("2 1"), absl::OkStatus());
    return ::testing::Value(
        absl::StrJoin(roles["east"]->Status().warnings, "\n"),
        ContainsRegex("another program holds a row of account: process [0-9]+, "
                      "\"office\"; 10 requests have waited"));
  });
  PayAtOnce(4, 10, "3 1");
  EXPECT_EQ(office.Run("COMMIT"), "");
  blocked.join();
  EXPECT_THAT(roles["east"]->Status().warnings, ::testing::IsEmpty());
}

// The baskets never end their first tries.
TEST_F(Pace, ALineServesTheRequestsThatCanProceed) {
  tuning.connections = 12;
  StartAll();
  Session office(Url("east"));
  ASSERT_EQ(office.Run("BEGIN; SELECT id FROM account WHERE id = 1 FOR UPDATE"),
            "1");
  const auto send = [&](const std::string& work) {
    CommitOptions options;
    options.line = "account 2";
    return bank->CommitAsync(absl::StrCat("key-", ++keys), {{"east", work}},
                             2 * kPatience, kFuture, options);
  };
  std::vector<std::future<CommitResult>> baskets(4);
  for (auto& basket : baskets) basket = send("1 1");
  for (int i = 0; i < 10; ++i)
    ASSERT_EQ(send("2 1").get().status(), absl::OkStatus());
  EXPECT_EQ(office.Run("COMMIT"), "");
  for (auto& basket : baskets)
    EXPECT_EQ(basket.get().status(), absl::OkStatus());
}

// The waits end before the resource has found out who holds the row.
TEST_F(Pace, ALockedRowIsNoReasonToResign) {
  tuning.connections = 10;
  tuning.lock_timeout = absl::Milliseconds(10);
  StartAll();
  Session office(Url("east"));
  ASSERT_EQ(office.Run("BEGIN; SELECT id FROM account WHERE id = 1 FOR UPDATE"),
            "1");
  std::thread blocked([this] { PayAtOnce(10, 1, "1 1"); });
  Eventually([&] { return bank->Counters().aborts >= 40; });
  const RoleStatus status = roles["east"]->Status();
  EXPECT_EQ(status.obstacle, absl::OkStatus());
  EXPECT_THAT(absl::StrJoin(status.warnings, "\n"),
              ::testing::Not(HasSubstr("has failed")));
  EXPECT_EQ(office.Run("COMMIT"), "");
  blocked.join();
}

TEST_F(Pace, ALockTimeoutWithoutAKeyIsAConflict) {
  tuning.lock_timeout = absl::Milliseconds(10);
  FenceEast();
  Session office(Url("east"));
  ASSERT_EQ(office.Run("BEGIN; SELECT id FROM account WHERE id = 1 FOR UPDATE"),
            "1");
  const Vote vote = Prepare(1, "1 1", /*has_key=*/false).get();
  EXPECT_EQ(vote.obstacle, Vote::kConflict);
  EXPECT_THAT(vote.reason, HasSubstr("lock timeout"));
}

TEST_F(Pace, ABranchWaitsForAnotherProgramUntilItsConnectionIsNeeded) {
  FenceEast();
  Session office(Url("east"));
  ASSERT_EQ(office.Run("BEGIN; UPDATE account SET cents = 5 WHERE id = 1; "
                       "PREPARE TRANSACTION 'audit'"),
            "");
  std::future<Vote> blocked = Prepare(1, "1 1");
  Eventually([&] { return !data["east"]->SafetyWarnings().empty(); });
  EXPECT_EQ(Prepare(2, "2 1").get().kind, Vote::kYes);
  const Vote vote = blocked.get();
  EXPECT_EQ(vote.obstacle, Vote::kHeldRow);
  EXPECT_THAT(vote.reason, HasSubstr("the prepared transaction \"audit\""));
}

TEST_F(Pace, AWatchThatFailsIsAWarning) {
  FenceEast();
  Session office(Url("east"));
  ASSERT_EQ(office.Run("ALTER FUNCTION pg_blocking_pids RENAME TO renamed"),
            "");
  ASSERT_EQ(office.Run("BEGIN; SELECT id FROM account WHERE id = 1 FOR UPDATE"),
            "1");
  std::future<Vote> blocked = Prepare(1, "1 1");
  Eventually([&] {
    return ::testing::Value(
        absl::StrJoin(data["east"]->SafetyWarnings(), "\n"),
        ContainsRegex("watch of waits fails: .*pg_blocking_pids"));
  });
  EXPECT_EQ(office.Run("COMMIT"), "");
  EXPECT_EQ(blocked.get().kind, Vote::kYes);
}

TEST_F(Pace, AnOlderBranchGivesWayAndAYoungerOneWaits) {
  tuning.connections = 2;
  FenceEast();
  ASSERT_EQ(Prepare(2, "1 1").get().kind, Vote::kYes);
  std::future<Vote> younger = Prepare(3, "1 1");
  const Vote older = Prepare(1, "1 1").get();
  EXPECT_THAT(older.reason,
              HasSubstr("deadlock, because the later transaction bank#1/1.2"));
  EXPECT_EQ(older.obstacle, Vote::kConflict);
  Commit(2);
  EXPECT_EQ(younger.get().result, "2");
}

TEST_F(Pace, ARequestLocksNoRowWhileOneOfItsParticipantsIsCutOff) {
  in_east = [this](SqlSession&) { ++runs; };
  StartAll();
  const auto pay = [&](absl::Duration timeout) {
    return bank->Commit("k", {{"east", "1 1"}, {"absent", "1 1"}}, timeout)
        .status();
  };
  EXPECT_THAT(pay(absl::Seconds(1)).ToString(),
              ContainsRegex("DEADLINE_EXCEEDED.*absent"));
  EXPECT_EQ(runs, 1);
  data["absent"] =
      PostgresResource::Open({Url("west")}, [](SqlSession&,
                                               const std::string&) {
        return std::string();
      }).value();
  roles["absent"] =
      ElectedParticipant::Start(net, "absent", data["absent"].get(), where)
          .value();
  EXPECT_EQ(pay(kPatience), absl::OkStatus());
}

// A branch runs again only if one was overdue, after a wait of 100 ms.
TEST_F(Pace, AHotRowWastesLittleWork) {
  in_east = [this](SqlSession&) { ++runs; };
  StartAll();
  PayAtOnce(16, 10, "1 1");
  EXPECT_LE(runs, 5 * 16 * 10);
}

TEST_F(Pace, BranchesForAHeldRowLeaveTheConnectionToOthersAndRaiseNoWarning) {
  FenceEast();
  ASSERT_EQ(Prepare(1, "1 1").get().kind, Vote::kYes);
  std::vector<std::future<Vote>> hot;
  for (uint64_t i = 2; i <= 6; ++i) hot.push_back(Prepare(i, "1 1"));
  EXPECT_EQ(Prepare(7, "2 1").get().kind, Vote::kYes);
  for (std::future<Vote>& vote : hot)
    EXPECT_EQ(vote.get().obstacle, Vote::kHeldRow);
  EXPECT_THAT(data["east"]->SafetyWarnings(), ::testing::IsEmpty());
}

TEST_F(Pace, AQuietResourceUsesAllConnectionsAgainAfterADeadlock) {
  tuning.connections = 2;
  Event both_run;
  in_east = [&](SqlSession&) {
    const int run = ++runs;
    if (run == 3) both_run.Wait();
    if (run == 4) both_run.Notify();
  };
  FenceEast();
  ASSERT_EQ(Prepare(2, "1 1").get().kind, Vote::kYes);
  ASSERT_THAT(Prepare(1, "1 1").get().reason, HasSubstr("deadlock"));
  LetTimePass(absl::Seconds(3));
  std::future<Vote> first = Prepare(3, "2 1");
  EXPECT_EQ(Prepare(4, "3 1").get().kind, Vote::kYes);
  EXPECT_EQ(first.get().kind, Vote::kYes);
}

TEST_F(Pace, AWaitingBranchGivesUpAndNamesTheHolder) {
  tuning.statement_timeout = absl::Seconds(4);
  FenceEast();
  ASSERT_EQ(Prepare(1, "1 1").get().kind, Vote::kYes);
  std::future<Vote> waiting = Prepare(2, "1 1");
  EXPECT_EQ(Prepare(3, "2 1", /*has_key=*/false).get().kind, Vote::kYes);
  const Vote vote = waiting.get();
  EXPECT_EQ(vote.obstacle, Vote::kHeldRow);
  EXPECT_THAT(vote.reason, HasSubstr("bank#1/1.1"));
}

TEST_P(PaceTest, AnAbortDropsAQueuedBranchAndCancelsARunningOne) {
  Event has_begun;
  in_east = [&](SqlSession& sql) {
    if (++runs > 1) return;
    has_begun.Notify();
    sql.Run(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT "
        "count(*) FROM n");
  };
  FenceEast();
  std::future<Vote> endless = Prepare(1, "1 1", /*has_key=*/false);
  has_begun.Wait();
  std::future<Vote> queued = Prepare(2, "2 1");
  for (const uint64_t sequence : {2U, 1U, 99U})
    data["east"]->InterruptAbortedBranch({"bank#1", {1, sequence}});
  EXPECT_EQ(endless.get().kind, Vote::kNo);
  EXPECT_EQ(queued.get().kind, Vote::kNo);
  EXPECT_EQ(runs, 1);
  EXPECT_EQ(Prepare(99, "1 1").get().kind, Vote::kYes);
}

TEST_F(Pace, TheRepeatOfARequestThatHasTimedOutGivesWay) {
  tuning.lock_timeout = absl::Milliseconds(100);
  timing.prepare_timeout = absl::Seconds(2);
  in_east = [&](SqlSession& sql) {
    if (sql.context().key == "slow") sql.Run("SELECT pg_sleep(3600)");
  };
  StartAll();
  bank->CommitAsync("slow", {{"east", "3 1"}}, kNever,
                    [](const CommitResult&) {});
  Eventually([&] { return !data["east"]->SafetyWarnings().empty(); });
  EXPECT_THAT(data["east"]->SafetyWarnings(),
              ::testing::ElementsAre(HasSubstr("still running")));
  EXPECT_EQ(Pay("1 1"), absl::OkStatus());
  bank.reset();
  roles.clear();
  Session(postgres).Run(
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = "
      "'east'");
}

TEST_P(PaceTest, AnExceptionIsANoVote) {
  in_east = [this](SqlSession&) {
    if (++runs == 1) throw std::out_of_range("stoi");
  };
  FenceEast();
  const Vote vote = Prepare(1, "1 1").get();
  EXPECT_EQ(vote.kind, Vote::kNo);
  EXPECT_THAT(vote.reason, HasSubstr("exception: stoi"));
  EXPECT_EQ(Prepare(2, "1 1").get().kind, Vote::kYes);
}

TEST_P(PaceTest, RunForOneRowReturnsTheRowOrSaysWhyNot) {
  in_east = [](SqlSession& sql) {
    const auto run = [&](const std::string& rest) {
      return sql.RunForOneRow("SELECT id FROM account " + rest, {2});
    };
    EXPECT_EQ(run("WHERE id = $1").value().at(0).number().value(), 2);
    EXPECT_TRUE(absl::IsNotFound(run("WHERE id = -1 * $1").status()));
    EXPECT_THAT(run("WHERE id <> $1").status().ToString(), HasSubstr("2 rows"));
    EXPECT_EQ(sql.status(), absl::OkStatus());
    EXPECT_THAT(run("WHERE typo = $1").status().ToString(), HasSubstr("typo"));
  };
  FenceEast();
  EXPECT_THAT(Prepare(1, "1 1").get().reason, HasSubstr("typo"));
}

// Its connection stops in the middle of Fence, as if the process were frozen.
TEST_F(Pace, ALeaderThatIsFrozenInItsOwnTransactionBlocksNoFence) {
  TcpProxy proxy(postgres.port());
  const auto frozen =
      PostgresResource::Open(
          {absl::StrCat("postgres://postgres@127.0.0.1:", proxy.port(),
                        "/east")},
          [](SqlSession&, const std::string&) { return std::string(); })
          .value();
  Session office(Url("east"));
  ASSERT_EQ(Fence(frozen.get(), 1), absl::OkStatus());
  ASSERT_EQ(office.Run("BEGIN; SELECT 1 FROM trivet_participant FOR UPDATE"),
            "1");
  auto fenced =
      std::async(std::launch::async, [&] { return Fence(frozen.get(), 2); });
  Eventually([&] {
    return Session(postgres).Run("SELECT 1 FROM pg_locks WHERE NOT granted") ==
           "1";
  });
  proxy.Hold(/*to_server=*/true, /*to_client=*/true);
  ASSERT_EQ(office.Run("COMMIT"), "");
  Resource& next = Open("east");
  Eventually([&] { return Fence(&next, 3).ok(); });
  EXPECT_FALSE(fenced.get().ok());
}

TEST_F(Pace, SeveralConnectionsDoNotDeadlockOnAHotRow) {
  tuning.connections = 8;
  StartAll();
  PayAtOnce(16, 10, "1 1");
  EXPECT_EQ(Pay("1 -160"), absl::OkStatus());
}

TEST_F(Pace, AFunctionMayDeallocateAllStatements) {
  in_east = [](SqlSession& sql) { sql.Run("DEALLOCATE ALL"); };
  StartAll();
  EXPECT_EQ(Pay("1 1"), absl::OkStatus());
}

TEST_F(Pace, TheRepeatOfASlowStatementGivesWay) {
  tuning.statement_timeout = absl::Seconds(2);
  std::atomic<int> slow_runs{2};
  in_east = [&](SqlSession& sql) {
    if (slow_runs-- > 0) sql.Run("SELECT pg_sleep(3600)");
  };
  FenceEast();
  EXPECT_EQ(Prepare(1, "1 1").get().obstacle, Vote::kNoObstacle);
  EXPECT_THAT(data["east"]->SafetyWarnings(),
              ::testing::ElementsAre(HasSubstr("statement_timeout")));
  std::future<Vote> repeat = Prepare(1, "1 1");
  std::future<Vote> other = Prepare(2, "2 1", /*has_key=*/false);
  EXPECT_EQ(repeat.get().obstacle, Vote::kHeldRow);
  EXPECT_EQ(other.get().kind, Vote::kYes);
}

TEST_F(Pace, ASettingLastsForOneBranch) {
  std::vector<std::string> seen;
  in_east = [&](SqlSession& sql) {
    seen.push_back(sql.Run("SHOW application_name").at(0).at(0).text);
    sql.Run(seen.size() == 1
                ? "SET application_name = x"
                : "SELECT set_config('application_name', 'y', false)");
  };
  FenceEast();
  for (uint64_t i = 1; i <= 3; ++i)
    ASSERT_EQ(Prepare(i, absl::StrCat(i, " 1")).get().kind, Vote::kYes);
  EXPECT_THAT(seen, ::testing::Each(seen.at(0)));
}

TEST_F(Pace, AnApplicationsOwnErrorCodeIsARefusal) {
  std::string code;
  in_east = [&](SqlSession& sql) {
    sql.Run("DO $$ BEGIN RAISE 'frozen' USING errcode = '" + code +
            "'; END $$");
  };
  FenceEast();
  uint64_t sequence = 0;
  for (const char* const next : {"45000", "U0001", "PX001", "44000", "40001"}) {
    code = next;
    EXPECT_EQ(Prepare(++sequence, "1 1").get().is_refusal, code != "40001")
        << code;
  }
}

}  // namespace
}  // namespace pace_test
}  // namespace trivet
