// SPDX-License-Identifier: Apache-2.0
//
// Elected roles without a server: on files, and with leases in SQLite.

#include "trivet/parts/roles/elected.h"

#include <sys/resource.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/base/config.h"  // IWYU pragma: keep
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/backends/stores.h"
#include "tests/parts/roles/account.h"
#include "tests/parts/roles/commit_ids.h"
#include "tests/support/commit_matchers.h"
#include "tests/support/fork.h"
#include "tests/support/hex.h"
#include "tests/support/real_time.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/sqlite/sqlite_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace elected_test {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// ThreadSanitizer has a thread that wakes ten times a second.
#ifdef ABSL_HAVE_THREAD_SANITIZER
constexpr int kWaitsOfASanitizer = 10;
#else
constexpr int kWaitsOfASanitizer = 0;
#endif

struct Account {
  std::unique_ptr<SqliteResource> data;
  std::unique_ptr<ElectedParticipant> role;
};

struct ElectedTest : ::testing::Test {
  ElectedTest() {
    options.create = true;
    options.pause = absl::Milliseconds(10);
  }

  Account Start(const std::string& name,
                const SqliteResourceOptions& how = SqliteAccount()) const {
    Account account = {
        SqliteResource::Open(folder.Sub(name + ".db"), how).value(), nullptr};
    account.role =
        ElectedParticipant::Start(net, name, account.data.get(), options)
            .value();
    return account;
  }
  std::unique_ptr<ElectedCoordinator> StartBank() const {
    return ElectedCoordinator::Start(net, "bank", options).value();
  }
  std::string StartError() const {
    return ElectedCoordinator::Start(net, "bank", options).status().ToString();
  }
  std::string Query(const std::string& name, const std::string& sql) const {
    return SqliteFile(folder.Sub(name + ".db")).Run(sql);
  }

  static CommitResult Pay(ElectedCoordinator& bank, const std::string& key,
                          const std::string& cents = "40",
                          absl::Duration timeout = kPatience) {
    return bank.Commit(
        key, {{"east", key + " -" + cents}, {"west", key + " " + cents}},
        timeout);
  }

  const TempDir folder{WhereSyncsAreCheap()};
  const std::unique_ptr<ThreadExecutor> threads =
      ThreadExecutor::Create().value();
  InProcessTransport transport{threads.get()};
  const RoleNetwork net{threads.get(), &transport};
  ElectedOptions options = {"file://" + folder.Sub("logs")};
};

TEST_F(ElectedTest, StandbysTakeOverAndRequestsApplyOnce) {
  for (const std::string& store :
       {options.store, "sqlite://" + folder.Sub("leases")}) {
    options.store = store;
    {
      const Account east = Start("east");
      const Account west = Start("west");
      const auto bank = StartBank();
      EXPECT_THAT(Pay(*bank, "a").value(), ElementsAre("99960", "100040"));
      const Account next_east = Start("east");
      const auto next_bank = StartBank();
      Eventually([&] {
        return next_east.role->IsStandby() && next_bank->IsStandby();
      });
      EXPECT_FALSE(bank->IsStandby());
      EXPECT_EQ(next_bank->Health(),
                absl::UnavailableError(
                    "role \"bank\": it stands by for another candidate"));
      EXPECT_FALSE(next_bank->With([](Coordinator&) {}));

      EXPECT_TRUE(bank->Stop());
      EXPECT_TRUE(east.role->Stop());
      EXPECT_TRUE(absl::IsCancelled(Pay(*bank, "b").status()));
      EXPECT_THAT(Pay(*next_bank, "b").value(), ElementsAre("99920", "100080"));
      EXPECT_THAT(Pay(*next_bank, "a").value(), ElementsAre("99960", "100040"));
      EXPECT_THAT(Pay(*next_bank, "a", "41").status().ToString(),
                  AllOf(HasSubstr("ALREADY_EXISTS"),
                        HasSubstr("the key was used for other work")));
      const absl::Status refused = Pay(*next_bank, "c", "999999").status();
      EXPECT_THAT(refused, IsRefusal("no funds"));
      EXPECT_THAT(refused.ToString(), HasSubstr("participant \"east\""));
    }
    EXPECT_EQ(Query("west", "SELECT group_concat(request) FROM entry"), "a,b");
    for (const char* const name : {"east.db", "west.db"})
      std::filesystem::remove(folder.Sub(name));
  }
}

TEST_F(ElectedTest, ConcurrentRepeatsOfOneKeyApplyOnce) {
  const Account east = Start("east");
  const Account west = Start("west");
  const auto bank = StartBank();
  std::vector<std::thread> clients(8);
  for (std::thread& client : clients) {
    client = std::thread([&] {
      EXPECT_THAT(Pay(*bank, "a").value(), ElementsAre("99960", "100040"));
    });
  }
  for (std::thread& client : clients) client.join();
  EXPECT_TRUE(bank->Stop() && west.role->Stop());
  EXPECT_EQ(Query("west", "SELECT count(*) FROM entry"), "1");
}

TEST_F(ElectedTest, ALeaderThatLosesItsLeaseCompetesAgain) {
  options.store = "sqlite://" + folder.Sub("leases.db");
  options.lease_ttl = absl::Seconds(1);
  CommitIds ids;
  const auto bank =
      ElectedCoordinator::Start(net, "bank", options, ids.Options()).value();
  const Account east = Start("east");
  const Account west = Start("west");
  ASSERT_THAT(Pay(*bank, "a"), HasCommitted());
  {
    const SqliteFile other(folder.Sub("leases.db"));
    ASSERT_EQ(other.Run("BEGIN IMMEDIATE"), "");  // Renewals fail.
    Eventually([&] { return !bank->With([](Coordinator&) {}); });
    EXPECT_FALSE(bank->Health().ok());
  }
  ASSERT_THAT(Pay(*bank, "b"), HasCommitted());
  EXPECT_GT(ids.Of("b").number.epoch, ids.Of("a").number.epoch);
}

TEST_F(ElectedTest, ALeaderWithAnExpiredCertificateGivesWayOnceItIsCutOff) {
  struct Expiring : InProcessTransport {
    using InProcessTransport::InProcessTransport;
    TransportStatus Diagnose() const override {
      TransportStatus status;
      status.certificate_has_expired = has_expired;
      TransportStatus::Link& link = status.links.emplace_back();
      link.role = "east";
      link.connected = !is_cut_off;
      if (!link.connected) link.error = absl::UnavailableError("closed");
      return status;
    }
    std::atomic<bool> has_expired{false};
    std::atomic<bool> is_cut_off{false};
  } expiring(threads.get());
  const auto old =
      ElectedCoordinator::Start({threads.get(), &expiring}, "bank", options)
          .value();
  ASSERT_EQ(old->AwaitServing(kPatience), absl::OkStatus());
  const auto standby = StartBank();
  expiring.has_expired = true;
  EXPECT_THAT(old->Status().warnings,
              ElementsAre(HasSubstr("certificate expired")));
  EXPECT_EQ(old->Health(), absl::OkStatus());
  expiring.is_cut_off = true;
  EXPECT_EQ(standby->AwaitServing(kPatience), absl::OkStatus());
  Eventually([&] {
    return absl::StrContains(old->Health().message(), "certificate expired");
  });
}

TEST_F(ElectedTest, ALeaderRestoresARouteThatAnotherCandidateRemoved) {
  const auto bank = StartBank();
  const Account east = Start("east");
  const Account west = Start("west");
  ASSERT_TRUE(Pay(*bank, "a").ok());
  transport.Unregister("bank");
  EXPECT_TRUE(Pay(*bank, "b").ok());
}

TEST_F(ElectedTest, StatusShowsAPragmaThatHasNoEffect) {
  SqliteResourceOptions hopeful = SqliteAccount();
  hopeful.reserve = [](SqlSession& sql, const std::string& /*work*/) {
    sql.Run("PRAGMA foreign_keys = 0");
    return "";
  };
  const Account east = Start("east", hopeful);
  ASSERT_TRUE(StartBank()->Commit("a", {{"east", "a 1"}}, kPatience).ok());
  EXPECT_THAT(east.role->Status().warnings,
              ElementsAre(HasSubstr("SqliteResourceOptions.foreign_keys")));
}

// It counts wake-ups, which a slow machine can only make fewer.
TEST_F(ElectedTest, AnIdleRoleWaitsForEvents) {
  options.store = "sqlite://" + folder.Sub("leases.db");
  const auto bank = StartBank();
  ASSERT_TRUE(bank->AwaitServing(kPatience).ok());
  const auto waits = [] {
    rusage usage{};
    getrusage(RUSAGE_SELF, &usage);
    return usage.ru_nvcsw;
  };
  Eventually([&] {  // The first seconds may still have the work of starting.
    const auto before = waits();
    LetTimePass(absl::Seconds(1));
    return waits() - before < 10 + kWaitsOfASanitizer;
  });
}

TEST_F(ElectedTest, ATimeOutNamesItsCause) {
  SqliteResourceOptions wrong = SqliteAccount();
  wrong.reserve = [](SqlSession& sql, const std::string& /*work*/) {
    sql.Run("SELECT * FROM acount");
    return "";
  };
  const Account east = Start("east", wrong);
  const auto bank = StartBank();
  ASSERT_TRUE(bank->AwaitServing(kPatience).ok() &&
              east.role->AwaitServing(kPatience).ok());
  EXPECT_THAT(Pay(*bank, "a", "1", absl::Seconds(2)).status().ToString(),
              AllOf(HasSubstr("DEADLINE_EXCEEDED"),
                    HasSubstr("repeat it with the same key"),
                    HasSubstr("participant \"east\": no such table: acount")));
  EXPECT_TRUE(absl::IsInvalidArgument(
      bank->Commit("a", {{"bank", ""}}, kPatience).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Pay(*bank, "").status()));
  EXPECT_TRUE(
      absl::IsInvalidArgument(bank->Commit("a", {}, kPatience).status()));
}

TEST_F(ElectedTest, ASlowBranchIsBlamedOnTheTimeOut) {
  Event released;
  SqliteResourceOptions slow = SqliteAccount();
  slow.reserve = [&](SqlSession& /*sql*/, const std::string& /*work*/) {
    released.Wait();
    return "";
  };
  const Account east = Start("east", slow);
  CoordinatorOptions hasty;
  hasty.prepare_timeout = absl::Milliseconds(50);
  const auto bank =
      ElectedCoordinator::Start(net, "bank", options, hasty).value();
  ASSERT_TRUE(bank->AwaitServing(kPatience).ok());
  Eventually([&] {
    return absl::StrContains(
        bank->Commit("a", {{"east", "a 1"}}, absl::Milliseconds(300))
            .status()
            .message(),
        "\"east\" (prepare_timeout is 50ms)");
  });
  released.Notify();
}

TEST_F(ElectedTest, ALeaderThatLosesItsDataSaysSoAndGivesWay) {
  options.lease_ttl = absl::Milliseconds(300);
  options.drain_timeout = absl::ZeroDuration();
  const Account leader = Start("east");
  ASSERT_TRUE(leader.role->AwaitServing(kPatience).ok());
  Event released;
  Event hangs;
  std::thread hung([&] {
    EXPECT_TRUE(leader.data
                    ->Transact([&](SqlSession& /*sql*/) {
                      hangs.Notify();
                      released.Wait();
                    })
                    .ok());
  });
  hangs.Wait();
  Eventually([&] { return !leader.role->With([](Participant&) {}); });
  EXPECT_TRUE(absl::IsUnavailable(leader.role->Health()));
  EXPECT_FALSE(leader.role->IsStandby());
  released.Notify();
  hung.join();
  EXPECT_TRUE(leader.role->AwaitServing(kPatience).ok());
}

TEST_F(ElectedTest, ALeaderNoticesThatItsLogIsGone) {
  const auto bank = StartBank();
  ASSERT_TRUE(bank->AwaitServing(kPatience).ok());
  std::filesystem::rename(folder.Sub("logs"), folder.Sub("trash"));
  Eventually([&] { return absl::IsNotFound(bank->Health()); });
}

TEST_F(ElectedTest, ACopyOfTheLogIsRefusedUntilItHasMoved) {
  ASSERT_TRUE(StartBank()->AwaitServing(kPatience).ok());
  std::filesystem::copy(folder.Sub("logs"), folder.Sub("copy"),
                        std::filesystem::copy_options::recursive);
  const auto bank = StartBank();
  ASSERT_TRUE(bank->AwaitServing(kPatience).ok());
  options.store = "file://" + folder.Sub("copy");
  EXPECT_THAT(StartBank()->AwaitServing(kPatience).ToString(),
              AllOf(HasSubstr("DATA_LOSS"), HasSubstr("copy/bank' is a copy"),
                    HasSubstr("moved_to")));
  EXPECT_TRUE(bank->Health().ok() && bank->Stop());
  options.moved_to = {std::filesystem::canonical(folder.Sub("copy/bank"))};
  EXPECT_TRUE(StartBank()->AwaitServing(kPatience).ok());
  options.moved_to = {};
  std::filesystem::rename(folder.Sub("copy"), folder.Sub("renamed"));
  options.store = "file://" + folder.Sub("renamed");
  EXPECT_TRUE(StartBank()->AwaitServing(kPatience).ok());
}

TEST_F(ElectedTest, HomeFormat1StaysReadable) {
  ASSERT_TRUE(StartBank()->AwaitServing(kPatience).ok());
  const std::string place = std::filesystem::canonical(folder.Sub("logs/bank"));
  std::string hex;  // The log is in "/", and the data with the id "id" in "/d".
  std::ifstream("tests/golden/role_home_v1.txt") >> hex;
  {
    const auto log = FileLogStore::Open(place + ".home").value();
    std::string written;
    const auto epoch = log->Claim(0, [&](LogIndex, std::string_view record) {
      written += record;
      return absl::OkStatus();
    });
    EXPECT_EQ(written, std::string({1, static_cast<char>(place.size())}) +
                           place + std::string(2, '\0'));
    Event appended;
    log->Append(epoch.value(), {BytesFromHex(hex)}, Durability::kForced,
                [&](const absl::StatusOr<LogIndex>&) { appended.Notify(); });
    appended.Wait();
  }
  EXPECT_THAT(StartBank()->AwaitServing(kPatience).ToString(),
              HasSubstr("is a copy of that in '/'"));
}

TEST_F(ElectedTest, AStandbyOnACopyOfTheDataLeavesTheOriginalUsable) {
  const Account leader = Start("east");
  ASSERT_TRUE(leader.role->AwaitServing(kPatience).ok());
  Query("east", "VACUUM INTO '" + folder.Sub("copy.db") + "'");
  const auto copy =
      SqliteResource::Open(folder.Sub("copy.db"), SqliteAccount()).value();
  const auto standby =
      ElectedParticipant::Start(net, "east", copy.get(), options).value();
  leader.role->Stop();
  EXPECT_THAT(standby->AwaitServing(kPatience).ToString(),
              AllOf(HasSubstr("DATA_LOSS"), HasSubstr("copy.db' is a copy")));
  EXPECT_TRUE(Start("east").role->AwaitServing(kPatience).ok());
}

TEST_F(ElectedTest, AFailingConfirmShowsAndSurvivesTheTerm) {
  options.drain_timeout = absl::Milliseconds(100);
  const Account east = Start("east");
  Account west = Start("west");
  const auto bank = StartBank();
  Query("west", "DROP TABLE entry");
  ASSERT_TRUE(Pay(*bank, "a").ok());
  Eventually([&] {
    const RoleStatus status = west.role->Status();
    return status.health.ok() && status.unfinished.size() == 1 &&
           status.unfinished[0].last_error.message() == "no such table: entry";
  });
  EXPECT_FALSE(west.role->Stop());
  const Account repaired = Start("west");
  Eventually([&] { return Query("west", "SELECT request FROM entry") == "a"; });
}

TEST_F(ElectedTest, ALostLogStopsTheParticipantEvenWithCreate) {
  ASSERT_TRUE(Start("east").role->AwaitServing(kPatience).ok());
  std::filesystem::rename(folder.Sub("logs"), folder.Sub("unmounted"));
  const Account east = Start("east");
  EXPECT_THAT(
      east.role->AwaitServing(kPatience).ToString(),
      AllOf(HasSubstr("DATA_LOSS"), HasSubstr("used with another log")));
  EXPECT_FALSE(east.role->IsStandby());
}

TEST_F(ElectedTest, StopAndDestructionEndWaitingRequests) {
  const auto locks = Locks::Open("memory:").value();
  options.locks = locks.get();
  options.drain_timeout = absl::ZeroDuration();
  for (const bool by_signal : {false, true}) {
    Event asked;
    transport.Register("east", [&](const Envelope&) { asked.Notify(); });
    auto bank = StartBank();
    std::thread client([handle = bank.get()] {
      EXPECT_TRUE(absl::IsCancelled(
          Pay(*handle, "a", "1", absl::InfiniteDuration()).status()));
    });
    asked.Wait();
    if (by_signal) {
      locks->RequestStop();
    } else {
      bank = nullptr;
    }
    client.join();
    transport.Unregister("east");
  }
}

TEST_F(ElectedTest, RefusesWrongOptionsAtOnce) {
  options.create = false;
  EXPECT_THAT(StartError(), AllOf(HasSubstr("NOT_FOUND"),
                                  HasSubstr("ElectedOptions.create")));
  EXPECT_TRUE(std::filesystem::is_empty(folder.path()));
  options.create = true;
  options.lease_ttl = absl::ZeroDuration();
  EXPECT_THAT(StartError(), HasSubstr("lease_ttl"));
  options.lease_ttl = absl::Seconds(1);
  options.store = "file://data/logs";
  EXPECT_THAT(StartError(), HasSubstr("three slashes"));
  options.store = "etcd://127.0.0.1:1?typo=1";
  EXPECT_THAT(StartError(), HasSubstr(internal::FindStore("etcd")->open_log
                                          ? "typo"
                                          : "-DTRIVET_WITH_ETCD=ON"));
  options.store = "redis://127.0.0.1:1";
  EXPECT_THAT(StartError(), HasSubstr("no log in \"redis\""));
  options.store = "";
  EXPECT_THAT(StartError(), ContainsRegex("must be a URL: .*postgres://"));
  EXPECT_THAT(
      ElectedCoordinator::Start(net, "a.home", options).status().ToString(),
      HasSubstr("must not end in .home"));
}

TEST_F(ElectedTest, DoesNothingInAForkedChild) {
  auto bank = StartBank();
  ASSERT_TRUE(bank->AwaitServing(kPatience).ok());
  EXPECT_TRUE(InChild([&] {
    const bool has_failed = absl::IsUnavailable(Pay(*bank, "a").status());
    bank = nullptr;
    return has_failed;
  }));
  EXPECT_TRUE(bank->Health().ok());
}

}  // namespace
}  // namespace elected_test
}  // namespace trivet
