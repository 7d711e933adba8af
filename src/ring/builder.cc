// SPDX-License-Identifier: Apache-2.0
//
// HashRing::Builder applies its steps, validates the members and builds a Rep.
//
//   steps --members.h--> members --(check)--> count --ring_rep.h--> Rep

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "src/ring/arc_table.h"
#include "src/ring/compatible_placement.h"
#include "src/ring/instruction_set.h"
#include "src/ring/lookup.h"
#include "src/ring/members.h"
#include "src/ring/point.h"
#include "src/ring/ring_rep.h"
#include "src/ring/vnodes.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::Members;
using Rep = internal::RingAccess::Rep;

constexpr size_t kSecretSizeMax = 4096;

absl::Status CheckOptions(const HashRingOptions& options) {
  if (options.placement < Placement::kTrivet ||
      options.placement > Placement::kTwemproxy)
    return absl::InvalidArgumentError(
        absl::StrCat("placement is ", static_cast<int>(options.placement),
                     "; it must be a value of trivet::Placement"));
  if (options.key_hash < KeyHash::kDefault ||
      options.key_hash > KeyHash::kOneAtATime)
    return absl::InvalidArgumentError(
        absl::StrCat("key_hash is ", static_cast<int>(options.key_hash),
                     "; it must be a value of trivet::KeyHash"));
  if (options.key_hash != KeyHash::kDefault &&
      !internal::IsKetama(options.placement))
    return absl::InvalidArgumentError(
        "key_hash is set, but only the ketama placements have a choice of "
        "hash");
  if (options.vnodes_per_weight == 0)
    return absl::InvalidArgumentError(
        "vnodes_per_weight is 0; it must be at least 1");
  if (options.placement == Placement::kEven &&
      (options.arc_bits < internal::kArcBitsMin ||
       options.arc_bits > internal::kArcBitsMax))
    return absl::InvalidArgumentError(
        absl::StrCat("arc_bits is ", options.arc_bits, "; it must be ",
                     internal::kArcBitsMin, " to ", internal::kArcBitsMax));
  if (options.secret.size() > kSecretSizeMax)
    return absl::InvalidArgumentError(
        absl::StrCat("secret has ", options.secret.size(),
                     " bytes; the limit is ", kSecretSizeMax));
  return absl::OkStatus();
}

Members::Order OrderOf(Placement placement) {
  if (placement == Placement::kTwemproxy) return Members::Order::kAsTwemproxy;
  return internal::IsCompatible(placement) ? Members::Order::kByAdd
                                           : Members::Order::kById;
}

// Returns the total number of points, or an error if it exceeds the limit.
absl::StatusOr<size_t> CountPoints(const Members& members,
                                   uint32_t vnodes_per_weight) {
  uint64_t points = 0;
  for (const Members::Member& member : members.list()) {
    // Cannot overflow: adds a product of two 32-bit numbers to at most 2^24.
    points += uint64_t{member.node->weight} * vnodes_per_weight;
    if (points > internal::kPointsMax)
      return internal::InvalidNode(
          *member.node,
          absl::StrCat("of weight ", member.node->weight,
                       " brings the ring to ", points,
                       " points with vnodes_per_weight ", vnodes_per_weight,
                       "; the limit is ", internal::kPointsMax));
  }
  return points;
}

// Returns whether patching `base` is possible and much cheaper than a full
// build. A patch cannot switch between 16-bit and 32-bit owner indexes, even
// temporarily.
bool ShouldPatch(const Members& members, const Rep& base) {
  // Each changed node may cost one pass over all owners.
  constexpr size_t kNodesMax = 32;
  constexpr size_t kPartMin = 8;  // At most 1/8 of the points may change.
  using internal::Vnodes;
  const size_t changes = members.changes().size();
  if (changes > kNodesMax) return false;
  if (base.vnodes.is_wide() ? !Vnodes::IsWide(members.list().size())
                            : Vnodes::IsWide(base.nodes.size() + changes))
    return false;
  uint64_t changed = 0;
  for (const Members::Change& change : members.changes()) {
    changed += change.before == nullptr ? 0 : change.before->weight;
    changed += change.after == nullptr ? 0 : change.after->weight;
  }
  return changed * base.options.vnodes_per_weight * kPartMin <=
         base.vnodes.size();
}

// `base` may be null.
absl::StatusOr<std::shared_ptr<Rep>> FilledRep(const HashRingOptions& options,
                                               const Rep* base,
                                               const Members& members) {
  std::shared_ptr<Rep> rep;
  if (internal::IsCompatible(options.placement)) {
    rep = Rep::New(options);
    absl::Status status = rep->FillCompatible(members);
    if (!status.ok()) return status;
    return rep;
  }
  if (options.placement == Placement::kEven) {
    if (members.list().size() > internal::kEvenNodesMax)
      return absl::InvalidArgumentError(absl::StrCat(
          "the ring has ", members.list().size(),
          " nodes; the limit of kEven is ", internal::kEvenNodesMax,
          ", so use the default placement"));
    rep = Rep::New(options);
    rep->FillEven(members);
    return rep;
  }
  const absl::StatusOr<size_t> points =
      CountPoints(members, options.vnodes_per_weight);
  if (!points.ok()) return points.status();
  if (base != nullptr && ShouldPatch(members, *base)) {
    rep = Rep::NewFrom(*base);
    rep->FillFrom(*base, members);
  } else {
    rep = Rep::New(options);
    rep->Fill(members, *points);
  }
  return rep;
}

}  // namespace

HashRing::Builder::Builder(HashRingOptions options)
    : options_(std::move(options)) {}

HashRing::Builder::Builder(const HashRing& ring)
    : base_(ring.rep_), options_(ring.rep_->options) {}

HashRing::Builder& HashRing::Builder::Add(RingNode node) {
  steps_.push_back({Step::kAdd, std::move(node)});
  return *this;
}

HashRing::Builder& HashRing::Builder::Add(std::string id, uint32_t weight,
                                          std::string zone) {
  return Add(RingNode{std::move(id), weight, std::move(zone)});
}

HashRing::Builder& HashRing::Builder::Set(RingNode node) {
  steps_.push_back({Step::kSet, std::move(node)});
  return *this;
}

HashRing::Builder& HashRing::Builder::Remove(std::string_view id) {
  RingNode node;
  node.id = std::string(id);
  steps_.push_back({Step::kRemove, std::move(node)});
  return *this;
}

absl::StatusOr<HashRing> HashRing::Builder::Build() const {
  if (base_ != nullptr && steps_.empty()) return HashRing(base_);
  if (absl::Status status = CheckOptions(options_); !status.ok()) return status;

  Members members(base_ == nullptr ? absl::Span<const RingNode>()
                                   : absl::MakeConstSpan(base_->nodes),
                  OrderOf(options_.placement));
  for (const auto& [kind, node] : steps_) {
    absl::Status status = kind == Step::kAdd   ? members.Add(node)
                          : kind == Step::kSet ? members.Set(node)
                                               : members.Remove(node);
    if (!status.ok()) return status;
  }
  members.Finish();
  if (members.list().empty())
    return absl::InvalidArgumentError("the ring has 0 nodes; add at least 1");

  absl::StatusOr<std::shared_ptr<Rep>> rep =
      FilledRep(options_, base_.get(), members);
  if (!rep.ok()) return rep.status();
  (*rep)->lookups = internal::LookupsFor(internal::BestInstructionSet(), **rep);
  return HashRing(*std::move(rep));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
