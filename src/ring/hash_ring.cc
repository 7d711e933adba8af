// SPDX-License-Identifier: Apache-2.0

#include "trivet/ring/hash_ring.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/optimization.h"
#include "absl/types/span.h"
#include "src/internal/invariant.h"
#include "src/ring/batch.h"
#include "src/ring/instruction_set.h"
#include "src/ring/race.h"
#include "src/ring/ring_rep.h"
#include "src/ring/shares.h"
#include "src/ring/vnodes.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

HashRing::HashRing(std::shared_ptr<const Rep> rep) : rep_(std::move(rep)) {}

Token HashRing::TokenOf(std::string_view key) const {
  return rep_->TokenOf(key);
}

const RingNode& HashRing::LookupToken(Token token) const& {
  return rep_->nodes[rep_->OwnerAt(token)];
}

void HashRing::LookupBatch(absl::Span<const std::string_view> keys,
                           absl::Span<NodeIndex> owners) const {
  TRIVET_INVARIANT(owners.size() == keys.size(),
                   "LookupBatch requires as many owners as keys");
  internal::LookUpInBatches(internal::BestInstructionSet(), *rep_, keys,
                            owners.data());
}

absl::Span<const RingNode> HashRing::nodes() const& { return rep_->nodes; }

size_t HashRing::vnode_count() const {
  return rep_->is_even() ? rep_->arcs.size() : rep_->vnodes.size();
}

uint64_t HashRing::Fingerprint() const { return rep_->fingerprint; }

std::vector<double> HashRing::Shares() const {
  return rep_->is_even() ? internal::SharesOfArcs(*this, 1, /*by_zone=*/false)
                         : internal::SharesOfPoints(*this);
}

[[gnu::flatten]] HashRing::NodeWalk HashRing::Walk(
    std::string_view key) const& {
  return NodeWalk(rep_.get(), rep_->TokenOf(key));
}

HashRing::NodeSpan HashRing::PreferenceList(std::string_view key,
                                            NodeSpan into) const& {
  const Rep& rep = *rep_;
  const size_t wanted = std::min(into.size(), rep.placed_count);
  const Token token = rep.TokenOf(key);
  if (ABSL_PREDICT_FALSE(rep.is_even())) {
    rep.ListArc(rep.arcs.ArcOf(token), /*by_zone=*/false, into.first(wanted));
    return into.first(wanted);
  }
  size_t filled = 0;
  for (internal::Position at = rep.vnodes.At(token); filled < wanted;
       at = rep.vnodes.After(at)) {
    const RingNode* const node = &rep.nodes[rep.vnodes.OwnerAt(at)];
    const auto end = into.begin() + filled;
    if (std::find(into.begin(), end, node) == end) into[filled++] = node;
  }
  return into.first(filled);
}

// The list has one part per round. Part r holds the r-th node of each zone that
// has more than r nodes, so one walk can fill all parts. Returns the node's
// place in the first part that lacks its zone. Returns null if the node is
// already listed or would fall past the end of the list.
[[gnu::always_inline]] inline const RingNode** HashRing::Rep::PlaceByZone(
    NodeIndex index, NodeSpan list) const {
  const RingNode* const node = &nodes[index];
  const auto is_free_or_of_its_zone = [&](const RingNode* other) {
    return other == nullptr ||
           zone_of[static_cast<size_t>(other - nodes.data())] == zone_of[index];
  };
  auto part = list.begin();
  for (size_t round = 0; part != list.end(); ++round) {
    const auto left = static_cast<size_t>(list.end() - part);
    const auto part_end =
        part + std::min<size_t>(zones_deeper_than[round], left);
    const auto at = std::find_if(part, part_end, is_free_or_of_its_zone);
    if (at == part_end || *at == node) return nullptr;
    if (*at == nullptr) return at;
    part = part_end;  // This round already has a node of the zone.
  }
  return nullptr;
}

// A walk takes long to reach a *lone node*, which is the only node of its zone.
// But once the first round lacks only that zone, the lone node must take the
// round's last place, so no further walk is needed. Returns the place before
// that last place, or null if this shortcut does not apply to the list.
inline const RingNode** HashRing::Rep::PlaceBeforeLoneNode(
    NodeSpan list) const {
  if (lone_nodes.empty()) return nullptr;
  const size_t zones = zones_deeper_than[0];
  return zones >= 2 && zones <= list.size() ? &list[zones - 2] : nullptr;
}

// Fills the last place of the first round if the missing zone has a single
// node, and returns whether it did. REQUIRES: PlaceBeforeLoneNode(list) has
// just been filled.
[[gnu::noinline]] bool HashRing::Rep::PlaceLoneNode(NodeSpan list) const {
  const auto last = list.begin() + (zones_deeper_than[0] - 1);
  for (const NodeIndex lone : lone_nodes) {
    const RingNode* const node = &nodes[lone];
    if (std::count(list.begin(), last, node) == 0) {
      *last = node;
      return true;
    }
  }
  return false;
}

void HashRing::Rep::ListArc(uint32_t arc, bool by_zone, NodeSpan list,
                            NodeIndex* walked) const {
  const auto put = [&](NodeIndex node, const RingNode** place) {
    *place = &nodes[node];
    if (walked != nullptr) *walked++ = node;
  };
  if (list.size() == 1) return put(arcs.owner(arc), list.data());
  internal::Race::Cursor cursor(race, arc, list.size() * (by_zone ? 2 : 1));
  if (!by_zone) {
    for (const RingNode*& place : list) put(cursor.Next(), &place);
    return;
  }
  std::fill(list.begin(), list.end(), nullptr);
  const auto has_place = [&](NodeIndex node) {
    return PlaceByZone(node, list) != nullptr;
  };
  // Skip the shortcut for a zone with a single node if the caller wants
  // `walked`. Only the whole walk can tell where that node belongs there.
  const RingNode* const* const before_lone =
      walked == nullptr ? PlaceBeforeLoneNode(list) : nullptr;
  for (size_t left = list.size(); left > 0;) {
    const NodeIndex node = cursor.Next(has_place);
    const RingNode** const place = PlaceByZone(node, list);
    if (place == nullptr) continue;
    put(node, place);
    --left;
    if (place == before_lone && PlaceLoneNode(list)) --left;
  }
}

HashRing::NodeSpan HashRing::PreferZones(std::string_view key,
                                         NodeSpan into) const& {
  const Rep& rep = *rep_;
  const NodeSpan list = into.first(std::min(into.size(), rep.placed_count));
  const Token token = rep.TokenOf(key);
  if (ABSL_PREDICT_FALSE(rep.is_even())) {
    rep.ListArc(rep.arcs.ArcOf(token), /*by_zone=*/true, list);
    return list;
  }
  if (rep.distinct_zones.Suits(list.size())) {
    rep.distinct_zones.Fill(rep.vnodes, rep.nodes.data(), token, list);
    return list;
  }
  std::fill(list.begin(), list.end(), nullptr);
  const RingNode* const* const before_lone = rep.PlaceBeforeLoneNode(list);
  size_t left = list.size();
  for (internal::Position at = rep.vnodes.At(token); left > 0;
       at = rep.vnodes.After(at)) {
    const NodeIndex node = rep.vnodes.OwnerAt(at);
    const RingNode** const place = rep.PlaceByZone(node, list);
    if (place == nullptr) continue;
    *place = &rep.nodes[node];
    --left;
    if (place == before_lone && rep.PlaceLoneNode(list)) --left;
    if (left == 0) break;  // After(at) might read another cache line.
  }
  return list;
}

namespace {

constexpr size_t kWordBits = 32;

// Returns whether the bit was clear.
bool SetBit(uint32_t* bitmap, size_t bit) {
  uint32_t& word = bitmap[bit / kWordBits];
  const uint32_t mask = uint32_t{1} << (bit % kWordBits);
  const bool was_clear = (word & mask) == 0;
  word |= mask;
  return was_clear;
}

}  // namespace

HashRing::NodeWalk::NodeWalk(const Rep* rep, Token token) : rep_(rep) {
  if (ABSL_PREDICT_FALSE(rep_->is_even())) {
    line_ = rep_->arcs.ArcOf(token);
    slot_ = 0;
    node_ = rep_->arcs.owner(line_);
    visited_count_ = 1;
    return;
  }
  const internal::Position at = rep_->vnodes.At(token);
  line_ = at.line;
  slot_ = at.slot;
  node_ = rep_->vnodes.OwnerAt(at);
  // Mark the first node as visited. This repeats Visit, to save a call.
  if (rep_->nodes.size() <= std::size(visited_) * kWordBits) {
    SetBit(visited_, node_);
  } else {
    visited_[0] = node_;
  }
  visited_count_ = 1;
}

// Returns the next node with kEven. `line_` then holds the arc, and `visited_`
// holds the arc's first `slot_` nodes. Most walks end early, so this method
// first computes only 3 nodes, then 16, and only then all nodes, which go into
// `overflow_`.
[[gnu::noinline]] NodeIndex HashRing::NodeWalk::NextOnArc() {
  if (visited_count_ >= std::size(visited_)) {
    if (overflow_.empty()) overflow_ = rep_->race.OrderAt(line_);
    return overflow_[visited_count_];
  }
  if (visited_count_ >= slot_) {
    const size_t count =
        std::min(slot_ == 0 ? 3 : std::size(visited_), rep_->nodes.size());
    internal::Race::Cursor cursor(rep_->race, line_, count);
    for (slot_ = 0; slot_ < count; ++slot_) visited_[slot_] = cursor.Next();
  }
  return visited_[visited_count_];
}

// Marks `node` as visited, and returns true if this is its first visit.
// `visited_` is a bitmap if the ring is small enough. Otherwise `visited_`
// lists the first nodes, and the bitmap `overflow_` takes over once that list
// is full.
bool HashRing::NodeWalk::Visit(NodeIndex node) {
  if (rep_->nodes.size() <= std::size(visited_) * kWordBits)
    return SetBit(visited_, node);
  if (!overflow_.empty()) return SetBit(overflow_.data(), node);

  NodeIndex* const end = visited_ + visited_count_;
  if (std::find(visited_, end, node) != end) return false;
  if (visited_count_ < std::size(visited_)) {
    *end = node;
    return true;
  }
  overflow_.resize(rep_->nodes.size() / kWordBits + 1);
  for (const NodeIndex earlier : visited_) SetBit(overflow_.data(), earlier);
  return SetBit(overflow_.data(), node);
}

HashRing::NodeWalk::iterator HashRing::NodeWalk::begin() {
  iterator at;
  at.walk_ = rep_ == nullptr ? nullptr : this;
  return at;
}

HashRing::NodeWalk::iterator HashRing::NodeWalk::end() { return {}; }

HashRing::NodeWalk::iterator::reference
HashRing::NodeWalk::iterator::operator*() const {
  return walk_->rep_->nodes[walk_->node_];
}

HashRing::NodeWalk::iterator& HashRing::NodeWalk::iterator::operator++() {
  NodeWalk& walk = *walk_;
  if (walk.visited_count_ == walk.rep_->placed_count) {
    walk.rep_ = nullptr;
    walk_ = nullptr;
    return *this;
  }
  if (ABSL_PREDICT_FALSE(walk.rep_->is_even())) {
    walk.node_ = walk.NextOnArc();
    ++walk.visited_count_;
    return *this;
  }
  const internal::Vnodes& vnodes = walk.rep_->vnodes;
  internal::Position at = {walk.line_, walk.slot_};
  do {
    at = vnodes.After(at);
    walk.node_ = vnodes.OwnerAt(at);
  } while (!walk.Visit(walk.node_));
  walk.line_ = at.line;
  walk.slot_ = at.slot;
  ++walk.visited_count_;
  return *this;
}

TRIVET_NAMESPACE_END
}  // namespace trivet
