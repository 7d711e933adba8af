// SPDX-License-Identifier: Apache-2.0
//
// FencingToken: the number that makes a lease safe.
//
//   holder A   token 33 ----- paused, its lease runs out ------> write(33)
//   holder B                    token 34 --> write(34)              |
//   resource                                     gate: 34 is the    v
//                                                highest, 33 is REFUSED
//
// A lease holder can be paused until its lease has expired, and not notice the
// pause. Every grant therefore carries a token that is larger than all earlier
// tokens for that lock. The holder sends its token with each write. The
// resource that it writes to refuses a token that is smaller than the largest
// token seen so far. FencingGate implements the resource's check. Make that
// check for each read too, or a former holder can write between its successor's
// read and write.
//
//   absl::Status admitted = gate.Admit(token);  // at the resource
//   if (!admitted.ok()) return admitted;
//   Write(data);

#ifndef TRIVET_LOCK_FENCING_TOKEN_H_
#define TRIVET_LOCK_FENCING_TOKEN_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// How reliably a backend's tokens increase, from weakest to strongest. No
// strength covers a store that is lost or restored from a backup. Tokens then
// start anew on SQLite, etcd, ZooKeeper and Kubernetes. On Redis, PostgreSQL
// and MySQL they keep rising, unless the new server's clock is behind.
enum class FenceStrength {
  kNone,                     // Tokens have no order, as with QuorumLockBackend.
  kMonotonicUnlessDataLost,  // A crash or a failover may decrease tokens.
  kMonotonic,                // Only a lost or restored store decreases them.
};

// Returns "none", "monotonic unless data is lost" or "monotonic".
TRIVET_EXPORT std::string_view ToString(FenceStrength strength);

// Tokens are partially ordered. `value` rises with each grant of a lock.
// `generation` changes only when an etcd cluster gets a new cluster id, so give
// a rebuilt cluster a new --initial-cluster-token. With its old settings, and
// on trivet's other stores, the generation stays the same after a loss of data.
// Tokens of different generations cannot be compared. A FencingGate therefore
// refuses a token whose generation differs from that of the highest token it
// has admitted. There is no operator<; use CheckFence.
struct FencingToken {
  uint64_t generation = 0;
  uint64_t value = 0;  // 0 is smaller than every granted token.

  friend constexpr bool operator==(FencingToken a, FencingToken b) {
    return a.generation == b.generation && a.value == b.value;
  }
  friend constexpr bool operator!=(FencingToken a, FencingToken b) {
    return !(a == b);
  }
  template <typename H>
  friend H AbslHashValue(H h, FencingToken token) {
    return H::combine(std::move(h), token.generation, token.value);
  }
};

// Returns the token as the text "generation.value".
TRIVET_EXPORT std::string ToString(FencingToken token);

// Parses the result of ToString. Returns kInvalidArgument for any other text.
TRIVET_EXPORT absl::StatusOr<FencingToken> ParseFencingToken(
    std::string_view text);

// Checks the `token` of a write against `highest`, the largest token that the
// resource has admitted so far. Use it if the resource stores `highest` itself,
// without a FencingGate. Returns:
//   OK                   Admit the write and store `token` as the highest.
//   kFailedPrecondition  The token is stale: a later holder has written.
//   kAborted             The generations differ. An operator must decide which
//                        of the two generations to accept.
//   kInvalidArgument     The token's value is 0, which is never valid.
TRIVET_EXPORT absl::Status CheckFence(std::optional<FencingToken> highest,
                                      FencingToken token);

// Checks the tokens of the writes to a resource. Use one gate for each lock. If
// the resource's data outlives the process, store highest() with that data, and
// update both in one atomic step.
//
// Thread safety: thread-compatible.
class TRIVET_EXPORT FencingGate {
 public:
  FencingGate() = default;
  explicit FencingGate(FencingToken highest) : highest_(highest) {}

  // Calls CheckFence, and on success records `token` as the highest.
  absl::Status Admit(FencingToken token);

  // Makes `token` the highest without a check. Call it once an operator has
  // decided to accept a new generation.
  void Adopt(FencingToken token);

  // Returns the highest token so far, or nullopt if there is none.
  std::optional<FencingToken> highest() const { return highest_; }

 private:
  std::optional<FencingToken> highest_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

// Lets a FencingToken be the key of an unordered container.
template <>
struct std::hash<trivet::FencingToken> {
  size_t operator()(trivet::FencingToken token) const noexcept {
    return std::hash<uint64_t>()(token.value * 0x9E3779B97F4A7C15 ^
                                 token.generation);
  }
};

#endif  // TRIVET_LOCK_FENCING_TOKEN_H_
