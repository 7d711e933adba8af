// SPDX-License-Identifier: Apache-2.0
//
// Jobs, leaders, partitions, quorums and metrics on Redis, beside plain locks.

#include <prometheus/registry.h>

#include <array>
#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "bench/parts/parts.h"
#include "tests/servers/redis_server.h"
#include "tests/support/countdown.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/prometheus/lock_metrics.h"
#include "trivet/adapters/quorum/quorum_lock_backend.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/leader_election.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/locks/locks.h"
#include "trivet/parts/locks/partitions.h"

namespace trivet::bench {
namespace {

std::string NewName() {
  static std::atomic<int> names{0};
  return absl::StrCat("new/", ++names);
}

Contest::Side Plain(Locks* locks) {
  return OnThreads([locks](int thread) {
    Must(locks->RunLocked(LockName(thread), kWait, Nothing));
  });
}

Contest::Side Job(Locks* locks, bool runs) {
  return OnThreads([locks, runs](int thread) {
    Must(locks->RunOncePer(runs ? NewName() : absl::StrCat("job/", thread),
                           absl::Hours(24), kWait, Nothing));
  });
}

struct Candidate : LeaderEvents {
  void OnElected(FencingToken /*term*/) override { elected.set_value(); }
  void OnDeposed(absl::Status /*why*/) override {}
  void OnCampaignFailed(absl::Status why) override { Fail(why); }

  std::promise<void> elected;
};

Contest::Side Term(Locks* locks) {
  return OnThreads([locks](int thread) {
    Candidate candidate;
    LeaderElection election(locks->client(), LockName(thread), &candidate);
    election.Campaign();
    candidate.elected.get_future().wait();
    Must(election.Resign());
  });
}

// From the start until all partitions run.
Contest::Side StartOfPartitions(Locks* locks, int count) {
  return [locks, count](int /*in_flight*/, int times) {
    absl::Duration taken;
    for (int i = 0; i < times; ++i) {
      Countdown running(count);
      const auto work = [&running](int /*partition*/, const HeldLock& held) {
        running.DecrementCount();
        held.SleepFor(absl::InfiniteDuration());
        return absl::OkStatus();
      };
      std::unique_ptr<Partitions> partitions;
      taken += TimeOf([&] {
        partitions = Must(Partitions::Start(locks, NewName(), count, work));
        running.Wait();
      });
    }
    return taken;
  };
}

Contest::Side ThreadForEachLock(Locks* locks, int count) {
  return Repeated([locks, count] { Plain(locks)(count, count); });
}

}  // namespace

void ShowLockParts() {
  const std::array<RedisServer, 3> servers;
  const auto locks = Must(Locks::Open(UrlOf(servers[0])));

  prometheus::Registry registry;
  const auto metrics = NewLockMetrics(&registry, "bench");
  LocksOptions observed;
  observed.client.observer = metrics.get();
  const auto measured = Must(Locks::Open(UrlOf(servers[0]), observed));

  std::vector<std::unique_ptr<LockBackend>> backends;
  std::vector<LockBackend*> members;
  for (const RedisServer& server : servers) {
    backends.push_back(Must(OpenLockBackend(UrlOf(server), locks->executor())));
    members.push_back(backends.back().get());
  }
  const auto quorum = Must(
      Locks::Open(Must(QuorumLockBackend::Create(locks->executor(), members))));

  std::vector<Contest> contests;
  const std::pair<const char*, Contest::Side> parts[] = {
      {"a job that runs", Job(locks.get(), /*runs=*/true)},
      {"a job that is skipped", Job(locks.get(), /*runs=*/false)},
      {"`LeaderElection`, one term", Term(locks.get())},
      {"a lock with metrics", Plain(measured.get())},
      {"a quorum of three", Plain(quorum.get())}};
  for (const auto& [name, side] : parts) {
    for (const int threads : {1, 32})
      contests.push_back(
          {name, "`RunLocked`", side, Plain(locks.get()), threads});
  }
  for (const int count : {16, 1024}) {
    contests.push_back({absl::StrCat("start of ", count, " `Partitions`"),
                        "as many threads, with a lock each",
                        StartOfPartitions(locks.get(), count),
                        ThreadForEachLock(locks.get(), count), 1, 1});
  }
  Hold(contests);
}

}  // namespace trivet::bench
