// SPDX-License-Identifier: Apache-2.0
//
// Vnodes stores a ring's points in order and finds the owner of a token.
//
//   exact   tokens  09..  1f..  1f..  52.. | 7a..  80..  ...     ascending
//           owners     2     0     1     2 |    1     0  ...     likewise where
//                                          |                     tokens tie
//   fast    lines   [ line 0               | line 1      ... ]   line.h
//           firsts  0                        4           ...     a line's first
//                                                                vnode
//
// Nearly every lookup reads only one line. If the line is ambiguous, a binary
// search compares the full tokens of its points. Ids chosen to crowd one line
// make that search slower, but never wrong.
//
// A walk continues from that slot through the following slots and lines.
//
// vnodes_build.h builds the tables.

#ifndef TRIVET_SRC_RING_VNODES_H_
#define TRIVET_SRC_RING_VNODES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <vector>

#include "absl/base/attributes.h"
#include "absl/base/optimization.h"
#include "absl/types/span.h"
#include "src/internal/compiler.h"
#include "src/internal/huge_pages.h"
#include "src/ring/line.h"
#include "src/ring/point.h"
#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The position of a walk. A slot >= Line::kSlots refers to a point that did not
// fit on its line and is only in the exact arrays.
struct Position {
  uint32_t line;
  uint32_t slot;
};

// Renumbers owners after a node is added or removed: adds `by`, modulo 2^32, to
// every owner >= `from`. Shifts apply in sequence.
struct OwnerShift {
  NodeIndex from;
  NodeIndex by;
};

// The difference between two tables. The shifts preserve the order of the
// remaining owners. Both lists of points are sorted and free of duplicates.
// `removed` uses the old table's owner numbers, and `added` the new table's.
struct VnodeChange {
  std::vector<OwnerShift> shifts;
  std::vector<Point> removed;
  std::vector<Point> added;
};

template <typename Owner>
class VnodeTable {
 public:
  // Builds the table from unsorted points. `for_each_point(visit)` must call
  // visit(token, owner) for the same `count` points each time; count >= 1.
  //
  // This is a bucket sort with one bucket per line. It takes linear time for
  // uniform points, and O(count log count) at worst.
  template <typename ForEachPoint>
  void Build(size_t count, ForEachPoint for_each_point);

  // Builds the table from sorted points. REQUIRES: `points` is not empty.
  void Build(const std::vector<Point>& points);

  // Makes this table a copy of `base` with `change` applied, reusing this
  // table's memory. Costs one copy plus some work per changed point.
  // REQUIRES: at least one point remains.
  void Patch(const VnodeTable& base, const VnodeChange& change);

  size_t size() const { return tokens_.size(); }
  Token token(size_t vnode) const { return tokens_[vnode]; }
  NodeIndex owner(size_t vnode) const { return owners_[vnode]; }
  absl::Span<const Line<Owner>> lines() const {
    return {lines_.data(), lines_.size()};
  }

  // Returns the owner of the first vnode at or after `token`, wrapping around.
  NodeIndex OwnerAt(Token token) const {
    NodeIndex found = 0;
    if (ABSL_PREDICT_TRUE(TryOwnerAt(token, &found))) return found;
    return owners_[Wrapped(Search(Locate(token).line, token))];
  }

  // Like OwnerAt, but reads one line only. Returns false if that is not enough.
  bool TryOwnerAt(Token token, NodeIndex* found) const {
    const Location location = Locate(token);
    const Line<Owner>& line = lines_[location.line];
    const size_t slot = SlotOf(line, location.suffix);
    if (ABSL_PREDICT_FALSE(IsAmbiguous(line, slot, location.suffix)))
      return false;
    *found = line.owners[slot];
    return true;
  }

  // At returns the position of the vnode that owns `token`, and After the next
  // position clockwise. A position may be a free slot, which repeats the next
  // point's owner, so a walk may see that owner twice in a row.
  Position At(Token token) const {
    const Location location = Locate(token);
    const Line<Owner>& line = lines_[location.line];
    size_t slot = SlotOf(line, location.suffix);
    if (ABSL_PREDICT_FALSE(IsAmbiguous(line, slot, location.suffix))) {
      const size_t vnode = Search(location.line, token);
      if (vnode == firsts_[location.line + 1]) return LineAfter(location.line);
      slot = vnode - firsts_[location.line];
    }
    return {static_cast<uint32_t>(location.line), static_cast<uint32_t>(slot)};
  }

  Position After(Position at) const {
    ++at.slot;
    const bool is_past =
        at.slot < Line<Owner>::kSlots
            ? lines_[at.line].suffixes[at.slot] == kFreeSuffix
            : at.slot >= firsts_[at.line + 1] - firsts_[at.line];
    return ABSL_PREDICT_FALSE(is_past) ? LineAfter(at.line) : at;
  }

  NodeIndex OwnerAt(Position at) const {
    return ABSL_PREDICT_TRUE(at.slot < Line<Owner>::kSlots)
               ? lines_[at.line].owners[at.slot]
               : owners_[firsts_[at.line] + at.slot];
  }

  // Calls visit(owner) for the points from `token` on, until is_done() is true.
  // This is faster than At and After, but suits fewer callers. It may visit a
  // few more points than necessary, and may repeat any owner that it has
  // already visited. The owners' first visits are in ring order.
  template <typename Visit, typename IsDone>
  void WalkFrom(Token token, Visit visit, IsDone is_done) const;

  // Prefetches the line that OwnerAt(token) reads.
  void Prefetch(Token token) const {
    TRIVET_PREFETCH(&lines_[Locate(token).line]);
  }

 private:
  // The average number of points per line. With 10 points in 16 slots, 0.6 % of
  // lookups are ambiguous and the lines take 6.4 bytes per point. A lower fill
  // means fewer ambiguous lookups, but a larger table.
  static constexpr size_t kFill = Line<Owner>::kSlots * 5 / 8;

  // The number of points that WalkFrom visits before it asks whether it is
  // done. Eight points include all of three equal zones in 88 % of the walks.
  static constexpr size_t kStride = 8;

  Location Locate(Token token) const {
    return internal::Locate(token, lines_.size());
  }

  Position LineAfter(size_t line) const {
    return {static_cast<uint32_t>(line + 1 == lines_.size() ? 0 : line + 1), 0};
  }

  // Returns the first vnode at or after `token`, or size() if there is none.
  // REQUIRES: `token` maps to `line`.
  size_t Search(size_t line, Token token) const;

  size_t Wrapped(size_t vnode) const { return vnode == size() ? 0 : vnode; }

  // Steps of Build and Patch; vnodes_build.h.
  struct Edit;
  std::vector<Edit> EditsOf(const VnodeChange& change) const;
  size_t InsertionIndex(const Point& added,
                        const std::vector<OwnerShift>& shifts) const;
  void PatchPoints(const VnodeTable& base, const std::vector<Edit>& edits,
                   const std::vector<OwnerShift>& shifts);
  void PatchFirsts(const VnodeTable& base, const std::vector<Edit>& edits);
  void PatchLines(const VnodeTable& base, const std::vector<Edit>& edits,
                  const std::vector<OwnerShift>& shifts);
  bool IsWellFilled(size_t count) const;
  void RebuildLines();
  void FillLine(size_t line);
  void FillFreeSlotsBefore(size_t line);

  std::vector<Line<Owner>, HugePageAllocator<Line<Owner>>> lines_;
  // The index of each line's first vnode. One extra entry ends the last line.
  std::vector<uint32_t> firsts_;
  std::vector<Token> tokens_;
  std::vector<Owner> owners_;
};

// A VnodeTable with 16-bit owners if the node count allows, else 32-bit owners.
class Vnodes {
 public:
  static constexpr size_t kNarrowNodesMax =
      size_t{std::numeric_limits<uint16_t>::max()} + 1;

  // See VnodeTable::Build. Owners must be less than `nodes`.
  template <typename ForEachPoint>
  void Build(size_t nodes, size_t count, ForEachPoint for_each_point);
  void Build(size_t nodes, const std::vector<Point>& points);

  // See VnodeTable::Patch. REQUIRES: the new owners fit the width of `base`.
  void Patch(const Vnodes& base, const VnodeChange& change);

  static bool IsWide(size_t nodes) { return nodes > kNarrowNodesMax; }
  bool is_wide() const { return wide_; }
  const VnodeTable<uint16_t>& narrow_table() const { return narrow_table_; }
  absl::Span<const Line<uint16_t>> narrow_lines() const {
    return narrow_table_.lines();
  }

  size_t size() const {
    return wide_ ? wide_table_.size() : narrow_table_.size();
  }
  Token token(size_t vnode) const {
    return wide_ ? wide_table_.token(vnode) : narrow_table_.token(vnode);
  }
  NodeIndex owner(size_t vnode) const {
    return wide_ ? wide_table_.owner(vnode) : narrow_table_.owner(vnode);
  }
  NodeIndex OwnerAt(Token token) const {
    return wide_ ? wide_table_.OwnerAt(token) : narrow_table_.OwnerAt(token);
  }
  Position At(Token token) const {
    return wide_ ? wide_table_.At(token) : narrow_table_.At(token);
  }
  Position After(Position at) const {
    return wide_ ? wide_table_.After(at) : narrow_table_.After(at);
  }
  NodeIndex OwnerAt(Position at) const {
    return wide_ ? wide_table_.OwnerAt(at) : narrow_table_.OwnerAt(at);
  }
  void Prefetch(Token token) const {
    return wide_ ? wide_table_.Prefetch(token) : narrow_table_.Prefetch(token);
  }

 private:
  bool wide_ = false;
  VnodeTable<uint16_t> narrow_table_;  // One of the two is empty.
  VnodeTable<uint32_t> wide_table_;
};

// A short walk spends most of its time on mispredicted branches. WalkFrom needs
// no branch for the end of a line, because it first joins the owners of two
// lines. It also calls `is_done` only once per kStride points. If the joined
// owners are not enough, an ordinary walk starts again from the token.
template <typename Owner>
template <typename Visit, typename IsDone>
void VnodeTable<Owner>::WalkFrom(Token token, Visit visit,
                                 IsDone is_done) const {
  constexpr size_t kSlots = Line<Owner>::kSlots;
  const Location location = Locate(token);
  const Line<Owner>& line = lines_[location.line];
  const size_t first = SlotOf(line, location.suffix);
  if (ABSL_PREDICT_TRUE(!IsAmbiguous(line, first, location.suffix))) {
    const Line<Owner>& next = lines_[LineAfter(location.line).line];
    const size_t points = SlotOf(line, kFreeSuffix);
    Owner joined[2 * kSlots];
    std::memcpy(joined, line.owners, sizeof(line.owners));
    std::memcpy(joined + points, next.owners, sizeof(next.owners));

    // A full line may have more points than slots. Those extra points come
    // before the next line's points, so the next line must not be used.
    const size_t end = points == kSlots ? kSlots : points + kSlots;
    for (size_t at = first; at + kStride <= end; at += kStride) {
      for (size_t i = 0; i < kStride; ++i) visit(joined[at + i]);
      if (is_done()) return;
    }
  }
  for (Position at = At(token); !is_done(); at = After(at)) visit(OwnerAt(at));
}

template <typename Owner>
ABSL_ATTRIBUTE_NOINLINE size_t VnodeTable<Owner>::Search(size_t line,
                                                         Token token) const {
  const auto begin = tokens_.begin();
  return static_cast<size_t>(std::lower_bound(begin + firsts_[line],
                                              begin + firsts_[line + 1],
                                              token) -
                             begin);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_VNODES_H_
