// SPDX-License-Identifier: Apache-2.0
//
// ShardLeases: a node's use of locks, reported as events of its machine.
//
//   TABLE/node/ID   held by the node. The keeper waits for it: a grant proves
//                   that the session which it saw earlier has ended.
//   TABLE/keeper    held by one of the nodes
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_SHARDS_SHARD_LEASES_H_
#define TRIVET_SRC_SHARDS_SHARD_LEASES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/plain_mutex.h"
#include "src/shards/shard_effects.h"
#include "src/shards/shard_machine.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ShardLeases : public std::enable_shared_from_this<ShardLeases> {
 public:
  // Runs under the mutex, and must not call this object.
  using Report = std::function<void(ShardMachine::Event)>;

  ShardLeases(Executor* executor, std::string id, const ShardOptions& options)
      : executor_(executor),
        id_(std::move(id)),
        table_(options.table),
        ttl_(options.ttl) {}

  absl::Status Start(LockBackend* backend, Report report);
  void Watch(const ShardEffects::Sessions& sessions);
  // Releases all leases. Must be called before destruction.
  void Stop();

 private:
  struct Request {
    std::string id;  // Of a watched node.
    std::optional<LockClient::Waiting> waiting;
    std::optional<Lease> lease;
  };

  void Tick();
  void Update() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Hold(const std::string& name, Request* request)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void StartWatches() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  Executor* const executor_;
  const std::string id_;
  const std::string table_;
  const absl::Duration ttl_;

  PlainMutex mu_;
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

#endif  // TRIVET_SRC_SHARDS_SHARD_LEASES_H_
