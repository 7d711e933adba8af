// SPDX-License-Identifier: Apache-2.0
//
// ShardHost: the part of your service that stores and copies shards. A
// ShardNode calls it. See src/manual/shards/build-a-service.md for a guide.

#ifndef TRIVET_SHARDS_SHARD_HOST_H_
#define TRIVET_SHARDS_SHARD_HOST_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// One of the equal parts of the ring's token circle, counted from 0.
using ShardId = uint32_t;

// Accompanies all data that one node sends another. A shard's epoch rises
// whenever its copies change, and `order` counts its leader's stamps.
struct ShardStamp {
  ShardId shard = 0;
  uint64_t epoch = 0;
  uint64_t order = 0;
};

// The methods run on the executor and must not block. Calls for one shard never
// overlap each other, and only SendAhead overlaps a Pass. Call `done` exactly
// once, on any thread, and with OK only when the result is durable. It never
// re-enters the host, and may outlive the node. Errors are retried, and
// ShardNode::HostErrors shows them.
class TRIVET_EXPORT ShardHost {
 public:
  using Done = absl::AnyInvocable<void(absl::Status) &&>;
  using More = absl::AnyInvocable<void(absl::StatusOr<bool>) &&>;

  virtual ~ShardHost() = default;

  // Prepares to hold the shard in a new epoch; copies[0] leads. Keeps the data
  // that is here. With three replicas, the leader must first make all copies
  // equal, with `stamp`: a failed write may have reached only some.
  virtual void Open(const ShardStamp& stamp, std::vector<std::string> copies,
                    Done done) = 0;

  // Replaces the shard on the node `to` by the data here, or brings the rest
  // after SendAhead. The receiver must pass `stamp` to ShardNode::Admit. Writes
  // pause meanwhile, so use a time-out. The default sends nothing, which suits
  // caches and data in a shared database.
  virtual void Send(const ShardStamp& stamp, std::string to, Done done);

  // Deletes this node's data of the shard, if it has any.
  virtual void Drop(ShardId shard, Done done) = 0;

  // Optional and unreliable: asks `to` to call ShardNode::Heard(version).
  // Without it, moves wait for the nodes' polls.
  virtual void Tell(std::string to, uint64_t version);

  // Optional: sends one piece of the shard before Send, while writes go on, and
  // reports whether to be called again. Send the keys in order, and then those
  // written meanwhile. Report false once one piece is left, or the rest no
  // longer shrinks. A call may still follow then, if passes delay Send.
  //
  // If `first`, both sides start from nothing. It is set for each new move, and
  // after each error. The default sends nothing, and reports false.
  virtual void SendAhead(const ShardStamp& stamp, std::string to, bool first,
                         More done);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SHARDS_SHARD_HOST_H_
