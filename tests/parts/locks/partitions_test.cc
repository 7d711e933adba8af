// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/locks/partitions.h"

#include <unistd.h>

#include <atomic>
#include <fstream>
#include <future>
#include <map>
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
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/partition_owners.h"
#include "tests/support/real_time.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_backend_wrapper.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace partitions_test {
namespace {

using ::testing::HasSubstr;

// One process's connection to the store.
class Link : public LockBackendWrapper {
 public:
  using LockBackendWrapper::LockBackendWrapper;

  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
    if (is_cut) return std::move(done)(Error());
    LockBackendWrapper::Acquire(key, ttl, deadline, std::move(done));
  }
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override {
    if (is_cut) return std::move(done)(Error());
    LockBackendWrapper::Renew(key, ttl, deadline, std::move(done));
  }
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override {
    if (is_cut) return std::move(done)(Error());
    LockBackendWrapper::Release(key, deadline, std::move(done));
  }
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override {
    if (is_cut) return std::move(done)(Error());
    LockBackendWrapper::FindHeld(prefix, count, deadline, std::move(done));
  }

  std::atomic<bool> is_cut{false};

 private:
  static absl::Status Error() { return absl::UnavailableError("it is cut"); }
};

std::unique_ptr<Locks> WithShortLeases(std::unique_ptr<Link> link,
                                       const EventLog* log = nullptr) {
  LocksOptions options;
  options.client.event_log = log;
  options.client.lease.ttl = absl::Seconds(3);
  return Locks::Open(std::move(link), options).value();
}

class PartitionsTest : public ::testing::Test {
 protected:
  absl::StatusOr<std::unique_ptr<Partitions>> Start(char process, int count) {
    return Partitions::Start(locks_.get(), "mail", count,
                             owners_.WorkOf(process));
  }

  const std::unique_ptr<Locks> locks_ =
      Locks::Open("memory:", {"web-1", {}}).value();
  PartitionOwners owners_;
};

TEST_F(PartitionsTest, PodsScaleOutAndAreReplacedWithoutNewLockNames) {
  // At most five pods run at once, so they need only the first five slots.
  struct Checked : Link {
    using Link::Link;
    void Acquire(const LeaseKey& key, absl::Duration ttl,
                 MonotonicTime deadline,
                 Done<std::optional<LeaseGrant>> done) override {
      EXPECT_THAT(key.lock, ::testing::MatchesRegex(
                                "mail.(partition.[0-9]+|process.[0-4])"));
      Link::Acquire(key, ttl, deadline, std::move(done));
    }
  };
  struct Pod {
    std::unique_ptr<Locks> locks;
    std::unique_ptr<Partitions> partitions;
  };
  std::map<char, Pod> pods;
  const auto start = [&](char name) {
    Pod& pod = pods[name];
    pod.locks = Locks::Open(std::make_unique<Checked>(locks_->backend()),
                            {std::string("pod-") + name, {}})
                    .value();
    pod.partitions =
        Partitions::Start(pod.locks.get(), "mail", 64, owners_.WorkOf(name))
            .value();
  };
  const auto become_even = [&] {
    std::map<char, int> shares;
    for (const auto& [name, pod] : pods)
      shares[name] = 64 / static_cast<int>(pods.size());
    return owners_.Await(shares);
  };
  start('a');
  start('b');
  ASSERT_TRUE(become_even());
  start('c');
  start('d');
  ASSERT_TRUE(become_even());
  for (const auto& [old, next] :
       {std::pair{'a', 'e'}, {'b', 'f'}, {'c', 'g'}}) {
    start(next);
    pods.erase(old);
    ASSERT_TRUE(become_even());
  }
  pods.clear();
  EXPECT_TRUE(owners_.Await({}));
}

TEST_F(PartitionsTest, ACutOffProcessLosesItsShareAndGetsItBack) {
  auto owned = std::make_unique<Link>(locks_->backend());
  Link& link = *owned;
  const auto far = WithShortLeases(std::move(owned));
  link.is_cut = true;
  const auto a =
      Partitions::Start(far.get(), "mail", 8, owners_.WorkOf('a')).value();
  EXPECT_THAT(a->Health().ToString(), HasSubstr("it is cut"));
  const auto b = Start('b', 8).value();
  for (int round = 0; round < 2; ++round) {
    link.is_cut = true;
    ASSERT_TRUE(owners_.Await({{'b', 8}}));
    link.is_cut = false;
    ASSERT_TRUE(owners_.Await({{'a', 4}, {'b', 4}}));
  }
  EXPECT_TRUE(Eventually([&] { return a->Health().ok(); }));
}

TEST_F(PartitionsTest, WorkThatIgnoresTheStopDelaysOnlyItsPartition) {
  Event may_return;
  std::atomic<bool> is_first{true};
  const auto work = [&](int partition, const HeldLock& held) {
    absl::Status result = owners_.WorkOf('a')(partition, held);
    if (is_first.exchange(false)) may_return.Wait();
    return result;
  };
  const auto a = Partitions::Start(locks_.get(), "mail", 8, work).value();
  ASSERT_TRUE(owners_.Await({{'a', 8}}));
  const auto b = Start('b', 8).value();
  EXPECT_TRUE(owners_.Await({{'a', 4}, {'b', 3}}));
  EXPECT_TRUE(Eventually(
      [&] { return absl::StrContains(a->Health().message(), "cannot move"); }));
  may_return.Notify();
  EXPECT_TRUE(owners_.Await({{'a', 4}, {'b', 4}}));
}

TEST_F(PartitionsTest, WithoutNotificationsEveryLeaseIsWatched) {
  struct Polled : Link {
    using Link::Link;
    LockBackendTraits Traits() const override { return {}; }
    void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                  Done<std::vector<int>> done) override {
      if (prefix == "mail.partition." && count == 8) ++looks;
      Link::FindHeld(prefix, count, deadline, std::move(done));
    }
    std::atomic<int> looks{0};
  };
  auto owned = std::make_unique<Polled>(locks_->backend());
  const Polled& store = *owned;
  const auto polled = WithShortLeases(std::move(owned));
  const auto a =
      Partitions::Start(polled.get(), "mail", 8, owners_.WorkOf('a')).value();
  EXPECT_TRUE(Eventually([&] { return store.looks >= 2; }));
}

TEST_F(PartitionsTest, ASlotThatOutlivesItsLeaseIsReleased) {
  // The store keeps a slot for an hour, although its holder has lost it.
  struct Reviving : Link {
    using Link::Link;
    void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override {
      if (key.lock != "mail.process.0" || has_lost)
        return Link::Renew(key, ttl, deadline, std::move(done));
      Link::Renew(key, absl::Hours(1), deadline,
                  [this, tell = std::move(done)](const auto&) mutable {
                    is_cut = has_lost = true;
                    std::move(tell)(absl::UnavailableError("it restarts"));
                  });
    }
    std::atomic<bool> has_lost{false};
  };
  auto owned = std::make_unique<Reviving>(locks_->backend());
  Link& link = *owned;
  const auto far = WithShortLeases(std::move(owned));
  const auto a =
      Partitions::Start(far.get(), "mail", 8, owners_.WorkOf('a')).value();
  ASSERT_TRUE(Eventually([&] { return link.is_cut.load(); }));
  LetTimePass(absl::Seconds(6));  // The outage.
  link.is_cut = false;
  const auto b = Start('b', 8).value();
  EXPECT_TRUE(owners_.Await({{'a', 4}, {'b', 4}}));
}

TEST_F(PartitionsTest, ARestartedProcessWaitsForItsPredecessorsSlot) {
  // No process has this id.
  const auto dead = LockClient::Create(locks_->executor(), locks_->backend(),
                                       "8 partitions: host:2147483647", {})
                        .value();
  Lease slot = dead->Lock("mail.process.0", kPatience).value();
  LocksOptions options = {absl::StrCat("host:", getpid()), {}};
  options.client.lease.ttl = absl::Hours(1);
  const auto next =
      Locks::Open(std::make_unique<Link>(locks_->backend()), options).value();
  const auto a =
      Partitions::Start(next.get(), "mail", 8, owners_.WorkOf('a')).value();
  const auto b = Start('b', 8).value();
  ASSERT_TRUE(owners_.Await({{'b', 4}}));
  ASSERT_EQ(slot.Release(), absl::OkStatus());
  EXPECT_TRUE(owners_.Await({{'a', 4}, {'b', 4}}));
}

TEST_F(PartitionsTest, AProcessWhoseWorkAlwaysFailsGivesWay) {
  const auto sick = WithShortLeases(std::make_unique<Link>(locks_->backend()));
  const auto a =
      Partitions::Start(sick.get(), "mail", 4, [](int, const HeldLock&) {
        return absl::UnavailableError("no relay");
      }).value();
  const auto b = Start('b', 4).value();
  EXPECT_TRUE(owners_.Await({{'b', 4}}));
  Eventually([&] {
    return absl::StrContains(a->Health().message(), "to the others for 12s");
  });
}

TEST_F(PartitionsTest, OneSickProcessKeepsNoPartitionsAfterASharedOutage) {
  std::atomic<char> sick{0};  // While it is 0, the work of both fails.
  std::atomic<int> lines{0};
  std::atomic<int> calls{0};
  const EventLog log([&](const LogEvent&) { ++lines; });
  const auto locks =
      WithShortLeases(std::make_unique<Link>(locks_->backend()), &log);
  const auto start = [&](char name) {
    return Partitions::Start(locks.get(), "mail", 4,
                             [&, name](int partition, const HeldLock& held) {
                               ++calls;
                               if (sick == 0 || sick == name)
                                 return absl::UnavailableError("no relay");
                               return owners_.WorkOf(name)(partition, held);
                             })
        .value();
  };
  const auto is_away = [](const std::unique_ptr<Partitions>& process) {
    return absl::StrContains(process->Health().message(), "to the others");
  };
  const auto a = start('a');
  const auto b = start('b');
  ASSERT_TRUE(Eventually([&] {
    EXPECT_FALSE(is_away(a) || is_away(b));
    return calls > 36;  // Three ttls.
  }));
  EXPECT_LE(lines, 6);
  std::string sign;
  std::ifstream("tests/golden/partitions_failing_v1.txt") >> sign;
  EXPECT_FALSE(locks_->TryLock(sign).value().has_value());
  sick = 'a';
  EXPECT_TRUE(owners_.Await({{'b', 4}}));
}

TEST_F(PartitionsTest, ErrorsWithGoodWorkBetweenThemCostNoShare) {
  std::atomic<int> calls{0};
  const auto locks = WithShortLeases(std::make_unique<Link>(locks_->backend()));
  const auto b = Start('b', 2).value();
  const auto a =
      Partitions::Start(locks.get(), "mail", 2, [&](int, const HeldLock& held) {
        ++calls;
        held.SleepFor(absl::Milliseconds(3200));
        return absl::UnavailableError("no relay");
      }).value();
  EXPECT_TRUE(Eventually([&] {
    EXPECT_FALSE(absl::StrContains(a->Health().message(), "to the others"));
    return calls > 3;
  }));
}

TEST_F(PartitionsTest, ASlowShutdownIsLogged) {
  Event works;
  Event is_logged;
  const EventLog log([&](const LogEvent& event) {
    if (event.name == "partitions_stalled") is_logged.Notify();
  });
  const auto locks =
      WithShortLeases(std::make_unique<Link>(locks_->backend()), &log);
  const auto a =
      Partitions::Start(locks.get(), "mail", 1, [&](int, const HeldLock&) {
        works.Notify();
        EXPECT_TRUE(is_logged.Wait());
        return absl::OkStatus();
      }).value();
  ASSERT_TRUE(works.Wait());
}

// PostgreSQL would revive that lease at each restart.
TEST_F(PartitionsTest, TheExpiredSlotOfAKilledProcessIsErased) {
  struct Watched : Link {
    using Link::Link;
    void Release(const LeaseKey& key, MonotonicTime deadline,
                 Done<bool> done) override {
      if (key.lock == "mail.process.1" &&
          absl::StartsWith(key.owner, "0 partitions: "))
        ++erased;
      Link::Release(key, deadline, std::move(done));
    }
    std::atomic<int> erased{0};
  };
  auto watched = std::make_unique<Watched>(locks_->backend());
  auto cut = std::make_unique<Link>(locks_->backend());
  const Watched& store = *watched;
  Link& link = *cut;
  const auto first = WithShortLeases(std::move(watched));
  const auto second = WithShortLeases(std::move(cut));
  const auto a =
      Partitions::Start(first.get(), "mail", 8, owners_.WorkOf('a')).value();
  const auto b =
      Partitions::Start(second.get(), "mail", 8, owners_.WorkOf('b')).value();
  ASSERT_TRUE(owners_.Await({{'a', 4}, {'b', 4}}));
  link.is_cut = true;
  EXPECT_TRUE(Eventually([&] { return store.erased > 0; }));
  EXPECT_TRUE(owners_.Await({{'a', 8}}));
}

TEST_F(PartitionsTest, ASlotThatIsBeingErasedGetsNoShare) {
  const auto eraser = LockClient::Create(locks_->executor(), locks_->backend(),
                                         "0 partitions: other", {})
                          .value();
  const Lease slot = eraser->Lock("mail.process.0", kPatience).value();
  const auto a = Start('a', 8).value();
  EXPECT_TRUE(owners_.Await({{'a', 8}}));
}

TEST_F(PartitionsTest, AProcessWithoutASlotStandsBy) {
  const auto others = LockClient::Create(locks_->executor(), locks_->backend(),
                                         "64 partitions: other", {})
                          .value();
  std::vector<Lease> slots;
  slots.reserve(Partitions::kProcessesMax);
  for (int i = 0; i < Partitions::kProcessesMax; ++i)
    slots.push_back(
        others->Lock(absl::StrCat("mail.process.", i), kPatience).value());
  const auto a = Start('a', 64).value();
  EXPECT_EQ(a->Health(), absl::OkStatus());
  slots.pop_back();
  EXPECT_TRUE(owners_.Await({{'a', 1}}));
  slots.clear();
  EXPECT_TRUE(owners_.Await({{'a', 64}}));
}

TEST_F(PartitionsTest, BadInputIsRefusedWithTheWayOut) {
  auto a = Start('a', 4).value();
  const absl::Status other = Start('b', 6).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(other));
  EXPECT_THAT(other.ToString(),
              HasSubstr("count is 6, but another process holds a slot as \"4 "
                        "partitions: web-1\"; use the same count"));
  a.reset();
  EXPECT_EQ(Start('b', 6).status(), absl::OkStatus());
  EXPECT_THAT(Start('a', 1025).status().ToString(),
              HasSubstr("count is 1025; it must be 1 to 1024; for more"));
  EXPECT_TRUE(absl::IsInvalidArgument(Start('a', 0).status()));
  const Partitions::Work work = owners_.WorkOf('a');
  EXPECT_THAT(Partitions::Start(locks_.get(), std::string(500, 'n'), 1, work)
                  .status()
                  .ToString(),
              HasSubstr("name has 500 bytes"));
  EXPECT_FALSE(Partitions::Start(nullptr, "mail", 1, work).ok());
  EXPECT_FALSE(Partitions::Start(locks_.get(), "mail", 1, nullptr).ok());
}

std::atomic<int> batches{0};

absl::Status SendMail(int partition, FencingToken /*token*/) {
  ++batches;
  return partition == 7 ? absl::InternalError("no relay") : absl::OkStatus();
}

absl::Status TheGuidesService(const std::unique_ptr<Locks>& locks) {
  // [partitions]
  const auto partitions = Partitions::Start(
      locks.get(), "mail", 64, [](int partition, const HeldLock& held) {
        absl::Status sent;
        do {
          sent = SendMail(partition, held.fencing_token());
        } while (sent.ok() && held.SleepFor(absl::Seconds(1)));
        return sent;
      });
  if (!partitions.ok()) return partitions.status();
  (*partitions)->AwaitStop();  // Until locks->RequestStop().
  // [/partitions]
  return (*partitions)->Health();
}

TEST_F(PartitionsTest, TheGuidesServiceRunsUntilAStop) {
  auto service =
      std::async(std::launch::async, [&] { return TheGuidesService(locks_); });
  EXPECT_TRUE(Eventually([] { return batches >= 64; }));
  locks_->RequestStop();
  EXPECT_TRUE(absl::IsCancelled(service.get()));
  EXPECT_EQ(locks_->client()->Counters().held(), 0U);
}

TEST_F(PartitionsTest, HealthNamesFailingWork) {
  const auto failing =
      Partitions::Start(locks_.get(), "mail", 8,
                        [](int partition, const HeldLock& held) {
                          return SendMail(partition, held.fencing_token());
                        })
          .value();
  EXPECT_TRUE(Eventually([&] {
    return absl::StrContains(failing->Health().message(),
                             "partition 7: no relay");
  }));
}

}  // namespace
}  // namespace partitions_test
}  // namespace trivet
