// SPDX-License-Identifier: Apache-2.0
//
// SimService: one process of the simulated key-value service.

#ifndef TRIVET_TESTS_PARTS_SHARDS_SIM_SERVICE_H_
#define TRIVET_TESTS_PARTS_SHARDS_SIM_SERVICE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/shards/table/node_format.h"
#include "tests/parts/shards/sim/audit.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/testing/sim_host.h"

namespace trivet {

class SimService;
using LocalValues = std::map<std::string, VersionedValue>;

// What the processes of one history share.
struct SimCluster {
  using Reply = std::function<void(absl::Status)>;
  using Request = std::function<void(SimService&, Reply)>;

  // A request that may be lost, late or doubled.
  void Call(testing::SimHost& from, const std::string& to,
            const Request& request, const Reply& done);
  void CheckLeaders();

  ShardOptions options;
  bool leases_hold = true;  // Clocks stay within their bound.
  bool tells = true;
  bool uses_on_lost = false;
  bool notes_writes = false;
  std::map<ShardId, std::string> owners;  // From Open until on_lost.
  std::string
      slow;  // This node stores each write, but too late for the client.
  bool sends_ahead = false;  // One key in each piece.
  internal::NodeZones zones;
  std::vector<std::string> keys;
  ShardAudit audit;
  std::map<ShardId, std::pair<uint64_t, uint64_t>> fences;  // In the database.
  std::map<std::string, SimService*> running;
  std::map<std::string, LocalValues> locals;  // By node.
  std::optional<ShardId> bad_shard;           // It cannot be sent.
  std::string crashing;  // This node crashes whenever it opens a shard.
};

// The audit's registers, across the simulated network.
class SimTableStore final : public VersionedStore {
 public:
  SimTableStore(SimCluster* cluster, testing::SimHost* host)
      : cluster_(cluster), host_(*host) {}
  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override;

 private:
  SimCluster* const cluster_;
  testing::SimHost& host_;
};

// The registers on a host's disk. The process may crash around each write.
class SimLocalStore final : public VersionedStore {
 public:
  SimLocalStore(LocalValues* stored, testing::SimHost* host)
      : stored_(*stored), host_(*host) {}
  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override;

 private:
  LocalValues& stored_;
  testing::SimHost& host_;
};

class SimService final : public ShardHost {
 public:
  using Reply = SimCluster::Reply;

  SimService(SimCluster* cluster, testing::SimHost* host, uint32_t weight);
  ~SimService() override;

  void Put(const std::string& key, uint64_t value, uint64_t seen,
           const Reply& done);
  absl::Status Get(const std::string& key, uint64_t seen);
  ShardNode& node() const { return *node_; }

  void Open(const ShardStamp& stamp, std::vector<std::string> copies,
            Done done) override;
  void Send(const ShardStamp& stamp, std::string to, Done done) override;
  void Drop(ShardId shard, Done done) override;
  void Tell(std::string to, uint64_t version) override;
  void SendAhead(const ShardStamp& stamp, std::string to, bool first,
                 More done) override;

 private:
  Rows& rows(ShardId shard) { return audit_.disks[id_][shard]; }
  void CheckSaved(const ShardStamp& stamp);
  void CheckOwner(ShardId shard);
  // Writes to the pass's other copies, from the one at `index` on.
  void WriteOthers(const std::shared_ptr<ShardNode::Pass>& pass,
                   const ShardStamp& stamp, const Rows& data, size_t index,
                   const Reply& done);
  absl::Status Note(const ShardNode::Pass& pass, const std::string& node,
                    absl::Status result);
  Rows TakeUnsent(ShardId shard, size_t most);
  Reply BeginCall(ShardId shard, Done done);
  std::shared_ptr<ShardNode::Pass> Hold(ShardNode::Pass pass);
  // Runs `change` after the disk's delay, in order.
  void OnDisk(std::function<void()> change);
  void Replicate(const ShardStamp& stamp, const std::vector<std::string>& to,
                 const Rows& data, bool replace, const Reply& done);
  void Receive(const ShardStamp& stamp, const Rows& data, bool replace,
               const Reply& done);
  void WriteDatabase(const ShardStamp& stamp, const Rows& data,
                     const Reply& done);

  SimCluster& cluster_;
  ShardAudit& audit_;
  testing::SimHost& host_;
  const std::string id_;
  MonotonicTime disk_free_at_ = MonotonicTime::InfinitePast();
  std::set<ShardId> in_call_;
  std::set<ShardId> in_piece_;
  std::map<ShardId, std::set<std::string>> unsent_;
  std::map<ShardId, std::weak_ptr<ShardNode::Pass>> last_pass_;
  SimTableStore store_;
  SimLocalStore local_;
  CasLockBackend locks_;
  const EventLog silent_{nullptr};
  std::unique_ptr<ShardNode> node_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_SHARDS_SIM_SERVICE_H_
