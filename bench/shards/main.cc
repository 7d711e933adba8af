// SPDX-License-Identifier: Apache-2.0
//
// The costs of trivet::shards: planning, the check before a write, and a
// cluster that doubles on a real etcd. All nodes run in this process.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <deque>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "bench/locks/contest.h"
#include "src/parts/shards/planner/planner.h"
#include "src/parts/shards/table/shard_table.h"
#include "tests/servers/etcd_server.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/completion.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
namespace bench {
namespace {

void ShowPlan(uint64_t nodes, size_t shards, uint32_t replicas) {
  internal::ShardTable table = {
      0, replicas, false, {}, std::vector<internal::ShardRow>(shards)};
  for (uint64_t i = 1; i <= nodes; ++i)
    table.members.push_back({absl::StrCat("node-", i), 1, i});
  const auto plan = [&] {
    internal::PlanShards({}, {std::vector(table.members.size(), true)}, &table);
  };
  std::cout << nodes << " nodes, " << shards << " shards x " << replicas
            << ": first plan " << TimeOf(plan) << ", idle " << TimeOf(plan);
  std::vector<double> loads(nodes);
  for (const auto& row : table.rows) {
    for (const auto copy : row.copies)
      loads[copy] +=
          static_cast<double>(nodes) / static_cast<double>(shards * replicas);
  }
  table.Enter({"new", 1, nodes + 1}, true);
  std::cout << ", join " << TimeOf(plan) << ", fullest/share "
            << *std::max_element(loads.begin(), loads.end()) << "\n";
}

class MemoryDisk final : public VersionedStore {
 public:
  void Get(std::string key, Done<VersionedValue> done) override {
    std::unique_lock lock(mu_);
    VersionedValue value = values_[key];
    lock.unlock();
    std::move(done)(std::move(value));
  }
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override {
    std::unique_lock lock(mu_);
    values_[key] = {std::move(value), expected + 1};
    lock.unlock();
    std::move(done)(expected + 1);
  }

 private:
  std::mutex mu_;
  std::map<std::string, VersionedValue> values_;
};

// The host and the store of all nodes. Shards are empty.
class Cluster final : public ShardHost, public VersionedStore {
 public:
  explicit Cluster(uint32_t shards) {
    options_.create_table = true;
    options_.kept_data = false;
    options_.shards = shards;
    options_.ttl = absl::Seconds(15);
    options_.steady = absl::Seconds(3);
  }
  ~Cluster() override {
    std::map<std::string, std::unique_ptr<ShardNode>> nodes;
    const std::scoped_lock lock(mu_);
    nodes.swap(nodes_);
  }

  void Open(const ShardStamp& stamp, std::vector<std::string>,
            ShardHost::Done done) override {
    const std::scoped_lock lock(mu_);
    if (const auto sent = sent_at_.extract(stamp.shard))
      pauses_.push_back(absl::Now() - sent.mapped());
    std::move(done)(absl::OkStatus());
  }
  void Send(const ShardStamp& stamp, std::string,
            ShardHost::Done done) override {
    const std::scoped_lock lock(mu_);
    sent_at_[stamp.shard] = absl::Now();
    std::move(done)(absl::OkStatus());
  }
  void Drop(ShardId, ShardHost::Done done) override {
    std::move(done)(absl::OkStatus());
  }
  void Tell(std::string to, uint64_t version) override {
    const std::scoped_lock lock(mu_);
    if (nodes_.count(to) > 0) nodes_[to]->Heard(version);
  }

  void Get(std::string key,
           VersionedStore::Done<VersionedValue> done) override {
    if (key == options_.table) ++reads_;
    store_->Get(std::move(key), std::move(done));
  }
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     VersionedStore::Done<uint64_t> done) override {
    if (key != options_.table) {
      return store_->CompareAndSet(std::move(key), expected, std::move(value),
                                   std::move(done));
    }
    size_ = value.size();
    store_->CompareAndSet(std::move(key), expected, std::move(value),
                          [this, done = std::move(done)](
                              const absl::StatusOr<uint64_t>& version) mutable {
                            ++(version.ok() ? writes_ : conflicts_);
                            std::move(done)(version);
                          });
  }

  void GrowTo(size_t count) {
    for (const std::scoped_lock lock(mu_); nodes_.size() < count;) {
      const std::string id = absl::StrCat("node-", nodes_.size());
      nodes_[id] = ShardNode::Join(executor_.get(), this, locks_.get(), this,
                                   {id, 1, ""}, options_)
                       .value();
    }
    ShardRouter router(store_.get(), options_.table);
    for (int poll = 0; poll < 3000; ++poll) {
      absl::SleepFor(absl::Milliseconds(200));
      router.Refresh([] {});
      const ShardReport report = router.Report();
      size_t full = 0;
      for (const auto& node : report.nodes)
        full += node.copies >= options_.shards / count ? 1U : 0U;
      if (full == count && report.moves.empty()) return;
    }
    Fail(absl::DeadlineExceededError("the cluster did not settle"));
  }

  void ShowDoubling(size_t count) {
    GrowTo(count);
    reads_ = writes_ = conflicts_ = 0;
    const std::clock_t began = std::clock();
    const absl::Duration took = TimeOf([&] { GrowTo(2 * count); });
    const absl::Duration processor =
        absl::Seconds(std::clock() - began) / CLOCKS_PER_SEC;
    const std::string status = server_.Run({"endpoint", "status"});
    const std::scoped_lock lock(mu_);
    std::sort(pauses_.begin(), pauses_.end());
    std::cout << count << " to " << 2 * count << " nodes, " << options_.shards
              << " shards: " << pauses_.size() << " moves in " << took
              << ", processor " << processor << "\n  pause: median "
              << pauses_.at(pauses_.size() / 2) << ", longest "
              << pauses_.back() << "\n  table of " << size_
              << " bytes: " << writes_ << " writes, " << conflicts_
              << " conflicts, " << reads_ << " reads\n  etcd: " << status
              << "\n";
  }

  // The nodes are durable, with default times. etcd hangs for 10 s.
  void ShowOutage(size_t count) {
    ShardOptions options = ShardOptions::Durable(nullptr, 3);
    options.shards = options_.shards;
    const ShardRouter router(store_.get(), options.table);
    if (const absl::Status s = router.Create(options, kFuture).get(); !s.ok())
      Fail(s);
    for (size_t i = 0; i < count; ++i) {
      const std::string id = absl::StrCat("node-", i);
      options.local = &disks_.emplace_back();
      const std::scoped_lock lock(mu_);
      nodes_[id] =
          ShardNode::Join(executor_.get(), this, locks_.get(), this,
                          {id, 1, absl::StrCat("zone-", i % 3)}, options)
              .value();
    }
    const auto await_members = [&] {
      for (int poll = 0; poll < 1200; ++poll) {
        absl::SleepFor(absl::Milliseconds(100));
        if (std::all_of(nodes_.begin(), nodes_.end(), [](const auto& node) {
              return node.second->Health().ok();
            }))
          return;
      }
      Fail(absl::DeadlineExceededError("not all nodes are members"));
    };
    await_members();
    absl::SleepFor(3 * options.steady);
    server_.Pause();
    absl::SleepFor(absl::Seconds(10));
    writes_ = conflicts_ = 0;
    server_.Continue();
    const absl::Duration took = TimeOf(await_members);
    std::cout << count << " nodes after an outage: members in " << took << ", "
              << writes_ << " writes, " << conflicts_ << " conflicts\n"
              << std::flush;
  }

  void ShowWrite() {
    GrowTo(1);
    ShardNode& node = *nodes_.begin()->second;
    std::vector<std::string> keys(4096);
    for (size_t i = 0; i < keys.size(); ++i)
      keys[i] = absl::StrCat("device-", 100'000'000 + i);
    const Contest::Side ours = [&](int, int times) {
      return TimeOf([&] {
        for (size_t i = 0; i < static_cast<size_t>(times); ++i) {
          if (const auto pass = node.Write(keys[i % 4096], 0); !pass.ok())
            Fail(pass.status());
        }
      });
    };
    std::cout << "Write and ~Pass: " << 1000 * MicrosecondsOf(ours) << " ns\n";
  }

 private:
  ShardOptions options_;
  std::atomic<size_t> reads_{0}, writes_{0}, conflicts_{0}, size_{0};
  EtcdServer server_;
  std::deque<MemoryDisk> disks_;
  const std::string url_ =
      absl::StrCat("etcd://127.0.0.1:", server_.ports()[0]);
  const std::unique_ptr<ThreadExecutor> executor_ =
      ThreadExecutor::Create().value();
  const std::unique_ptr<VersionedStore> store_ =
      OpenVersionedStore(url_).value();
  const std::unique_ptr<LockBackend> locks_ =
      OpenLockBackend(url_, executor_.get()).value();
  std::mutex mu_;
  std::map<ShardId, absl::Time> sent_at_;
  std::vector<absl::Duration> pauses_;
  std::map<std::string, std::unique_ptr<ShardNode>> nodes_;
};

}  // namespace
}  // namespace bench
}  // namespace trivet

// NOLINTNEXTLINE(bugprone-exception-escape): an exception ends the run.
int main(int argc, char** argv) {
  using trivet::bench::Cluster;
  if (size_t nodes = 0; argc == 3 && std::string(argv[1]) == "double" &&
                        absl::SimpleAtoi(argv[2], &nodes)) {
    Cluster(4096).ShowDoubling(nodes);
    return 0;
  }
  if (size_t nodes = 0; argc > 1 && absl::SimpleAtoi(argv[1], &nodes)) {
    Cluster(1024).ShowOutage(nodes);
    return 0;
  }
  trivet::bench::ShowPlan(100, 4096, 1);
  trivet::bench::ShowPlan(1000, 16384, 3);
  Cluster(4096).ShowWrite();
  Cluster(256).ShowDoubling(1);
  Cluster(4096).ShowDoubling(50);
  Cluster(1024).ShowOutage(100);
  Cluster(1024).ShowOutage(300);
}
