// SPDX-License-Identifier: Apache-2.0
//
// The messages between Hosts, which are called *frames*. This is a wire format;
// DESIGN.md describes it, under "Frames".

#ifndef TRIVET_SRC_PARTS_EMBED_NETWORK_FRAME_H_
#define TRIVET_SRC_PARTS_EMBED_NETWORK_FRAME_H_

#include <cstdint>
#include <optional>
#include <string>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

inline constexpr char kCoordinatorSuffix[] = ".coordinator";

inline std::string CoordinatorOf(const std::string& node) {
  return node + kCoordinatorSuffix;
}

struct Frame {
  // A later release may add kinds. This release drops frames of unknown kinds.
  static constexpr uint64_t kToParticipant = 1;
  static constexpr uint64_t kToCoordinator = 2;
  static constexpr uint64_t kRegisterRequest = 3;
  static constexpr uint64_t kRegisterReply = 4;
  // A Cluster sends these kinds instead of kToParticipant and kToCoordinator,
  // so that a node that runs a plain Host never takes part in a Cluster's
  // transaction.
  static constexpr uint64_t kToClusterParticipant = 5;
  static constexpr uint64_t kToClusterCoordinator = 6;
  // See src/parts/cluster/messages.h.
  static constexpr uint64_t kReport = 7;
  static constexpr uint64_t kPiece = 8;
  static constexpr uint64_t kPieceReply = 9;
  // See src/parts/cluster/forward/messages.h.
  static constexpr uint64_t kForwardedTries = 10;
  static constexpr uint64_t kTryAnswers = 11;

  uint64_t kind = 0;
  uint64_t stamp = 0;  // The sender's logical time.
  // `from` and `to` are names of nodes.
  std::string from;
  std::string to;
  std::string payload;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.kind, self.stamp, self.from, self.to, self.payload);
  }
};

// The request id that is reserved for checking that all nodes have the same
// HostOptions::lock_nodes. In a RegisterRequest or RegisterReply with this id,
// `value` holds the sender's list of lock nodes.
inline constexpr uint64_t kLockListId = 0;
inline constexpr char kLockListKey[] = "lock_nodes";

// The reserved key for exchanging the counters of fencing tokens. In a
// RegisterRequest that reads this key, `value` is a CounterRequest. In the
// reply, `value` is a CounterReply.
inline constexpr char kCounterKey[] = "token_counter";

struct RegisterRequest {
  uint64_t id = 0;
  std::string key;
  std::optional<uint64_t> expected_version;  // Nullopt for a read.
  std::string value;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.id, self.key, self.expected_version, self.value);
  }
};

struct RegisterReply {
  uint64_t id = 0;
  uint64_t code = 0;  // An absl::StatusCode.
  std::string value;  // If `code` is an error, this is the error's message.
  uint64_t version = 0;
  uint64_t age = 0;  // In microseconds.

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.id, self.code, self.value, self.version, self.age);
  }
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_NETWORK_FRAME_H_
