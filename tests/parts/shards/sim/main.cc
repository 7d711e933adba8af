// SPDX-License-Identifier: Apache-2.0
//
// Histories of a sharded service under load, while nodes join, leave and fail.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/parts/shards/operator/report.h"
#include "src/parts/shards/table/shard_table.h"
#include "tests/parts/shards/sim/audit.h"
#include "tests/parts/shards/sim/disk_changer.h"
#include "tests/parts/shards/sim/service.h"
#include "tests/parts/shards/sim/store_changer.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_router.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/history.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/sim_main.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace {

enum class Storage { kDisk, kMemory, kDatabase, kStateless };
enum class Trouble {
  kNone,
  kLostNode,
  kWrongClocks,
  kCutLink,
  kOtherDisks,
  kOtherTables,
  kBadShard,
  kCrashLoop,
  kLostZone,
  kLostMajority,
  kSickNode
};

struct Setup {
  const char* name;
  uint32_t replicas;
  Storage storage;
  Trouble trouble;
  bool sends_ahead = false;
  uint32_t min_copies = 1;
};

constexpr Setup kSetups[] = {
    {"one", 1, Storage::kDisk, Trouble::kNone},
    {"two", 2, Storage::kDisk, Trouble::kLostNode},
    {"three", 3, Storage::kDisk, Trouble::kLostNode},
    {"memory_one", 1, Storage::kMemory, Trouble::kNone},
    {"memory_two", 2, Storage::kMemory, Trouble::kNone},
    {"drift_one", 1, Storage::kDisk, Trouble::kWrongClocks},
    {"drift_two", 2, Storage::kDisk, Trouble::kWrongClocks},
    {"sql", 1, Storage::kDatabase, Trouble::kLostNode},
    {"drift_sql", 1, Storage::kDatabase, Trouble::kWrongClocks},
    {"cut_link", 1, Storage::kDisk, Trouble::kCutLink},
    {"disks_one", 1, Storage::kDisk, Trouble::kOtherDisks},
    {"disks_two", 2, Storage::kDisk, Trouble::kOtherDisks},
    {"disks_three", 3, Storage::kDisk, Trouble::kOtherDisks},
    {"tables_one", 1, Storage::kDisk, Trouble::kOtherTables},
    {"tables_two", 2, Storage::kDisk, Trouble::kOtherTables},
    {"tables_three", 3, Storage::kDisk, Trouble::kOtherTables, true},
    {"bad_shard", 2, Storage::kDisk, Trouble::kBadShard},
    {"crash_loop", 2, Storage::kDisk, Trouble::kCrashLoop},
    {"ahead_one", 1, Storage::kDisk, Trouble::kNone, true},
    {"ahead_two", 2, Storage::kDisk, Trouble::kLostNode, true},
    {"zones_two", 2, Storage::kDisk, Trouble::kLostZone},
    {"zones_three", 3, Storage::kDisk, Trouble::kLostZone, true},
    {"majority_two", 2, Storage::kDisk, Trouble::kLostMajority, false, 2},
    {"majority_three", 3, Storage::kDisk, Trouble::kLostMajority, false, 2},
    {"sick_two", 2, Storage::kDisk, Trouble::kSickNode, false, 2},
    {"sick_three", 3, Storage::kDisk, Trouble::kSickNode, false, 2},
    {"disks_majority", 3, Storage::kDisk, Trouble::kOtherDisks, false, 2},
    {"stateless", 1, Storage::kStateless, Trouble::kLostNode},
};

bool UsesOnLost(const Setup& setup) {
  return setup.storage == Storage::kStateless ||
         setup.trouble == Trouble::kSickNode;
}

testing::FaultOptions FaultsOf(const Setup& setup, uint64_t seed) {
  testing::FaultOptions faults;
  faults.call_timeout = absl::Milliseconds(300);
  if (setup.trouble == Trouble::kCutLink) return faults;
  faults.request_loss = faults.reply_loss = faults.envelope_duplication =
      seed % 4 == 0 ? 0 : 0.02;
  faults.delay_tail = 0.04;
  faults.delay_tail_max = absl::Milliseconds(seed % 2 == 0 ? 2000 : 500);
  faults.partition = faults.partition_one_way = faults.pause = 0.03;
  if (UsesOnLost(setup)) faults.pause = 0;  // A paused node is told too late.
  faults.partition_max = faults.pause_max = faults.restart_max =
      absl::Seconds(5);
  faults.clock_rate_spread =
      setup.trouble == Trouble::kWrongClocks ? 0.45 : 0.004;
  faults.crash = setup.storage == Storage::kMemory ? 0.0001 : 0.0003;
  return faults;
}

// Writes and reads one key, and repeats each request until it succeeds.
class Client {
 public:
  Client(SimCluster* cluster, testing::SimHost* host)
      : cluster_(*cluster), host_(*host), store_(cluster, host) {
    Next();
  }
  uint64_t requests() const { return requests_; }

 private:
  void Next() {
    host_.executor()->PostAt(
        host_.executor()->Now() +
            absl::Milliseconds(1 + host_.Draw("think") % 300),
        [this] { Request(); });
  }

  void Request() {
    const std::string key(host_.name());
    const ShardRouter::Route route = router_.Find(key);
    if (route.node.empty()) return router_.Refresh([this] { Next(); });
    cluster_.Call(
        host_, route.node,
        [key, seen = route.seen, value = requests_](
            SimService& service, const SimCluster::Reply& reply) {
          if (value % 3 == 0) return reply(service.Get(key, seen));
          // Another client reads the key while a failed write is repeated.
          service.Get(key, seen).IgnoreError();
          service.Put(key, value, seen, reply);
        },
        [this](const absl::Status& status) {
          if (!status.ok() && host_.Draw("refresh") % 2 == 0)
            return router_.Refresh([this] { Next(); });
          if (status.ok()) ++requests_;
          Next();
        });
  }

  SimCluster& cluster_;
  testing::SimHost& host_;
  SimTableStore store_;
  ShardRouter router_{&store_, "shards"};
  uint64_t requests_ = 0;
};

class ShardWorld {
 public:
  ShardWorld(const Setup& setup, const testing::HistoryOptions& history)
      : trouble_(setup.trouble),
        seed_(history.seed),
        sim_(history, FaultsOf(setup, history.seed)) {
    ShardOptions& options = cluster_.options;
    if (setup.storage == Storage::kStateless)
      options = ShardOptions::Stateless();
    options.create_table = true;
    options.shards = setup.sends_ahead ? 4 : 12;
    options.replicas = setup.replicas;
    options.kept_data = setup.storage != Storage::kMemory && !options.stateless;
    options.begin_anew = audit_.in_database =
        setup.storage == Storage::kDatabase || options.stateless;
    options.min_copies = setup.min_copies;
    if (setup.min_copies > 1)
      options.rebuild_after = absl::Seconds(seed_ % 3 * 7 + 1);
    audit_.is_stateless = options.stateless;
    cluster_.uses_on_lost = UsesOnLost(setup);
    cluster_.notes_writes = trouble_ == Trouble::kSickNode;
    options.ttl = absl::Seconds(2);
    options.poll = absl::Seconds(1);
    options.give_up_after = absl::Milliseconds(seed_ % 5 * 250);
    if (trouble_ == Trouble::kCrashLoop)
      options.give_up_after += options.ttl * 2;
    options.steady = absl::Milliseconds(seed_ % 3 * 250);
    options.avoid_for = absl::Seconds(trouble_ == Trouble::kCutLink ||
                                              trouble_ == Trouble::kBadShard
                                          ? 60
                                          : seed_ % 7);
    cluster_.leases_hold = trouble_ != Trouble::kWrongClocks;
    audit_.has_marks =
        trouble_ == Trouble::kOtherDisks || trouble_ == Trouble::kOtherTables;
    cluster_.tells = seed_ % 8 < 5;
    cluster_.sends_ahead = setup.sends_ahead;
    options.spread_over_zones = trouble_ == Trouble::kLostZone;
    if (trouble_ != Trouble::kLostZone) return;
    cluster_.zones = {
        {"a", "x"}, {"b", "y"}, {"c", "z"}, {"d", "x"}, {"e", "y"}};
    options.min_copies = setup.replicas - 1;
    options.rebuild_after = absl::Seconds(15);
  }

  testing::History Run() {
    for (const char* const id : {"a", "b", "c"}) SetWeight(id, 1);
    for (int i = 0; i < 10; ++i)
      clients_.emplace_back(
          &cluster_,
          &sim_.AddHost(cluster_.keys.emplace_back(absl::StrCat("key", i))));
    sim_.RunFor(absl::Seconds(5));
    if (trouble_ == Trouble::kLostMajority) StopTwoOfThree();
    SetWeight("d", 2);
    if (trouble_ == Trouble::kCutLink) sim_.Partition("a", "d");
    sim_.RunFor(absl::Seconds(8));
    if (trouble_ == Trouble::kLostNode && audit_.IsSettled())
      sim_.FindHost("b")->Lose();
    for (uint32_t round = 0; round < 4; ++round) {
      SetWeight("e", 1 + round % 2);
      SetWeight("c", static_cast<uint32_t>(sim_.Draw("weight", round) % 3));
      sim_.RunFor(absl::Seconds(5));
    }
    if (trouble_ == Trouble::kSickNode) MakeNodesSick();
    DiskChanger changer(&cluster_, &sim_, {"a", "b", "c", "d", "e"});
    if (trouble_ == Trouble::kOtherDisks) changer.Run();
    if (trouble_ == Trouble::kOtherTables) ChangeTables();
    if (trouble_ != Trouble::kCutLink) sim_.Calm();
    if (trouble_ == Trouble::kOtherDisks) changer.Repair();
    if (tables_.has_value()) tables_->Finish();
    sim_.RunFor(absl::Seconds(8));
    if (trouble_ == Trouble::kWrongClocks) sim_.RunFor(absl::Seconds(5));
    CheckRecovery();
    if (trouble_ == Trouble::kOtherDisks) CheckLastingDrain();
    if (trouble_ == Trouble::kBadShard) CheckBadShard();
    if (trouble_ == Trouble::kCrashLoop) CheckCrashLoop();
    if (trouble_ == Trouble::kLostZone) CheckZones();
    testing::History history = sim_.Report(audit_.violations);
    history.counters = audit_.counters;
    return history;
  }

 private:
  void SetWeight(const std::string& id, uint32_t weight) {
    if (weights_.insert_or_assign(id, weight).second) {
      sim_.AddHost(id, [this, id](testing::SimHost& host) {
        return std::make_shared<SimService>(&cluster_, &host, weights_[id]);
      });
    } else if (cluster_.running.count(id) > 0) {
      cluster_.running[id]->node().SetWeight(weight);
    }
  }

  // No spare node exists yet.
  void StopTwoOfThree() {
    const std::vector<std::string> ids = {"a", "b", "c"};
    for (uint64_t round = 0; round < 4; ++round) {
      for (const std::string& id : ids) {
        if (id != ids[sim_.Draw("survivor", round) % 3])
          sim_.FindHost(id)->Crash();
      }
      sim_.RunFor(absl::Seconds(7));
      for (const std::string& id : ids) sim_.FindHost(id)->Restart();
      sim_.RunFor(absl::Milliseconds(sim_.Draw("up", round) % 8000));
    }
  }

  void MakeNodesSick() {
    cluster_.slow = "d";
    sim_.RunFor(absl::Seconds(15));
    cluster_.slow.clear();
    for (const char* const id : {"b", "c", "d", "e"}) sim_.Partition("a", id);
    if (seed_ % 2 == 0) {
      sim_.FindHost("a")->Crash();
      sim_.FindHost("a")->Restart();
    }
    // Shards that lack a copy keep the node from giving way.
    if (seed_ % 3 != 0) sim_.FindHost("b")->Crash();
    sim_.RunFor(absl::Seconds(20));
    if (seed_ % 3 != 0) {
      sim_.FindHost("b")->Restart();
      sim_.RunFor(absl::Seconds(15));
    }
    sim_.Heal();
  }

  void ChangeTables() {
    cluster_.options.create_table = false;
    tables_.emplace(
        &cluster_, &sim_, std::vector<std::string>{"a", "b", "c", "d", "e"},
        [this](uint64_t turn) { SetWeight("e", turn % 2 == 0 ? 4 : 1); },
        [this] { SetWeight(StoreChanger::kStranger, 1); });
    tables_->Run();
  }

  ShardNode& NodeOf(const char* id) { return cluster_.running.at(id)->node(); }

  void Await(const char* property, absl::FunctionRef<bool()> goal) {
    if (!audit_.violations.empty() ||
        sim_.RunUntil(goal, absl::Minutes(3)).ok())
      return;
    std::string text = audit_.Describe();
    for (const auto& [id, service] : cluster_.running)
      absl::StrAppend(&text, "\n", id, ": ",
                      service->node().Health().ToString());
    audit_.violations.Add(property, text);
  }

  void CheckRecovery() {
    // A shard waits for ever if the lost node had just become its only copy.
    for (const auto& row : audit_.table.rows) {
      if (!audit_.in_database && sim_.FindHost("b")->IsLost() &&
          row.copies.size() == 1 && row.Has(audit_.table.Find("b"))) {
        ++audit_.counters["double failures"];
        return;
      }
    }
    // A crash can lose a call of SetWeight, and a drain outlasts it.
    if (audit_.has_marks) SetWeight("c", weights_["c"]);
    Await("Balance", [&] {
      return audit_.IsSettled() &&
             (!cluster_.zones.empty() || audit_.IsBalanced());
    });
    for (const Client& client : clients_) {
      Await("Progress", [&client, goal = client.requests() + 2] {
        return client.requests() >= goal;
      });
    }
    if (weights_["c"] == 0)
      Await("Leave", [&] { return NodeOf("c").HasLeft(); });
  }

  // Node e is drained, and then starts with its old weight.
  void CheckLastingDrain() {
    NodeOf("e").SetWeight(0);
    Await("Leave", [&] { return NodeOf("e").HasLeft(); });
    sim_.FindHost("e")->Crash();
    sim_.FindHost("e")->Restart();
    Await("LastingDrain", [&] { return NodeOf("e").HasLeft(); });
  }

  // Node d is drained, and its first shard cannot be sent.
  void CheckBadShard() {
    const auto& rows = audit_.table.rows;
    const auto first = std::find_if(rows.begin(), rows.end(),
                                    [&](const internal::ShardRow& row) {
                                      return row.Has(audit_.table.Find("d"));
                                    });
    cluster_.bad_shard = first - rows.begin();
    SetWeight("d", 0);
    Await("Overtake", [&] { return audit_.table.Listings("d") <= 1; });
    cluster_.bad_shard = std::nullopt;
    Await("Leave", [&] { return NodeOf("d").HasLeft(); });
  }

  // A supervisor restarts d at once. It is never down for `give_up_after`.
  void CheckCrashLoop() {
    cluster_.crashing = "d";
    sim_.FindHost("d")->Crash();
    for (int step = 0; step < 1800 && audit_.table.Listings("d") > 0; ++step) {
      sim_.FindHost("d")->Restart();
      sim_.RunFor(absl::Milliseconds(100));
    }
    if (audit_.table.Listings("d") > 0)
      audit_.violations.Add("CrashLoop", audit_.Describe());
  }

  void AwaitRest() {
    Await("Spread", [&] {
      return audit_.IsSettled() &&
             internal::Summarize(audit_.table, cluster_.zones).crowded.empty();
    });
    // Longer than a restarted node can take to count as steady.
    for (int round = 0; round < 10; ++round) {
      const uint64_t version = audit_.table.version;
      sim_.RunFor(absl::Seconds(10));
      if (audit_.table.version == version) return;
    }
    audit_.violations.Add("MovesEnd", audit_.Describe());
  }

  std::vector<bool> ShardsOn(const char* id) const {
    std::vector<bool> has;
    has.reserve(audit_.table.rows.size());
    for (const internal::ShardRow& row : audit_.table.rows)
      has.push_back(row.Has(audit_.table.Find(id)));
    return has;
  }

  // Node d reboots, and then its zone is lost.
  void CheckZones() {
    SetWeight("c", 1);
    sim_.RunFor(absl::Seconds(10));
    AwaitRest();
    const std::vector<bool> own = ShardsOn("d");
    sim_.FindHost("d")->Crash();
    Await("Strike", [&] { return audit_.table.Listings("d") == 0; });
    sim_.RunFor(absl::Seconds(2));
    sim_.FindHost("d")->Restart();
    Await("Return", [&] { return audit_.IsSettled(); });
    if (ShardsOn("d") != own)
      audit_.violations.Add("OwnShards", audit_.Describe());
    AwaitRest();
    for (const char* const id : {"a", "d"}) sim_.FindHost(id)->Lose();
    Await("Strike", [&] {
      return audit_.table.Listings("a") + audit_.table.Listings("d") == 0;
    });
    AwaitRest();
  }

  const Trouble trouble_;
  const uint64_t seed_;
  SimCluster cluster_;
  ShardAudit& audit_ = cluster_.audit;
  std::map<std::string, uint32_t> weights_;
  std::deque<Client> clients_;
  std::optional<StoreChanger> tables_;
  testing::Simulation sim_;
};

// One for each rule in src/parts/shards/DESIGN.md that has no other checker
// there.
testing::PlantedBugs Bugs() {
  testing::PlantedBugs planted;
#ifdef TRIVET_MUTANTS
  for (int rule = 1; rule <= 14; ++rule) {
    planted.bugs.push_back({absl::StrCat("shards_s", rule),
                            rule == 13   ? "sql"
                            : rule == 14 ? "three"
                                         : "two",
                            3000});
  }
  planted.bugs.insert(planted.bugs.end(),
                      {{"shards_s15", "disks_three", 300},
                       {"shards_s16", "disks_one", 300},
                       {"shards_s17", "disks_two", 300},
                       {"shards_s18", "disks_three", 300},
                       {"shards_s19", "ahead_two", 3000},
                       {"shards_s20", "ahead_one", 3000},
                       {"shards_s21", "ahead_two", 3000},
                       {"shards_s24", "zones_three", 300},
                       {"shards_s25", "zones_two", 300},
                       {"shards_s26", "two", 3000},
                       {"shards_s27", "bad_shard", 300},
                       {"shards_s28", "crash_loop", 300},
                       {"shards_s29", "disks_two", 300},
                       {"shards_s30", "zones_three", 300},
                       {"shards_s31", "zones_two", 300},
                       {"shards_s32", "tables_two", 300},
                       {"shards_s33", "tables_two", 300},
                       {"shards_s34", "tables_two", 300},
                       {"shards_s35", "tables_two", 300},
                       {"shards_s37", "tables_two", 300},
                       {"shards_s45", "tables_one", 300},
                       {"shards_s46", "tables_two", 300},
                       {"shards_s57", "stateless", 300},
                       {"shards_s57_offer", "stateless", 300}});
  planted.activate = [](std::string_view name) {
    static std::string active;
    internal::active_mutant = active = name;
  };
#endif
  return planted;
}

}  // namespace
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): an exception fails the run.
int main(int argc, char** argv) {
  std::vector<trivet::testing::Scenario> scenarios;
  for (const trivet::Setup& setup : trivet::kSetups) {
    scenarios.push_back(
        {setup.name, [&setup](const trivet::testing::HistoryOptions& options) {
           return trivet::ShardWorld(setup, options).Run();
         }});
  }
  return trivet::testing::SimMain(argc, argv, scenarios, trivet::Bugs());
}
