// SPDX-License-Identifier: Apache-2.0
//
// The order of the nodes at each arc of Placement::kEven.
//
// The arcs form rows of 65,536 columns. Each node visits every column of a row
// once, in an order that its id determines, and faster if it is heavier. An
// arc's preference list is the order in which the nodes arrive there.
//
//   column    0   1   2   3
//   node a    2   0   3   1     the step at which the node arrives
//   node b    1   2   0   3
//   owner     b   a   b   a
//
// DESIGN.md has the formulas. They are a stable format, pinned by
// tests/golden/placement_even_v1.tsv.

#ifndef TRIVET_SRC_RING_RACE_H_
#define TRIVET_SRC_RING_RACE_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "src/ring/instruction_set.h"
#include "src/ring/token.h"
#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A block has a lane for each of 64 consecutive nodes.
inline constexpr size_t kBlockNodes = 64;
struct alignas(64) StepBlock {
  uint16_t steps[kBlockNodes];
};

// The order in which the nodes of a block visit the columns of one row.
struct alignas(64) RouteBlock {
  uint16_t flips[kBlockNodes];
  uint16_t factors[kBlockNodes];
  uint16_t phases[kBlockNodes];

  // Returns the node's *progress* when it reaches `column`: its step in the
  // high 16 bits, and its phase (a fixed fraction of a step) in the low 16
  // bits. Only the low 16 bits of `column` count.
  uint32_t ProgressAt(uint32_t column, size_t lane) const {
    return (column ^ flips[lane]) * factors[lane] << 16 | phases[lane];
  }
};

class TRIVET_EXPORT Race {
 public:
  class Cursor;

  Race() = default;
  // REQUIRES: `nodes` is sorted by id and not empty, the limits in arc_table.h
  // hold, and the processor has `set`.
  Race(absl::Span<const RingNode> nodes, const TokenHash& hash,
       uint32_t arc_bits, InstructionSet set);

  // Writes the first node of each of the 2^arc_bits arcs.
  void FindOwners(uint16_t* owners) const;

  // Returns all nodes in the order of their arrival.
  std::vector<NodeIndex> OrderAt(uint32_t arc) const;

 private:
  // The node's index is in the low 16 bits, and its time of arrival in the
  // higher bits. So of two equal times, the node with the smaller id is first.
  using Arrival = uint64_t;

  // A time limit. It lets a scan discard most nodes by their step alone.
  struct Deadline {
    Arrival end = 0;
    // Each node's last step before `end`. The top bit of each step is inverted,
    // because SSE2 and AVX2 compare only signed numbers.
    std::vector<StepBlock> last_steps;
  };

  Arrival ArrivalOf(uint32_t progress, NodeIndex node) const;
  const RouteBlock* RowOf(uint32_t cell) const {
    return &routes_[(cell >> 16) * row_blocks_];
  }
  Deadline DeadlineAt(Arrival end) const;
  Arrival TimeFor(uint32_t arrivals) const;
  void RunRow(size_t row, const Deadline& deadline, Arrival* firsts) const;

  // Returns the arc's *cell*, which has the column in the low 16 bits and the
  // row in the higher bits. If there are fewer than 65,536 arcs, they are
  // spread evenly over one row.
  uint32_t CellOf(uint32_t arc) const {
    return arc_bits_ < 16 ? arc << (16 - arc_bits_) : arc;
  }

  InstructionSet set_ = InstructionSet::kBaseline;
  uint32_t arc_bits_ = 0;
  size_t node_count_ = 0;
  size_t row_blocks_ = 0;
  uint64_t weight_sum_ = 0;
  std::vector<RouteBlock> routes_;  // By row, then by node.
  std::vector<uint64_t> delays_;    // By node. Empty if all weights are equal.
  // In ascending order. Every node arrives before the last deadline.
  std::vector<Deadline> deadlines_;
};

// Yields the nodes of one arc in the order of their arrival. Does not allocate.
class TRIVET_EXPORT Race::Cursor {
 public:
  // `expected` estimates the number of calls of Next, and affects only speed.
  Cursor(const Race& race, uint32_t arc, size_t expected)
      : race_(race), cell_(race.CellOf(arc)) {
    if (expected > 4) deadline_ = expected > 10 ? 2 : 1;
  }

  // Returns the next node. To shorten a long walk, it may skip nodes for which
  // `is_useful` is false at this call. REQUIRES: a useful node remains.
  NodeIndex Next(absl::FunctionRef<bool(NodeIndex)> is_useful) {
    while (true) {
      // Find the earliest arrival from `now_` on. For an arrival that was
      // already returned, the difference wraps around to a huge number.
      Arrival wait = end_ - now_;
      // A second minimum halves the chain of dependent instructions.
      Arrival other = wait;
      for (size_t group = 0; group < count_; group += kGroup) {
        for (size_t i = 0; i < kGroup; i += 2) {
          wait = std::min(wait, arrivals_[group + i] - now_);
          other = std::min(other, arrivals_[group + i + 1] - now_);
        }
      }
      now_ += std::min(wait, other);
      if (now_ != end_) return static_cast<uint16_t>(now_++);
      Refill(is_useful);
    }
  }
  NodeIndex Next() {
    return Next([](NodeIndex) { return true; });
  }

 private:
  // Next reads whole groups, so that its branches are predictable.
  static constexpr size_t kGroup = 10;
  static constexpr size_t kCapacity = 128;

  void Refill(absl::FunctionRef<bool(NodeIndex)> is_useful);

  const Race& race_;
  const uint32_t cell_;
  size_t deadline_ = 0;
  Arrival now_ = 0;
  Arrival end_ = 0;
  size_t count_ = 0;
  // Has all useful arrivals in [now_, end_), unsorted and padded with end_.
  std::array<Arrival, kCapacity + kGroup> arrivals_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_RACE_H_
