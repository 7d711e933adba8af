// SPDX-License-Identifier: Apache-2.0
//
// ReplicaNode: wires the parts of one ReplicatedRows together. The parts
// exchange *letters* (encoded messages). Letters from other nodes come in
// through Deliver, and letters to other nodes leave through an Outbox.
//
//   calls --> CallMachine <--> letters <--> StoreDriver <-- ShardNode
//                                ^ v
//                           Deliver Outbox --> send
//
// Thread safety: thread-safe. Owned by a shared_ptr.

#ifndef TRIVET_SRC_PARTS_REPLICAS_REPLICA_NODE_H_
#define TRIVET_SRC_PARTS_REPLICAS_REPLICA_NODE_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/pump.h"
#include "src/internal/reservation.h"
#include "src/parts/replicas/access.h"
#include "src/parts/replicas/call_machine.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/outbox.h"
#include "src/parts/replicas/store/store_driver.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_router.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

class ReplicaNode : public internal::Pump<CallMachine> {
 public:
  using ReplyDone = ReplicatedRows::Done<Reply>;

  ReplicaNode(Executor* executor, const ShardRouter& router,
              ReplicatedOptions options, const Access& access);

  absl::Status Start(VersionedStore* table, LockBackend* locks,
                     KeyValueStore* store);
  void Shutdown();

  bool Deliver(std::string_view bytes);
  // Sends `request` to the leader of its shard. `valid` is the result of
  // checking the user's arguments. If `valid` is an error, nothing is sent, and
  // `done` receives that error.
  void Call(absl::Status valid, Request request, absl::Duration timeout,
            ReplyDone done);
  void Stop(absl::Duration timeout, ReplyDone done);

  ReplicatedStatus Status() const;
  ShardNode* node() const { return node_.get(); }
  uint32_t shards() const { return options_.shards.shards; }

 private:
  void Perform(Effects& effects) override;
  void OnTableRead();
  uint64_t Register(ReplyDone done);
  void Cancel(ReplyDone done);
  void CancelAll();
  void Finish(Reply reply);
  void AwaitStop(uint64_t call, MonotonicTime deadline);
  void Send(std::vector<Letter> letters);
  void Flush();
  void OnPong(const std::string& node, uint64_t ping);
  void Receive(std::vector<Letter> letters);
  std::string WhyForeign(const Bundle& bundle);
  void CheckRulesOfPeers();
  void Warn(std::string name, std::string message);
  void Watch();

  ReplicatedOptions options_;
  const Access access_;
  const uint64_t rule_hash_;
  ShardRouter router_;
  // `log_` and `outboxes_` need no mutex, because only the executor's callbacks
  // use them.
  internal::ProblemLog log_;
  std::map<std::string, Outbox> outboxes_;
  internal::Reservation reservation_;  // Reserves the KeyValueStore.
  std::unique_ptr<Executor> thread_;
  std::shared_ptr<StoreDriver> store_;
  std::unique_ptr<ShardNode> node_;
  std::atomic<bool> is_stopping_{false};

  mutable internal::Mutex mu_;
  std::string cluster_ ABSL_GUARDED_BY(mu_);
  uint64_t last_call_ ABSL_GUARDED_BY(mu_) = access_.seed / 2;
  std::map<uint64_t, ReplyDone> calls_ ABSL_GUARDED_BY(mu_);
  std::vector<Letter> outgoing_ ABSL_GUARDED_BY(mu_);
  // The nodes whose latest message showed that their GroupRule (the mapping
  // from a row's key to its partition key) differs from this node's.
  std::set<std::string> with_other_rule_ ABSL_GUARDED_BY(mu_);
  absl::Status health_of_rule_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_REPLICA_NODE_H_
