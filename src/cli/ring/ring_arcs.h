// SPDX-License-Identifier: Apache-2.0
//
// Reduces a ring to few enough arcs to draw, each with its owner before and
// after a change.
//
//   exact     ---a---|-b-|----a----|--c--|     if there are few arcs
//   sectors   |--a--|--a--|--a--|--c--|--      otherwise: equal sectors, each
//                                              with its largest owner

#ifndef TRIVET_SRC_CLI_RING_RING_ARCS_H_
#define TRIVET_SRC_CLI_RING_RING_ARCS_H_

#include <cstddef>
#include <string>
#include <vector>

#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// The ids of both rings together, in ascending order.
std::vector<std::string> MembersOf(const HashRing& before,
                                   const HashRing& after);

// Returns every range of tokens with each node that stores it, as `to`.
std::vector<RangeTransfer> StoredRanges(const HashRing& ring, size_t replicas,
                                        ReplicaPolicy policy);

struct CircleArc {
  double begin;  // In turns; below 0 where the arc passes zero.
  double end;
  size_t before;  // Owners, as indices into MembersOf.
  size_t after;
};

struct Circle {
  std::vector<CircleArc> arcs;  // In order; neighbours differ.
  size_t sectors = 0;           // 0: the arcs are exact.
  bool is_sample = false;       // A sector shows the owners of its first token.
};

Circle CircleOf(const HashRing& before, const HashRing& after);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_RING_ARCS_H_
