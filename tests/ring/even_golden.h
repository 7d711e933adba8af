// SPDX-License-Identifier: Apache-2.0
//
// Reads tests/golden/placement_even_v1.tsv, whose head explains the columns. It
// needs no library, so that processor_check.cc can use it.

#ifndef TRIVET_TESTS_RING_EVEN_GOLDEN_H_
#define TRIVET_TESTS_RING_EVEN_GOLDEN_H_

#include <cstddef>
#include <cstdint>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
namespace even_golden {

inline constexpr size_t kRings = 7;

struct Ring {
  HashRingOptions options;
  std::vector<RingNode> nodes;  // Sorted by id.
  uint64_t fingerprint = 0;
  uint64_t digest = 0;
  std::string key;
  std::vector<NodeIndex> list;
};

inline std::vector<Ring> Read() {
  std::vector<Ring> rings;
  std::ifstream file("tests/golden/placement_even_v1.tsv");
  for (std::string line; std::getline(file, line);) {
    if (line[0] == '#') continue;
    Ring& ring = rings.emplace_back();
    uint32_t count = 0;
    uint32_t step = 0;
    std::istringstream fields(line);
    fields >> ring.options.arc_bits >> ring.options.secret >> count >> step >>
        ring.fingerprint >> ring.digest >> ring.key;
    for (NodeIndex node = 0; fields >> node;) ring.list.push_back(node);
    ring.options.placement = Placement::kEven;
    if (ring.options.secret == "-") ring.options.secret.clear();
    for (uint32_t i = 0; i < count; ++i)
      ring.nodes.push_back(
          {"node-" + std::to_string(10000 + i), 1 + i % 4 * step, ""});
  }
  return rings;
}

template <typename OwnerOf>
uint64_t DigestOf(uint32_t arc_bits, OwnerOf owner_of) {
  uint64_t digest = 0;
  for (Token arc = 0; arc >> arc_bits == 0; ++arc)
    digest = digest * 1000003 + owner_of(arc << (64 - arc_bits));
  return digest;
}

}  // namespace even_golden
}  // namespace trivet

#endif  // TRIVET_TESTS_RING_EVEN_GOLDEN_H_
