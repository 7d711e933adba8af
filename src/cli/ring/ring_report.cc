// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/ring_report.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/numeric/int128.h"
#include "absl/types/span.h"
#include "src/cli/ring/ring_arcs.h"
#include "src/ring/shares.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

double ShareOf(absl::uint128 length) {
  return static_cast<double>(length) * 0x1p-64;
}

}  // namespace

RingView::RingView(const HashRing& of, size_t replicas, ReplicaPolicy policy)
    : ring(of), shares(of.Shares()) {
  const absl::Span<const RingNode> nodes = ring.nodes();
  double weights = 0;
  for (const RingNode& node : nodes) weights += node.weight;
  for (size_t i = 0; i < nodes.size(); ++i)
    of_fair.push_back(shares[i] * weights / nodes[i].weight);
  const auto [min, max] = std::minmax_element(of_fair.begin(), of_fair.end());
  min_over_mean = *min;
  max_over_mean = *max;
  if (replicas == 1) return;
  if (internal::HasEqualArcs(ring)) {  // It would have millions of ranges.
    stores = internal::SharesOfArcs(ring, replicas,
                                    policy == ReplicaPolicy::kPreferZones);
    copies = static_cast<double>(std::min(replicas, nodes.size()));
    return;
  }

  std::map<std::string, absl::uint128> lengths;
  absl::uint128 total = 0;
  for (const RangeTransfer& stored : StoredRanges(ring, replicas, policy)) {
    lengths[stored.to] += internal::KeysIn(ring, stored.range);
    total += internal::KeysIn(ring, stored.range);
  }
  for (const RingNode& node : nodes)
    stores.push_back(ShareOf(lengths[node.id]));
  copies = ShareOf(total);
}

const char* RingView::unit() const {
  return internal::HasEqualArcs(ring) ? "arcs" : "points";
}

Moves::Moves(const HashRing& before, const HashRing& after, size_t on_nodes,
             ReplicaPolicy policy)
    : replicas(on_nodes), transfers(Diff(before, after, on_nodes, policy)) {
  const auto has_no_keys = [&](const RangeTransfer& transfer) {
    return internal::KeysIn(before, transfer.range) == 0;
  };
  transfers.erase(
      std::remove_if(transfers.begin(), transfers.end(), has_no_keys),
      transfers.end());
  struct Sum {
    absl::uint128 length = 0;
    size_t arcs = 0;
  };
  std::map<std::pair<std::string_view, std::string_view>, Sum> sums;
  absl::uint128 length = 0;
  for (const RangeTransfer& transfer : transfers) {
    Sum& sum = sums[{transfer.from, transfer.to}];
    sum.length += internal::KeysIn(before, transfer.range);
    sum.arcs += 1;
    length += internal::KeysIn(before, transfer.range);
  }
  share = ShareOf(length);
  for (const auto& [ends, sum] : sums) {
    pairs.push_back({std::string(ends.first), std::string(ends.second),
                     ShareOf(sum.length), sum.arcs});
  }
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
