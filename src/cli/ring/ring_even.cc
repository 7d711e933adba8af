// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/ring_even.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <ostream>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_format.h"
#include "src/cli/json_text.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/ring/ring_report.h"
#include "src/ring/point.h"
#include "src/ring/shares.h"
#include "src/ring/vnodes.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

namespace {

// Returns a count that is about an eighth larger. The result is a round number,
// and a multiple of 4 as ketama requires.
uint32_t NextPointCount(uint32_t count) {
  uint32_t step = 4;
  while (100 * step <= count) step *= 10;
  if (step == 4 && count >= 100) step = 20;
  return std::max(count + step, count + count / 8 + step / 2) / step * step;
}

double DistanceOf(const RingView& view) {
  return 100 * std::max(view.max_over_mean - 1, 1 - view.min_over_mean);
}

void PrintEven(const RingView& view, const NumberOption& option, uint32_t count,
               double percent, bool json, std::ostream& out) {
  const size_t points = view.ring.vnode_count();
  const size_t bytes =
      points * (internal::HasEqualArcs(view.ring)              ? 2
                : internal::Vnodes::IsWide(view.shares.size()) ? 24
                                                               : 17);
  if (json) {
    out << Json{{option.name, count},
                {"points", points},
                {"bytes", bytes},
                {"max_over_mean", view.max_over_mean},
                {"min_over_mean", view.min_over_mean}}
               .dump()
        << "\n";
    return;
  }
  out << absl::StreamFormat(
      "%s %d keeps these %d nodes within %g%% of their fair shares\n"
      "%d %s, %.0f KiB, max/mean %.3f, min/mean %.3f\n",
      option.flag, count, view.shares.size(), percent, points, view.unit(),
      std::ceil(static_cast<double>(bytes) / 1024), view.max_over_mean,
      view.min_over_mean);
}

}  // namespace

absl::Status PrintEvenRing(const HashRing& ring, HashRingOptions options,
                           double percent, bool json, std::ostream& out) {
  if (options.placement == Placement::kKetamaUnweighted) {
    return absl::InvalidArgumentError(
        "--even needs another placement: ketama_unweighted always has 100 "
        "points a node");
  }
  if (options.key_hash == KeyHash::kCrc32) {
    return absl::InvalidArgumentError(
        "--even needs another hash: crc32 has only 15 bits; use crc32a");
  }
  const NumberOption& option = *SizeOptionOf(options.placement);
  const bool has_arcs = options.placement == Placement::kEven;
  uint32_t& count = options.*option.member;
  // Fewer points than the default would be even only by luck.
  count = std::min(count, HashRingOptions().*option.member);
  double best = DistanceOf(RingView(ring));
  for (; count <= internal::kPointsMax;
       count = has_arcs ? count + 1 : NextPointCount(count)) {
    HashRing::Builder builder(options);
    for (const RingNode& node : ring.nodes()) builder.Add(node);
    const absl::StatusOr<HashRing> built = builder.Build();
    if (!built.ok()) break;
    const RingView view(*built);
    best = std::min(best, DistanceOf(view));
    if (DistanceOf(view) > percent) continue;
    PrintEven(view, option, count, percent, json, out);
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrFormat("--even %g%% needs more %s than a ring can have; "
                      "these nodes reach %.3g%% at best",
                      percent, has_arcs ? "arcs" : "points", best));
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
