// SPDX-License-Identifier: Apache-2.0

#include "src/ring/shares.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/numeric/int128.h"
#include "absl/types/span.h"
#include "src/ring/ring_rep.h"
#include "src/ring/vnodes.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Like KeysIn, for the tokens from 0 through `token`.
absl::uint128 KeysThrough(KeyHash hash, Token token) {
  if (hash != KeyHash::kCrc32) return absl::uint128(token) + 1;
  constexpr int kBits = 15;
  const Token hashes = std::min((token >> 32) + 1, Token{1} << kBits);
  return absl::uint128(hashes) << (64 - kBits);
}

}  // namespace

absl::uint128 KeysIn(const HashRing& ring, TokenRange range) {
  const KeyHash hash = RingAccess::Of(ring).options.key_hash;
  return absl::MakeUint128(range.after < range.through ? 0 : 1, 0) +
         KeysThrough(hash, range.through) - KeysThrough(hash, range.after);
}

std::vector<double> SharesOfPoints(const HashRing& ring) {
  const KeyHash hash = RingAccess::Of(ring).options.key_hash;
  const Vnodes& vnodes = RingAccess::Of(ring).vnodes;
  std::vector<absl::uint128> keys_of(ring.nodes().size());
  absl::uint128 previous = 0;
  for (size_t v = 0; v < vnodes.size(); ++v) {
    const absl::uint128 keys = KeysThrough(hash, vnodes.token(v));
    keys_of[vnodes.owner(v)] += keys - previous;
    previous = keys;
  }
  // The first point also owns the tokens after the last point.
  keys_of[vnodes.owner(0)] += absl::MakeUint128(1, 0) - previous;

  std::vector<double> shares(keys_of.size());
  for (size_t i = 0; i < shares.size(); ++i)
    shares[i] = std::ldexp(static_cast<double>(keys_of[i]), -64);
  return shares;
}

bool HasEqualArcs(const HashRing& ring) {
  return RingAccess::Of(ring).is_even();
}

std::vector<double> SharesOfArcs(const HashRing& ring, size_t replicas,
                                 bool by_zone) {
  const RingAccess::Rep& rep = RingAccess::Of(ring);
  const uint32_t arcs = rep.arcs.size();
  const double share = 1.0 / arcs;  // A power of two, so the sums are exact.
  std::vector<double> shares(rep.nodes.size());
  if (replicas == 1) {
    for (uint32_t arc = 0; arc < arcs; ++arc)
      shares[rep.arcs.owner(arc)] += share;
    return shares;
  }
  std::vector<const RingNode*> list(std::min(replicas, shares.size()));
  std::vector<NodeIndex> walked(list.size());
  for (uint32_t arc = 0; arc < arcs; ++arc) {
    rep.ListArc(arc, by_zone, absl::MakeSpan(list), walked.data());
    for (const NodeIndex node : walked) shares[node] += share;
  }
  return shares;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
