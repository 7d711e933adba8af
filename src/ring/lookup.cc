// SPDX-License-Identifier: Apache-2.0
//
// XXH3 has separate code for keys of up to 16, 32, 64, 96, 128 and 240 bytes.
// Each range gets its own function, which makes only tail calls, so that a key
// saves no registers that only longer ones need. A table of these functions
// would be slower for keys of mixed sizes.

#include "src/ring/lookup.h"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <type_traits>

#include "absl/base/optimization.h"
#include "src/internal/compiler.h"
#include "src/ring/instruction_set.h"
#include "src/ring/line.h"
#include "src/ring/ring_rep.h"
#include "src/ring/token.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kShortKeyMax = 16;
constexpr size_t kMediumKeyMax = 128;
constexpr size_t kLongKeyMax = 240;

// `Result` is NodeIndex or const RingNode&.
template <typename Result>
struct Finder {
  using Rep = RingAccess::Rep;

  static Result ResultOf(const Rep& rep, NodeIndex owner) {
    if constexpr (std::is_reference_v<Result>) {
      return rep.nodes[owner];
    } else {
      return owner;
    }
  }

  // The general paths, which work for any key and any hash.
  [[gnu::noinline, gnu::flatten]] static Result AnyOnPoints(
      const Rep& rep, std::string_view key) {
    return ResultOf(rep, rep.vnodes.OwnerAt(rep.TokenOf(key)));
  }
  [[gnu::noinline]] static Result AnyOnArcs(const Rep& rep,
                                            std::string_view key) {
    return ResultOf(rep, rep.arcs.OwnerAt(rep.hash.OfKey(key)));
  }

  // Envoy has its own path, because its hash XXH64 is so cheap that one more
  // function call would be measurable.
  [[gnu::noinline, gnu::flatten]] static Result AnyOfEnvoy(
      const Rep& rep, std::string_view key) {
    return ResultOf(rep, rep.vnodes.OwnerAt(EnvoyTokenOf(key)));
  }

  [[gnu::noinline]] static Result Ambiguous(const Rep& rep, Token token) {
    return ResultOf(rep, rep.vnodes.OwnerAt(token));
  }

  template <size_t Min, size_t Max>
  static Token Hash(std::string_view key) {
    const size_t size = key.size();
    TRIVET_ASSUME(size - Min <= Max - Min);
    return UnkeyedTokenOf(key);
  }

  template <size_t Min, size_t Max>
  [[gnu::noinline, gnu::flatten]] static Result OnArcs(const Rep& rep,
                                                       std::string_view key) {
    return ResultOf(rep, rep.arcs.OwnerAt(Hash<Min, Max>(key)));
  }

  template <size_t Min, size_t Max>
  [[gnu::flatten]] static Result OnLines(const Rep& rep, std::string_view key) {
    const Token token = Hash<Min, Max>(key);
    const Location at = Locate(token, rep.lookups.lines.size());
    const Line<uint16_t>& line = rep.lookups.lines.data()[at.line];
    const size_t slot = SlotOf(line, at.suffix);
    if (ABSL_PREDICT_FALSE(IsAmbiguous(line, slot, at.suffix)))
      return Ambiguous(rep, token);
    return ResultOf(rep, line.owners[slot]);
  }

#if defined(TRIVET_TARGET_AVX2)
  template <size_t Min, size_t Max>
  TRIVET_TARGET_AVX2 [[gnu::noinline, gnu::flatten]] static Result OnAvx2(
      const Rep& rep, std::string_view key) {
    const Token token = Hash<Min, Max>(key);
    const Location at = Locate(token, rep.lookups.lines.size());
    const Line<uint16_t>& line = rep.lookups.lines.data()[at.line];
    const size_t slot = SlotOnAvx2(line, at.suffix);
    if (ABSL_PREDICT_FALSE(IsAmbiguous(line, slot, at.suffix)))
      return Ambiguous(rep, token);
    return ResultOf(rep, line.owners[slot]);
  }
#endif

  static Result Find(const Rep& rep, std::string_view key) {
    const size_t size = key.size();
    // The shortest keys are looked up inline, because a jump to the AVX2 code
    // would cost more than AVX2 saves.
    if (size < rep.lookups.inline_below)
      return OnLines<0, kShortKeyMax>(rep, key);
#if defined(TRIVET_TARGET_AVX2)
    if (size < rep.lookups.avx2_below) {
      if (size <= 32) return OnAvx2<kShortKeyMax + 1, 32>(rep, key);
      if (size <= 64) return OnAvx2<33, 64>(rep, key);
      if (size <= 96) return OnAvx2<65, 96>(rep, key);
      if (size <= kMediumKeyMax) return OnAvx2<97, kMediumKeyMax>(rep, key);
      return OnAvx2<kMediumKeyMax + 1, kLongKeyMax>(rep, key);
    }
#endif
    if (rep.options.placement == Placement::kEnvoy) return AnyOfEnvoy(rep, key);
    if (!rep.is_even()) return AnyOnPoints(rep, key);
    if (size >= rep.lookups.arcs_below) return AnyOnArcs(rep, key);
    if (size <= kShortKeyMax) return OnArcs<0, kShortKeyMax>(rep, key);
    if (size <= 32) return OnArcs<kShortKeyMax + 1, 32>(rep, key);
    if (size <= 64) return OnArcs<33, 64>(rep, key);
    return OnArcs<65, kMediumKeyMax>(rep, key);
  }
};

}  // namespace

RingAccess::Rep::Lookups LookupsFor(InstructionSet set,
                                    const RingAccess::Rep& rep) {
  RingAccess::Rep::Lookups lookups;
  lookups.lines = rep.vnodes.narrow_lines();
  if (rep.HasFastPath()) {
    lookups.inline_below = kShortKeyMax + 1;
    if (set == InstructionSet::kAvx2) lookups.avx2_below = kLongKeyMax + 1;
  } else if (rep.is_even() && !rep.hash.is_keyed()) {
    lookups.arcs_below = kMediumKeyMax + 1;
  }
  return lookups;
}

}  // namespace internal

[[gnu::flatten]] const RingNode& HashRing::Lookup(std::string_view key) const& {
  return internal::Finder<const RingNode&>::Find(*rep_, key);
}

[[gnu::flatten]] NodeIndex HashRing::LookupIndex(std::string_view key) const {
  return internal::Finder<NodeIndex>::Find(*rep_, key);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
