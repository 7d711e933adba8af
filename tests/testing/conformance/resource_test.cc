// SPDX-License-Identifier: Apache-2.0
//
// The Resources of the simulator and of the tests conform, and every liar is
// caught.

#include "trivet/txn/resource.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/sim_database.h"
#include "tests/support/fenced_resource.h"
#include "tests/support/manual_executor.h"
#include "tests/testing/conformance/broken_by.h"
#include "tests/txn/driver_fixture.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/testing/conformance/gtest.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/resource_suite.h"
#include "trivet/testing/faulty_resource.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace resource_test {
namespace {

using ::testing::ElementsAre;
using testing::Pace;
using testing::ResourceSubject;
using testing::ResourceSuite;
using testing::SimHost;
using testing::Simulation;

// A simulated host whose process is a resource.
class Simulated : public ResourceSubject {
 public:
  Resource* resource() override { return resource_; }
  Pace pace() const override { return pace_; }
  bool Restart() override {
    host_->PowerLoss();
    host_->Restart();
    return true;
  }

 protected:
  using Make = std::function<std::shared_ptr<Resource>(SimHost*)>;

  void Start(Make make) {
    host_ = &sim_.AddHost("host", [this, make](SimHost& host) {
      const std::shared_ptr<Resource> made = make(&host);
      resource_ = made.get();
      return made;
    });
  }

  Resource* resource_ = nullptr;
  Simulation sim_{1};
  SimHost* host_ = nullptr;
  const Pace pace_{[this](absl::Duration span) { sim_.RunFor(span); }};
};

// Its data is elsewhere, and outlives it.
class Faulty final : public Simulated {
 public:
  explicit Faulty(double error) {
    Start([this, error](SimHost* host) {
      return std::make_shared<testing::FaultyResource>(host, "shard", &data_,
                                                       error);
    });
  }
  std::string NewWork() override { return "work"; }
  int CountDone() override { return static_cast<int>(data_.committed.size()); }
  std::string refused_work() override { return "no: shut"; }

 private:
  TestResource data_;
};

TRIVET_TEST_CONFORMANCE(FaultyResource, ResourceSuite,
                        [] { return std::make_unique<Faulty>(0); });
// What a resource may do, this one does.
TRIVET_TEST_CONFORMANCE(FaultyResourceThatFails, ResourceSuite,
                        [] { return std::make_unique<Faulty>(0.3); });

// What transactions change in tests/sim.
class OverTheNetwork final : public Simulated {
 public:
  OverTheNetwork() {
    database_.SetVotes(&sim_, /*no=*/100, /*read_only=*/0);
    Start([this](SimHost* host) {
      return std::make_shared<sim::SimResource>(host, &database_);
    });
  }
  bool RestartWithoutUnsyncedWrites() override { return Restart(); }
  std::string NewWork() override { return sim::WorkFor("probe", {"shard"}); }
  int CountDone() override {
    const std::set<TxnId>& ids = checkers_.changed;
    return static_cast<int>(
        std::count_if(ids.begin(), ids.end(),
                      [this](const TxnId& id) { return database_.Shows(id); }));
  }
  std::string refused_work() override { return sim::WorkFor("1", {"shard"}); }

 private:
  testing::Violations violations_;
  sim::TxnCheckers checkers_{&violations_};
  sim::SimDatabase database_{"shard", &checkers_};
};

TRIVET_TEST_CONFORMANCE(SimResource, ResourceSuite,
                        [] { return std::make_unique<OverTheNetwork>(); });

// Two processes over the same data and stored epoch.
template <typename View, bool kKeepsEpoch = true>
class WithStandby final : public Simulated {
 public:
  WithStandby() {
    Start([this](SimHost* host) {
      if (!kKeepsEpoch) stored_ = 0;
      return std::make_shared<testing::FaultyResource>(host, "shard", &primary_,
                                                       0);
    });
  }
  Resource* standby_resource() override { return &standby_; }
  std::string NewWork() override { return "work"; }
  int CountDone() override { return static_cast<int>(data_.committed.size()); }
  std::string refused_work() override { return "no: shut"; }

 private:
  TestResource data_;
  Epoch stored_ = 0;
  View primary_{&data_, &stored_};
  View standby_{&data_, &stored_};
};

TRIVET_TEST_CONFORMANCE(FencedResource, ResourceSuite, [] {
  return std::make_unique<WithStandby<FencedResource>>();
});

// --- Liars -------------------------------------------------------------------

// Honest as it stands: its memory is as good as a disk.
class Memory : public TestResource {
 public:
  explicit Memory(Executor* executor) : executor_(executor) {}
  virtual void Restart() {}

 protected:
  Executor* const executor_;  // Outlives it.
};

template <typename R>
class InMemory : public ResourceSubject {
 public:
  Resource* resource() override { return &resource_; }
  Pace pace() const override { return pace_; }
  std::string NewWork() override { return "work"; }
  int CountDone() override {
    EXPECT_TRUE(resource_.prepared.empty());
    return static_cast<int>(resource_.committed.size());
  }
  std::string refused_work() override { return "no: shut"; }
  bool Restart() override {
    resource_.Restart();
    return true;
  }

 private:
  ManualExecutor executor_;
  R resource_{&executor_};
  const Pace pace_{[this](absl::Duration span) { executor_.AdvanceBy(span); }};
};

TRIVET_TEST_CONFORMANCE(TestResource, ResourceSuite,
                        [] { return std::make_unique<InMemory<Memory>>(); });

using VoteDone = absl::AnyInvocable<void(Vote) &&>;
using ApplyDone = absl::AnyInvocable<void(absl::Status) &&>;
using ListDone =
    absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&>;

class AnswersTwice final : public Memory {
 public:
  using Memory::Memory;
  void Prepare(const TxnId& id, std::string work, VoteDone done) override {
    Memory::Prepare(id, std::move(work),
                    [done = std::move(done)](const Vote& vote) mutable {
                      std::move(done)(vote);
                      std::move(done)(vote);
                    });
  }
};

enum class Call { kList, kPrepare, kApply };

// As with a lock that it holds meanwhile.
template <Call kDeaf>
class IsDeafWhileItAnswers final : public Memory {
 public:
  using Memory::Memory;
  void ListPrepared(ListDone done) override {
    Answer(Call::kList, [&] { Memory::ListPrepared(std::move(done)); });
  }
  void Prepare(const TxnId& id, std::string work, VoteDone done) override {
    Answer(Call::kPrepare,
           [&] { Memory::Prepare(id, std::move(work), std::move(done)); });
  }
  void Apply(const TxnId& id, Decision decision, std::string work,
             ApplyDone done) override {
    Answer(Call::kApply, [&] {
      Memory::Apply(id, decision, std::move(work), std::move(done));
    });
  }

 private:
  void Answer(Call call, absl::FunctionRef<void()> answer) {
    if (is_deaf_) return;
    is_deaf_ = call == kDeaf;
    answer();
    is_deaf_ = false;
  }
  bool is_deaf_ = false;
};

class AnswersAfterItsEnd final : public Memory {
 public:
  using Memory::Memory;
  void Prepare(const TxnId& id, std::string work, VoteDone done) override {
    Memory::Prepare(id, std::move(work),
                    [this, done = std::move(done)](const Vote& vote) mutable {
                      executor_->Post([done = std::move(done), vote]() mutable {
                        std::move(done)(vote);
                      });
                    });
  }
};

// Fails while it is not connected.
class Remote : public Memory {
 public:
  using Memory::Memory;
  void ListPrepared(ListDone done) override {
    if (IsConnected()) return Memory::ListPrepared(std::move(done));
    std::move(done)(absl::UnavailableError("not connected"));
  }
  void Prepare(const TxnId& id, std::string work, VoteDone done) override {
    if (IsConnected()) {
      return Memory::Prepare(id, std::move(work), std::move(done));
    }
    std::move(done)(Vote(Vote::kNo, "not connected"));
  }
  void Apply(const TxnId& id, Decision decision, std::string work,
             ApplyDone done) override {
    if (IsConnected()) {
      return Memory::Apply(id, decision, std::move(work), std::move(done));
    }
    std::move(done)(absl::UnavailableError("not connected"));
  }

 private:
  virtual bool IsConnected() const = 0;
};

class KnowsOnlyItsOwnThread final : public Remote {
 public:
  using Remote::Remote;

 private:
  bool IsConnected() const override {
    return std::this_thread::get_id() == owner_;
  }
  const std::thread::id owner_ = std::this_thread::get_id();
};

// Honest: it only needs a while.
class ConnectsSlowly final : public Remote {
 public:
  using Remote::Remote;
  void Restart() override { connected_at_ = executor_->Now() + kWhile; }

 private:
  static constexpr absl::Duration kWhile = absl::Seconds(20);
  bool IsConnected() const override {
    return executor_->Now() >= connected_at_;
  }
  MonotonicTime connected_at_ = executor_->Now() + kWhile;
};

TRIVET_TEST_CONFORMANCE(ConnectsSlowly, ResourceSuite, [] {
  return std::make_unique<InMemory<ConnectsSlowly>>();
});

class ListsNothing final : public Memory {
 public:
  using Memory::Memory;
  void ListPrepared(ListDone done) override {
    std::move(done)(std::vector<TxnId>());
  }
};

class LosesAYesInARestart final : public Memory {
 public:
  using Memory::Memory;
  void Restart() override { prepared.clear(); }
};

class LosesACommitInARestart final : public Memory {
 public:
  using Memory::Memory;
  void Restart() override { committed.clear(); }
};

class LosesAnAbortInARestart final : public Memory {
 public:
  using Memory::Memory;
  void Restart() override {
    for (const TxnId& id : aborted) prepared[id] = "work";
  }
};

class KeepsWhatItRefused final : public Memory {
 public:
  using Memory::Memory;
  void Prepare(const TxnId& id, std::string work, VoteDone done) override {
    prepared[id] = work;
    Memory::Prepare(id, std::move(work), std::move(done));
  }
};

class DoesWhatWasPreparedTwiceTwice final : public Memory {
 public:
  using Memory::Memory;
  void Prepare(const TxnId& id, std::string work, VoteDone done) override {
    if (prepared.count(id) > 0) committed.push_back(id);
    Memory::Prepare(id, std::move(work), std::move(done));
  }
};

class CommitsWhatIsAborted final : public Memory {
 public:
  using Memory::Memory;
  void Apply(const TxnId& id, Decision, std::string work,
             ApplyDone done) override {
    if (prepared.count(id) > 0) work = prepared[id];
    Memory::Apply(id, Decision::kCommit, std::move(work), std::move(done));
  }
};

class GivesNothingBack final : public Memory {
 public:
  using Memory::Memory;
  void Prepare(const TxnId& id, std::string work, VoteDone done) override {
    if (++reserved_ > ResourceSubject::kRoom) work = "no: full";
    Memory::Prepare(id, std::move(work), std::move(done));
  }

 private:
  int reserved_ = 0;
};

class CommitsAgain final : public Memory {
 public:
  using Memory::Memory;
  void Apply(const TxnId& id, Decision decision, std::string work,
             ApplyDone done) override {
    if (decision == Decision::kCommit) prepared[id] = work;
    Memory::Apply(id, decision, std::move(work), std::move(done));
  }
};

class AbortsOnlyWhatItKnows final : public Memory {
 public:
  using Memory::Memory;
  void Apply(const TxnId& id, Decision decision, std::string work,
             ApplyDone done) override {
    if (work.empty()) return std::move(done)(absl::NotFoundError("who?"));
    Memory::Apply(id, decision, std::move(work), std::move(done));
  }
};

template <typename L>
std::vector<std::string> Broken() {
  return BrokenBy<ResourceSuite>(
      [] { return std::make_unique<InMemory<L>>(); });
}

TEST(LyingResources, AreCaughtByWhatTheyBreak) {
  EXPECT_THAT(Broken<AnswersTwice>(), ElementsAre("EveryCallIsAnsweredOnce"));
  EXPECT_THAT(Broken<IsDeafWhileItAnswers<Call::kList>>(),
              ElementsAre("DoneMayCallTheResource"));
  EXPECT_THAT(Broken<IsDeafWhileItAnswers<Call::kPrepare>>(),
              ElementsAre("DoneMayCallTheResource"));
  EXPECT_THAT(Broken<IsDeafWhileItAnswers<Call::kApply>>(),
              ElementsAre("DoneMayCallTheResource"));
  EXPECT_THAT(Broken<AnswersAfterItsEnd>(),
              ElementsAre("NothingIsOwedAfterItsEnd"));
  EXPECT_THAT(
      Broken<ListsNothing>(),
      ElementsAre("ListsWhatIsPrepared", "AYesOutlivesARestart",
                  "PreparedAgainIsPreparedOnce", "TheLongestIdsStayApart",
                  "TheLargestNumbersStayApart"));
  EXPECT_THAT(
      Broken<LosesAYesInARestart>(),
      ElementsAre("AYesOutlivesARestart", "PreparedAgainIsPreparedOnce",
                  "TheLongestIdsStayApart", "TheLargestNumbersStayApart"));
  EXPECT_THAT(Broken<KeepsWhatItRefused>(), ElementsAre("ANoKeepsNothing"));
  EXPECT_THAT(Broken<DoesWhatWasPreparedTwiceTwice>(),
              ElementsAre("PreparedAgainIsPreparedOnce"));
  EXPECT_THAT(
      Broken<CommitsWhatIsAborted>(),
      ElementsAre("AYesOutlivesARestart", "ApplyDoesWhatWasDecided",
                  "AppliedAgainChangesNothing", "AnAbortOutlivesARestart",
                  "TheLongestIdsStayApart", "TheLargestNumbersStayApart"));
  EXPECT_THAT(Broken<GivesNothingBack>(),
              ElementsAre("AnAbortGivesBackWhatWasReserved",
                          "AReservationCausesNoRefusal"));
  EXPECT_THAT(Broken<CommitsAgain>(), ElementsAre("AppliedAgainChangesNothing",
                                                  "ACommitOutlivesARestart"));
  EXPECT_THAT(
      Broken<AbortsOnlyWhatItKnows>(),
      ElementsAre("AYesOutlivesARestart", "AnAbortGivesBackWhatWasReserved",
                  "AnUnknownIdMayBeAborted", "TheLongestIdsStayApart",
                  "TheLargestNumbersStayApart"));
  EXPECT_THAT(Broken<LosesACommitInARestart>(),
              ElementsAre("ACommitOutlivesARestart"));
  EXPECT_THAT(Broken<LosesAnAbortInARestart>(),
              ElementsAre("AnAbortOutlivesARestart", "TheLongestIdsStayApart",
                          "TheLargestNumbersStayApart"));
}

class TakesAnyEpoch final : public FencedResource {
 public:
  using FencedResource::FencedResource;
  absl::Status Fence(const std::string&, Epoch epoch) override {
    *stored_ = own_ = epoch;
    return absl::OkStatus();
  }
};

class AbortsBeforeItChecks final : public FencedResource {
 public:
  using FencedResource::FencedResource;
  void Apply(const TxnId& id, Decision decision, std::string work,
             ApplyDone done) override {
    if (decision == Decision::kAbort) {
      data_->Apply(id, decision, work, [](const absl::Status&) {});
    }
    FencedResource::Apply(id, decision, std::move(work), std::move(done));
  }
};

template <typename Subject>
std::vector<std::string> BrokenFence() {
  return BrokenBy<ResourceSuite>([] { return std::make_unique<Subject>(); });
}

TEST(LyingResources, AreCaughtByTheFenceThatTheyLack) {
  EXPECT_THAT(BrokenFence<WithStandby<TakesAnyEpoch>>(),
              ElementsAre("AFenceOnlyMovesForward", "AFenceOutlivesARestart",
                          "TheLargestEpochsStayApart", "TheLongestNameIsKept"));
  EXPECT_THAT((BrokenFence<WithStandby<FencedResource, false>>()),
              ElementsAre("AFenceOutlivesARestart", "TheLongestNameIsKept"));
  EXPECT_THAT(BrokenFence<WithStandby<AbortsBeforeItChecks>>(),
              ElementsAre("AFenceShutsOutOlderEpochs"));
}

// Real time, in which the suite has threads.
class InRealTime final : public InMemory<KnowsOnlyItsOwnThread> {
 public:
  Pace pace() const override { return pace_; }

 private:
  const Pace pace_;
};

TEST(LyingResources, AreCaughtOnThreads) {
  EXPECT_THAT(
      BrokenBy<ResourceSuite>([] { return std::make_unique<InRealTime>(); }),
      ElementsAre("CallsMayOverlapOnAnyThread"));
}

}  // namespace
}  // namespace resource_test
}  // namespace trivet
