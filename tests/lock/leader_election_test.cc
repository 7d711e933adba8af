// SPDX-License-Identifier: Apache-2.0

#include "trivet/lock/leader_election.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "tests/lock/support/fate.h"
#include "tests/lock/support/lock_client_fixture.h"
#include "tests/support/fork.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Notes what it is told, and does more if it is asked to.
class Notes final : public LeaderEvents {
 public:
  void OnElected(FencingToken term) override {
    told.push_back("elected " + std::to_string(term.value));
    if (when_elected) when_elected();
  }
  void OnDeposed(absl::Status) override {
    told.emplace_back("deposed");
    if (when_deposed) when_deposed();
  }
  void OnCampaignFailed(absl::Status why) override {
    told.push_back("failed: " + std::string(why.message()));
  }

  void OnCampaignError(absl::Status why) override {
    told.push_back("error: " + std::string(why.message()));
  }

  std::vector<std::string> told;
  std::function<void()> when_elected;
  std::function<void()> when_deposed;
};

class LeaderElectionTest : public LockClientFixture {
 protected:
  struct Candidate {
    std::unique_ptr<LockClient> client;
    Notes notes;
    std::unique_ptr<LeaderElection> election;
  };

  std::unique_ptr<Candidate> Stand(const std::string& owner,
                                   const std::string& election = "role") {
    auto candidate = std::make_unique<Candidate>();
    candidate->client = MakeClient({}, owner);
    candidate->election = std::make_unique<LeaderElection>(
        candidate->client.get(), election, &candidate->notes);
    candidate->election->Campaign();
    executor_.RunUntilIdle();
    return candidate;
  }

  // No renewal reaches the backend, so leaders are deposed.
  void LoseRenewals() {
    flaky_.fate = [](Op op) {
      return op == Op::kRenew ? Fate::kLoseRequest : Fate::kAnswer;
    };
  }
};

TEST_F(LeaderElectionTest, AStoreThatIsDownIsReportedOnceAndCounted) {
  flaky_.fate = [](Op) { return Fate::kLoseRequest; };
  const auto candidate = Stand("a");
  executor_.AdvanceBy(absl::Minutes(10));
  EXPECT_THAT(candidate->notes.told,
              ::testing::ElementsAre(::testing::HasSubstr("lost on the way")));
  EXPECT_EQ(candidate->client->Counters().failed_attempts,
            flaky_.Count(Op::kAcquire));
  flaky_.fate = nullptr;
  executor_.AdvanceBy(absl::Seconds(3));
  EXPECT_EQ(candidate->election->CheckLeading(), absl::OkStatus());
}

TEST_F(LeaderElectionTest, OneLeadsAndTheNextWhenItResigns) {
  const auto a = Stand("a");
  const auto b = Stand("b");
  EXPECT_THAT(a->notes.told, ElementsAre("elected 1"));
  EXPECT_THAT(b->notes.told, IsEmpty());
  EXPECT_TRUE(a->election->CheckLeading().ok());
  EXPECT_EQ(a->election->term(), (FencingToken{0, 1}));
  EXPECT_FALSE(b->election->CheckLeading().ok());
  EXPECT_EQ(b->election->term(), FencingToken());
  std::optional<absl::Status> resigned;
  a->election->ResignAsync([&](absl::Status status) { resigned = status; });
  EXPECT_FALSE(a->election->CheckLeading().ok());  // From the call on.
  executor_.RunUntilIdle();
  EXPECT_TRUE(resigned.has_value() && resigned->ok());
  EXPECT_THAT(a->notes.told, SizeIs(1));  // It knows.
  EXPECT_THAT(b->notes.told, ElementsAre("elected 2"));
}

TEST_F(LeaderElectionTest, WhoIsDeposedIsTold) {
  const auto a = Stand("a");
  LoseRenewals();
  executor_.AdvanceBy(absl::Seconds(15));
  ASSERT_GE(a->notes.told.size(), 2U);
  EXPECT_EQ(a->notes.told[1], "deposed");
  flaky_.fate = nullptr;
  executor_.AdvanceBy(absl::Seconds(30));  // A candidate again.
  EXPECT_TRUE(a->election->CheckLeading().ok());
  EXPECT_GT(a->election->term().value, 1U);
  EXPECT_THAT(a->notes.told.back(), HasSubstr("elected"));
}

// --- The margin --------------------------------------------------------------

// With default options, a lease is valid for 14.85 s.
class LeaderMarginTest : public LeaderElectionTest {
 protected:
  // Fails renewals until `leader_` is deposed, and then lets them succeed.
  void Depose() {
    LoseRenewals();
    ASSERT_TRUE(executor_.RunUntil(
        [&] { return leader_->notes.told.back() == "deposed"; },
        absl::Minutes(1)));
    flaky_.fate = nullptr;
  }

  // Returns how long it takes until `candidate` is elected.
  absl::Duration TimeUntilElected(const Candidate& candidate) {
    const MonotonicTime start = executor_.Now();
    EXPECT_TRUE(executor_.RunUntil(
        [&] { return candidate.election->CheckLeading().ok(); },
        absl::Minutes(1)));
    return executor_.Now() - start;
  }

  const std::unique_ptr<Candidate> leader_ = Stand("a");
};

TEST_F(LeaderMarginTest, ALeaderIsToldWhenAThirdOfTheTtlIsLeft) {
  LoseRenewals();
  executor_.AdvanceBy(absl::Milliseconds(9800));
  EXPECT_THAT(leader_->notes.told, ElementsAre("elected 1"));
  EXPECT_EQ(leader_->election->CheckLeading(), absl::OkStatus());
  executor_.AdvanceBy(absl::Milliseconds(100));
  EXPECT_THAT(leader_->notes.told, ElementsAre("elected 1", "deposed"));
  EXPECT_EQ(leader_->election->term(), FencingToken());
  const absl::Status why = leader_->election->CheckLeading();
  EXPECT_TRUE(absl::IsFailedPrecondition(why));
  EXPECT_THAT(why.message(), HasSubstr("not renewed in time"));
  EXPECT_THAT(why.message(), HasSubstr("(runbook: lock-store-down)"));
}

TEST_F(LeaderMarginTest, AnOutageOfTwoSecondsDeposesNoLeader) {
  executor_.AdvanceBy(absl::Milliseconds(4900));
  LoseRenewals();
  executor_.AdvanceBy(absl::Seconds(2));
  flaky_.fate = nullptr;
  executor_.AdvanceBy(absl::Minutes(10));
  EXPECT_THAT(leader_->notes.told, ElementsAre("elected 1"));
}

TEST_F(LeaderMarginTest, TheLeaseIsKeptForTheTimeLeftAlthoughRenewalsSucceed) {
  const auto next = Stand("b");
  Depose();
  EXPECT_EQ(TimeUntilElected(*next), absl::Seconds(5));
  EXPECT_THAT(leader_->notes.told, ElementsAre("elected 1", "deposed"));
  const LockCounters counters = leader_->client->Counters();
  EXPECT_EQ(counters.renewals - counters.failed_renewals, 1U);
  EXPECT_EQ(counters.losses, 1U);
}

TEST_F(LeaderMarginTest, ACallbackThatHangsDoesNotKeepTheLease) {
  const auto next = Stand("b");
  std::optional<absl::Duration> waited;
  leader_->notes.when_deposed = [&] {
    flaky_.fate = nullptr;
    waited = TimeUntilElected(*next);
  };
  Depose();
  EXPECT_EQ(waited, absl::Seconds(5));
}

TEST_F(LeaderMarginTest, AResignationAfterOnDeposedWaitsForTheTimeLeft) {
  const auto next = Stand("b");
  Depose();
  std::optional<absl::Status> resigned;
  leader_->election->ResignAsync(
      [&](const absl::Status& status) { resigned = status; });
  executor_.AdvanceBy(absl::Seconds(4));
  EXPECT_EQ(resigned, std::nullopt);
  EXPECT_EQ(TimeUntilElected(*next), absl::Seconds(1));
  executor_.RunUntilIdle();
  EXPECT_EQ(resigned, absl::OkStatus());
}

TEST_F(LeaderMarginTest, DestroyingTheElectionDoesNotShortenTheTimeLeft) {
  const auto next = Stand("b");
  leader_->notes.when_deposed = [&] { leader_->election.reset(); };
  Depose();
  EXPECT_EQ(TimeUntilElected(*next), absl::Seconds(5));
}

TEST_F(LeaderMarginTest, DestroyingTheClientEndsAWaitingResignation) {
  Depose();
  absl::Status resigned;
  leader_->election->ResignAsync(
      [&](const absl::Status& status) { resigned = status; });
  leader_->election.reset();
  leader_->client.reset();
  EXPECT_TRUE(absl::IsCancelled(resigned));
  executor_.RunUntilIdle();
  EXPECT_TRUE(IsFree("role"));
  executor_.AdvanceBy(absl::Minutes(1));
}

TEST_F(LeaderMarginTest, ANewCampaignWaitsForTheTimeLeftAndGetsANewTerm) {
  Depose();
  leader_->election->ResignAsync([](const absl::Status&) {});
  leader_->election->Campaign();
  EXPECT_EQ(TimeUntilElected(*leader_), absl::Seconds(5));
  EXPECT_THAT(leader_->notes.told,
              ElementsAre("elected 1", "deposed", "elected 2"));
}

// The reply to a renewal is handled before the election's timer.
TEST_F(LeaderMarginTest, AFailedCheckIsFinalAndOnDeposedFollows) {
  flaky_.fate = [](Op) { return Fate::kHoldReply; };
  executor_.AdvanceBy(absl::Seconds(6));
  flaky_.fate = nullptr;
  executor_.JumpBy(absl::Seconds(4));
  EXPECT_FALSE(leader_->election->CheckLeading().ok());
  flaky_.DeliverHeld();
  EXPECT_FALSE(leader_->election->CheckLeading().ok());
  executor_.RunUntilIdle();
  EXPECT_THAT(leader_->notes.told, ElementsAre("elected 1", "deposed"));
}

TEST_F(LeaderElectionTest, ALateGrantGetsTheWholeMarginOnceItIsRenewed) {
  const auto client = MakeClient();
  Notes notes;
  LeaderElection election(client.get(), "role", &notes);
  flaky_.fate = [](Op) { return Fate::kHoldReply; };
  election.Campaign();
  executor_.RunUntilIdle();
  executor_.JumpBy(absl::Seconds(9));
  flaky_.fate = nullptr;
  flaky_.DeliverHeld();
  executor_.AdvanceBy(absl::Minutes(1));
  ASSERT_THAT(notes.told, ElementsAre("elected 1"));

  LoseRenewals();
  executor_.RunUntil([&] { return notes.told.size() > 1; }, absl::Minutes(1));
  executor_.AdvanceBy(absl::Milliseconds(4999));
  EXPECT_FALSE(IsFree("role"));
}

// --- Resigning, and other events ---------------------------------------------

// It was stopped while its lease ran out: nobody has told it yet.
TEST_F(LeaderElectionTest, APauseIsNoticedWithoutBeingTold) {
  const auto a = Stand("a");
  executor_.JumpBy(absl::Minutes(1));
  EXPECT_THAT(a->notes.told, SizeIs(1));
  EXPECT_FALSE(a->election->CheckLeading().ok());
  EXPECT_EQ(a->election->term(), FencingToken());
}

TEST_F(LeaderElectionTest, EventsAlternate) {
  const auto a = Stand("a");
  const auto b = Stand("b");
  for (int i = 0; i < 5; ++i) {
    LoseRenewals();
    executor_.AdvanceBy(absl::Seconds(40));
    flaky_.fate = nullptr;
    executor_.AdvanceBy(absl::Seconds(40));
  }
  for (const Candidate* const one : {a.get(), b.get()}) {
    for (size_t i = 0; i < one->notes.told.size(); ++i) {
      EXPECT_THAT(one->notes.told[i],
                  HasSubstr(i % 2 == 0 ? "elected" : "deposed"));
    }
  }
  EXPECT_NE(a->election->CheckLeading().ok(), b->election->CheckLeading().ok());
}

TEST_F(LeaderElectionTest, WhoResignsWhileItWaitsLeavesTheLine) {
  const auto a = Stand("a");
  const auto b = Stand("b");
  const auto c = Stand("c");
  bool resigned = false;
  b->election->ResignAsync([&](const absl::Status&) { resigned = true; });
  EXPECT_TRUE(resigned);  // It did not lead.
  executor_.RunUntilIdle();
  EXPECT_EQ(flaky_.Count(Op::kRelease), 1U);  // Of its place.
  a->election->ResignAsync([](const absl::Status&) {});
  executor_.RunUntilIdle();
  EXPECT_THAT(b->notes.told, IsEmpty());
  EXPECT_THAT(c->notes.told, SizeIs(1));
}

// The answer is on its way.
TEST_F(LeaderElectionTest, WhoResignsAtOnceLeavesNothingBehind) {
  flaky_.fate = [](Op op) {
    return op == Op::kAcquire ? Fate::kHoldReply : Fate::kAnswer;
  };
  const auto a = Stand("a");
  a->election->ResignAsync([](const absl::Status&) {});
  flaky_.fate = nullptr;
  while (flaky_.held() > 0) flaky_.DeliverHeld();
  executor_.RunUntilIdle();
  EXPECT_THAT(a->notes.told, IsEmpty());
  EXPECT_TRUE(IsFree("role"));
}

TEST_F(LeaderElectionTest, MayCampaignAgain) {
  const auto a = Stand("a");
  a->election->Campaign();  // It is in it.
  a->election->ResignAsync([](const absl::Status&) {});
  a->election->Campaign();
  executor_.RunUntilIdle();
  EXPECT_THAT(a->notes.told, ElementsAre("elected 1", "elected 2"));
}

TEST_F(LeaderElectionTest, ToCampaignTwiceIsToCampaignOnce) {
  const auto a = Stand("a");
  a->election->Campaign();
  executor_.RunUntilIdle();
  EXPECT_EQ(flaky_.Count(Op::kAcquire), 1U);
  LoseRenewals();
  executor_.AdvanceBy(absl::Seconds(15));
  ASSERT_GE(a->notes.told.size(), 2U);
  EXPECT_EQ(a->notes.told[1], "deposed");
}

TEST_F(LeaderElectionTest, MayResignInsideAnEvent) {
  const auto a = Stand("a");
  a->notes.when_deposed = [&] {
    a->election->ResignAsync([](const absl::Status&) {});
  };
  LoseRenewals();
  executor_.AdvanceBy(absl::Minutes(1));
  flaky_.fate = nullptr;
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(a->notes.told, ElementsAre("elected 1", "deposed"));
  EXPECT_TRUE(IsFree("role"));
}

// Both are deposed at once, and the first to hear of it resigns for both.
TEST_F(LeaderElectionTest, WhoHasResignedIsNotToldThatItWasDeposed) {
  const auto a = Stand("a");
  Notes notes;
  LeaderElection other(a->client.get(), "another role", &notes);
  other.Campaign();
  executor_.RunUntilIdle();
  a->notes.when_deposed = [&] {
    EXPECT_FALSE(other.CheckLeading().ok());
    other.ResignAsync([](const absl::Status&) {});
  };
  LoseRenewals();
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(notes.told, ElementsAre("elected 1"));
}

// So whoever waits for the answer knows that nothing more is told.
TEST_F(LeaderElectionTest, AResignationIsAnsweredAfterTheEventsBeforeIt) {
  const auto a = Stand("a");
  const auto resign = [&] {
    a->election->ResignAsync(
        [&](const absl::Status&) { a->notes.told.emplace_back("resigned"); });
    a->notes.told.emplace_back("told");
  };
  a->notes.when_deposed = resign;
  LoseRenewals();
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(a->notes.told,
              ElementsAre("elected 1", "deposed", "told", "resigned"));
}

TEST_F(LeaderElectionTest, L8_AForkedChildNeitherLeadsNorResignsForItsParent) {
  const auto a = Stand("a");
  const size_t calls = flaky_.calls.size();
  EXPECT_TRUE(InChild([&] {
    bool refused = absl::IsFailedPrecondition(a->election->CheckLeading()) &&
                   a->election->term() == FencingToken();
    a->election->ResignAsync([&](const absl::Status& status) {
      refused = refused && absl::IsFailedPrecondition(status);
    });
    refused = refused && absl::IsFailedPrecondition(a->election->Resign());
    a->election->Campaign();
    a->election.reset();
    a->client.reset();
    executor_.AdvanceBy(absl::Minutes(1));
    return refused && flaky_.calls.size() == calls;
  }));
  EXPECT_TRUE(a->election->CheckLeading().ok());
}

TEST_F(LeaderElectionTest, MayBeDestroyedInsideAnEvent) {
  for (const bool elected : {true, false}) {
    const auto a = Stand("a");
    const auto b = Stand("b");
    const auto end = [&] { b->election.reset(); };
    (elected ? b->notes.when_elected : b->notes.when_deposed) = end;
    a->election.reset();
    executor_.RunUntilIdle();
    EXPECT_THAT(b->notes.told, SizeIs(1));
    if (!elected) LoseRenewals();
    executor_.AdvanceBy(absl::Minutes(1));
    flaky_.fate = nullptr;
    EXPECT_EQ(b->election, nullptr);
    EXPECT_TRUE(IsFree("role"));
  }
}

TEST_F(LeaderElectionTest, WhenItIsGoneNothingIsToldAndTheRoleIsFree) {
  const auto a = Stand("a");
  const auto b = Stand("b");
  b->election.reset();
  a->election.reset();
  executor_.RunUntilIdle();
  EXPECT_THAT(b->notes.told, IsEmpty());
  EXPECT_TRUE(IsFree("role"));
}

// Whatever had happened of it.
TEST_F(LeaderElectionTest, ItMayGoAtAnyMoment) {
  for (const bool deposed : {false, true}) {
    bool was_idle = false;
    for (int tasks = 0; !was_idle; ++tasks) {
      auto a = Stand("a");
      if (deposed) {
        LoseRenewals();
        executor_.RunUntil([&] { return !a->election->CheckLeading().ok(); },
                           absl::Minutes(1));
      } else {
        a->election->ResignAsync([](const absl::Status&) {});
        a->election->Campaign();
      }
      int left = tasks;
      was_idle = !executor_.RunUntil([&] { return left-- == 0; },
                                     absl::ZeroDuration());
      a->election.reset();
      const std::vector<std::string> told = a->notes.told;
      flaky_.fate = nullptr;
      executor_.RunUntilIdle();
      EXPECT_EQ(a->notes.told, told);
      a.reset();
      executor_.AdvanceBy(absl::Minutes(1));
      EXPECT_TRUE(IsFree("role"));
    }
  }
}

// As another thread may, before Campaign has returned.
TEST_F(LeaderElectionTest, MayResignWhileItIsStillAsking) {
  const auto a = Stand("a");
  a->election->ResignAsync([](const absl::Status&) {});
  executor_.RunUntilIdle();
  flaky_.fate = [&](Op op) {
    if (op == Op::kAcquire) a->election->ResignAsync([](const auto&) {});
    return Fate::kAnswer;
  };
  a->election->Campaign();
  executor_.RunUntilIdle();
  EXPECT_THAT(a->notes.told, ElementsAre("elected 1"));
  EXPECT_TRUE(IsFree("role"));
}

// Fails each Acquire with `error`, unless that is OK.
struct RefusingBackend : MemoryLockBackend {
  using MemoryLockBackend::MemoryLockBackend;
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    if (!error.ok()) return std::move(done)(error);
    MemoryLockBackend::Acquire(key, ttl, deadline, std::move(done));
  }
  absl::Status error;
};

TEST_F(LeaderElectionTest, OnlyAnErrorThatCannotPassEndsACampaign) {
  RefusingBackend backend(&executor_);
  const auto client = LockClient::Create(&executor_, &backend, "a", {}).value();
  Notes notes;
  LeaderElection election(client.get(), "role", &notes);
  election.Campaign();
  executor_.RunUntilIdle();
  for (const absl::Status& error :
       {absl::PermissionDeniedError("no right"),
        absl::InvalidArgumentError("a 400"), absl::DataLossError("damaged")}) {
    election.ResignAsync([](const absl::Status&) {});
    backend.error = error;
    election.Campaign();
    executor_.AdvanceBy(absl::Minutes(5));
    EXPECT_EQ(notes.told.back(),
              "error: lock \"role\": " + std::string(error.message()));
    EXPECT_THAT(election.CheckLeading().ToString(),
                HasSubstr(std::string(error.message())));
    backend.error = absl::OkStatus();
    executor_.AdvanceBy(absl::Seconds(10));
    EXPECT_EQ(election.CheckLeading(), absl::OkStatus());
  }
  election.ResignAsync([](const absl::Status&) {});
  backend.error = absl::UnimplementedError("unfit");
  election.Campaign();
  executor_.AdvanceBy(absl::Minutes(1));
  EXPECT_THAT(notes.told.back(), HasSubstr("failed: "));
}

TEST_F(LeaderElectionTest, WhatWillNotDoIsTold) {
  const auto a = Stand("a", "");
  ASSERT_THAT(a->notes.told, SizeIs(1));
  EXPECT_THAT(a->notes.told[0], HasSubstr("failed: lock name has 0 bytes"));
  EXPECT_FALSE(a->election->CheckLeading().ok());
}

// --- Any history -------------------------------------------------------------

// Does at random what a candidate may do, also inside events, and knows which
// event may come next.
class Wanderer final : public LeaderEvents {
 public:
  Wanderer(LockClient* client, internal::SplitMix64* random)
      : client_(*client), random_(*random) {
    Replace();
  }

  void Act() {
    const uint64_t choice = random_.Next() % 8;
    if (choice < 4) {
      election_->Campaign();
      in_it_ = true;
    } else if (choice < 7) {
      election_->ResignAsync([](const absl::Status&) {});
      in_it_ = leads_ = false;
      EXPECT_FALSE(election_->CheckLeading().ok());
    } else {
      Replace();
    }
  }
  void OnElected(FencingToken term) override {
    EXPECT_TRUE(in_it_ && !leads_);
    EXPECT_GT(term.value, last_term_);
    last_term_ = term.value;
    leads_ = true;
    if (random_.Next() % 8 == 0) Act();
  }
  void OnDeposed(absl::Status) override {
    EXPECT_TRUE(in_it_ && leads_);
    leads_ = false;
    ++deposed;
    if (random_.Next() % 4 == 0) Act();
  }
  void OnCampaignFailed(absl::Status why) override { ADD_FAILURE() << why; }

  bool IsIn() const { return in_it_; }
  bool Leads() const { return election_->CheckLeading().ok(); }

  int deposed = 0;

 private:
  void Replace() {
    election_ = std::make_unique<LeaderElection>(&client_, "role", this);
    in_it_ = leads_ = false;
  }

  LockClient& client_;
  internal::SplitMix64& random_;
  bool in_it_ = false;
  bool leads_ = false;
  uint64_t last_term_ = 0;
  std::unique_ptr<LeaderElection> election_;
};

TEST_F(LeaderElectionTest, InAnyHistoryOneLeadsAndEventsAlternate) {
  const auto client = MakeClient({}, "a");
  const auto other = MakeClient({}, "b");
  int deposed = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(seed);
    internal::SplitMix64 random(seed);
    std::vector<std::unique_ptr<Wanderer>> all;
    for (LockClient* const one : {client.get(), client.get(), other.get()}) {
      all.push_back(std::make_unique<Wanderer>(one, &random));
    }
    const auto leading = [&all] {
      return std::count_if(all.begin(), all.end(),
                           [](const auto& one) { return one->Leads(); });
    };
    for (int step = 0; step < 100; ++step) {
      const uint64_t trouble = random.Next() % 4;
      flaky_.fate = [&random, trouble](Op) {
        if (trouble == 1) return Fate::kLoseRequest;
        return trouble == 2 ? static_cast<Fate>(random.Next() % 5)
                            : Fate::kAnswer;
      };
      all[random.Next() % all.size()]->Act();
      if (flaky_.held() > 0 && random.Next() % 2 == 0) flaky_.DeliverHeld();
      executor_.AdvanceBy(absl::Milliseconds(random.Next() % 20000));
      EXPECT_LE(leading(), 1);
    }
    flaky_.fate = nullptr;
    while (flaky_.held() > 0) flaky_.DeliverHeld();
    executor_.AdvanceBy(absl::Minutes(1));
    const bool wanted = std::any_of(
        all.begin(), all.end(), [](const auto& one) { return one->IsIn(); });
    EXPECT_EQ(leading(), wanted ? 1 : 0);
    for (const auto& one : all) deposed += one->deposed;
    all.clear();
    executor_.RunUntilIdle();
    EXPECT_TRUE(IsFree("role"));
    if (HasFailure()) return;
  }
  EXPECT_GT(deposed, 1000);
}

// --- LeaderObserver ----------------------------------------------------------

// Answers when the test does.
class SilentBackend final : public MemoryLockBackend {
 public:
  explicit SilentBackend(Executor* executor) : MemoryLockBackend(executor) {}
  void Inspect(const LeaseKey&, MonotonicTime,
               Done<std::optional<LeaseHolder>> done) override {
    asked.push_back(std::move(done));
  }
  std::vector<Done<std::optional<LeaseHolder>>> asked;
};

class LeaderObserverTest : public LeaderElectionTest {
 protected:
  std::unique_ptr<LeaderObserver> Observe(LockBackend* backend) {
    return std::make_unique<LeaderObserver>(
        &executor_, backend, "role", absl::Seconds(1),
        [this](const LeaderObserver::Leader& leader) {
          if (!leader.ok()) {
            seen_.emplace_back(
                absl::StatusCodeToString(leader.status().code()));
          } else {
            seen_.push_back(leader->has_value() ? (*leader)->owner : "nobody");
          }
        });
  }
  std::vector<std::string> seen_;
};

TEST_F(LeaderObserverTest, TellsEachChangeOnce) {
  const auto observer = Observe(&memory_);
  EXPECT_THAT(seen_, IsEmpty());  // Never inside the call.
  executor_.AdvanceBy(absl::Seconds(10));
  const auto a = Stand("a");
  executor_.AdvanceBy(absl::Seconds(10));
  const auto b = Stand("b");
  a->election.reset();
  executor_.AdvanceBy(absl::Seconds(10));
  b->election.reset();
  executor_.AdvanceBy(absl::Seconds(10));
  EXPECT_THAT(seen_, ElementsAre("nobody", "a", "b", "nobody"));
}

TEST_F(LeaderObserverTest, ABackendThatCannotTellIsAskedOnce) {
  flaky_.lost = absl::UnimplementedError("no Inspect");
  flaky_.fate = [](FlakyBackend::Op) { return Fate::kLoseRequest; };
  const auto observer = Observe(&flaky_);
  executor_.AdvanceBy(absl::Seconds(10));
  EXPECT_THAT(seen_, ElementsAre("UNIMPLEMENTED"));
}

TEST_F(LeaderObserverTest, WhenItIsGoneNothingIsTold) {
  auto observer = Observe(&memory_);
  observer.reset();
  executor_.AdvanceBy(absl::Seconds(10));
  EXPECT_THAT(seen_, IsEmpty());
}

// Also one of the term alone, and of the owner alone where there are no tokens.
TEST_F(LeaderObserverTest, SeesWhetherAnAnswerIsNew) {
  SilentBackend silent(&executor_);
  const auto observer = Observe(&silent);
  const auto answer = [&](LeaderObserver::Leader leader) {
    std::move(silent.asked.back())(std::move(leader));
    executor_.AdvanceBy(absl::Seconds(1));
  };
  for (const char* const owner : {"a", "a", "b"}) {
    answer(LeaseHolder{owner, {}});
  }
  answer(LeaseHolder{"b", {0, 1}});
  for (int i = 0; i < 2; ++i) answer(absl::UnavailableError("no store"));
  answer(absl::InternalError("no sense"));
  answer(std::nullopt);
  EXPECT_THAT(seen_,
              ElementsAre("a", "b", "b", "UNAVAILABLE", "INTERNAL", "nobody"));
}

TEST_F(LeaderObserverTest, MayGoAtAnyMoment) {
  for (int tasks = 0; tasks < 3; ++tasks) {
    SilentBackend silent(&executor_);
    auto observer = Observe(&silent);
    std::move(silent.asked.back())(std::nullopt);
    int left = tasks;
    executor_.RunUntil([&] { return left-- == 0; }, absl::ZeroDuration());
    observer.reset();
    const std::vector<std::string> seen = seen_;
    executor_.AdvanceBy(absl::Minutes(1));
    EXPECT_EQ(seen_, seen);
    EXPECT_THAT(silent.asked, SizeIs(1));
  }
}

// However long the backend takes for its last answer.
TEST_F(LeaderObserverTest, WhenItIsGoneNothingOfTheCallbackIsLeft) {
  const auto captured = std::make_shared<int>();
  SilentBackend silent(&executor_);
  auto observer = std::make_unique<LeaderObserver>(
      &executor_, &silent, "role", absl::Seconds(1),
      [captured](const LeaderObserver::Leader&) {});
  ASSERT_EQ(silent.asked.size(), 1);
  observer.reset();
  EXPECT_EQ(captured.use_count(), 1);
  std::move(silent.asked[0])(std::nullopt);
  executor_.AdvanceBy(absl::Seconds(10));
}

}  // namespace
}  // namespace trivet
