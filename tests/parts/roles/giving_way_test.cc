// SPDX-License-Identifier: Apache-2.0
//
// A leader that runs but gets nothing done lets its standby try.

#include <atomic>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/parts/roles/patience.h"
#include "src/txn/status/role_problems.h"
#include "src/txn/status/symptoms.h"
#include "tests/parts/roles/account.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/roles/elected.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace giving_way_test {
namespace {

// One process's access to the network. It reports that it is connected.
struct Port : Transport {
  explicit Port(InProcessTransport* network) : wire(network) {}

  void Register(const std::string& role, RoleNetwork::Receiver receiver) {
    wire->Register(role,
                   [this, deliver = std::move(receiver)](Envelope envelope) {
                     if (is_reachable) deliver(std::move(envelope));
                   });
  }
  void Unregister(const std::string& role) const { wire->Unregister(role); }
  void Send(Envelope envelope) override { wire->Send(std::move(envelope)); }
  TransportStatus Diagnose() const override {
    TransportStatus status;
    status.certificate_has_expired = has_expired;
    for (const char* const role : {"bank", "east"}) {
      status.links.emplace_back().role = role;
      status.links.back().connected = has_links;
      if (!has_links)
        status.links.back().error = absl::UnavailableError("no route");
    }
    if (reaches_west) {
      status.links.emplace_back().role = "west";
      status.links.back().connected = true;
    }
    return status;
  }

  InProcessTransport* const wire;
  std::atomic<bool> is_reachable{true};
  std::atomic<bool> has_expired{false};
  std::atomic<bool> has_links{true};
  std::atomic<bool> reaches_west{false};
};

struct GivingWayTest : ::testing::Test {
  struct East {
    std::unique_ptr<SqliteResource> data;
    std::unique_ptr<ElectedParticipant> role;
  };

  GivingWayTest() {
    where.lease_ttl = absl::Milliseconds(600);
    where.drain_timeout = absl::ZeroDuration();
  }

  East StartEast(Port* port,
                 const SqliteResourceOptions& how = SqliteAccount()) const {
    return StartEastOn({threads.get(), port}, how);
  }
  East StartEastOn(const RoleNetwork& net,
                   const SqliteResourceOptions& how = SqliteAccount()) const {
    ParticipantOptions options;
    options.inquire_min = absl::Milliseconds(10);
    East east = {SqliteResource::Open(folder.Sub("east"), how).value(),
                 nullptr};
    east.role =
        ElectedParticipant::Start(net, "east", east.data.get(), where, options)
            .value();
    return east;
  }
  std::unique_ptr<ElectedCoordinator> StartBank(Port* port) const {
    CoordinatorOptions options;
    options.prepare_timeout = absl::Milliseconds(300);
    return ElectedCoordinator::Start({threads.get(), port}, "bank", where,
                                     options)
        .value();
  }
  static absl::Status Pay(ElectedCoordinator& bank,
                          absl::Duration timeout = kPatience) {
    return bank.Commit("k", {{"east", "k -1"}}, timeout).status();
  }

  absl::Status TryAnother(ElectedCoordinator& bank) {
    const std::string key = std::to_string(++requests);
    return bank.Commit(key, {{"east", key + " 1"}}, absl::Milliseconds(400))
        .status();
  }

  int requests = 0;
  const TempDir folder{WhereSyncsAreCheap()};
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  InProcessTransport network{threads.get()};
  Port good{&network};
  Port bad{&network};
  ElectedOptions where = {"file://" + folder.Sub("logs"), /*create=*/true};
};

TEST_F(GivingWayTest, AnIdleRoleThatReachesNoPeer) {
  bad.has_links = false;
  const East east = StartEast(&bad);
  const auto bank = StartBank(&bad);
  for (const ElectedRole* const role :
       std::initializer_list<const ElectedRole*>{east.role.get(), bank.get()}) {
    Eventually([&] {
      const std::string health = role->Health().ToString();
      return absl::StrContains(health, "reaches no peer") &&
             absl::StrContains(health, "no route");
    });
  }
}

TEST_F(GivingWayTest, AStandbyThatReachesNoPeerWarns) {
  const East leader = StartEast(&good);
  ASSERT_EQ(leader.role->AwaitServing(kPatience), absl::OkStatus());
  const East standby = StartEast(&bad);
  Eventually([&] { return standby.role->IsStandby(); });
  EXPECT_TRUE(standby.role->Status().warnings.empty());
  bad.has_links = false;
  EXPECT_THAT(standby.role->Status().warnings,
              ::testing::ElementsAre(::testing::HasSubstr("no route")));
}

TEST_F(GivingWayTest, AParticipantThatReachesOnlyAnotherParticipant) {
  const East east = StartEast(&bad);
  const auto bank = StartBank(&good);
  ASSERT_EQ(Pay(*bank), absl::OkStatus());
  bad.reaches_west = true;
  bad.has_links = false;
  Eventually([&] {
    return absl::StrContains(east.role->Health().message(), "start \"bank\"");
  });
}

TEST_F(GivingWayTest, AParticipantThatItsCoordinatorCannotReach) {
  const auto bank = StartBank(&good);
  {
    const East earlier = StartEast(&good);
    ASSERT_EQ(bank->Commit("first", {{"east", "first 1"}}, kPatience).status(),
              absl::OkStatus());
  }
  bad.is_reachable = false;
  const East leader = StartEast(&bad);
  ASSERT_EQ(leader.role->AwaitServing(kPatience), absl::OkStatus());
  const East standby = StartEast(&good);
  EXPECT_EQ(Pay(*bank), absl::OkStatus());
  EXPECT_EQ(standby.role->Health(), absl::OkStatus());
}

// Each InProcessTransport stands for one copy of a program.
TEST_F(GivingWayTest, AParticipantFollowsItsCoordinatorToAnotherProcess) {
  InProcessTransport other(threads.get());
  const RoleNetwork first(threads.get(), &network);
  const RoleNetwork second(threads.get(), &other);
  const auto bank = ElectedCoordinator::Start(first, "bank", where).value();
  ASSERT_EQ(bank->AwaitServing(kPatience), absl::OkStatus());
  const East apart = StartEastOn(second);
  ASSERT_EQ(apart.role->AwaitServing(kPatience), absl::OkStatus());
  const East near = StartEastOn(first);
  Eventually([&] { return near.role->IsStandby(); });
  EXPECT_THAT(Pay(*bank, absl::Milliseconds(50)).ToString(),
              ::testing::HasSubstr(
                  "participant \"east\" does not serve: it stands by"));

  const auto standby = ElectedCoordinator::Start(second, "bank", where).value();
  EXPECT_EQ(Pay(*bank), absl::OkStatus());
  EXPECT_EQ(near.role->Health(), absl::OkStatus());
  Eventually([&] { return apart.role->IsStandby(); });
}

TEST_F(GivingWayTest, ACoordinatorThatItsParticipantsCannotReach) {
  const East east = StartEast(&good);
  bad.is_reachable = false;
  const auto leader = StartBank(&bad);
  ASSERT_EQ(leader->AwaitServing(kPatience), absl::OkStatus());
  const auto standby = StartBank(&good);
  Eventually([&] {
    EXPECT_FALSE(TryAnother(*leader).ok());
    return standby->Health().ok();
  });
  EXPECT_EQ(Pay(*standby), absl::OkStatus());
}

TEST_F(GivingWayTest, AnExpiredCertificateWithOpenConnections) {
  const auto leader = StartBank(&bad);
  ASSERT_EQ(leader->AwaitServing(kPatience), absl::OkStatus());
  const auto standby = StartBank(&good);
  bad.has_expired = true;
  EXPECT_EQ(standby->AwaitServing(kPatience), absl::OkStatus());
}

TEST_F(GivingWayTest, AParticipantWhoseSqlAlwaysFails) {
  SqliteResourceOptions broken = SqliteAccount();
  broken.reserve = [](SqlSession& sql, const std::string& /*work*/) {
    sql.Run("SELECT misspelt FROM account");
    return "";
  };
  const East leader = StartEast(&bad, broken);
  ASSERT_EQ(leader.role->AwaitServing(kPatience), absl::OkStatus());
  const East standby = StartEast(&good);
  const auto bank = StartBank(&good);
  Eventually([&] { return TryAnother(*bank).ok(); });
}

TEST(PatienceTest, DoublesUntilATermHasBeenCalm) {
  internal::Patience patience(absl::Seconds(10));
  MonotonicTime now;
  const auto seconds_until_it_runs_out = [&] {
    int seconds = 0;
    for (; seconds < 1000 && !patience.RunsOut(true, now); ++seconds)
      now = now + absl::Seconds(1);
    patience.BeginTerm(now);
    return seconds;
  };
  patience.BeginTerm(now);
  EXPECT_EQ(seconds_until_it_runs_out(), 10);
  EXPECT_EQ(seconds_until_it_runs_out(), 20);
  now = now + absl::Seconds(39);
  EXPECT_FALSE(patience.RunsOut(false, now));
  EXPECT_EQ(seconds_until_it_runs_out(), 40);
  now = now + absl::Seconds(40);
  EXPECT_FALSE(patience.RunsOut(false, now));
  EXPECT_EQ(seconds_until_it_runs_out(), 10);
}

TEST(SymptomsTest, SlowFailuresCountAndExplainTheQueueBehindThem) {
  internal::Symptoms symptoms;
  const MonotonicTime begin;
  Vote failed = Vote::Failure("no standby");
  symptoms.NoteOwnVote(&failed, 1, begin);
  symptoms.NoteOwnVote(&failed, 2, begin);
  EXPECT_FALSE(symptoms.DescribeFailures(begin).has_value());
  symptoms.NoteOwnVote(&failed, 3, begin + absl::Seconds(5));
  EXPECT_TRUE(symptoms.DescribeFailures(begin + absl::Seconds(20)).has_value());
  EXPECT_FALSE(symptoms.DescribeFailures(begin + absl::Minutes(1)).has_value());
  Vote queued = Vote::Overload("overloaded");
  symptoms.NoteOwnVote(&queued, 4, begin + absl::Seconds(6));
  EXPECT_EQ(queued.reason, "overloaded; an earlier one failed: no standby");
}

TEST(SymptomsTest, TheTriesOfOneRequestAreAWarningButNoObstacle) {
  internal::Symptoms symptoms;
  const MonotonicTime now;
  Vote failed = Vote::Failure("no such column secret (SQLSTATE 42703)");
  for (int i = 0; i < 100; ++i) {
    symptoms.NoteOwnVote(&failed, 1, now);
    symptoms.NoteSilence("east", 1, now);
  }
  EXPECT_FALSE(symptoms.DescribeFailures(now).has_value());
  EXPECT_TRUE(symptoms.SilentParticipants(now).empty());
  internal::RoleReport report;
  symptoms.Warn(now, &report);
  ASSERT_EQ(report.problems.size(), 2u);
  EXPECT_TRUE(absl::StrContains(report.problems[0].message, "SQLSTATE 42703"));
  EXPECT_FALSE(absl::StrContains(report.problems[0].message, "secret"));
}

TEST(SymptomsTest, AKeyInProgressIsNoFailure) {
  internal::Symptoms symptoms;
  Vote waits = Vote::KeyInProgress();
  for (int i = 0; i < 100; ++i)
    symptoms.NoteOwnVote(&waits, 1, MonotonicTime());
  internal::RoleReport report;
  symptoms.Warn(MonotonicTime(), &report);
  EXPECT_TRUE(report.status.warnings.empty());
}

}  // namespace
}  // namespace giving_way_test
}  // namespace trivet
