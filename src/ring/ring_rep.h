// SPDX-License-Identifier: Apache-2.0
//
// HashRing::Rep holds a ring's data. HashRing::Builder::Build writes it once,
// and it is read-only after that.
//
//   vnodes   points in order, each with its owner, a NodeIndex: vnodes.h
//                                            |
//   nodes    [ a, b, c ]                     as placement.h orders them
//
// Placement::kEven has `arcs` and `race` instead of `vnodes`.

#ifndef TRIVET_SRC_RING_RING_REP_H_
#define TRIVET_SRC_RING_RING_REP_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/optimization.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "src/ring/arc_table.h"
#include "src/ring/compatible_placement.h"
#include "src/ring/distinct_zones.h"
#include "src/ring/fnv.h"
#include "src/ring/line.h"
#include "src/ring/members.h"
#include "src/ring/race.h"
#include "src/ring/rep_pool.h"
#include "src/ring/token.h"
#include "src/ring/vnodes.h"
#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct HashRing::Rep {
  // Return an unfilled Rep. NewFrom takes the options of `base` and may reuse
  // the memory of a retired ring. Call exactly one Fill method on the result.
  static std::shared_ptr<Rep> New(const HashRingOptions& options);
  static std::shared_ptr<Rep> NewFrom(const Rep& base);

  // Fill builds a kTrivet ring of `count` points from scratch. FillFrom patches
  // a copy of `base`. FillCompatible builds a ring with a compatible placement,
  // and fails if that placement rejects the options or members.
  void Fill(const internal::Members& members, size_t count);
  void FillFrom(const Rep& base, const internal::Members& members);
  absl::Status FillCompatible(const internal::Members& members);
  void FillEven(const internal::Members& members);

  bool is_even() const { return options.placement == Placement::kEven; }

  NodeIndex OwnerAt(Token token) const {
    if (ABSL_PREDICT_TRUE(!lookups.lines.empty())) {
      const internal::Location at =
          internal::Locate(token, lookups.lines.size());
      const auto& line = lookups.lines.data()[at.line];
      const size_t slot = SlotOf(line, at.suffix);
      if (ABSL_PREDICT_TRUE(!IsAmbiguous(line, slot, at.suffix)))
        return line.owners[slot];
    }
    return is_even() ? arcs.OwnerAt(token) : vnodes.OwnerAt(token);
  }

  Token TokenOf(std::string_view key) const {
    if (!internal::IsCompatible(options.placement)) return hash.OfKey(key);
    // twemproxy's default hash is computed inline. It is so cheap that the
    // three function calls of the general path would be measurable.
    if (options.key_hash == KeyHash::kFnv1a64)
      return internal::Widened(internal::Fnv64<true>::Of(key));
    return internal::CompatibleTokenOf(options.placement, key,
                                       options.key_hash);
  }

  // Whether tokens are UnkeyedTokenOf, and owners have 16 bits.
  bool HasFastPath() const {
    return options.placement == Placement::kTrivet && !hash.is_keyed() &&
           !vnodes.is_wide();
  }

  // Returns whether the node has points. With kTrivet, every node does.
  bool IsPlaced(NodeIndex node) const {
    return unplaced.empty() || !unplaced[node];
  }

  // Steps of PreferZones; see hash_ring.cc.
  const RingNode** PlaceByZone(NodeIndex index, NodeSpan list) const;
  const RingNode** PlaceBeforeLoneNode(NodeSpan list) const;
  bool PlaceLoneNode(NodeSpan list) const;

  // With kEven, fills `list` as PreferenceList or PreferZones does. If `walked`
  // is not null, it gets the same nodes in the order of the walk.
  // REQUIRES: list.size() <= nodes.size().
  void ListArc(uint32_t arc, bool by_zone, NodeSpan list,
               NodeIndex* walked = nullptr) const;

  // See lookup.h.
  struct Lookups {
    // A key takes one of the fast paths if its size is below that path's limit.
    // A limit of 0 means that the ring does not have the path.
    size_t inline_below = 0;
    size_t avx2_below = 0;
    size_t arcs_below = 0;
    absl::Span<const internal::Line<uint16_t>> lines;  // Those of `vnodes`.
  };
  Lookups lookups;

  internal::ArcTable arcs;
  internal::Vnodes vnodes;  // Empty only with kEven.

  HashRingOptions options;
  internal::TokenHash hash;
  std::vector<RingNode> nodes;
  std::vector<bool> unplaced;  // By node; empty if every node has points.
  size_t placed_count = 0;     // The number of nodes that have points.

  // Each node's zone number; each zone's node count; and for each d, the number
  // of zones with more than d nodes. Nodes without points are not counted.
  std::vector<uint32_t> zone_of;
  std::vector<uint32_t> zone_sizes;
  std::vector<uint32_t> zones_deeper_than;
  std::vector<NodeIndex> lone_nodes;  // Each is the only node of its zone.
  internal::DistinctZones distinct_zones;

  internal::Race race;

  uint64_t node_digests = 0;  // The sum over all nodes.
  uint64_t fingerprint = 0;

  // Receives this Rep when the last copy of the ring is destroyed.
  std::shared_ptr<internal::RepPool<Rep>> pool;

 private:
  static std::shared_ptr<Rep> Share(std::unique_ptr<Rep> rep);
  void CopyNodes(const internal::Members& members);
  void NumberZones();
  void NumberZonesFrom(const Rep& base, const internal::Members& members);
  uint32_t ZoneNumberOf(const RingNode& node) const;
  void CountZones();
  void FindLoneNodes();
  internal::VnodeChange ChangeOf(const internal::Members& members) const;
  uint64_t DigestOf(const RingNode& node) const;
  uint64_t CompatibleDigestOf(NodeIndex node) const;
  void ComputeFingerprint();
};

namespace internal {

// Gives the rest of this module access to Rep. Tests use it to build rings with
// chosen points.
struct RingAccess {
  using Rep = HashRing::Rep;
  static const Rep& Of(const HashRing& ring) { return *ring.rep_; }
  static HashRing Make(std::shared_ptr<const Rep> rep) {
    return HashRing(std::move(rep));
  }
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_RING_REP_H_
