// SPDX-License-Identifier: Apache-2.0
//
// A Point is one virtual node, before it is stored in a VnodeTable.

#ifndef TRIVET_SRC_RING_POINT_H_
#define TRIVET_SRC_RING_POINT_H_

#include <cstdint>

#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Bounds the memory that an untrusted member list can make a ring allocate.
inline constexpr uint64_t kPointsMax = uint64_t{1} << 24;

struct Point {
  Token token;
  NodeIndex owner;

  // Ring order. For equal tokens, the smaller owner comes first.
  friend bool operator<(const Point& a, const Point& b) {
    return a.token != b.token ? a.token < b.token : a.owner < b.owner;
  }
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_POINT_H_
