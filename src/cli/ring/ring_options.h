// SPDX-License-Identifier: Apache-2.0
//
// The names of HashRingOptions in members files, on the command line and in the
// output. To support a new placement or numeric option, add a row here.

#ifndef TRIVET_SRC_CLI_RING_RING_OPTIONS_H_
#define TRIVET_SRC_CLI_RING_RING_OPTIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

struct PlacementName {
  const char* name;
  Placement placement;
};
inline constexpr PlacementName kPlacements[] = {
    {"trivet", Placement::kTrivet},
    {"envoy", Placement::kEnvoy},
    {"ketama", Placement::kKetama},
    {"ketama_weighted", Placement::kKetamaWeighted},
    {"nginx", Placement::kNginx},
};

struct NumberOption {
  const char* name;  // In files.
  const char* flag;  // On the command line.
  const char* help;
  uint32_t HashRingOptions::*member;
};
inline constexpr NumberOption kNumberOptions[] = {
    {"vnodes_per_weight", "--vnodes", "Points per unit of weight",
     &HashRingOptions::vnodes_per_weight},
    {"ring_size_min", "--ring-size-min", "With envoy: its minimum_ring_size",
     &HashRingOptions::ring_size_min},
    {"ring_size_max", "--ring-size-max", "With envoy: its maximum_ring_size",
     &HashRingOptions::ring_size_max},
};

// The options on the command line, which override those in the members file.
struct RingOverrides {
  HashRingOptions AppliedTo(HashRingOptions options) const;

  std::optional<Placement> placement;
  std::vector<std::pair<uint32_t HashRingOptions::*, uint32_t>> numbers;
};

std::optional<Placement> PlacementOf(std::string_view name);
std::string NameOf(Placement placement);
std::vector<std::string> PlacementNames();

// Parses decimal digits. Returns nullopt for other text or on overflow.
std::optional<uint32_t> NumberOf(std::string_view text);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_RING_OPTIONS_H_
