// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/ring_options.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "src/internal/strings.h"
#include "src/ring/compatible_placement.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

HashRingOptions RingOverrides::AppliedTo(HashRingOptions options) const {
  options.placement = placement.value_or(options.placement);
  if (!internal::IsKetama(options.placement))
    options.key_hash = KeyHash::kDefault;
  options.key_hash = key_hash.value_or(options.key_hash);
  for (const auto& [member, number] : numbers) options.*member = number;
  return options;
}

const NumberOption* SizeOptionOf(Placement placement) {
  if (placement == Placement::kKetamaUnweighted) return nullptr;
  if (placement == Placement::kEven) return &kNumberOptions[3];
  return &kNumberOptions[placement == Placement::kEnvoy ? 1 : 0];
}

std::optional<Placement> PlacementOf(std::string_view name) {
  for (const PlacementName& known : kPlacements)
    if (name == known.name) return known.placement;
  return std::nullopt;
}

std::string NameOf(Placement placement) {
  for (const PlacementName& known : kPlacements)
    if (placement == known.placement) return known.name;
  return "unknown";
}

std::vector<std::string> PlacementNames() {
  std::vector<std::string> names;
  for (const PlacementName& known : kPlacements) names.emplace_back(known.name);
  return names;
}

std::optional<KeyHash> KeyHashNamed(std::string_view name) {
  for (const KeyHashName& known : kKeyHashes)
    if (name == known.name) return known.hash;
  return std::nullopt;
}

std::string NameOfKeyHash(KeyHash hash) {
  for (const KeyHashName& known : kKeyHashes)
    if (hash == known.hash) return known.name;
  return "default";
}

std::vector<std::string> KeyHashNames() {
  std::vector<std::string> names;
  for (const KeyHashName& known : kKeyHashes) names.emplace_back(known.name);
  return names;
}

std::optional<uint32_t> NumberOf(std::string_view text) {
  uint32_t number = 0;
  const bool digits =
      text.find_first_not_of("0123456789") == std::string_view::npos;
  if (!digits || !absl::SimpleAtoi(internal::Sv(text), &number))
    return std::nullopt;
  return number;
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
