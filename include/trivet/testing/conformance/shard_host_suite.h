// SPDX-License-Identifier: Apache-2.0
//
// ShardHostSuite: tests a ShardHost that copies data between nodes.
//
// To run the suite on your ShardHost, derive a class from ShardHostSubject.
// These are its promises (see promise.h):
//
//   Open       OpenKeepsTheData
//   Send       SendReplaces, SendOfNothingClears, LateOrderIsRefused,
//              OtherEpochIsRefused
//   Drop       DropDeletesAndMayRepeat
//   SendAhead  FirstPieceStartsAnew, LatePieceIsRefused,
//              WriteDuringAPieceIsSent
//   3 copies   InterruptedWriteIsFinished, OpenSpreadsTheHighestWrite
//   Limits     TheLargestStampsStayApart, TheLongestIdsStayApart,
//              TheHighestShardsStayApart
//   Blocking   CallsDoNotWaitForTheStore
//
// The suite runs two or three nodes with one shard, and calls each node's
// ShardHost directly. LatePieceIsRefused and WriteDuringAPieceIsSent need the
// hook SetWire. The promises for three copies need the hooks SetWire and Write.
// See examples/11_iot_gateways/REPLICATION.md for the rules. The promises for
// ids and shards need AcceptsAnyNodeIdAndShard, and the last one needs
// HoldUpStore.
//
// The suite uses no concurrent calls and no crashes. So check yourself that:
//   * data is durable before you acknowledge it;
//   * a mutex keeps the order of Admit until the data is stored;
//   * each Pass lives until its data is stored;
//   * each ReadPass lives until its data is read;
//   * each request has a timeout, and a slow write counts as failed;
//   * a move ends even if writes are faster than SendAhead.

#ifndef TRIVET_TESTING_CONFORMANCE_SHARD_HOST_SUITE_H_
#define TRIVET_TESTING_CONFORMANCE_SHARD_HOST_SUITE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// The ShardHosts under test. They must reach each other under the node ids "a"
// and "b". If the subject implements SetWire, there is also a node "c".
class TRIVET_EXPORT ShardHostSubject {
 public:
  virtual ~ShardHostSubject() = default;

  // Returns the executor on which the suite calls the hosts.
  virtual Executor* executor() = 0;

  // Returns how the suite waits: in real time or in virtual time.
  virtual Pace pace() const = 0;

  // Returns a new, empty ShardHost for the node `id`. When that host receives
  // data from another host, it must pass the data's ShardStamp to
  // ShardNode::Admit on `node`. Admit refuses data that arrives late. The suite
  // destroys `node` before this object, after all calls have completed.
  virtual ShardHost* AddHost(const std::string& id, ShardNode* node) = 0;

  // Writes directly to the copy of shard 0 on the host `id`, and does not
  // replicate the write. In all other respects Put must act like a normal
  // write. If your host numbers the writes of a copy, Put must take the next
  // number. If your host tracks changed keys for SendAhead, Put must mark its
  // key as changed.
  virtual void Put(const std::string& id, const std::string& key,
                   uint64_t value) = 0;

  // Reads directly from the copy of shard 0 on the host `id`. Returns 0 for a
  // missing key.
  virtual uint64_t Get(const std::string& id, const std::string& key) = 0;

  // A Wire is a function of the suite that simulates the network. Your host
  // calls the wire for each request that it sends to the host `to`. You supply
  // `deliver`, which passes the request to `to` and waits for the answer. The
  // wire may call `deliver` late, twice or never, so `deliver` must own the
  // request's data. If the wire returns false, the sending host must treat the
  // request as failed.
  using Wire =
      std::function<bool(const std::string& to, std::function<void()> deliver)>;

  // Optional hook: makes the hosts send all requests to each other through
  // `wire`, and returns true. The suite calls SetWire before AddHost. The wire
  // may call Put while it carries a request of SendAhead, to simulate a write
  // during the transfer.
  virtual bool SetWire(Wire wire);

  // Optional hook, for hosts that support three copies of a shard. Performs a
  // client's write as your service would, through ShardNode::Write and with
  // replication. `id` is the shard's leader, the node that serves its requests.
  // The default returns kUnimplemented.
  virtual absl::Status Write(const std::string& id, const std::string& key,
                             uint64_t value);

  // Optional hook: while `held` is true, makes the hosts' disks and the network
  // between the hosts stop answering. Without this hook, a call that waits for
  // either goes unnoticed; see "Calls that block" in
  // src/manual/extend/testkit.md. The suite may end the hold from another
  // thread. Returns false if unsupported.
  virtual bool HoldUpStore(bool /*held*/) { return false; }

  // Optional hook: returns true if the hosts work with node ids other than "a",
  // "b" and "c", and with shards other than 0. The suite then also tries the
  // longest ids and the highest shard numbers.
  virtual bool AcceptsAnyNodeIdAndShard() const { return false; }
};

struct TRIVET_EXPORT ShardHostSuite {
  using Subject = ShardHostSubject;

  // Returns the suite's tests, one for each clause of the contract.
  static const std::vector<Promise<Subject>>& Promises();
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_CONFORMANCE_SHARD_HOST_SUITE_H_
