// SPDX-License-Identifier: Apache-2.0
//
// The fractions of all keys that nodes and ranges of tokens get.

#ifndef TRIVET_SRC_RING_SHARES_H_
#define TRIVET_SRC_RING_SHARES_H_

#include <cstddef>
#include <vector>

#include "absl/numeric/int128.h"
#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the fraction of all keys that lie in `range`, in units of 2^-64. That
// is the range's length, unless the ring's hash covers only part of the circle.
TRIVET_EXPORT absl::uint128 KeysIn(const HashRing& ring, TokenRange range);

// Implements HashRing::Shares. REQUIRES: the placement is not kEven.
std::vector<double> SharesOfPoints(const HashRing& ring);

// Whether the placement is kEven.
TRIVET_EXPORT bool HasEqualArcs(const HashRing& ring);

// Returns, for each node, the fraction of all keys that have one of their
// replicas on it. REQUIRES: HasEqualArcs(ring).
TRIVET_EXPORT std::vector<double> SharesOfArcs(const HashRing& ring,
                                               size_t replicas, bool by_zone);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_SHARES_H_
