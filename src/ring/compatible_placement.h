// SPDX-License-Identifier: Apache-2.0
//
// The placements that match other programs bit for bit. DESIGN.md has the
// formulas under "Compatible placements".
//
//   nodes, as they were added  --CompatiblePoints-->   points in ring order
//   key                        --CompatibleTokenOf-->  its token
//
// Envoy uses 64-bit hashes. The others use 32-bit hashes, which become the
// upper half of a token. That preserves their order, and so every key's owner.

#ifndef TRIVET_SRC_RING_COMPATIBLE_PLACEMENT_H_
#define TRIVET_SRC_RING_COMPATIBLE_PLACEMENT_H_

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "src/ring/point.h"
#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline bool IsCompatible(Placement placement) {
  return placement != Placement::kTrivet && placement != Placement::kEven;
}

inline bool IsKetama(Placement placement) {
  return placement == Placement::kKetama ||
         placement == Placement::kKetamaWeighted ||
         placement == Placement::kKetamaUnweighted ||
         placement == Placement::kTwemproxy;
}

// The order in which twemproxy sorts its servers' ids. It decides which server
// owns a point that several of them have.
TRIVET_EXPORT bool IsBeforeInTwemproxy(std::string_view a, std::string_view b);

inline constexpr uint32_t kUnweightedPoints = 100;  // For each server.

inline Token Widened(uint32_t hash) { return Token{hash} << 32; }

// REQUIRES: IsCompatible(placement).
TRIVET_EXPORT Token CompatibleTokenOf(Placement placement, std::string_view key,
                                      KeyHash hash = KeyHash::kDefault);

// Returns the points of `nodes`, sorted by (token, owner). `nodes` must be in
// the order of HashRing::nodes(); an owner is an index into it. As in the
// original programs, a node may get no points.
//
// Returns kInvalidArgument if the placement does not support the options or
// weights. The limit of 2^24 points is checked before they are allocated.
TRIVET_EXPORT absl::StatusOr<std::vector<Point>> CompatiblePoints(
    const HashRingOptions& options, absl::Span<const RingNode> nodes);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_COMPATIBLE_PLACEMENT_H_
