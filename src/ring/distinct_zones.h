// SPDX-License-Identifier: Apache-2.0
//
// DistinctZones is the fast path of HashRing::PreferZones, for the usual list
// that has at most one node from each zone. One word remembers the zones that
// the walk has seen, so no branch depends on a node's zone.

#ifndef TRIVET_SRC_RING_DISTINCT_ZONES_H_
#define TRIVET_SRC_RING_DISTINCT_ZONES_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "src/internal/compiler.h"
#include "src/ring/line.h"
#include "src/ring/vnodes.h"
#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class DistinctZones {
 public:
  // Fill keeps the zones that it has seen in one word, with one bit for each.
  static constexpr size_t kZonesMax = 64;

  // Fill prefetches the zones of all nodes, because it would otherwise be slow
  // when the caches are cold. With more nodes than this, the prefetch would
  // cost too much.
  static constexpr size_t kNodesMax = 1024;

  // Prepares for a ring. The arguments are as in HashRing::Rep.
  void Reset(absl::Span<const uint32_t> zone_of,
             absl::Span<const uint32_t> zone_sizes) {
    list_size_max_ = 0;
    zone_of_.clear();
    if (zone_of.size() > kNodesMax || zone_sizes.size() > kZonesMax) return;

    // A zone number fits in a byte. Only a node without points can have a
    // larger zone number, and no walk visits such a node.
    zone_of_.resize(zone_of.size());
    for (size_t node = 0; node < zone_of.size(); ++node)
      zone_of_[node] = static_cast<uint8_t>(zone_of[node]);

    bool has_lone_node = false;
    for (const uint32_t size : zone_sizes) {
      if (size > 0) ++list_size_max_;
      if (size == 1) has_lone_node = true;
    }
    // If a zone has only one node, the general code can complete a list of all
    // zones without walking as far as that node. So leave a list of that size
    // to the general code, which is faster for it.
    if (has_lone_node) --list_size_max_;
  }

  // Returns whether Fill should make a list of this size. A list of one node is
  // a plain lookup, which needs only one line of the table.
  bool Suits(size_t list_size) const {
    return list_size <= list_size_max_ && list_size > 1;
  }

  // Fills `list` with the first node of each zone, in ring order from `token`.
  // REQUIRES: Suits(list.size()).
  [[gnu::noinline, gnu::flatten]] void Fill(const Vnodes& vnodes,
                                            const RingNode* nodes, Token token,
                                            HashRing::NodeSpan list) const {
    // A cache miss on a zone would otherwise start only after the miss on the
    // token's line has ended.
    const uint8_t* const zone_of = zone_of_.data();
    for (size_t node = 0; node < zone_of_.size(); node += kLineSize)
      TRIVET_PREFETCH(zone_of + node);
    TRIVET_PREFETCH(&zone_of_.back());

    // Every node is written to `found`. Unless the node's zone is new, the next
    // node overwrites it.
    NodeIndex found[kZonesMax + 1];
    size_t found_count = 0;
    uint64_t seen_zones = 0;
    const auto visit = [&](NodeIndex node) {
      const uint64_t zone = uint64_t{1} << zone_of[node];
      found[found_count] = node;
      found_count += (seen_zones & zone) == 0 ? 1 : 0;
      seen_zones |= zone;
    };
    const auto is_done = [&] { return found_count >= list.size(); };
    vnodes.narrow_table().WalkFrom(token, visit, is_done);

    for (size_t i = 0; i < list.size(); ++i) list[i] = &nodes[found[i]];
  }

 private:
  static_assert(kNodesMax <= Vnodes::kNarrowNodesMax);

  size_t list_size_max_ = 0;
  std::vector<uint8_t> zone_of_;  // By node.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_DISTINCT_ZONES_H_
