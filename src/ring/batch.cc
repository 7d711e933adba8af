// SPDX-License-Identifier: Apache-2.0
//
// A batch takes two passes. The first hashes each key and prefetches its line,
// and the second reads the lines. So the cache misses overlap, and neither loop
// has a long chain of dependent instructions.

#include "src/ring/batch.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/types/span.h"
#include "src/internal/compiler.h"
#include "src/ring/compatible_placement.h"
#include "src/ring/instruction_set.h"
#include "src/ring/key_hash.h"
#include "src/ring/line.h"
#include "src/ring/ring_rep.h"
#include "src/ring/token.h"
#include "src/ring/vnodes.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Keys = absl::Span<const std::string_view>;
using NarrowLine = Line<uint16_t>;

constexpr size_t kBatchMax = 64;

[[gnu::flatten]] void LookUpArcs(InstructionSet, const RingAccess::Rep& rep,
                                 Keys keys, NodeIndex* owners) {
  std::array<Token, kBatchMax> tokens;
  for (size_t i = 0; i < keys.size(); ++i) {
    tokens[i] = rep.hash.OfKey(keys[i]);
    rep.arcs.Prefetch(tokens[i]);
  }
  for (size_t i = 0; i < keys.size(); ++i)
    owners[i] = rep.arcs.OwnerAt(tokens[i]);
}

// The general path, which works for any ring that has points.
void LookUpByTokens(InstructionSet set, const RingAccess::Rep& rep, Keys keys,
                    NodeIndex* owners) {
  std::array<Token, kBatchMax> tokens;
  if (IsKetama(rep.options.placement)) {
    std::array<uint32_t, kBatchMax> hashes;
    HashKeys(set, KeyHashOf(rep.options.placement, rep.options.key_hash),
             keys.data(), keys.size(), hashes.data());
    for (size_t i = 0; i < keys.size(); ++i) tokens[i] = Widened(hashes[i]);
  } else {
    for (size_t i = 0; i < keys.size(); ++i) tokens[i] = rep.TokenOf(keys[i]);
  }
  for (size_t i = 0; i < keys.size(); ++i) rep.vnodes.Prefetch(tokens[i]);
  for (size_t i = 0; i < keys.size(); ++i)
    owners[i] = rep.vnodes.OwnerAt(tokens[i]);
}

// --- Rings with Rep::HasFastPath ---------------------------------------------
//
// Each pass is a separate function, so that it can use all registers.

// The result of the first pass for one key.
struct Probe {
  const NarrowLine* line;
  uint16_t suffix;
};

[[gnu::noinline, gnu::flatten]] void ProbeKeys(
    absl::Span<const NarrowLine> lines, Keys keys, Probe* probes) {
  for (const std::string_view key : keys) {
    const Location at = Locate(UnkeyedTokenOf(key), lines.size());
    const NarrowLine* const line = lines.data() + at.line;
    TRIVET_PREFETCH(line);
    *probes++ = {line, at.suffix};
  }
}

// The second pass. Stops at the first ambiguous line (see line.h), and returns
// the number of owners that it has written.
[[gnu::noinline]] size_t ReadLines(const Probe* probes, size_t count,
                                   NodeIndex* owners) {
  for (size_t i = 0; i < count; ++i) {
    const NarrowLine& line = *probes[i].line;
    const size_t slot = SlotOf(line, probes[i].suffix);
    if (IsAmbiguous(line, slot, probes[i].suffix)) return i;
    owners[i] = line.owners[slot];
  }
  return count;
}

#if defined(TRIVET_TARGET_AVX2)
TRIVET_TARGET_AVX2 size_t ReadLinesOnAvx2(const Probe* probes, size_t count,
                                          NodeIndex* owners) {
  for (size_t i = 0; i < count; ++i) {
    const NarrowLine& line = *probes[i].line;
    const size_t slot = SlotOnAvx2(line, probes[i].suffix);
    if (IsAmbiguous(line, slot, probes[i].suffix)) return i;
    owners[i] = line.owners[slot];
  }
  return count;
}
#endif

void LookUpByProbes([[maybe_unused]] InstructionSet set,
                    const RingAccess::Rep& rep, Keys keys, NodeIndex* owners) {
  std::array<Probe, kBatchMax> probes;
  ProbeKeys(rep.vnodes.narrow_lines(), keys, probes.data());

  auto* read = &ReadLines;
#if defined(TRIVET_TARGET_AVX2)
  if (set == InstructionSet::kAvx2) read = &ReadLinesOnAvx2;
#endif
  for (size_t i = 0; i < keys.size(); ++i) {
    i += read(&probes[i], keys.size() - i, &owners[i]);
    if (i < keys.size()) owners[i] = rep.vnodes.OwnerAt(rep.TokenOf(keys[i]));
  }
}

}  // namespace

void LookUpInBatches(InstructionSet set, const RingAccess::Rep& rep, Keys keys,
                     NodeIndex* owners) {
  const auto look_up = rep.HasFastPath() ? &LookUpByProbes
                       : rep.is_even()   ? &LookUpArcs
                                         : &LookUpByTokens;
  for (size_t done = 0; done < keys.size(); done += kBatchMax)
    look_up(set, rep, keys.subspan(done, kBatchMax), owners + done);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
