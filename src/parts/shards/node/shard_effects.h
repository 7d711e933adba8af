// SPDX-License-Identifier: Apache-2.0
//
// ShardEffects: the actions that a ShardMachine asks its driver to perform, in
// the order of the fields.

#ifndef TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_EFFECTS_H_
#define TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_EFFECTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Which requests a node accepts for a shard. The first three values accept no
// requests. With the last two values, each accepted write or message holds a
// ShardNode::Pass, which keeps the shard from moving until the write is done.
enum class ShardAccess {
  kElsewhere,     // Another node leads the shard.
  kLost,          // All copies are on dead nodes.
  kNone,          // This node is not ready.
  kRead,          // Only reads, during a move.
  kTooFewCopies,  // Only reads, because the shard is below `min_copies`.
  kWrite,         // Reads and writes.
  kAdmit          // Messages with data from the shard's leader.
};

// Names the part of the machine that has read or written a register, so that
// the reply is routed back to that part.
enum class Register {
  kCounter,
  kStatus,
  kZones,
  kRecord,
  kFloors,
  kHead,
  kHeadRead,
  kAnswer
};

struct ShardEffects {
  // Sets which requests the shard's gate admits.
  struct Gate {
    ShardId shard;
    ShardAccess access;
    // If not 0, the machine waits for the shard's passes to end. Once no pass
    // is left, the driver reports a ShardMachine::Drained event with this
    // number.
    uint64_t drain;
    // The error message for refused requests, if `access` is kLost or
    // kTooFewCopies.
    std::string refusal = {};
  };
  // Tells the shard's gate that the shard has a new epoch (see ShardStamp). The
  // machine issues this effect only when the shard has no pass.
  struct NewEpoch {
    ShardId shard;
    uint64_t epoch;
    std::vector<std::string> others;
    bool is_receiver = false;  // The shard moves to this node.
  };
  struct Call {
    // kLead and kFollow call ShardHost::Open. kLose calls
    // ShardOptions::on_lost.
    enum Kind { kLead, kFollow, kSend, kDrop, kSendAhead, kLose };
    Kind kind;
    ShardId shard;
    std::vector<std::string> nodes;
    bool first = false;  // For kSendAhead: whether this is the first piece.
  };
  struct Write {
    uint64_t expected;
    std::string value;
  };
  struct RegisterCall {
    Register which = Register::kStatus;
    std::string key;
    std::optional<Write> write = std::nullopt;  // Empty for a read.
    bool is_local = false;  // The key is in ShardOptions::local.
  };
  // Maps sessions to node ids.
  using Sessions = std::map<uint64_t, std::string>;

  void Clear() { *this = {}; }

  std::vector<std::variant<Gate, NewEpoch>> gates;
  uint64_t version = 0;  // The version of the node's table.
  MonotonicTime serve_until = MonotonicTime::InfinitePast();
  std::vector<RegisterCall> registers;
  bool stopped = false;
  // If set, the driver watches the leases of exactly these nodes from now on,
  // and reports when one of the leases ends.
  std::optional<Sessions> watch;
  size_t members = 0;  // The number of members in the table.
  // Whether the driver must forward every result of ShardNode::NoteWrite to the
  // machine. If false, it forwards only failures.
  bool any_failing = false;
  bool read = false;
  std::optional<Write> write;
  std::vector<Call> calls;
  std::set<std::string> tell;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_NODE_SHARD_EFFECTS_H_
