// SPDX-License-Identifier: Apache-2.0

#include "src/ring/race.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "src/internal/compiler.h"
#include "src/internal/invariant.h"
#include "src/ring/instruction_set.h"
#include "src/ring/token.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

#if TRIVET_HAS_GNU_EXTENSIONS && defined(__SSE2__)
#include <immintrin.h>
#endif

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr uint32_t kColumns = 1 << 16;
constexpr uint16_t kTopBit = 0x8000;
constexpr uint64_t kNever = uint64_t{1} << 63;  // After every arrival.
constexpr size_t kScanBlocks = 64;

// log2(1 + i / 256) in units of 2^-30. Each squaring yields one bit.
constexpr auto kLogs = [] {
  std::array<uint32_t, 257> logs = {};
  for (size_t i = 0; i < 256; ++i) {
    uint64_t x = uint64_t{256 + i} << 23;
    for (int bit = 0; bit < 30; ++bit) {
      x = x * x >> 31;
      const auto carry = static_cast<uint32_t>(x >> 32);
      logs[i] = 2 * logs[i] + carry;
      x >>= carry;
    }
  }
  logs[256] = 1 << 30;
  return logs;
}();

// In units of 2^-40. Strictly increasing from 1 to 2^40.
inline uint64_t Log2(uint64_t x) {
  const int zeros = LeadingZeros(x);
  const uint64_t fraction = x << zeros << 1;
  const auto i = static_cast<size_t>(fraction >> 56);
  const uint64_t slope = kLogs[i + 1] - kLogs[i];
  return (static_cast<uint64_t>(63 - zeros) << 40) +
         (uint64_t{kLogs[i]} << 10) +
         (slope * static_cast<uint32_t>(fraction >> 24) >> 22);
}

// The progress (see RouteBlock::ProgressAt) of a node that has visited a whole
// row.
constexpr uint64_t kWholeRow = uint64_t{1} << 32;
constexpr uint64_t kLogOfWholeRow = uint64_t{32} << 40;

// Returns the multiplicative inverse of `odd` modulo 2^16, by Newton's method.
uint32_t InverseOf(uint32_t odd) {
  uint32_t inverse = odd;
  for (int i = 0; i < 3; ++i) inverse *= 2 - odd * inverse;
  return inverse;
}

// Returns one bit for each of 64 nodes. A node's bit is set if the step at
// which the node reaches `column` exceeds the node's last step before the
// deadline. The steps are compared as signed numbers.
uint64_t LateNodes(uint16_t column, const uint16_t* flips,
                   const uint16_t* factors, const uint16_t* last_steps) {
  uint64_t late = 0;
#if TRIVET_HAS_GNU_EXTENSIONS && defined(__SSE2__)
  const __m128i columns = _mm_set1_epi16(static_cast<int16_t>(column));
  const auto compare = [&](size_t at) {
    const auto load = [at](const uint16_t* lanes) {
      return _mm_load_si128(reinterpret_cast<const __m128i*>(lanes + at));
    };
    return _mm_cmpgt_epi16(
        _mm_mullo_epi16(_mm_xor_si128(columns, load(flips)), load(factors)),
        load(last_steps));
  };
  for (size_t i = 0; i < 64; i += 16) {
    const int bits =
        _mm_movemask_epi8(_mm_packs_epi16(compare(i), compare(i + 8)));
    late |= static_cast<uint64_t>(bits) << i;
  }
#else
  // Compilers vectorize the first loop. The second gathers 8 bytes into 8 bits.
  uint8_t bytes[64];
  for (size_t i = 0; i < 64; ++i) {
    bytes[i] =
        static_cast<int16_t>((uint32_t{column} ^ flips[i]) * factors[i]) >
        static_cast<int16_t>(last_steps[i]);
  }
  for (size_t i = 0; i < 64; i += 8) {
    uint64_t word = 0;
    for (size_t j = 0; j < 8; ++j) word |= uint64_t{bytes[i + j]} << (8 * j);
    late |= word * 0x0102040810204080 >> 56 << i;
  }
#endif
  return late;
}

#if defined(TRIVET_TARGET_AVX2)
// ScanBlocks with 16 nodes in a vector.
TRIVET_TARGET_AVX2 uint64_t ScanOnAvx2(uint16_t column,
                                       const RouteBlock* routes,
                                       const StepBlock* last_steps,
                                       size_t blocks, uint64_t* masks) {
  const __m256i columns = _mm256_set1_epi16(static_cast<int16_t>(column));
  uint64_t found = 0;
  for (size_t block = blocks; block-- > 0;) {
    const auto* flip = reinterpret_cast<const __m256i*>(routes[block].flips);
    const auto* factor =
        reinterpret_cast<const __m256i*>(routes[block].factors);
    const auto* last = reinterpret_cast<const __m256i*>(&last_steps[block]);
    uint64_t late = 0;
#pragma GCC unroll 2
    for (size_t half = 0; half < 2; ++half) {
      const size_t i = 2 * half;
      const __m256i low = _mm256_mullo_epi16(columns ^ flip[i], factor[i]);
      const __m256i high =
          _mm256_mullo_epi16(columns ^ flip[i + 1], factor[i + 1]);
      const __m256i bytes =
          _mm256_packs_epi16(_mm256_cmpgt_epi16(low, last[i]),
                             _mm256_cmpgt_epi16(high, last[i + 1]));
      // Packing interleaves the halves of its arguments; 0xd8 undoes that.
      const auto bits = static_cast<uint32_t>(
          _mm256_movemask_epi8(_mm256_permute4x64_epi64(bytes, 0xd8)));
      late |= uint64_t{bits} << (32 * half);
    }
    masks[block] = ~late;
    found = 2 * found + (~late != 0 ? 1 : 0);
  }
  return found;
}
#endif

// Writes a mask for each of up to kScanBlocks blocks, with the nodes that reach
// `cell` by their last step. Returns a bit for each mask that is not 0.
uint64_t ScanBlocks([[maybe_unused]] InstructionSet set, uint32_t cell,
                    const RouteBlock* routes, const StepBlock* last_steps,
                    size_t blocks, uint64_t* masks) {
  // Inverting the column's top bit inverts the top bit of every step, because
  // all factors are odd. Deadline::last_steps has the same form.
  const auto column = static_cast<uint16_t>(cell ^ kTopBit);
#if defined(TRIVET_TARGET_AVX2)
  if (set == InstructionSet::kAvx2)
    return ScanOnAvx2(column, routes, last_steps, blocks, masks);
#endif
  uint64_t found = 0;
  for (size_t i = blocks; i-- > 0;) {
    masks[i] = ~LateNodes(column, routes[i].flips, routes[i].factors,
                          last_steps[i].steps);
    found = 2 * found + (masks[i] != 0 ? 1 : 0);
  }
  return found;
}

}  // namespace

// Returns the node's arrival for `progress`, a result of
// RouteBlock::ProgressAt. The time is the logarithm of -log2(1 - progress /
// 2^32) / weight. The time rises strictly with the progress, so if all weights
// are equal, the progress itself gives the same order.
[[gnu::always_inline]] inline Race::Arrival Race::ArrivalOf(
    uint32_t progress, NodeIndex node) const {
  if (delays_.empty()) return uint64_t{progress} << 16 | node;
  const uint64_t clock = (kLogOfWholeRow - Log2(kWholeRow - progress)) >> 8;
  return (Log2(clock + 1) + delays_[node]) << 16 | node;
}

// Returns the time by which about `arrivals` nodes have reached an arc. The
// estimate affects only speed.
Race::Arrival Race::TimeFor(uint32_t arrivals) const {
  if (arrivals >= node_count_) return kNever;
  if (delays_.empty()) return kWholeRow * arrivals / node_count_ << 16;
  const uint64_t clock = kWholeRow * arrivals * 1443 / 1000;  // log2(e)
  return (Log2(clock) + kLogOfWholeRow - Log2(weight_sum_)) << 16;
}

Race::Deadline Race::DeadlineAt(Arrival end) const {
  // A lane without a node must never pass a scan. Such a lane has the factor 0,
  // so its step is 0, which exceeds kTopBit as a signed number.
  StepBlock unused = {};
  std::fill_n(unused.steps, kBlockNodes, kTopBit);
  Deadline deadline = {end, std::vector<StepBlock>(row_blocks_, unused)};
  for (NodeIndex node = 0; node < node_count_; ++node) {
    uint32_t step = 0;
    for (uint32_t bit = kTopBit; bit != 0; bit /= 2)
      if (ArrivalOf((step | bit) << 16, node) < end) step |= bit;
    deadline.last_steps[node / kBlockNodes].steps[node % kBlockNodes] =
        static_cast<uint16_t>(step ^ kTopBit);
  }
  return deadline;
}

Race::Race(absl::Span<const RingNode> nodes, const TokenHash& hash,
           uint32_t arc_bits, InstructionSet set)
    : set_(set),
      arc_bits_(arc_bits),
      node_count_(nodes.size()),
      row_blocks_((nodes.size() + kBlockNodes - 1) / kBlockNodes) {
  const size_t rows = CellOf(1U << arc_bits) / kColumns;
  routes_.resize(rows * row_blocks_);
  const bool is_weighted = std::any_of(
      nodes.begin(), nodes.end(),
      [&](const RingNode& node) { return node.weight != nodes[0].weight; });
  for (NodeIndex node = 0; node < node_count_; ++node) {
    const NodePoints words = hash.OfNode(nodes[node].id);
    for (size_t row = 0; row < rows; ++row) {
      const uint64_t word = words.At(row);
      RouteBlock& route = routes_[row * row_blocks_ + node / kBlockNodes];
      route.flips[node % kBlockNodes] = static_cast<uint16_t>(word);
      route.factors[node % kBlockNodes] = static_cast<uint16_t>(word >> 16 | 1);
      route.phases[node % kBlockNodes] = static_cast<uint16_t>(word >> 32);
    }
    weight_sum_ += nodes[node].weight;
    if (is_weighted)
      delays_.push_back(kLogOfWholeRow - Log2(nodes[node].weight));
  }
  for (const uint32_t arrivals : {6U, 12U, 32U, 128U, 1024U, kColumns})
    deadlines_.push_back(DeadlineAt(TimeFor(arrivals)));
}

void Race::Cursor::Refill(absl::FunctionRef<bool(NodeIndex)> is_useful) {
  TRIVET_INVARIANT(now_ != kNever, "a walk must end at its last node");
  while (race_.deadlines_[deadline_].end <= now_) ++deadline_;
  const Deadline& deadline = race_.deadlines_[deadline_];
  const Arrival now = now_;
  Arrival end = deadline.end;
  size_t count = 0;
  for (size_t first = 0; first < race_.row_blocks_; first += kScanBlocks) {
    uint64_t masks[kScanBlocks];
    const RouteBlock* const routes = race_.RowOf(cell_) + first;
    uint64_t found =
        ScanBlocks(race_.set_, cell_, routes, &deadline.last_steps[first],
                   std::min(kScanBlocks, race_.row_blocks_ - first), masks);
    // One loop handles all masks. With a loop for each mask, the processor
    // would mispredict the end of each loop.
    while (found != 0) {
      const auto block = static_cast<unsigned>(TrailingZeros(found));
      uint64_t& mask = masks[block];
      const auto lane = static_cast<unsigned>(TrailingZeros(mask));
      const auto node =
          static_cast<NodeIndex>((first + block) * kBlockNodes + lane);
      mask &= mask - 1;
      found &= found - (mask == 0 ? 1 : 0);
      if (now != 0 && !is_useful(node)) continue;
      const Arrival arrival =
          race_.ArrivalOf(routes[block].ProgressAt(cell_, lane), node);
      if (arrival < now || arrival >= end) continue;
      arrivals_[count++] = arrival;
      if (count < kCapacity) continue;
      count /= 2;  // The later half is left to the next scan.
      std::nth_element(&arrivals_[0], &arrivals_[count], &arrivals_[kCapacity]);
      end = arrivals_[count];
    }
  }
  std::fill_n(&arrivals_[count], kGroup, end);
  count_ = count;
  end_ = end;
}

// Moves each node through `row` until the deadline, and keeps the first arrival
// at each column.
void Race::RunRow(size_t row, const Deadline& deadline,
                  Arrival* __restrict firsts) const {
  std::fill_n(firsts, kColumns, kNever);
  for (NodeIndex node = 0; node < node_count_; ++node) {
    const RouteBlock& route = routes_[row * row_blocks_ + node / kBlockNodes];
    const uint32_t flip = route.flips[node % kBlockNodes];
    const uint32_t inverse = InverseOf(route.factors[node % kBlockNodes]);
    const uint32_t phase = route.phases[node % kBlockNodes];
    const uint32_t last =
        deadline.last_steps[node / kBlockNodes].steps[node % kBlockNodes] ^
        uint32_t { kTopBit };
    for (uint32_t step = 0; step <= last; ++step) {
      Arrival& first = firsts[(step * inverse ^ flip) % kColumns];
      first = std::min(first, ArrivalOf(step << 16 | phase, node));
    }
  }
}

// Moves the nodes step by step through each row, until an early deadline.
// Scanning all nodes for one arc costs as much as many steps, so only the arcs
// that no node has reached by then are scanned: about one in 50, or fewer if
// there are many nodes.
void Race::FindOwners(uint16_t* owners) const {
  const uint32_t arcs = 1U << arc_bits_;
  if (arcs < kColumns) {  // Most steps would reach no arc.
    for (uint32_t arc = 0; arc < arcs; ++arc)
      owners[arc] = static_cast<uint16_t>(Cursor(*this, arc, 1).Next());
    return;
  }
  const Deadline deadline = DeadlineAt(TimeFor(node_count_ < 2048 ? 4 : 6));
  std::vector<Arrival> firsts(kColumns);
  for (uint32_t arc = 0; arc < arcs; ++arc) {
    if (arc % kColumns == 0) RunRow(arc / kColumns, deadline, firsts.data());
    const Arrival first = firsts[arc % kColumns];
    owners[arc] = static_cast<uint16_t>(
        first < deadline.end ? first : Cursor(*this, arc, 5).Next());
  }
}

std::vector<NodeIndex> Race::OrderAt(uint32_t arc) const {
  const uint32_t cell = CellOf(arc);
  std::vector<Arrival> arrivals(node_count_);
  for (NodeIndex node = 0; node < node_count_; ++node) {
    const RouteBlock& route = RowOf(cell)[node / kBlockNodes];
    arrivals[node] =
        ArrivalOf(route.ProgressAt(cell, node % kBlockNodes), node);
  }
  std::sort(arrivals.begin(), arrivals.end());
  std::vector<NodeIndex> order(node_count_);
  for (size_t i = 0; i < node_count_; ++i)
    order[i] = static_cast<uint16_t>(arrivals[i]);
  return order;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
