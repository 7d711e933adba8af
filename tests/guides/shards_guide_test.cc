// SPDX-License-Identifier: Apache-2.0
//
// The code that src/manual/extend/shard-node.md shows.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/shards.h"

namespace trivet {
namespace shards_guide_test {
namespace {

// [yours]
constexpr ShardId kShards = 16;
using Rows = std::map<std::string, std::string>;  // The data of one shard.

// Your storage. Each change is atomic, and durable when it returns OK.
struct Disk {
  virtual ~Disk() = default;
  virtual absl::StatusOr<Rows> Load(ShardId shard) = 0;  // Empty if missing.
  virtual absl::Status Save(ShardId shard, const Rows& rows) = 0;
  virtual absl::Status Delete(ShardId shard) = 0;  // OK if missing.
};

// Your RPCs, with a timeout. On the node `to`, each calls the function of the
// same name in this guide.
struct Network {
  virtual ~Network() = default;
  virtual absl::Status Put(const std::string& to, uint64_t seen,
                           const std::string& key,
                           const std::string& value) = 0;
  virtual absl::Status Install(const std::string& to, const ShardStamp& stamp,
                               const Rows& rows) = 0;
};
// [/yours]

// [host]
struct KeyValueHost : ShardHost {
  KeyValueHost(Disk* own_disk, Network* rpcs) : disk(own_disk), network(rpcs) {}

  // With one or two copies on disk, there is nothing to prepare.
  void Open(const ShardStamp& /*stamp*/, std::vector<std::string> /*copies*/,
            Done done) override {
    std::move(done)(absl::OkStatus());
  }

  void Send(const ShardStamp& stamp, std::string to, Done done) override {
    io->Post([this, stamp, to, done = std::move(done)]() mutable {
      const absl::StatusOr<Rows> rows = disk->Load(stamp.shard);
      std::move(done)(rows.ok() ? network->Install(to, stamp, *rows)
                                : rows.status());
    });
  }

  void Drop(ShardId shard, Done done) override {
    io->Post([this, shard, done = std::move(done)]() mutable {
      const std::scoped_lock lock(mutexes[shard]);
      std::move(done)(disk->Delete(shard));
    });
  }

  Disk* const disk;
  Network* const network;
  std::array<std::mutex, kShards> mutexes;
  // Threads that may block. They stop first, because this member is the last.
  const std::unique_ptr<ThreadExecutor> io = ThreadExecutor::Create().value();
};
// [/host]

// [install]
absl::Status Install(ShardNode& node, KeyValueHost& host,
                     const ShardStamp& stamp, const Rows& rows) {
  if (stamp.shard >= kShards) return absl::InvalidArgumentError("no shard");
  const std::scoped_lock lock(host.mutexes[stamp.shard]);
  const absl::StatusOr<ShardNode::Pass> pass = node.Admit(stamp);
  if (!pass.ok()) return pass.status();
  return host.disk->Save(stamp.shard, rows);
}
// [/install]

// [put]
absl::Status Put(ShardNode& node, KeyValueHost& host, uint64_t seen,
                 const std::string& key, const std::string& value) {
  const ShardId shard = node.ShardOf(key);
  const std::scoped_lock lock(host.mutexes[shard]);
  const absl::StatusOr<ShardNode::Pass> pass = node.Write(key, seen);
  if (!pass.ok()) return pass.status();

  absl::StatusOr<Rows> rows = host.disk->Load(shard);
  if (!rows.ok()) return rows.status();
  (*rows)[key] = value;
  const ShardStamp stamp = pass->NextStamp();
  absl::Status all_copied;
  for (const std::string& follower : pass->others()) {
    const absl::Status copied = host.network->Install(follower, stamp, *rows);
    node.NoteWrite(*pass, follower, copied);
    all_copied.Update(copied);
  }
  if (!all_copied.ok()) return all_copied;
  return host.disk->Save(shard, *rows);
}
// [/put]

// [get]
absl::StatusOr<std::string> Get(ShardNode& node, KeyValueHost& host,
                                uint64_t seen, const std::string& key) {
  const absl::StatusOr<ShardNode::ReadPass> pass = node.Read(key, seen);
  if (!pass.ok()) return pass.status();
  absl::StatusOr<Rows> rows = host.disk->Load(node.ShardOf(key));
  if (!rows.ok()) return rows.status();
  return (*rows)[key];  // Empty if it was never written.
}
// [/get]

// [join]
absl::Status RunNode(const std::string& id, const std::string& url,
                     const std::string& data_folder, KeyValueHost& host,
                     const std::function<void(ShardOptions&)>& tune,
                     const std::function<void(ShardNode&)>& serve) {
  const auto mark = FileVersionedStore::OpenOrCreate(data_folder + "/mark");
  if (!mark.ok()) return mark.status();
  ShardOptions options = ShardOptions::Durable(mark->get(), /*replicas=*/2);
  options.shards = kShards;
  tune(options);  // Optional; see "Timing".

  const auto executor = ThreadExecutor::Create();
  if (!executor.ok()) return executor.status();
  const auto store = OpenVersionedStore(url);  // For the table.
  if (!store.ok()) return store.status();
  const auto locks = OpenLockBackend(url, executor->get());  // For the leases.
  if (!locks.ok()) return locks.status();

  const auto node =
      ShardNode::Join(executor->get(), store->get(), locks->get(), &host,
                      {id, /*weight=*/1, /*zone=*/""}, options);
  if (!node.ok()) return node.status();
  serve(**node);  // Your RPC server, until it is shut down.
  return absl::OkStatus();
}
// [/join]

// [route]
// After an error, pause and call this again.
absl::Status TryPut(ShardRouter& router, Network& network,
                    const std::string& key, const std::string& value) {
  const ShardRouter::Route route = router.Find(key);
  absl::Status status = route.node.empty()
                            ? absl::UnavailableError("no leader is known yet")
                            : network.Put(route.node, route.seen, key, value);
  if (!status.ok()) router.Refresh(kFuture).wait();
  return status;
}
// [/route]

class MemoryDisk : public Disk {
 public:
  absl::StatusOr<Rows> Load(ShardId shard) override {
    const std::scoped_lock lock(mu_);
    return shards_[shard];
  }
  absl::Status Save(ShardId shard, const Rows& rows) override {
    const std::scoped_lock lock(mu_);
    shards_[shard] = rows;
    return absl::OkStatus();
  }
  absl::Status Delete(ShardId shard) override { return Save(shard, {}); }

 private:
  std::mutex mu_;
  std::array<Rows, kShards> shards_;
};

// Runs nodes in this process, and connects them by function calls.
class Cluster : public Network {
 public:
  absl::Status Put(const std::string& to, uint64_t seen, const std::string& key,
                   const std::string& value) override {
    return Call(to, [&](ShardNode& node, KeyValueHost& host) {
      return shards_guide_test::Put(node, host, seen, key, value);
    });
  }
  absl::Status Install(const std::string& to, const ShardStamp& stamp,
                       const Rows& rows) override {
    return Call(to, [&](ShardNode& node, KeyValueHost& host) {
      return shards_guide_test::Install(node, host, stamp, rows);
    });
  }

  absl::Status Call(
      const std::string& to,
      const std::function<absl::Status(ShardNode&, KeyValueHost&)>& call) {
    Server server;
    state_.Update([&] {
      server = servers_[to];
      ++calls_;
    });
    absl::Status status = server.node == nullptr
                              ? absl::UnavailableError(to + " is not running")
                              : call(*server.node, *server.host);
    state_.Update([&] { --calls_; });
    return status;
  }

  // The node `id` is a member while `body` runs.
  void WithNode(const std::string& id,
                const std::function<void(ShardNode&)>& body) {
    const auto tune = [](ShardOptions& options) {
      options.patience = kPatience;
      options.ttl = absl::Seconds(3);  // No node leaves in its first 3 ttls.
      options.steady = options.poll = absl::Milliseconds(20);
      options.moves_per_node = kShards;
    };
    const TempDir folder(WhereSyncsAreCheap());
    MemoryDisk disk;
    KeyValueHost host(&disk, this);
    const auto serve = [&](ShardNode& node) {
      state_.Update([&] { servers_[id] = {&node, &host}; });
      if (Eventually([&] { return node.Health().ok(); })) body(node);
      state_.Update([&] { servers_.erase(id); });
      state_.WaitFor([&] { return calls_ == 0; });
    };
    EXPECT_EQ(RunNode(id, url(), folder.path(), host, tune, serve),
              absl::OkStatus());
  }

  std::string url() const { return "sqlite://" + dir_.Sub("store.db"); }

 private:
  struct Server {
    ShardNode* node = nullptr;
    KeyValueHost* host = nullptr;
  };

  const TempDir dir_{WhereSyncsAreCheap()};
  SharedState state_;
  std::map<std::string, Server> servers_;
  int calls_ = 0;
};

constexpr int kKeys = 40;

void WriteKeys(ShardRouter& router, Cluster& cluster) {
  for (int i = 0; i < kKeys; ++i) {
    const std::string key = absl::StrCat("key-", i);
    ASSERT_TRUE(Eventually(
        [&] { return TryPut(router, cluster, key, absl::StrCat(i)).ok(); }));
  }
}

void ExpectKeys(ShardRouter& router, Cluster& cluster) {
  for (int i = 0; i < kKeys; ++i) {
    const std::string key = absl::StrCat("key-", i);
    absl::StatusOr<std::string> value;
    ASSERT_TRUE(Eventually([&] {
      router.Refresh(kFuture).wait();
      const ShardRouter::Route route = router.Find(key);
      const auto get = [&](ShardNode& node, KeyValueHost& host) {
        return (value = Get(node, host, route.seen, key)).status();
      };
      return cluster.Call(route.node, get).ok();
    }));
    EXPECT_EQ(value.value(), absl::StrCat(i));
  }
}

TEST(ShardsGuide, KeysStayReadableAfterANodeLeaves) {
  Cluster cluster;
  const std::string url = cluster.url();
  // [router]
  const auto store = OpenVersionedStore(url).value();
  ShardRouter router(store.get(), "shards");  // As in ShardOptions::table.
  // [/router]
  ShardOptions layout = ShardOptions::Durable(nullptr, 2);
  layout.shards = kShards;
  ASSERT_EQ(router.Create(layout, kFuture).get(), absl::OkStatus());
  cluster.WithNode("b", [&](ShardNode& b) {
    cluster.WithNode("a", [&](ShardNode& a) {
      ASSERT_TRUE(Eventually([&] { return a.Counters().copies == kShards; }));
      WriteKeys(router, cluster);
      cluster.WithNode("c", [&](ShardNode& /*c*/) {
        a.SetWeight(0);
        ASSERT_TRUE(Eventually([&] { return a.HasLeft(); }));
        ExpectKeys(router, cluster);
        EXPECT_TRUE(Eventually([&] {
          return b.Health().ok() && b.SafetyWarnings().empty() &&
                 b.HostErrors().empty();
        }));
      });
    });
  });
}

}  // namespace
}  // namespace shards_guide_test
}  // namespace trivet
