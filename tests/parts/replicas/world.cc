// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/replicas/world.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/bytes.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/replicas/access.h"
#include "src/parts/replicas/entries.h"
#include "tests/parts/embed/scan_limits.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/testing/fault_options.h"
#include "trivet/testing/sim_host.h"

namespace trivet::embed::replicas {
namespace {

// The store's thread. The driver posts each write, so this delays the syncs.
class SlowThread final : public Executor {
 public:
  SlowThread(testing::SimHost* host, const Machine* machine,
             absl::Duration* worked)
      : host_(*host), machine_(*machine), worked_(*worked) {}

  MonotonicTime Now() const override { return executor_.Now() + worked_; }
  bool MayBlock() const override { return false; }
  void PostAt(MonotonicTime when, Task task) override {
    executor_.PostAt(when, std::move(task));
  }
  void Post(Task task) override {
    absl::Duration time = machine_.sync_max * (host_.Draw("sync") % 100) / 100;
    if (host_.Strikes("long_sync", host_.faults().slow_sync)) time *= 100;
    PostAt(Now() + time, std::move(task));
    worked_ = absl::ZeroDuration();
  }

 private:
  testing::SimHost& host_;
  Executor& executor_ = *host_.executor();
  const Machine& machine_;
  absl::Duration& worked_;
};

}  // namespace

class World::Process final : public KeyValueStore {
 public:
  Process(World* world, testing::SimHost* host) : world_(*world), host_(*host) {
    ReplicatedOptions own = world->options;
    own.name = name_;
    own.weight = machine_.weight;
    own.send = [this](const std::string& to, std::string bytes) {
      Send({name_, to, std::move(bytes)});
    };
    auto opened = Access{&thread_, host->Draw("seed"), world->piece_bytes}.Open(
        host->executor(), host->versioned_store(), &locks_, this, own);
    machine_.opened = opened.status();
    if (!opened.ok()) return;
    rows_ = *std::move(opened);
    machine_.rows = rows_.get();
    host->OnReceive(
        name_, [this](const Envelope& got) { rows_->Deliver(got.payload); });
  }
  ~Process() override { machine_.rows = nullptr; }

  absl::StatusOr<Value> Get(const std::string& key) override {
    if (machine_.on_call != nullptr) machine_.on_call();
    if (machine_.fails_reads || machine_.unreadable.count(key) > 0)
      return absl::DataLossError("bad sector");
    const auto found = machine_.data.find(key);
    if (found == machine_.data.end()) return Value();
    return Value(found->second);
  }

  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    ExpectStatedScanLimits(*this, first, end, limit);
    if (machine_.fails_scans || host_.Strikes("unread", world_.disk_errors))
      return absl::DataLossError("bad sector");
    Entries page;
    auto next = machine_.data.lower_bound(first);
    while (next != machine_.data.end() && next->first < end &&
           page.size() < limit) {
      if (machine_.unreadable.count(next->first) > 0)
        return absl::DataLossError("bad sector");
      page.emplace_back(*next++);
    }
    return page;
  }

  absl::Status WriteAndSync(const Writes& writes) override {
    if (machine_.on_call != nullptr) machine_.on_call();
    if (machine_.fails_writes || !host_.PassCrashPoint(/*in_append=*/true) ||
        host_.Strikes("unwritten", world_.disk_errors))
      return {machine_.write_code, "disk full"};
    for (const auto& [key, value] : writes) {
      EXPECT_LE(key.size(), KeySizeMax());
      machine_.data[key] = value.value_or("");
      EXPECT_LT(machine_.data[key].size(), size_t{2} << 20);
      if (!value.has_value()) machine_.data.erase(key);
    }
    return host_.Strikes("written", world_.disk_errors)
               ? absl::InternalError("disk full")
               : absl::OkStatus();
  }

  absl::Status CheckStoreMedium() const override { return machine_.medium; }

 private:
  void Send(Envelope envelope) {
    EXPECT_LE(envelope.payload.size(), size_t{2} << 20);
    if (world_.delay == nullptr)
      return host_.transport()->Send(std::move(envelope));
    const absl::Duration time =
        world_.delay(name_[0], envelope.to[0], envelope.payload);
    if (time == absl::InfiniteDuration()) return;
    thread_.PostAt(thread_.Now() + time,
                   [this, envelope] { host_.transport()->Send(envelope); });
  }

  World& world_;
  testing::SimHost& host_;
  const std::string name_{host_.name()};
  Machine& machine_ = world_.machines[name_[0]];
  SlowThread thread_{&host_, &machine_, &world_.worked};
  CasLockBackend locks_{host_.executor(), host_.versioned_store()};
  std::unique_ptr<ReplicatedRows> rows_;
};

World::World(uint64_t seed, const testing::FaultOptions& faults)
    : sim(seed, faults) {
  options.groups = GroupRule::FirstFields(1, '/');
  options.shards.shards = 4;
}

void World::Found(std::string_view names) {
  options.shards.event_log = &log_;
  for (int tries = 0; tries < 100; ++tries) {
    const auto created = Await<absl::Status>(
        [this](auto done) { router.Create(options.shards, done); });
    if (!absl::IsUnavailable(created)) break;
  }
  Start(names);
  sim.RunFor(options.shards.steady);
  Settle();
}

void World::Start(std::string_view names) {
  for (const char name : names) {
    if (sim.FindHost({&name, 1}) != nullptr) {
      host(name).Restart();
      continue;
    }
    sim.AddHost({name}, [this, name](testing::SimHost& own) {
      auto process = std::make_shared<Process>(this, &own);
      return machines[name].opened.ok() ? process : nullptr;
    });
  }
  sim.RunFor(absl::Milliseconds(1));
}

void World::Kill(std::string_view names) {
  for (const char name : names) host(name).Crash();
}

char World::LeaderOf(const std::string& group) {
  router.Refresh([] {});
  sim.RunFor(absl::Milliseconds(20));
  return router.Find(group).node[0];
}

void World::After(absl::Duration time, Executor::Task task) {
  tool.executor()->PostAt(tool.executor()->Now() + time, std::move(task));
}

bool World::Settle() {
  uint64_t version = 0;
  for (int second = 0, calm = 0; second < 300; ++second) {
    sim.RunFor(absl::Milliseconds(980));
    router.Refresh([] {});
    sim.RunFor(absl::Milliseconds(20));
    const ShardReport report = router.Report();
    const bool is_calm = report.version == version && report.moves.empty() &&
                         report.short_of_copies.empty();
    version = report.version;
    calm = is_calm ? calm + 1 : 0;
    if (calm == 3) return true;
  }
  return false;
}

void World::ExpectEqualCopies() {
  ASSERT_TRUE(Settle()) << warnings;
  for (ShardId shard = 0; shard < options.shards.shards; ++shard) {
    const std::string head = KeyOf(Table::kShard, static_cast<uint16_t>(shard));
    std::set<Data> versions;
    for (const auto& copy : router.CopiesOf(shard)) {
      Data all = machines[copy.node[0]].data;
      const std::string area =
          head + internal::ToBigEndian(
                     Unseal<Head>(all[head], head).value_or(Head()).live.id, 4);
      Data version;
      for (auto at = all.upper_bound(head); at != all.lower_bound(EndOf(head));
           ++at) {
        ASSERT_TRUE(absl::StartsWith(at->first, area))
            << copy.node << " has garbage";
        if (at->first >= area + kExpiry)
          version[at->first.substr(area.size())] = at->second;
      }
      versions.insert(version);
    }
    EXPECT_EQ(versions.size(), 1U) << "of shard " << shard;
  }
}

}  // namespace trivet::embed::replicas
