// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/ring_arcs.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "src/internal/hash_tables.h"
#include "src/ring/shares.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// A sector is less than a pixel wide on any circle that fits a screen.
constexpr int kSectorBits = 11;
constexpr size_t kSectors = size_t{1} << kSectorBits;

// Returns an id that is not in the ring.
std::string UnusedId(const HashRing& ring) {
  // Compatible placements do not sort their nodes.
  std::set<std::string_view> ids;
  for (const RingNode& node : ring.nodes()) ids.insert(node.id);
  for (size_t i = 0;; ++i) {
    std::string id = std::to_string(i);
    if (ids.count(id) == 0) return id;
  }
}

// Returns the last token of each arc, in ascending order.
std::vector<Token> EndsOf(const HashRing& ring) {
  std::vector<Token> ends;
  for (const RangeTransfer& transfer :
       StoredRanges(ring, 1, ReplicaPolicy::kPreferenceList))
    ends.push_back(transfer.range.through);
  return ends;
}

// Looks up a token's owner in one ring, as an index into the sorted `members`.
class OwnerIndex {
 public:
  OwnerIndex(const HashRing& ring, const std::vector<std::string>& members)
      : ring_(ring) {
    for (const RingNode& node : ring_.nodes()) {
      const auto at = std::lower_bound(members.begin(), members.end(), node.id);
      member_of_node_.push_back(static_cast<size_t>(at - members.begin()));
    }
  }

  size_t Of(Token token) const {
    const auto node = &ring_.LookupToken(token) - ring_.nodes().data();
    return member_of_node_[static_cast<size_t>(node)];
  }

 private:
  const HashRing ring_;
  std::vector<size_t> member_of_node_;
};

// A token's owners in both rings.
struct Owners {
  using Pair = std::pair<size_t, size_t>;
  Pair Of(Token token) const { return {before.Of(token), after.Of(token)}; }

  OwnerIndex before;
  OwnerIndex after;
};

double TurnOf(Token token) { return static_cast<double>(token) * 0x1p-64; }

void Append(double begin, double end, Owners::Pair owners,
            std::vector<CircleArc>* arcs) {
  if (!arcs->empty() && arcs->back().before == owners.first &&
      arcs->back().after == owners.second) {
    arcs->back().end = end;
  } else {
    arcs->push_back({begin, end, owners.first, owners.second});
  }
}

// Returns the pair of owners that covers most of [first, last]. `ends` points
// to the first arc end at or after `first`.
Owners::Pair LargestOwners(Token first, Token last, const Owners& owners,
                           std::vector<Token>::const_iterator ends,
                           std::vector<Token>::const_iterator ends_end) {
  internal::HashMap<Owners::Pair, Token> lengths;
  for (Token begin = first; begin <= last;) {
    const Token end = ends == ends_end ? last : std::min(*ends++, last);
    lengths[owners.Of(end)] += end - begin + 1;
    if (end == last) break;
    begin = end + 1;
  }
  // Of equal lengths, the first pair wins, whatever the order of the map.
  const auto is_less = [](const auto& a, const auto& b) {
    return std::tie(a.second, b.first) < std::tie(b.second, a.first);
  };
  return std::max_element(lengths.begin(), lengths.end(), is_less)->first;
}

// With equal arcs, the heaviest node is the largest owner of every sector. One
// arc from each sector shows the nodes and the moves in proportion.
Circle SampledCircle(const Owners& owners) {
  Circle circle = {{}, kSectors, true};
  for (uint64_t i = 0; i < kSectors; ++i) {
    const Token first = i << (64 - kSectorBits);
    Append(TurnOf(first), static_cast<double>(i + 1) / kSectors,
           owners.Of(first), &circle.arcs);
  }
  return circle;
}

}  // namespace

std::vector<std::string> MembersOf(const HashRing& before,
                                   const HashRing& after) {
  std::vector<std::string> ids;
  for (const HashRing* ring : {&before, &after})
    for (const RingNode& node : ring->nodes()) ids.push_back(node.id);
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

// HashRing does not expose its points, so this diffs against a ring with one
// unrelated node, which moves every arc.
std::vector<RangeTransfer> StoredRanges(const HashRing& ring, size_t replicas,
                                        ReplicaPolicy policy) {
  HashRing::Builder builder(ring);
  for (const RingNode& node : ring.nodes()) builder.Remove(node.id);
  const absl::StatusOr<HashRing> before = builder.Add(UnusedId(ring)).Build();
  if (!before.ok()) return {};
  return Diff(*before, ring, replicas, policy);
}

Circle CircleOf(const HashRing& before, const HashRing& after) {
  const std::vector<std::string> members = MembersOf(before, after);
  const Owners owners = {{before, members}, {after, members}};
  if (internal::HasEqualArcs(before) && before.vnode_count() > kSectors)
    return SampledCircle(owners);
  std::vector<Token> ends = EndsOf(before);
  if (after.Fingerprint() != before.Fingerprint()) {
    const std::vector<Token> more = EndsOf(after);
    const auto middle = ends.insert(ends.end(), more.begin(), more.end());
    std::inplace_merge(ends.begin(), middle, ends.end());
    ends.erase(std::unique(ends.begin(), ends.end()), ends.end());
  }

  Circle circle;
  if (ends.size() <= kSectors) {
    double begin = TurnOf(ends.back()) - 1;
    for (const Token end : ends) {
      Append(begin, TurnOf(end), owners.Of(end), &circle.arcs);
      begin = TurnOf(end);
    }
    return circle;
  }
  circle.sectors = kSectors;
  for (uint64_t i = 0; i < kSectors; ++i) {
    const Token first = i << (64 - kSectorBits);
    const Token last = first + (~Token{0} >> kSectorBits);
    const auto at = std::lower_bound(ends.begin(), ends.end(), first);
    Append(TurnOf(first), static_cast<double>(i + 1) / kSectors,
           LargestOwners(first, last, owners, at, ends.end()), &circle.arcs);
  }
  return circle;
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
