// SPDX-License-Identifier: Apache-2.0
//
// Histories of LockClients over a quorum in simulated worlds: the network, the
// clocks and the processes misbehave, and a minority of the members is lost.
//
//   client --LockClient--> QuorumLockBackend --+--> locks-0: leases in memory
//                                              +--> locks-1
//                                              +--> locks-2, lost on the way

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/adapters/memory/memory_lock_backend.h"
#include "trivet/adapters/quorum/quorum_lock_backend.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/testing/exclusion_checker.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/progress_checker.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/sim_lock_backend.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"

namespace trivet {
namespace {

using testing::ExclusionChecker;
using testing::FaultOptions;
using testing::SimHost;
using testing::SimLockBackend;
using testing::Simulation;

constexpr int kHistories = 1000;
constexpr int kClients = 3;

LeaseOptions LeasesOf(uint64_t seed) {
  LeaseOptions lease;
  lease.ttl = seed % 2 == 0 ? absl::Milliseconds(600) : absl::Seconds(2);
  lease.renew_after = lease.ttl / 3;
  lease.request_timeout = lease.ttl / 4;
  lease.retry_min = absl::Milliseconds(10);
  lease.retry_max = absl::Milliseconds(150);
  return lease;
}

// All that a network, clocks and processes may do, and about as long as a
// lease. Nobody has a disk, and which members are lost is decided here.
FaultOptions FaultsOf(uint64_t seed) {
  const FaultOptions swarm = FaultOptions::Swarm(seed);
  const absl::Duration ttl = LeasesOf(seed).ttl;
  FaultOptions faults;
  faults.delay_min = swarm.delay_min;
  faults.delay_max = swarm.delay_max;
  faults.delay_tail = swarm.delay_tail;
  faults.delay_tail_max = 2 * ttl;
  faults.request_loss = swarm.request_loss;
  faults.reply_loss = swarm.reply_loss;
  faults.call_timeout = ttl;
  faults.partition = 2 * swarm.partition;
  faults.partition_one_way = swarm.partition_one_way;
  faults.partition_flapping = swarm.partition_flapping;
  faults.partition_max = 3 * ttl;
  faults.crash = swarm.crash;
  faults.pause = swarm.pause;
  faults.pause_max = 2 * ttl;
  faults.suspend = swarm.suspend;
  faults.suspend_max = 2 * ttl;
  faults.slow_host = swarm.slow_host;
  faults.slow_host_max = 3 * ttl;
  faults.slow_event_max = ttl / 4;
  faults.timer_late_max = swarm.timer_late_max;
  // Just within LeaseOptions::clock_rate_bound.
  faults.clock_rate_spread = swarm.clock_rate_spread > 0 ? 0.0045 : 0;
  return faults;
}

// A member that may forget all its leases, as a store without a disk does when
// it is restarted.
class Member final : public LockBackend {
 public:
  explicit Member(Executor* executor) : executor_(executor) { Forget(); }
  void Forget() {
    lives_.push_back(std::make_unique<MemoryLockBackend>(executor_));
  }

  LockBackendTraits Traits() const override { return lives_.back()->Traits(); }
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    if (is_down) return std::move(done)(absl::UnavailableError("down"));
    lives_.back()->Acquire(key, ttl, deadline, std::move(done));
  }
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    if (is_down) return std::move(done)(absl::UnavailableError("down"));
    lives_.back()->Renew(key, ttl, deadline, std::move(done));
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    lives_.back()->Release(key, deadline, std::move(done));
  }

  bool is_down = false;

 private:
  Executor* const executor_;
  std::vector<std::unique_ptr<MemoryLockBackend>> lives_;
};

class World {
 public:
  // `forgetful`: members lose what they hold, now and then.
  World(uint64_t seed, bool forgetful, bool has_faults = true);
  void Run();
  // Stops each member in turn for two ttls, while holders keep their leases.
  void RestartInTurn();

  const testing::Violations& violations() const { return violations_; }
  uint64_t grants() const { return granted_; }
  std::string Trace() const { return sim_.Trace(); }

 private:
  class Process;
  absl::Duration Between(absl::Duration least, absl::Duration most);

  const LeaseOptions lease_;
  testing::Violations violations_;
  ExclusionChecker exclusion_{&violations_};
  std::map<std::string, uint64_t, std::less<>> grants_;  // By client.
  uint64_t granted_ = 0;
  uint64_t drawn_ = 0;
  bool calm_ = false;
  bool keeps_leases_ = false;
  Simulation sim_;
  const size_t count_;
  const bool forgetful_;
  std::vector<std::unique_ptr<Member>> members_;
};

// A client that takes the lock, holds it for a while, and gives it back.
class World::Process {
 public:
  Process(World* world, SimHost* host)
      : world_(world), executor_(host->executor()), name_(host->name()) {
    std::vector<LockBackend*> members;
    for (size_t i = 0; i < world->count_; ++i) {
      members_.push_back(std::make_unique<SimLockBackend>(
          host, absl::StrCat("locks-", i), world->members_[i].get()));
      members.push_back(members_.back().get());
    }
    quorum_ = *QuorumLockBackend::Create(executor_, std::move(members));
    client_ = *LockClient::Create(executor_, quorum_.get(), name_,
                                  {world->lease_, FenceStrength::kNone});
    Contend();
  }
  ~Process() {
    going_ = true;
    world_->exclusion_.Forget("lock", name_);
    lease_.reset();
    client_.reset();
    quorum_.reset();
  }

 private:
  void Contend() {
    client_->LockAsync("lock", absl::Seconds(5),
                       [this](absl::StatusOr<Lease> lease) {
                         if (going_) return;
                         if (lease.ok()) return Hold(*std::move(lease));
                         After(absl::Milliseconds(5), absl::Milliseconds(200),
                               [this] { Contend(); });
                       });
  }
  void Hold(Lease lease) {
    lease_ = std::make_shared<Lease>(std::move(lease));
    world_->exclusion_.Believes(
        "lock", name_, [lease = lease_] { return lease->CheckHeld().ok(); });
    ++world_->granted_;
    if (world_->calm_) ++world_->grants_[name_];
    if (world_->keeps_leases_) return;
    After(world_->lease_.ttl / 8, 2 * world_->lease_.ttl, [this] {
      world_->exclusion_.Forget("lock", name_);
      lease_.reset();
      // Nobody is fair here: in the end make room for others.
      const absl::Duration rest = absl::Seconds(world_->calm_ ? 1 : 0);
      After(rest, 2 * rest, [this] { Contend(); });
    });
  }
  void After(absl::Duration least, absl::Duration most, Executor::Task task) {
    executor_->PostAt(executor_->Now() + world_->Between(least, most),
                      std::move(task));
  }

  World* const world_;
  Executor* const executor_;
  const std::string name_;
  bool going_ = false;
  std::vector<std::unique_ptr<SimLockBackend>> members_;
  std::unique_ptr<QuorumLockBackend> quorum_;
  std::unique_ptr<LockClient> client_;
  std::shared_ptr<Lease> lease_;
};

World::World(uint64_t seed, bool forgetful, bool has_faults)
    : lease_(LeasesOf(seed)),
      sim_(seed, has_faults ? FaultsOf(seed) : FaultOptions()),
      count_(3 + seed % 3),
      forgetful_(forgetful) {
  for (size_t i = 0; i < count_; ++i) {
    SimHost& server = sim_.AddHost(absl::StrCat("locks-", i));
    members_.push_back(std::make_unique<Member>(server.executor()));
  }
  sim_.OnEvent([this] { exclusion_.Check(); });
  for (int i = 0; i < kClients; ++i) {
    sim_.AddHost(absl::StrCat("client-", i), [this](SimHost& host) {
      return std::make_shared<Process>(this, &host);
    });
  }
}

void World::Run() {
  size_t lost = 0;
  for (int second = 0; second < 9; ++second) {
    sim_.RunFor(absl::Seconds(1));
    if (forgetful_) members_[static_cast<size_t>(second) % count_]->Forget();
    // (count_ - 1) / 2 in all.
    if (second % 3 == 2 && 2 * (lost + 1) < count_) {
      sim_.FindHost(absl::StrCat("locks-", lost++))->Lose();
    }
  }
  sim_.Calm();
  calm_ = true;
  testing::ProgressChecker progress(&violations_);
  for (int i = 0; i < kClients; ++i) {
    const std::string name = absl::StrCat("client-", i);
    progress.Expect(name + " gets the lock",
                    [this, name] { return grants_[name] > 0; });
  }
  progress.Await(&sim_, absl::Minutes(3));
}

void World::RestartInTurn() {
  keeps_leases_ = true;
  for (const auto& member : members_) {
    for (const bool is_down : {true, false}) {
      member->is_down = is_down;
      sim_.RunFor(2 * lease_.ttl);
    }
  }
}

absl::Duration World::Between(absl::Duration least, absl::Duration most) {
  const auto nanos =
      static_cast<uint64_t>(absl::ToInt64Nanoseconds(most - least));
  const uint64_t drawn = sim_.Draw("delay", drawn_++) % (nanos + 1);
  return least + absl::Nanoseconds(static_cast<int64_t>(drawn));
}

TEST(QuorumHistoryTest, NobodyHoldsWhatAnotherHoldsThoughAMinorityIsLost) {
  uint64_t grants = 0;
  for (uint64_t seed = 1; seed <= kHistories; ++seed) {
    World world(seed, /*forgetful=*/false);
    world.Run();
    grants += world.grants();
    ASSERT_TRUE(world.violations().empty())
        << "seed " << seed << ":\n"
        << world.violations().ToString() << world.Trace();
  }
  EXPECT_GT(grants, 5 * kHistories);
}

TEST(QuorumHistoryTest, ALeaseSurvivesARollingRestartBesideWaiters) {
  for (uint64_t seed = 1; seed <= 24; ++seed) {
    World world(seed, /*forgetful=*/false, /*has_faults=*/false);
    world.RestartInTurn();
    ASSERT_EQ(world.grants(), 1U) << "seed " << seed;
  }
}

TEST(QuorumHistoryTest, RegainedMembersAdmitNoSecondHolder) {
  for (uint64_t seed = 1; seed <= kHistories / 5; ++seed) {
    World world(seed, /*forgetful=*/false);
    world.RestartInTurn();
    ASSERT_EQ(world.violations().ToString(), "") << "seed " << seed;
  }
}

// The same worlds find what the header says a quorum cannot keep.
TEST(QuorumHistoryTest, MembersThatForgetBreakIt) {
  bool found = false;
  for (uint64_t seed = 1; seed <= kHistories && !found; ++seed) {
    World world(seed, /*forgetful=*/true);
    world.Run();
    found =
        !world.violations().empty() &&
        world.violations().ToString().find("Exclusion") != std::string::npos;
  }
  EXPECT_TRUE(found);
}

}  // namespace
}  // namespace trivet
