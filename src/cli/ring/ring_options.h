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
    {"ketama_unweighted", Placement::kKetamaUnweighted},
    {"even", Placement::kEven},
    {"twemproxy", Placement::kTwemproxy},
};

struct KeyHashName {
  const char* name;  // As in twemproxy.
  KeyHash hash;
};
inline constexpr KeyHashName kKeyHashes[] = {
    {"md5", KeyHash::kMd5},
    {"fnv1a_64", KeyHash::kFnv1a64},
    {"fnv1a_32", KeyHash::kFnv1a32},
    {"fnv1_64", KeyHash::kFnv164},
    {"fnv1_32", KeyHash::kFnv132},
    {"murmur", KeyHash::kMurmur},
    {"crc32", KeyHash::kCrc32},
    {"crc32a", KeyHash::kCrc32a},
    {"one_at_a_time", KeyHash::kOneAtATime},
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
    {"arc_bits", "--arc-bits", "With even: the circle has 2^N arcs",
     &HashRingOptions::arc_bits},
};

// Returns the option that makes the shares more even, or null if there is none.
const NumberOption* SizeOptionOf(Placement placement);

// The options on the command line, which override those in the members file.
struct RingOverrides {
  HashRingOptions AppliedTo(HashRingOptions options) const;

  std::optional<Placement> placement;
  std::vector<std::pair<uint32_t HashRingOptions::*, uint32_t>> numbers;
  std::optional<KeyHash> key_hash = std::nullopt;
  std::string pool = {};                  // Empty: the file must have only one.
  std::vector<std::string> removed = {};  // The ids of --remove.
};

std::optional<Placement> PlacementOf(std::string_view name);
std::string NameOf(Placement placement);
std::vector<std::string> PlacementNames();

std::optional<KeyHash> KeyHashNamed(std::string_view name);
std::string NameOfKeyHash(KeyHash hash);
std::vector<std::string> KeyHashNames();

// Parses decimal digits. Returns nullopt for other text or on overflow.
std::optional<uint32_t> NumberOf(std::string_view text);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_RING_OPTIONS_H_
