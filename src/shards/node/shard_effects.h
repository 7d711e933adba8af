// SPDX-License-Identifier: Apache-2.0
//
// What a ShardMachine asks its driver to do, in the order of the fields.

#ifndef TRIVET_SRC_SHARDS_NODE_SHARD_EFFECTS_H_
#define TRIVET_SRC_SHARDS_NODE_SHARD_EFFECTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Which requests a shard accepts. kWrite and kAdmit hand out passes.
// kRead is for a move, and kTooFewCopies also accepts reads.
enum class ShardAccess {
  kElsewhere,
  kLost,
  kNone,
  kRead,
  kTooFewCopies,
  kWrite,
  kAdmit
};

// Tells which part of the machine has called a register.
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
  struct Gate {
    ShardId shard;
    ShardAccess access;
    uint64_t drain;            // If not 0: report it once no pass is left.
    std::string refusal = {};  // The message for kLost and kTooFewCopies.
  };
  // Starts an epoch in the gate. No pass exists.
  struct NewEpoch {
    ShardId shard;
    uint64_t epoch;
    std::vector<std::string> others;
  };
  struct Call {
    // The first two call Open, and the last ShardOptions::on_lost.
    enum Kind { kLead, kFollow, kSend, kDrop, kSendAhead, kLose };
    Kind kind;
    ShardId shard;
    std::vector<std::string> nodes;
    bool first = false;  // For kSendAhead.
  };
  struct Write {
    uint64_t expected;
    std::string value;
  };
  struct RegisterCall {
    Register which = Register::kStatus;
    std::string key;
    std::optional<Write> write = std::nullopt;  // Otherwise a read.
    bool is_local = false;  // The key is in ShardOptions::local.
  };
  using Sessions = std::map<uint64_t, std::string>;  // With their nodes' ids.

  void Clear() { *this = {}; }

  std::vector<std::variant<Gate, NewEpoch>> gates;
  uint64_t version = 0;  // Of the node's table.
  MonotonicTime serve_until = MonotonicTime::InfinitePast();
  std::vector<RegisterCall> registers;
  bool stopped = false;
  std::optional<Sessions> watch;  // Replaces the watched leases.
  size_t members = 0;             // Of the table.
  bool any_failing = false;       // The host should report good writes too.
  bool read = false;
  std::optional<Write> write;
  std::vector<Call> calls;
  std::set<std::string> tell;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_SHARDS_NODE_SHARD_EFFECTS_H_
