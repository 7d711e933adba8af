// SPDX-License-Identifier: Apache-2.0
//
// Processes start and exit one after another, and each runs the real background
// recovery on simulated time. Meanwhile other processes run checkouts, and
// sometimes crash. A checkout is a script that acts directly on the servers. It
// has a commit point, a branch in a shard, and a branch in one of two
// resources. Each resource is either prompt or slow.
//
// The checked properties have these names:
// * Disturbed: recovery has aborted a running checkout.
// * Alarm: recovery has logged a problem, although no resource is slow.
// * Locked: a crashed checkout's rows in the shard stay locked for over 10 s.
// * Delayed: a running process takes over 15 s to finish a crashed checkout's
//   branch in a prompt resource.
// * Left: a process exits without finishing such a branch, although the crash
//   came before its start.
// * Overlap: a process has two calls for one checkout running in a resource.
// * Split: in the end, a checkout is unfinished or has committed in part.

#include "tests/sim/deploy_world.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/recovery_clock.h"
#include "tests/sim/sql_server.h"
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet::sim {
namespace deploy_world {
namespace {

constexpr absl::Duration kLoadEnd = absl::Seconds(30);
constexpr absl::Duration kResourceTimeout = absl::Seconds(15);
constexpr absl::Duration kPromptLatency = absl::Milliseconds(50);

class Timeline {
 public:
  absl::Duration now() const { return now_; }

  void After(absl::Duration delay, absl::AnyInvocable<void()> event) {
    events_.emplace(now_ + delay, std::move(event));
  }

  // Runs the next event, unless `limit` passes first.
  void Advance(absl::Duration limit) {
    const absl::Duration end = now_ + std::max(limit, absl::ZeroDuration());
    if (events_.empty() || events_.begin()->first > end) {
      now_ = end;
      return;
    }
    auto next = events_.extract(events_.begin());
    now_ = next.key();
    next.mapped()();
  }

 private:
  absl::Duration now_;
  std::multimap<absl::Duration, absl::AnyInvocable<void()>> events_;
};

// The state behind a resource, which all processes share.
struct Provider {
  bool IsSlow() const {
    return std::max(list_latency, apply_latency) > kPromptLatency;
  }
  void Finish(const TxnId& id, Decision decision) {
    if (prepared.erase(id) > 0 && decision == Decision::kCommit)
      committed.insert(id);
  }

  std::string name;
  absl::Duration list_latency = kPromptLatency;
  absl::Duration apply_latency = kPromptLatency;
  std::set<TxnId> prepared = {};
  std::set<TxnId> committed = {};
};

// One process's client of a Provider. Its calls may outlive it.
class ProviderClient final : public Resource {
 public:
  ProviderClient(Provider* provider, Timeline* time,
                 testing::Violations* violations)
      : provider_(provider), time_(*time), violations_(*violations) {}

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    time_.After(provider_->list_latency, [&all = provider_->prepared,
                                          reply = std::move(done)]() mutable {
      std::move(reply)(std::vector<TxnId>(all.begin(), all.end()));
    });
  }

  void Prepare(const TxnId& /*id*/, std::string /*work*/,
               absl::AnyInvocable<void(Vote) &&> done) override {
    std::move(done)({Vote::kNo, "only the scripts prepare"});
  }

  void Apply(const TxnId& id, Decision decision, std::string /*work*/,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    if (!running_->insert(id).second) violations_.Add("Overlap", id.ToString());
    time_.After(provider_->apply_latency,
                [provider = provider_, running = running_, id, decision,
                 reply = std::move(done)]() mutable {
                  provider->Finish(id, decision);
                  running->erase(id);
                  std::move(reply)(absl::OkStatus());
                });
  }

 private:
  Provider* const provider_;
  Timeline& time_;
  testing::Violations& violations_;
  const std::shared_ptr<std::set<TxnId>> running_ =
      std::make_shared<std::set<TxnId>>();
};

class World {
 public:
  World(testing::Simulation* sim, testing::Violations* violations)
      : sim_(*sim), violations_(*violations) {
    commit_point_.name = "orders";
    shard_.name = "stock";
    for (Provider& provider : providers_) {
      if (Pick(2) == 0) continue;
      provider.list_latency = PickOf({50, 800, 4000, 60000});
      provider.apply_latency = PickOf({800, 4000, 60000});
    }
  }

  void Run() {
    BeginCheckout();
    while (time_.now() < kLoadEnd + absl::Seconds(15))
      RunProcess(PickOf({0, 0, 1500, 4000, 8000, 25000}));
    for (Provider& provider : providers_)
      provider.list_latency = provider.apply_latency = kPromptLatency;
    RunProcess(absl::Seconds(11));
    for (const Checkout& checkout : checkouts_) CheckOutcome(checkout);
  }

 private:
  struct Checkout {
    TxnId id;
    Provider* provider;
  };

  size_t Pick(size_t count) {
    return static_cast<size_t>(sim_.Draw("deploy", draws_++) % count);
  }
  absl::Duration PickOf(const std::vector<int>& milliseconds) {
    return absl::Milliseconds(milliseconds[Pick(milliseconds.size())]);
  }

  // --- Checkouts -------------------------------------------------------------

  void BeginCheckout() {
    const Checkout checkout = {
        {internal::CoordinatorName(commit_point_.name, commit_point_.generation,
                                   std::string(32, 'c')),
         {0, checkouts_.size() + 1}},
        &providers_[Pick(providers_.size())]};
    checkouts_.push_back(checkout);
    shard_.prepared[checkout.id] = time_.now();
    checkout.provider->prepared.insert(checkout.id);
    time_.After(PickOf({100, 1000, 4500}),
                [this, checkout] { Decide(checkout); });
    if (time_.now() < kLoadEnd)
      time_.After(PickOf({100, 700, 3000}), [this] { BeginCheckout(); });
  }

  void Decide(const Checkout& checkout) {
    const TxnId& id = checkout.id;
    if (Pick(6) == 0) return Crash(checkout);
    const std::string parts = internal::EncodeParts(
        {{shard_.name,
          absl::StrReplaceAll(id.ToString(), {{"#", "H"}, {"/", "S"}})},
         {internal::kResourceIdPrefix + checkout.provider->name, "w"}});
    if (!commit_point_.rows.insert({id, {parts}}).second)
      return violations_.Add("Disturbed", id.ToString());
    commit_point_.committed.insert(id);
    if (Pick(6) == 0) return Crash(checkout);
    shard_.prepared.erase(id);
    shard_.committed.insert(id);
    time_.After(PickOf({100, 2000}), [this, checkout] {
      checkout.provider->Finish(checkout.id, Decision::kCommit);
      commit_point_.rows[checkout.id].finished = time_.now();
    });
  }

  void Crash(const Checkout& checkout) {
    sim_.Note(checkout.id.ToString() + " crashes");
    time_.After(absl::Seconds(10), [this, id = checkout.id] {
      if (shard_.prepared.count(id) > 0)
        violations_.Add("Locked", id.ToString());
    });
    if (checkout.provider->IsSlow()) return;
    crashed_.push_back(checkout);
    time_.After(absl::Seconds(15), [this, checkout, process = processes_] {
      if (process == processes_ && IsHeld(checkout))
        violations_.Add("Delayed", checkout.id.ToString());
    });
  }

  static bool IsHeld(const Checkout& checkout) {
    return checkout.provider->prepared.count(checkout.id) > 0;
  }

  void CheckOutcome(const Checkout& checkout) {
    const TxnId& id = checkout.id;
    const size_t commits = commit_point_.committed.count(id) +
                           shard_.committed.count(id) +
                           checkout.provider->committed.count(id);
    if (commits % 3 != 0 || IsHeld(checkout) || shard_.prepared.count(id) > 0)
      violations_.Add("Split", id.ToString());
  }

  // --- Processes -------------------------------------------------------------

  internal::RecoverySources SourcesOfProcess(absl::Duration life) {
    internal::RecoverySources sources = {
        [this] {
          return internal::RecoveryTime() +
                 absl::ToChronoNanoseconds(time_.now());
        },
        absl::StrCat(std::string(16, 'd'),
                     absl::Hex(++processes_, absl::kZeroPad16))};
    sources.simulate_wait = [this](absl::Duration limit) {
      time_.Advance(limit);
      commit_point_.clock = shard_.clock = time_.now();
    };
    sources.is_stopping = [this, end = time_.now() + life] {
      return time_.now() >= end;
    };
    return sources;
  }

  // Returns when the destructor, which begins after `life`, has ended.
  void RunProcess(absl::Duration life) {
    sim_.Note(absl::StrCat("at ", absl::FormatDuration(time_.now()),
                           ", a process starts for ",
                           absl::FormatDuration(life)));
    const std::vector<Checkout> leftovers = crashed_;
    const SqlLink link = [](SqlServer*, const auto& effect, bool) {
      effect();
      return absl::OkStatus();
    };
    SqlDatabase orders(&commit_point_, link);
    SqlDatabase stock(&shard_, link);
    ProviderClient first(&providers_.front(), &time_, &violations_);
    ProviderClient second(&providers_.back(), &time_, &violations_);
    ResourceDatabase cards(providers_.front().name, &first, kResourceTimeout);
    ResourceDatabase gifts(providers_.back().name, &second, kResourceTimeout);
    const EventLog silent([](const LogEvent&) {}, LogEvent::Level::kOff);
    const bool is_calm = !providers_[0].IsSlow() && !providers_[1].IsSlow();
    DatabasesOptions options;
    options.event_log = is_calm ? &alarms_ : &silent;

    const internal::RecoverySources sources = SourcesOfProcess(life);
    internal::RecoverySourcesOfThisThread() = &sources;
    const Databases all({&orders, &cards, &stock, &gifts}, options);
    internal::RecoverySourcesOfThisThread() = nullptr;
    for (const Checkout& checkout : leftovers) {
      if (IsHeld(checkout)) violations_.Add("Left", checkout.id.ToString());
    }
  }

  testing::Simulation& sim_;
  testing::Violations& violations_;
  const EventLog alarms_{[this](const LogEvent& event) {
                           violations_.Add("Alarm", event.message);
                         },
                         LogEvent::Level::kWarning};
  uint64_t draws_ = 0;
  uint64_t processes_ = 0;
  SqlServer commit_point_;
  SqlServer shard_;
  std::array<Provider, 2> providers_ = {Provider{"cards"}, Provider{"gifts"}};
  std::vector<Checkout> checkouts_;
  std::vector<Checkout> crashed_;  // Only those with a prompt resource.
  Timeline time_;
};

}  // namespace
}  // namespace deploy_world

void RunDeploys(testing::Simulation* sim, testing::Violations* violations) {
  deploy_world::World(sim, violations).Run();
}

}  // namespace trivet::sim
