// SPDX-License-Identifier: Apache-2.0

#include "trivet/ring/bounded_load.h"

#include <cmath>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/attributes.h"
#include "absl/base/optimization.h"
#include "absl/numeric/int128.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/invariant.h"
#include "src/ring/race.h"
#include "src/ring/ring_rep.h"
#include "src/ring/vnodes.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

constexpr double kEpsilonMin = 0x1p-20;
constexpr double kEpsilonMax = 0x1p20;
constexpr double kOne = 0x1p32;  // A factor of 1.

}  // namespace

absl::StatusOr<BoundedLoad> BoundedLoad::Create(const HashRing& ring,
                                                double epsilon) {
  // The negated form also rejects NaN.
  if (!(epsilon >= kEpsilonMin && epsilon <= kEpsilonMax)) {
    return absl::InvalidArgumentError(absl::StrCat("epsilon is ", epsilon,
                                                   "; it must be ", kEpsilonMin,
                                                   " to ", kEpsilonMax));
  }
  return BoundedLoad(ring,
                     static_cast<uint64_t>(std::llround((1 + epsilon) * kOne)));
}

BoundedLoad::BoundedLoad(const HashRing& ring, uint64_t factor)
    : ring_(ring), factor_(factor) {
  SetRing(ring_);
}

// For an integer load, load < ceil(x) is equivalent to load < x. Multiplying
// load < (1 + epsilon) (total + 1) w / W by W makes the comparison exact.
ABSL_ATTRIBUTE_ALWAYS_INLINE inline bool BoundedLoad::HasCapacity(
    const Counter& counter) const {
  const absl::uint128 load = absl::uint128(counter.load) * weight_total_ << 32;
  return load < absl::uint128(factor_) * (total_ + 1) * counter.weight;
}

BoundedLoad::Unit BoundedLoad::Assign(std::string_view key) {
  const internal::RingAccess::Rep& rep = internal::RingAccess::Of(ring_);
  const Token token = rep.TokenOf(key);
  NodeIndex node = rep.OwnerAt(token);
  if (ABSL_PREDICT_FALSE(!HasCapacity(counters_[counter_of_[node]])))
    node = NextWithCapacity(token);
  const uint32_t number = counter_of_[node];
  Counter& counter = counters_[number];
  ++counter.load;
  ++total_;
  return Unit(number, node, counter.id);
}

// Equivalent to Walk, but needs no visited set: a node that comes up again is
// still full.
NodeIndex BoundedLoad::NextWithCapacity(Token token) const {
  const internal::RingAccess::Rep& rep = internal::RingAccess::Of(ring_);
  if (rep.is_even()) {
    const auto has_capacity = [this](NodeIndex node) {
      return HasCapacity(counters_[counter_of_[node]]);
    };
    internal::Race::Cursor cursor(rep.race, rep.arcs.ArcOf(token), 2);
    while (true) {
      const NodeIndex node = cursor.Next(has_capacity);
      if (has_capacity(node)) return node;
    }
  }
  const internal::Vnodes& vnodes = rep.vnodes;
  internal::Position at = vnodes.At(token);
  while (!HasCapacity(counters_[counter_of_[vnodes.OwnerAt(at)]]))
    at = vnodes.After(at);
  return vnodes.OwnerAt(at);
}

void BoundedLoad::Finish(Unit unit) {
  TRIVET_INVARIANT(unit.id_ != nullptr && unit.counter_ < counters_.size() &&
                       unit.id_ == counters_[unit.counter_].id,
                   "Finish requires a unit that was assigned here");
  Counter& counter = counters_[unit.counter_];
  --counter.load;
  if (counter.weight > 0) --total_;
}

// All allocations come first, so a failed one leaves the loads unchanged.
void BoundedLoad::SetRing(const HashRing& ring) {
  std::map<std::string_view, uint32_t> taken;
  std::vector<uint32_t> free;
  for (uint32_t counter = 0; counter < counters_.size(); ++counter) {
    if (counters_[counter].load > 0) {
      taken.emplace(ids_[counter], counter);
    } else {
      free.push_back(counter);
    }
  }
  const internal::RingAccess::Rep& rep = internal::RingAccess::Of(ring);
  std::vector<uint32_t> counter_of;
  std::vector<std::pair<uint32_t, std::string>> names;
  counter_of.reserve(rep.nodes.size());
  names.reserve(rep.nodes.size());
  for (const RingNode& node : rep.nodes) {
    if (const auto found = taken.find(node.id); found != taken.end()) {
      counter_of.push_back(found->second);
      continue;
    }
    if (free.empty()) {
      free.push_back(static_cast<uint32_t>(counters_.size()));
      counters_.reserve(rep.nodes.size() + taken.size());
      ids_.emplace_back();
      counters_.emplace_back().id = &ids_.back();
    }
    counter_of.push_back(free.back());
    names.emplace_back(free.back(), node.id);
    free.pop_back();
  }

  ring_ = ring;
  counter_of_ = std::move(counter_of);
  for (auto& [counter, id] : names) ids_[counter].swap(id);
  total_ = weight_total_ = 0;
  for (Counter& counter : counters_) counter.weight = 0;
  for (NodeIndex node = 0; node < rep.nodes.size(); ++node) {
    if (!rep.IsPlaced(node)) continue;  // It can never be assigned work.
    Counter& counter = counters_[counter_of_[node]];
    counter.weight = rep.nodes[node].weight;
    total_ += counter.load;
    weight_total_ += counter.weight;
  }
}

TRIVET_NAMESPACE_END
}  // namespace trivet
