// SPDX-License-Identifier: Apache-2.0
//
// HostCalls: counts a node's calls of its ShardHost, and remembers the calls
// that fail or hang.
//
// The node also waits for the application to release a shard's passes (see
// ShardNode::Pass). That wait can hang too, so it is tracked like a call.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_HOST_CALLS_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_HOST_CALLS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/parts/shards/node/shard_effects.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT HostCalls {
 public:
  HostCalls(const ShardOptions& options, std::string self);

  void OnCall(MonotonicTime now, const ShardEffects::Call& call);
  void OnCallDone(MonotonicTime now, ShardId shard, const absl::Status& status);
  void OnGate(MonotonicTime now, const ShardEffects::Gate& gate);
  void OnDrained(ShardId shard, uint64_t drain);

  // Returns the calls that fail or hang, at most one for each shard, the latest
  // first. Leaves out a call that has been failing for less than `lasting`.
  std::vector<ShardHostError> Errors(MonotonicTime now,
                                     absl::Duration lasting = {}) const;
  const ShardCounters& counters() const { return counters_; }

 private:
  enum class Kind { kOpen, kSend, kDrop, kSendAhead, kPass };
  struct Attempt {
    Kind kind;
    // When the call began. If the call has failed several times in a row, this
    // is when the first attempt began.
    MonotonicTime began;
    std::vector<std::string> peers = {};
    // The number of the wait for passes (ShardEffects::Gate::drain), or 0 if
    // the node is not waiting for the shard's passes.
    uint64_t drain = 0;
    MonotonicTime ended = MonotonicTime::InfiniteFuture();
    absl::Status status = {};
  };

  std::optional<Attempt> Take(ShardId shard);
  void Fail(MonotonicTime now, ShardId shard, Attempt attempt,
            absl::Status status);

  const std::string self_;
  const absl::Duration slow_after_;
  // A failure is forgotten after this time. The node retries every failed call
  // that it still needs, so a failure of this age no longer matters.
  const absl::Duration forget_after_;
  std::map<ShardId, Attempt> running_;
  // The latest failed calls. The key is a pair: the shard, and whether the call
  // was part of moving the shard to another node. Calls of a move have their
  // own entry, so that a successful Open does not erase a failed move.
  std::map<std::pair<ShardId, bool>, Attempt> failed_;
  ShardCounters counters_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_HOST_CALLS_H_
