// SPDX-License-Identifier: Apache-2.0
//
// ShardHostSuite: tests a ShardHost that copies data between nodes.
//
//   Open       OpenKeepsTheData
//   Send       SendReplaces, SendOfNothingClears, LateOrderIsRefused,
//              OtherEpochIsRefused
//   Drop       DropDeletesAndMayRepeat
//   SendAhead  FirstPieceStartsAnew, LatePieceIsRefused,
//              WriteDuringAPieceIsSent
//   3 copies   InterruptedWriteIsFinished, OpenSpreadsTheHighestWrite
//
// The suite runs two or three nodes with one shard, and calls each node's
// ShardHost directly. The last four promises in the list need the hook SetWire,
// and the last two also need the hook Write. The suite does not test
// durability. See src/manual/shards/replication.md for the rules.

#ifndef TRIVET_TESTING_CONFORMANCE_SHARD_HOST_SUITE_H_
#define TRIVET_TESTING_CONFORMANCE_SHARD_HOST_SUITE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_node.h"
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

  virtual Executor* executor() = 0;
  virtual Pace pace() const = 0;

  // Returns a new, empty host for the node `id`. The host must pass the stamps
  // of incoming data to `node`, with ShardNode::Admit. The node is destroyed
  // before the subject, after all calls have completed.
  virtual ShardHost* AddHost(const std::string& id, ShardNode* node) = 0;

  // Put and Get access shard 0 of one host directly, without replication. Put
  // writes only to that host's copy. If your host numbers the writes of a copy,
  // Put must take the next number, like any other write. SendAhead must notice
  // the key that Put has written. Get returns 0 for a missing key.
  virtual void Put(const std::string& id, const std::string& key,
                   uint64_t value) = 0;
  virtual uint64_t Get(const std::string& id, const std::string& key) = 0;

  // A Wire is a function of the suite that simulates the network. It carries
  // one request to the host `to`. You supply `deliver`, which passes the
  // request to that host and waits for the answer. The wire may call `deliver`
  // late, twice or never, so `deliver` must own the request. If the wire
  // returns false, report an error to the sender.
  using Wire =
      std::function<bool(const std::string& to, std::function<void()> deliver)>;

  // Optional hook: makes the hosts send all requests to each other through
  // `wire`, and returns true. The suite calls SetWire before AddHost. While a
  // SendAhead is running, the wire may call Put.
  virtual bool SetWire(Wire wire);

  // Optional, for hosts that support three copies. Serves a client's write on
  // the leader `id`, with ShardNode::Write. The default returns kUnimplemented.
  virtual absl::Status Write(const std::string& id, const std::string& key,
                             uint64_t value);
};

struct TRIVET_EXPORT ShardHostSuite {
  using Subject = ShardHostSubject;
  static const std::vector<Promise<Subject>>& Promises();
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_CONFORMANCE_SHARD_HOST_SUITE_H_
