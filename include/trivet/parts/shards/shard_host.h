// SPDX-License-Identifier: Apache-2.0
//
// ShardHost: the part of your service that stores and copies shards. A
// ShardNode calls it. See src/manual/extend/shard-node.md for a guide.

#ifndef TRIVET_PARTS_SHARDS_SHARD_HOST_H_
#define TRIVET_PARTS_SHARDS_SHARD_HOST_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The number of a shard, counted from 0. The shards divide the range of key
// hashes into equal parts.
using ShardId = uint32_t;

// Accompanies all data that one node sends another, so that the receiver can
// refuse late data. A shard's `epoch` rises whenever the list of the nodes that
// hold its copies changes. Within an epoch, `order` rises with each stamp that
// the shard's leader issues.
struct ShardStamp {
  ShardId shard = 0;
  uint64_t epoch = 0;
  uint64_t order = 0;
};

// The methods run on the executor that was given to ShardNode::Join, and must
// not block. Calls for one shard never overlap each other. While a
// ShardNode::Pass for a shard exists, the node does not call Open, Send or Drop
// for that shard, but it may call SendAhead. While a ShardNode::ReadPass for a
// shard exists, the node does not call Drop for that shard.
//
// Call `done` exactly once, on any thread. Report OK only when the result is
// durable. `done` never calls back into the host, and you may call it after the
// node is destroyed. The node retries a call that fails, and
// ShardNode::HostErrors shows the error.
//
// The arguments have these limits:
//   a shard          below ShardOptions::shards, which is at most 65,536
//   a node's id      255 bytes, of any values; `copies` has up to three ids
//   epoch, version   below 2^63. Both come from the store's versions, which
//                    can be that large from the start.
//   order            below 2^63
class TRIVET_EXPORT ShardHost {
 public:
  using Done = absl::AnyInvocable<void(absl::Status) &&>;
  using More = absl::AnyInvocable<void(absl::StatusOr<bool>) &&>;

  virtual ~ShardHost() = default;

  // Prepares this node to hold the shard in a new epoch, and keeps the data
  // that the node already has. `copies` has the ids of the shard's nodes, with
  // the leader first.
  //
  // If ShardOptions::replicas is 3, the leader must make all copies equal
  // before it calls `done`, because a failed write may have reached only some
  // copies. Send `stamp` with each message that you use for that purpose.
  //
  // If the leader's Open keeps failing, the node calls Open again in the same
  // epoch, but leaves one of the other nodes out of `copies`. If that call
  // succeeds, the leader concludes that the node that was left out has caused
  // the failures. After an Open that leaves out a node, the shard serves no
  // request until the Open of a later epoch.
  virtual void Open(const ShardStamp& stamp, std::vector<std::string> copies,
                    Done done) = 0;

  // Replaces the shard's data on the node `to` with this node's data. If
  // SendAhead has already sent a part of the data, Send needs to send only the
  // rest. The receiver must pass `stamp` to ShardNode::Admit. The shard's
  // writes are paused until you call `done`, so give the transfer a timeout.
  //
  // The default fails with kUnimplemented, so that no shard moves without its
  // data. A node with ShardOptions::Stateless needs no Send, and ignores that
  // error.
  virtual void Send(const ShardStamp& stamp, std::string to, Done done);

  // Deletes this node's data of the shard, if it has any.
  virtual void Drop(ShardId shard, Done done) = 0;

  // Optional: asks the node `to` to call ShardNode::Heard(version). The message
  // may be lost. Without Tell, nodes notice a new table only when they poll, so
  // moves and planned stops take longer.
  virtual void Tell(std::string to, uint64_t version);

  // Optional: sends one piece of the shard to the node `to` while writes go on,
  // so that less data remains for Send. Pass true to `done` to be called again
  // for the next piece. First send all keys in order, and then the keys that
  // were written meanwhile. Report false once only one piece remains, or the
  // remainder no longer shrinks. Even after you have reported false, SendAhead
  // may be called again while Send waits for a ShardNode::Pass to end.
  //
  // If `first` is true, the sender and the receiver must both discard what
  // earlier pieces have transferred, and start again. `first` is true at the
  // start of each move, and after each error. The default sends nothing, and
  // reports false.
  virtual void SendAhead(const ShardStamp& stamp, std::string to, bool first,
                         More done);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_SHARDS_SHARD_HOST_H_
