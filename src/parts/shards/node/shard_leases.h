// SPDX-License-Identifier: Apache-2.0
//
// ShardLeases: acquires and watches the leases that a node needs, and reports
// their changes as events of the ShardMachine. Each node holds the lock
// TABLE/node/ID, and the keeper also holds TABLE/keeper.
//
// The keeper watches another node's lease by requesting that node's lock. A
// grant proves that the session that the keeper saw before its request has
// ended.
//
// In a large cluster, only a few nodes wait for the keeper's lock at a time. In
// such a cluster the keeper also does not request every node's lock. It lists
// the held leases, and requests only the locks that are missing from that list.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_LEASES_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_LEASES_H_

#include <atomic>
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

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/shards/node/capped_grants.h"
#include "src/parts/shards/node/shard_effects.h"
#include "src/parts/shards/node/shard_machine.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ShardLeases : public std::enable_shared_from_this<ShardLeases> {
 public:
  // Receives the events. The callback runs under this object's mutex, so it
  // must not call this object.
  using Report = std::function<void(ShardMachine::Event)>;

  ShardLeases(Executor* executor, std::string id, const ShardOptions& options)
      : executor_(executor),
        id_(std::move(id)),
        table_(options.table),
        ttl_(options.ttl),
        event_log_(options.event_log) {}

  absl::Status Start(LockBackend* backend, Report report);
  void Watch(const ShardEffects::Sessions& sessions);
  void SetMembers(size_t members) { members_ = members; }
  // Releases all leases. Must be called before destruction.
  void Stop();

 private:
  struct Request {
    // The id of the watched node. Empty if this node requests the lock to hold
    // it.
    std::string id;
    std::optional<LockClient::Waiting> waiting;
    std::optional<Lease> lease;
    bool is_bounded = false;  // The wait has a time-out.
  };

  void Tick();
  void Update() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsCrowd() const { return members_ > kCrowd; }
  void Hold(const std::string& name, absl::Duration wait, Request* request)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void StartWatches(const std::set<std::string>& held, absl::Duration wait)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool WatchesByListing() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return IsCrowd() && can_list_;
  }
  void OnListed(const absl::StatusOr<std::vector<HeldLease>>& leases);

  static constexpr size_t kCrowd = 32;

  Executor* const executor_;
  const std::string id_;
  const std::string table_;
  const absl::Duration ttl_;
  const EventLog* const event_log_;
  std::atomic<size_t> members_{0};

  // Start creates this wrapper of the lock store. It must outlive `client_`.
  std::optional<CappedGrants> capped_;

  Mutex mu_;
  LockBackend* backend_ ABSL_GUARDED_BY(mu_) = nullptr;
  bool can_list_ ABSL_GUARDED_BY(mu_) = true;
  bool is_listing_ ABSL_GUARDED_BY(mu_) = false;
  // When the node's own lease was last granted.
  MonotonicTime granted_at_ ABSL_GUARDED_BY(mu_);
  Report report_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<LockClient> client_ ABSL_GUARDED_BY(mu_);  // Null after Stop.
  ShardMachine::Leases state_ ABSL_GUARDED_BY(mu_);
  Request node_;
  Request keeper_;
  std::map<uint64_t, Request> watches_ ABSL_GUARDED_BY(mu_);  // By session.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_LEASES_H_
