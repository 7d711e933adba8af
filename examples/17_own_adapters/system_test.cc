// SPDX-License-Identifier: Apache-2.0
//
// What the conformance suites cannot check: the adapters on a store that fails
// or hangs, and the server that is built on them.

#include <atomic>
#include <cstdint>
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
#include "folder.h"
#include "gtest/gtest.h"
#include "leases.h"
#include "log.h"
#include "order.h"
#include "request.h"
#include "seats.h"
#include "server.h"
#include "store.h"
#include "test_disk.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/txn/transaction.h"

namespace {

using trivet::Vote;

constexpr auto kNever = trivet::MonotonicTime::InfiniteFuture();

// A clock that the test sets. The adapters use no other part of an executor.
class TestClock final : public trivet::Executor {
 public:
  TestClock(std::string name, absl::Duration uptime) : name_(std::move(name)) {
    Advance(uptime);
  }
  void Advance(absl::Duration span) { seconds_ += absl::ToInt64Seconds(span); }

  trivet::MonotonicTime Now() const override {
    return trivet::MonotonicTime::FromOrigin(absl::Seconds(seconds_.load()));
  }
  std::string ClockName() const override { return name_; }
  void Post(Task /*task*/) override { ADD_FAILURE(); }
  void PostAt(trivet::MonotonicTime /*when*/, Task /*task*/) override {
    ADD_FAILURE();
  }
  bool MayBlock() const override { return true; }

 private:
  const std::string name_;
  std::atomic<int64_t> seconds_ = 0;
};

struct StoresTest : testing::Test {
  Store Open(const std::string& store) const {
    return folder.OpenStore(store).value();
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
  const Folder folder = Folder::Open(disk.folder()).value();
  TestClock clock{"boot 1", absl::Hours(1000)};
};

// --- The adapters ------------------------------------------------------------

TEST_F(StoresTest, QueuedAppendsShareOneSync) {
  const std::string path = folder.PathOf("desk-log");
  std::vector<trivet::LogIndex> indexes;
  const auto note = [&](const absl::StatusOr<trivet::LogIndex>& last) {
    pace.Update([&] { indexes.push_back(last.value_or(0)); });
  };
  Log log(&clock, Open("desk-log"));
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
    Log log(&clock, Open("desk-log"));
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

struct LeasesTest : StoresTest {
  using Granted = absl::StatusOr<Leases::Grant>;

  Granted Acquire(Leases& leases, const std::string& lease_id) const {
    const trivet::LeaseKey key{"lock", lease_id, "owner"};
    return Await<Granted>([&](const auto& done) {
      leases.Acquire(key, absl::Seconds(15), kNever, done);
    });
  }

  // Returns the token of the grant, or 0 after a refusal.
  uint64_t TokenOf(Leases& leases, const std::string& lease_id) const {
    const Leases::Grant grant = Acquire(leases, lease_id).value();
    return grant ? grant->token.value : 0;
  }

  const std::string path = folder.PathOf("leases");
};

TEST_F(LeasesTest, ALeaseFromBeforeARebootLastsOneMoreTtl) {
  Leases before(&clock, Open("leases"));
  ASSERT_EQ(TokenOf(before, "old"), 1U);

  TestClock rebooted("boot 2", absl::Seconds(30));
  Leases after(&rebooted, Open("leases"));
  EXPECT_EQ(TokenOf(after, "new"), 0U);
  rebooted.Advance(absl::Seconds(14));
  EXPECT_EQ(TokenOf(after, "new"), 0U);
  rebooted.Advance(absl::Seconds(2));
  EXPECT_EQ(TokenOf(after, "new"), 2U);
}

TEST_F(LeasesTest, AFailedCommitIsNeitherAGrantNorARefusal) {
  Leases leases(&clock, Open("leases"));
  disk.FailNextCommit(path);
  EXPECT_EQ(Acquire(leases, "id").status().code(),
            absl::StatusCode::kUnavailable);
  EXPECT_EQ(TokenOf(leases, "id"), 1U);
}

TEST_F(LeasesTest, ExpiredRequestsDoNotPileUpWhileTheStoreHangs) {
  const trivet::LeaseKey key{"lock", "id", "owner"};
  int expired = 0;
  const auto count = [&](const absl::StatusOr<bool>& reply) {
    if (absl::IsDeadlineExceeded(reply.status()))
      pace.Update([&] { ++expired; });
  };
  Leases leases(&clock, Open("leases"));
  disk.HoldUp(path, true);
  leases.Release(key, kNever, count);
  for (int request = 0; request < 100; ++request)
    leases.Release(key, trivet::MonotonicTime::InfinitePast(), count);
  // The last request may stay queued until another one arrives.
  EXPECT_TRUE(pace.Await([&] { return expired >= 99; }));
  disk.HoldUp(path, false);
}

TEST_F(LeasesTest, ARenewalOvertakesTheRequestsForNewLocks) {
  const trivet::LeaseKey key{"lock", "id", "owner"};
  std::string order;
  const auto note = [&](char method) {
    return [&, method](const Granted& /*reply*/) {
      pace.Update([&] { order += method; });
    };
  };
  Leases leases(&clock, Open("leases"));
  disk.HoldUp(path, true);
  for (int request = 0; request < 9; ++request)
    leases.Acquire(key, absl::Hours(1), kNever, note('a'));
  leases.Renew(key, absl::Hours(1), kNever, note('r'));
  disk.HoldUp(path, false);
  ASSERT_TRUE(pace.Await([&] { return order.size() == 10; }));
  EXPECT_LE(order.find('r'), 1U);  // One request may have begun before it.
}

struct SeatsTest : StoresTest {
  static trivet::TxnId Id(uint64_t number) { return {"desk", {1, number}}; }
  static std::string WorkFor(const std::string& seat, uint64_t token = 1) {
    return Order{{0, token}, "ann", {seat}, {seat}}.Encode();
  }

  Vote Prepare(uint64_t txn, const std::string& key, const std::string& seat,
               uint64_t token = 1) {
    return Await<Vote>([&](const auto& done) {
      seats.PrepareOnce(Id(txn), {key, WorkFor(seat, token)}, done);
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

  const std::string path = folder.PathOf("east-seats");
  Seats seats{&clock, Open("east-seats")};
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
    clock.Advance(absl::Seconds(3));
    disk.HoldUp(path, false);
  });
  EXPECT_EQ(vote.obstacle, Vote::kOverload);
}

TEST_F(SeatsTest, KeysAreRemovedAfterSevenDays) {
  const char* const pass_four_days =
      "UPDATE keys SET committed_at = committed_at - 4 * 24 * 3600";
  for (const uint64_t txn : {1U, 2U, 3U}) {
    Query("east-seats", pass_four_days);
    const std::string name = absl::StrCat(txn);
    ASSERT_EQ(Prepare(txn, name, name).kind, Vote::kYes);
    ASSERT_EQ(Commit(txn), absl::OkStatus());
  }
  EXPECT_EQ(Prepare(4, "1", "1").reason, "1 is taken");
  EXPECT_EQ(Prepare(5, "2", "2").kind, Vote::kReadOnly);
}

TEST_F(SeatsTest, ARefusalIsRepeatedUnderALaterToken) {
  Sell(1, "1A");
  EXPECT_EQ(Prepare(2, "key", "1A").cause, Vote::kStoredRefusal);
  Query("east-seats", "DELETE FROM seats");

  const Vote repeat = Prepare(3, "key", "1A", /*token=*/2);
  EXPECT_EQ(repeat.cause, Vote::kRepeatedRefusal);
  EXPECT_EQ(repeat.reason, "1A is taken");
  EXPECT_EQ(Prepare(4, "key", "1B", /*token=*/2).cause, Vote::kOtherWork);
  EXPECT_EQ(Prepare(5, "new key", "1A", /*token=*/2).kind, Vote::kYes);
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
      "UPDATE refusals SET refused_at = refused_at - 4 * 24 * 3600";
  Sell(9, "1A");
  for (const uint64_t txn : {1U, 2U, 3U}) {
    Query("east-seats", pass_four_days);
    ASSERT_EQ(Prepare(txn, absl::StrCat(txn), "1A").cause,
              Vote::kStoredRefusal);
  }
  EXPECT_EQ(Prepare(4, "2", "1A").cause, Vote::kRepeatedRefusal);
  EXPECT_EQ(Prepare(5, "1", "1A").cause, Vote::kStoredRefusal);
}

// --- The server --------------------------------------------------------------

struct ServerTest : StoresTest {
  static trivet::LockClientOptions LongLeases() {
    trivet::LockClientOptions options;
    options.lease.ttl = absl::Hours(1);
    return options;
  }

  trivet::Lease Lock(const std::string& name) const {
    return locks->Lock(name, absl::Minutes(1)).value();
  }

  void Start(const trivet::Lease& held) {
    server = nullptr;
    server = Server::Start(executor.get(), folder, &held, [] {}).value();
    ASSERT_TRUE(Poll([&] { return server->IsOpen(); }));
  }

  std::string Book(const std::string& line,
                   absl::Duration timeout = absl::Seconds(30)) const {
    return Await<std::string>([&](const auto& done) {
      server->Book(ParseRequest(line).value(), timeout, done);
    });
  }

  // Repeats the request, as a client should, until the answer is final.
  std::string BookUntilKnown(const std::string& line) const {
    std::string answer;
    Poll([&] {
      answer = Book(line);
      return !absl::StartsWith(answer, "unknown");
    });
    return answer;
  }

  int64_t CountSold() const {
    server->Drain();
    const char* const sql = "SELECT count(*) FROM seats WHERE txn IS NULL";
    return Query("east-seats", sql) + Query("west-seats", sql);
  }

  // With one thread, a call that blocks the executor stops everything.
  const std::unique_ptr<trivet::ThreadExecutor> executor =
      trivet::ThreadExecutor::Create({/*threads=*/1}).value();
  Leases leases{executor.get(), Open("leases")};
  const std::unique_ptr<trivet::LockClient> locks =
      trivet::LockClient::Create(executor.get(), &leases, "test", LongLeases())
          .value();
  const trivet::Lease lease = Lock("server");
  std::unique_ptr<Server> server;
};

// The ring gives some of these seats to each node.
constexpr char kTrip[] = "key ann 1A 1B 1C 1D 1E 1F";

TEST_F(ServerTest, AFailedCommitOfTheSeatsReachesTheCaller) {
  Start(lease);
  disk.Fill(folder.PathOf("east-seats"), true);
  // On a busy machine, a short timeout can pass before the first vote.
  EXPECT_TRUE(Poll([&] {
    const std::string answer = Book(kTrip, absl::Milliseconds(300));
    EXPECT_TRUE(absl::StartsWith(answer, "unknown")) << answer;
    return absl::StrContains(answer, "disk is full") || HasFailure();
  }));
  disk.Fill(folder.PathOf("east-seats"), false);
  EXPECT_EQ(BookUntilKnown(kTrip), "booked: token 1");
  EXPECT_EQ(CountSold(), 6);
}

struct ReopeningTest : ServerTest, testing::WithParamInterface<const char*> {};

TEST_P(ReopeningTest, AFailedCommitOfALogReachesTheCaller) {
  const std::string path = folder.PathOf(GetParam());
  Start(lease);
  disk.Fill(path, true);
  const std::string answer = Book(kTrip, absl::Milliseconds(300));
  EXPECT_TRUE(absl::StartsWith(answer, "unknown")) << answer;
  disk.Fill(path, false);
  EXPECT_EQ(BookUntilKnown(kTrip), "booked: token 1");
  EXPECT_EQ(CountSold(), 6);
}

TEST_P(ReopeningTest, LocksWorkWhileARoleWaitsForItsLog) {
  const std::string path = folder.PathOf(GetParam());
  Start(lease);
  disk.Fill(path, true);
  server->Book(ParseRequest(kTrip).value(), absl::Minutes(1),
               [](const std::string& /*answer*/) {});
  ASSERT_TRUE(Poll([&] { return !server->IsOpen(); }));
  disk.HoldUp(path, true);
  disk.AwaitHanging(path);

  const auto other =
      Await<absl::StatusOr<trivet::Lease>>([&](const auto& done) {
        locks->LockAsync("other", absl::Minutes(1), done);
      });
  EXPECT_EQ(other.status(), absl::OkStatus());

  disk.Fill(path, false);
  disk.HoldUp(path, false);
  EXPECT_EQ(BookUntilKnown(kTrip), "booked: token 1");
}

INSTANTIATE_TEST_SUITE_P(EachRole, ReopeningTest,
                         testing::Values("desk-log", "east-log"));

TEST_F(ServerTest, AServerWithAnOlderTokenBooksNothing) {
  const trivet::Lease later = Lock("later");
  Start(later);
  EXPECT_EQ(BookUntilKnown(kTrip), "booked: token 2");
  Start(lease);
  // On a busy machine, a short timeout can pass before the first vote.
  EXPECT_TRUE(Poll([&] {
    const std::string answer = Book("other bob 2A", absl::Milliseconds(300));
    EXPECT_TRUE(absl::StartsWith(answer, "unknown")) << answer;
    return absl::StrContains(answer, "token") || HasFailure();
  }));
  EXPECT_EQ(CountSold(), 6);

  Start(later);
  EXPECT_EQ(BookUntilKnown("other bob 2A"), "booked: token 2");
  server = nullptr;  // The server must not outlive `later`.
}

TEST_F(ServerTest, AKeyIsInvalidForSeatsOnAnyOtherNode) {
  Start(lease);
  ASSERT_EQ(BookUntilKnown("key ann 0A"), "booked: token 1");
  for (const std::string seat : {"1A", "1B", "1C", "1D", "1E", "1F"}) {
    EXPECT_EQ(BookUntilKnown("key ann " + seat),
              "invalid: the key was used for another request");
  }
}

TEST_F(ServerTest, ACrowdIsServedAfterTheSeatsHaveReportedAnOverload) {
  constexpr int kClients = 300;
  int booked = 0;
  Start(lease);
  disk.HoldUp(folder.PathOf("east-seats"), true);
  for (int client = 0; client < kClients; ++client) {
    const std::string name = absl::StrCat(client);
    server->Book({name, "ann", {"out/" + name, "back/" + name}},
                 absl::Minutes(10), [&](const std::string& answer) {
                   pace.Update([&] { booked += answer == "booked: token 1"; });
                 });
  }
  pace.Pass(absl::Milliseconds(2500));  // Longer than a request may queue.
  disk.HoldUp(folder.PathOf("east-seats"), false);
  EXPECT_TRUE(pace.Await([&] { return booked == kClients; }));
  EXPECT_EQ(CountSold(), 2 * kClients);
  server = nullptr;
}

}  // namespace
