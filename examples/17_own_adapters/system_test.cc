// SPDX-License-Identifier: Apache-2.0
//
// What the conformance suites cannot check: the adapters on a store that fails
// or hangs, and the service that is built on them.

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "log.h"
#include "order.h"
#include "process.h"
#include "queued_resource.h"
#include "request.h"
#include "roles.h"
#include "seat_tables.h"
#include "store.h"
#include "test_disk.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/txn/transaction.h"

namespace {

using trivet::Vote;

struct StoresTest : testing::Test {
  std::string FileOf(const std::string& store) const {
    return disk.folder() + "/" + store + ".db";
  }
  Store Open(const std::string& store) const {
    return Store::Open(FileOf(store)).value();
  }

  // Runs `sql` on a connection of its own, and returns the first value.
  int64_t Query(const std::string& name, const char* sql) const {
    Store store = Open(name);
    const auto first = store.Transact(
        [&]() -> absl::StatusOr<int64_t> { return store.Get(sql).number; });
    return first.value();
  }

  // Passes a callback to `start`, and waits for the callback's argument.
  template <typename Result, typename Start>
  Result Await(Start start) const {
    const auto result = std::make_shared<std::optional<Result>>();
    start([waits = pace, result](Result given) {
      waits.Update([&] { *result = std::move(given); });
    });
    EXPECT_TRUE(pace.Await([&] { return result->has_value(); }));
    return std::move(*result).value_or(Result());
  }

  // Waits for a state that no callback announces, for up to a minute.
  template <typename Goal>
  bool Poll(Goal goal) const {
    for (int tries = 0; tries < 6000; ++tries) {
      if (goal()) return true;
      pace.Pass(absl::Milliseconds(10));
    }
    return false;
  }

  const trivet::testing::Pace pace;  // Waits for events, for up to a minute.
  TestDisk disk;
  const absl::Status created = CreateStores(disk.folder());
};

// --- The adapters ------------------------------------------------------------

TEST_F(StoresTest, QueuedAppendsShareOneSync) {
  const std::string path = FileOf("desk-log");
  std::vector<trivet::LogIndex> indexes;
  const auto note = [&](const absl::StatusOr<trivet::LogIndex>& last) {
    pace.Update([&] { indexes.push_back(last.value_or(0)); });
  };
  Log log(Open("desk-log"));
  const trivet::Epoch epoch =
      log.Claim(0, [](auto...) { return absl::OkStatus(); }).value();
  const int syncs_before = disk.CountSyncs(path);

  disk.HoldUp(path, true);
  log.Append(epoch, {"first"}, trivet::Durability::kForced, note);
  disk.AwaitHanging(path);
  for (int i = 0; i < 100; ++i)
    log.Append(epoch, {"queued"}, trivet::Durability::kForced, note);
  disk.HoldUp(path, false);

  ASSERT_TRUE(pace.Await([&] { return indexes.size() == 101; }));
  EXPECT_EQ(indexes.back(), 101U);
  EXPECT_EQ(disk.CountSyncs(path) - syncs_before, 2);
}

TEST_F(StoresTest, TheDestructorCallsEachDoneOnceAndInOrder) {
  std::vector<int> expected;
  std::vector<int> completed;
  {
    Log log(Open("desk-log"));
    for (int request = 0; request < 1000; ++request) {
      expected.push_back(request);
      log.Append(0, {"record"}, trivet::Durability::kForced,
                 [&completed, request](const auto& /*last*/) {
                   completed.push_back(request);
                 });
    }
  }
  EXPECT_EQ(completed, expected);
}

struct SeatsTest : StoresTest {
  static trivet::TxnId Id(uint64_t number) { return {"desk", {1, number}}; }
  static std::string WorkFor(const std::string& seat) {
    return Order{"ann", {seat}, {seat}}.Encode();
  }

  Vote Prepare(uint64_t txn, const std::string& key, const std::string& seat) {
    return Await<Vote>([&](const auto& done) {
      seats.PrepareOnce(Id(txn), {key, WorkFor(seat)}, done);
    });
  }

  void Sell(uint64_t txn, const std::string& seat) {
    ASSERT_EQ(Prepare(txn, "first " + seat, seat).kind, Vote::kYes);
    ASSERT_EQ(Commit(txn), absl::OkStatus());
  }

  absl::Status Commit(uint64_t txn) {
    return Await<absl::Status>([&](const auto& done) {
      seats.Apply(Id(txn), trivet::Decision::kCommit, "", done);
    });
  }

  const std::string path = FileOf("east-seats");
  QueuedResource<SeatTables> seats{SeatTables(Open("east-seats"))};
};

TEST_F(SeatsTest, AFailedCommitIsAnUncertainVoteOrAnError) {
  disk.FailNextCommit(path);
  const Vote vote = Prepare(1, "key", "1A");
  EXPECT_EQ(vote.kind, Vote::kNo);
  EXPECT_FALSE(vote.is_refusal);
  EXPECT_EQ(vote.obstacle, Vote::kNoObstacle);

  ASSERT_EQ(Prepare(2, "key", "1A").kind, Vote::kYes);
  disk.FailNextCommit(path);
  EXPECT_EQ(Commit(2).code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(Commit(2), absl::OkStatus());
}

TEST_F(SeatsTest, APrepareThatHasWaitedTooLongReportsAnOverload) {
  disk.HoldUp(path, true);
  seats.ListPrepared([](const auto& /*ids*/) {});
  disk.AwaitHanging(path);
  const Vote vote = Await<Vote>([&](const auto& done) {
    seats.PrepareOnce(Id(1), {"key", WorkFor("1A")}, done);
    pace.Pass(absl::Milliseconds(2100));
    disk.HoldUp(path, false);
  });
  EXPECT_EQ(vote.obstacle, Vote::kOverload);
}

TEST_F(SeatsTest, KeysAreRemovedAfterSevenDays) {
  const char* const pass_four_days =
      "UPDATE head SET uptime = uptime + 4 * 24 * 3600";
  for (const uint64_t txn : {1U, 2U, 3U}) {
    Query("east-seats", pass_four_days);
    const std::string name = absl::StrCat(txn);
    ASSERT_EQ(Prepare(txn, name, name).kind, Vote::kYes);
    ASSERT_EQ(Commit(txn), absl::OkStatus());
  }
  EXPECT_EQ(Prepare(4, "1", "1").reason, "1 is taken");
  EXPECT_EQ(Prepare(5, "2", "2").kind, Vote::kReadOnly);
}

TEST_F(SeatsTest, ARefusalIsRepeatedAlthoughTheSeatIsFree) {
  Sell(1, "1A");
  EXPECT_EQ(Prepare(2, "key", "1A").cause, Vote::kStoredRefusal);
  Query("east-seats", "DELETE FROM seats");

  const Vote repeat = Prepare(3, "key", "1A");
  EXPECT_EQ(repeat.cause, Vote::kRepeatedRefusal);
  EXPECT_EQ(repeat.reason, "1A is taken");
  EXPECT_EQ(Prepare(4, "key", "1B").cause, Vote::kOtherWork);
  EXPECT_EQ(Prepare(5, "new key", "1A").kind, Vote::kYes);
}

TEST_F(SeatsTest, ARefusalThatIsNotStoredIsNotReported) {
  Sell(1, "1A");
  disk.FailNextCommit(path);
  const Vote vote = Prepare(2, "key", "1A");
  EXPECT_EQ(vote.kind, Vote::kNo);
  EXPECT_FALSE(vote.is_refusal);
}

TEST_F(SeatsTest, RefusalsAreRemovedAfterSevenDays) {
  const char* const pass_four_days =
      "UPDATE head SET uptime = uptime + 4 * 24 * 3600";
  Sell(9, "1A");
  for (const uint64_t txn : {1U, 2U, 3U}) {
    Query("east-seats", pass_four_days);
    ASSERT_EQ(Prepare(txn, absl::StrCat(txn), "1A").cause,
              Vote::kStoredRefusal);
  }
  EXPECT_EQ(Prepare(4, "2", "1A").cause, Vote::kRepeatedRefusal);
  EXPECT_EQ(Prepare(5, "1", "1A").cause, Vote::kStoredRefusal);
}

// --- The service -------------------------------------------------------------

// All three roles run in this process, where TestDisk can reach their stores.
struct ServiceTest : StoresTest {
  Settings SettingsOf(const std::string& role) const {
    const std::string sockets = "ipc://" + disk.folder() + "/";
    Settings settings = {
        role, disk.folder(), sockets + role, {}, absl::Hours(1)};
    for (const std::string peer : {"desk", "east", "west"})
      settings.peers.emplace(peer, sockets + peer);
    return settings;
  }

  void SetUp() override {
    ASSERT_EQ(east.role->AwaitServing(absl::Minutes(1)), absl::OkStatus());
    ASSERT_EQ(west.role->AwaitServing(absl::Minutes(1)), absl::OkStatus());
    ASSERT_EQ(desk.role->AwaitServing(absl::Minutes(1)), absl::OkStatus());
  }

  std::string Book(const std::string& line,
                   absl::Duration timeout = absl::Minutes(1)) const {
    return desk.Book(ParseRequest(line).value(), timeout);
  }

  bool IsBooked(const std::string& line) const {
    return absl::StartsWith(Book(line), "booked");
  }

  int64_t CountSold() const {
    EXPECT_TRUE(desk.role->Stop());
    const char* const sql = "SELECT count(*) FROM seats WHERE txn IS NULL";
    return Query("east-seats", sql) + Query("west-seats", sql);
  }

  const Node east = Node::Start(SettingsOf("east")).value();
  const Node west = Node::Start(SettingsOf("west")).value();
  const Desk desk = Desk::Start(SettingsOf("desk")).value();
};

// The ring gives some of these seats to each node.
constexpr char kTrip[] = "key ann 1A 1B 1C 1D 1E 1F";

TEST_F(ServiceTest, AFailedCommitOfTheSeatsReachesTheCaller) {
  disk.Fill(FileOf("east-seats"), true);
  // On a busy machine, a short timeout can pass before the first vote.
  EXPECT_TRUE(Poll([&] {
    const std::string answer = Book(kTrip, absl::Milliseconds(300));
    EXPECT_TRUE(absl::StartsWith(answer, "unknown")) << answer;
    return absl::StrContains(answer, "disk is full") || HasFailure();
  }));
  disk.Fill(FileOf("east-seats"), false);
  EXPECT_TRUE(IsBooked(kTrip));
  EXPECT_EQ(CountSold(), 6);
}

struct FailingLogTest : ServiceTest,
                        testing::WithParamInterface<const char*> {};

TEST_P(FailingLogTest, TheRoleOpensAgain) {
  const std::string path = FileOf(GetParam());
  disk.Fill(path, true);
  ASSERT_TRUE(Poll([&] {
    const std::string answer = Book(kTrip, absl::Milliseconds(300));
    EXPECT_TRUE(absl::StartsWith(answer, "unknown")) << answer;
    return !desk.role->Health().ok() || !east.role->Health().ok();
  }));
  disk.Fill(path, false);
  EXPECT_TRUE(IsBooked(kTrip));
  EXPECT_EQ(CountSold(), 6);
}

INSTANTIATE_TEST_SUITE_P(EachRole, FailingLogTest,
                         testing::Values("desk-log", "east-log"));

TEST_F(ServiceTest, AKeyIsInvalidForSeatsOnAnyOtherNode) {
  ASSERT_TRUE(IsBooked("key ann 0A"));
  for (const std::string seat : {"1A", "1B", "1C", "1D", "1E", "1F"}) {
    EXPECT_EQ(Book("key ann " + seat),
              "invalid: the key was used for another request");
  }
}

TEST_F(ServiceTest, ACrowdIsServedAfterTheSeatsHaveReportedAnOverload) {
  constexpr int kClients = 100;
  disk.HoldUp(FileOf("east-seats"), true);
  std::vector<std::future<bool>> clients;
  clients.reserve(kClients);
  for (int client = 0; client < kClients; ++client) {
    const std::string line =
        absl::StrCat(client, " ann out/", client, " back/", client);
    clients.push_back(std::async(std::launch::async,
                                 [this, line] { return IsBooked(line); }));
  }
  pace.Pass(absl::Milliseconds(2500));  // Longer than a request may queue.
  disk.HoldUp(FileOf("east-seats"), false);
  for (std::future<bool>& is_booked : clients) EXPECT_TRUE(is_booked.get());
  EXPECT_EQ(CountSold(), 2 * kClients);
}

}  // namespace
