// SPDX-License-Identifier: Apache-2.0
//
// Each placement has two steps. The first counts each node's points, which may
// depend on all nodes. The second generates the points from the node's id.
//
// Counting uses the same floating-point types and order of operations as the
// original programs, because the last bit decides between 156 and 160 points.

#include "src/ring/compatible_placement.h"

#include <algorithm>
#include <array>
#include <cfloat>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <numeric>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "src/internal/invariant.h"
#include "src/internal/strings.h"
#include "src/ring/crc32.h"
#include "src/ring/key_hash.h"
#include "src/ring/md5.h"
#include "src/ring/members.h"
#include "src/ring/point.h"
#include "src/ring/token.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr uint32_t kRingSizeMax = 8388608;  // Envoy's own limit.

// Above this sum, Envoy rejects the pool and twemproxy overflows.
constexpr uint64_t kWeightSumMax = std::numeric_limits<uint32_t>::max();

// One MD5 digest is four points.
constexpr uint32_t kPointsPerDigest = 4;

std::string NameOf(Placement placement) {
  switch (placement) {
    case Placement::kTrivet:
      return "kTrivet";
    case Placement::kEnvoy:
      return "kEnvoy";
    case Placement::kKetama:
      return "kKetama";
    case Placement::kKetamaWeighted:
      return "kKetamaWeighted";
    case Placement::kNginx:
      return "kNginx";
    case Placement::kKetamaUnweighted:
      return "kKetamaUnweighted";
    case Placement::kEven:
      return "kEven";
    case Placement::kTwemproxy:
      return "kTwemproxy";
  }
  return absl::StrCat(static_cast<int>(placement));
}

absl::Status CheckOptions(const HashRingOptions& options) {
  const Placement placement = options.placement;
  if (!options.secret.empty())
    return absl::InvalidArgumentError(
        absl::StrCat("secret has ", options.secret.size(), " bytes; ",
                     NameOf(placement), " does not support a secret"));
  if (IsKetama(placement) && placement != Placement::kKetamaUnweighted &&
      options.vnodes_per_weight % kPointsPerDigest != 0)
    return absl::InvalidArgumentError(absl::StrCat(
        "vnodes_per_weight is ", options.vnodes_per_weight, "; ",
        NameOf(placement), " requires a multiple of ", kPointsPerDigest));
  if (placement != Placement::kEnvoy) return absl::OkStatus();
  if (options.ring_size_min == 0 ||
      options.ring_size_min > options.ring_size_max)
    return absl::InvalidArgumentError(absl::StrCat(
        "ring_size_min is ", options.ring_size_min,
        "; it must be 1 to ring_size_max, which is ", options.ring_size_max));
  if (options.ring_size_max > kRingSizeMax)
    return absl::InvalidArgumentError(
        absl::StrCat("ring_size_max is ", options.ring_size_max,
                     "; the limit is ", kRingSizeMax));
  return absl::OkStatus();
}

// Rounds an intermediate result, as the x86-64 builds of the original programs
// do. Otherwise the compiler could emit a fused multiply-add, and point counts
// would differ between machines.
template <typename Float>
Float Rounded(Float step) {
  static_assert(FLT_EVAL_METHOD == 0 || FLT_EVAL_METHOD == 1,
                "x87 rounds doubles twice: compile with -msse2 -mfpmath=sse");
  const volatile Float rounded = step;
  return rounded;
}

// Envoy adds points until their total reaches a running target, so a host's
// count depends on the hosts before it.
std::vector<uint64_t> EnvoyCounts(const HashRingOptions& options,
                                  absl::Span<const RingNode> nodes,
                                  uint64_t weight_sum) {
  const auto sum = static_cast<double>(weight_sum);
  double lightest = 1;
  for (const RingNode& node : nodes)
    lightest = std::min(lightest, Rounded(node.weight / sum));
  const double points_min =
      std::ceil(Rounded(lightest * options.ring_size_min));
  const double scale =
      std::min<double>(Rounded(points_min / lightest), options.ring_size_max);
  std::vector<uint64_t> counts;
  counts.reserve(nodes.size());
  double current = 0;
  double target = 0;
  for (const RingNode& node : nodes) {
    const double points = Rounded(scale * Rounded(node.weight / sum));
    target = Rounded(target + points);
    const double before = current;
    current = std::ceil(target);
    counts.push_back(static_cast<uint64_t>(current - before));
  }
  return counts;
}

// Both forms of ketama scale a server's weight by the sum of all weights.
std::vector<uint64_t> KetamaCounts(const HashRingOptions& options,
                                   absl::Span<const RingNode> nodes,
                                   uint64_t weight_sum) {
  const auto servers = static_cast<float>(nodes.size());
  const auto points = static_cast<float>(options.vnodes_per_weight);
  const double digests = 1.0 * options.vnodes_per_weight / kPointsPerDigest;
  std::vector<uint64_t> counts;
  counts.reserve(nodes.size());
  for (const RingNode& node : nodes) {
    const float share = Rounded(static_cast<float>(node.weight) /
                                static_cast<float>(weight_sum));
    float own;
    if (options.placement == Placement::kKetama) {
      const double exact = Rounded(Rounded(share * digests) * servers);
      own = Rounded(static_cast<float>(exact));
    } else {
      own = Rounded(Rounded(share * points) / float{kPointsPerDigest});
      own = Rounded(Rounded(own * servers) + 1e-10F);
    }
    counts.push_back(kPointsPerDigest * static_cast<uint64_t>(std::floor(own)));
  }
  return counts;
}

std::vector<uint64_t> NginxCounts(const HashRingOptions& options,
                                  absl::Span<const RingNode> nodes) {
  std::vector<uint64_t> counts;
  counts.reserve(nodes.size());
  for (const RingNode& node : nodes)
    counts.push_back(uint64_t{node.weight} * options.vnodes_per_weight);
  return counts;
}

// Returns each node's number of points. Fails if the total is 0 or too large.
absl::StatusOr<std::vector<uint64_t>> CountsOf(
    const HashRingOptions& options, absl::Span<const RingNode> nodes) {
  uint64_t weight_sum = 0;
  for (const RingNode& node : nodes) weight_sum += node.weight;
  const std::string name = NameOf(options.placement);
  if (weight_sum > kWeightSumMax)
    return absl::InvalidArgumentError(
        absl::StrCat("the total weight is ", weight_sum, "; the limit of ",
                     name, " is ", kWeightSumMax));

  std::vector<uint64_t> counts;
  if (options.placement == Placement::kEnvoy) {
    counts = EnvoyCounts(options, nodes, weight_sum);
  } else if (options.placement == Placement::kKetamaUnweighted) {
    for (const RingNode& node : nodes) {
      if (node.weight == 1) continue;
      return InvalidNode(
          node, absl::StrCat("has the weight ", node.weight, "; ", name,
                             " allows only 1, so use kKetamaWeighted, as "
                             "libmemcached then does"));
    }
    counts.assign(nodes.size(), kUnweightedPoints);
  } else if (IsKetama(options.placement)) {
    counts = KetamaCounts(options, nodes, weight_sum);
  } else {
    counts = NginxCounts(options, nodes);
  }

  uint64_t points = 0;
  for (size_t n = 0; n < counts.size(); ++n) {
    // Cannot overflow: adds a product of two 32-bit numbers to at most 2^24.
    points += counts[n];
    if (points > kPointsMax)
      return InvalidNode(
          nodes[n],
          absl::StrCat("of weight ", nodes[n].weight, " brings the ring to ",
                       points, " points with ", name, " and vnodes_per_weight ",
                       options.vnodes_per_weight, "; the limit is ",
                       kPointsMax));
  }
  if (points == 0)
    return absl::InvalidArgumentError(absl::StrCat(
        "vnodes_per_weight is ", options.vnodes_per_weight, ", so ", name,
        " generates no points for ", nodes.size(), " nodes; increase it"));
  return counts;
}

// XXH64 of "ID_0", "ID_1", ...
template <typename Emit>
void ForEachEnvoyPoint(std::string_view id, uint64_t count, Emit emit) {
  std::string text = absl::StrCat(Sv(id), "_");
  const size_t stem = text.size();
  for (uint64_t i = 0; i < count; ++i) {
    text.resize(stem);
    absl::StrAppend(&text, i);
    emit(EnvoyTokenOf(text));
  }
}

// The words of MD5 of "NAME-0", "NAME-1", ...
template <typename Emit>
void ForEachKetamaPoint(std::string_view name, uint64_t count, Emit emit) {
  std::string text = absl::StrCat(Sv(name), "-");
  const size_t stem = text.size();
  for (uint64_t digest = 0; digest < count / kPointsPerDigest; ++digest) {
    text.resize(stem);
    absl::StrAppend(&text, digest);
    for (const uint32_t word : Md5(text)) emit(Widened(word));
  }
}

// The key's hash of "NAME-0", "NAME-1", ...
template <typename Emit>
void ForEachUnweightedPoint(KeyHash hash, std::string_view name, Emit emit) {
  for (uint32_t i = 0; i < kUnweightedPoints; ++i)
    emit(Widened(HashKey(hash, absl::StrCat(Sv(name), "-", i))));
}

// libmemcached and twemproxy do not hash memcached's default port.
std::string_view WithoutDefaultPort(std::string_view id) {
  constexpr std::string_view kPort = ":11211";
  if (absl::EndsWith(Sv(id), Sv(kPort))) id.remove_suffix(kPort.size());
  return id;
}

// Returns HOST, a NUL byte and PORT. The text after the last colon is a port
// only if it is all digits. "unix:PATH" has no port, and nginx ignores the case
// of that prefix.
std::string NginxName(std::string_view id) {
  constexpr std::string_view kUnix = "unix:";
  if (absl::StartsWithIgnoreCase(Sv(id), Sv(kUnix)))
    return absl::StrCat(Sv(id.substr(kUnix.size())), std::string(1, '\0'));
  const size_t last = id.find_last_not_of("0123456789");
  std::string name(id);
  if (last != std::string_view::npos && id[last] == ':')
    name[last] = '\0';
  else
    name.push_back('\0');
  return name;
}

// Each point is the CRC-32 of the name followed by the previous point.
template <typename Emit>
void ForEachNginxPoint(std::string_view id, uint64_t count, Emit emit) {
  const uint32_t base = Crc32(NginxName(id));
  uint32_t point = 0;
  for (uint64_t i = 0; i < count; ++i) {
    std::array<char, 4> before;
    for (size_t byte = 0; byte < before.size(); ++byte)
      before[byte] = static_cast<char>(point >> (8 * byte));
    point = ExtendCrc32(base, {before.data(), before.size()});
    emit(Widened(point));
  }
}

template <typename Emit>
void ForEachPoint(const HashRingOptions& options, std::string_view id,
                  uint64_t count, Emit emit) {
  switch (options.placement) {
    case Placement::kTrivet:
    case Placement::kEven:
      return;
    case Placement::kEnvoy:
      return ForEachEnvoyPoint(id, count, emit);
    case Placement::kKetama:
      return ForEachKetamaPoint(id, count, emit);
    case Placement::kKetamaWeighted:
    case Placement::kTwemproxy:
      return ForEachKetamaPoint(WithoutDefaultPort(id), count, emit);
    case Placement::kNginx:
      return ForEachNginxPoint(id, count, emit);
    case Placement::kKetamaUnweighted:
      return ForEachUnweightedPoint(
          KeyHashOf(options.placement, options.key_hash),
          WithoutDefaultPort(id), emit);
  }
}

}  // namespace

bool IsBeforeInTwemproxy(std::string_view a, std::string_view b) {
  const auto rank = [](std::string_view id) {
    const std::string_view name = WithoutDefaultPort(id);
    return std::tuple(name.size(), name, id);
  };
  return rank(a) < rank(b);
}

Token CompatibleTokenOf(Placement placement, std::string_view key,
                        KeyHash hash) {
  if (placement == Placement::kEnvoy) return EnvoyTokenOf(key);
  if (placement == Placement::kNginx) return Widened(Crc32(key));
  TRIVET_INVARIANT(IsKetama(placement), "expected a compatible placement");
  return Widened(HashKey(KeyHashOf(placement, hash), key));
}

absl::StatusOr<std::vector<Point>> CompatiblePoints(
    const HashRingOptions& options, absl::Span<const RingNode> nodes) {
  const Placement placement = options.placement;
  TRIVET_INVARIANT(IsCompatible(placement), "expected a compatible placement");
  if (absl::Status status = CheckOptions(options); !status.ok()) return status;
  const absl::StatusOr<std::vector<uint64_t>> counts = CountsOf(options, nodes);
  if (!counts.ok()) return counts.status();

  std::vector<Point> points;
  points.reserve(std::accumulate(counts->begin(), counts->end(), uint64_t{0}));
  for (size_t n = 0; n < nodes.size(); ++n)
    ForEachPoint(options, nodes[n].id, (*counts)[n], [&](Token token) {
      points.push_back({token, static_cast<NodeIndex>(n)});
    });

  // When 32-bit points collide, the original programs' stable sort puts the
  // earliest configured server first. nginx then drops the other points.
  std::sort(points.begin(), points.end());
  if (placement == Placement::kNginx)
    points.erase(std::unique(points.begin(), points.end(),
                             [](const Point& a, const Point& b) {
                               return a.token == b.token;
                             }),
                 points.end());
  return points;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
