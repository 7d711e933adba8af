// SPDX-License-Identifier: Apache-2.0
//
// `trivet ring --even`: the number of points that keeps each node near its fair
// share.

#ifndef TRIVET_SRC_CLI_RING_RING_EVEN_H_
#define TRIVET_SRC_CLI_RING_RING_EVEN_H_

#include <ostream>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// Builds rings of the nodes of `ring` with ever more points, and prints the
// first in which all shares are within `percent` of the fair ones.
absl::Status PrintEvenRing(const HashRing& ring, HashRingOptions options,
                           double percent, bool json, std::ostream& out);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_RING_EVEN_H_
