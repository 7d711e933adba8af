// SPDX-License-Identifier: Apache-2.0
//
// FencingToken: the number that makes a lease safe.
//
//   holder A   token 33 ----- paused, its lease runs out ------> write(33)
//   holder B                    token 34 --> write(34)              |
//   resource                                     gate: 34 is the    v
//                                                highest, 33 is REFUSED
//
// A lease holder can be paused past its expiry and not know it. So every grant
// carries a token larger than all earlier tokens for that lock, the holder
// sends it with each write, and the resource refuses a token smaller than the
// largest it has seen. FencingGate implements the resource's check.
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

// How reliably a backend's tokens increase, from weakest to strongest.
enum class FenceStrength {
  kNone,                     // Unordered: a quorum of independent stores.
  kMonotonicUnlessDataLost,  // May decrease after a Redis failover.
  kMonotonic,                // Decreases only if the store is restored.
};

// "none", "monotonic unless data is lost", "monotonic".
TRIVET_EXPORT std::string_view ToString(FenceStrength strength);

// Tokens are partially ordered. `generation` changes when the store is rebuilt,
// and tokens of different generations cannot be compared, so a gate refuses
// them. There is no operator<; use CheckFence.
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

// Convert to and from "generation.value". ParseFencingToken returns
// kInvalidArgument for any text that ToString would not produce.
TRIVET_EXPORT std::string ToString(FencingToken token);
TRIVET_EXPORT absl::StatusOr<FencingToken> ParseFencingToken(
    std::string_view text);

// Checks `token` for a resource that stores `highest` itself. Returns:
//   OK                   Admit the write and store `token` as the highest.
//   kFailedPrecondition  The token is stale: a later holder has written.
//   kAborted             The generations differ. An operator must decide which
//                        store is authoritative.
//   kInvalidArgument     The token's value is 0, which is never valid.
TRIVET_EXPORT absl::Status CheckFence(std::optional<FencingToken> highest,
                                      FencingToken token);

// The resource's side of fencing, one gate per lock. A resource that outlives
// the process must keep highest() with the data it protects, and update both
// together.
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
