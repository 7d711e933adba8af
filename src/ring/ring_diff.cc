// SPDX-License-Identifier: Apache-2.0
//
// Diff goes once around the circle, backwards, over the points of both rings:
//
//   arcs      ...  (t3, t4]   (t2, t3]   (t1, t2]   (last, t1]
//   had/has        the preference lists of each arc in both rings
//   transfers      one per node that enters a list; adjacent ones are merged
//
// Going backwards, each preference list follows from the previous one in O(k):
// the owner of the point just passed moves to the front.

#include "trivet/ring/ring_diff.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "src/internal/invariant.h"
#include "src/ring/key_hash.h"
#include "src/ring/ring_rep.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using Rep = internal::RingAccess::Rep;

// An index into the sorted union of both rings' ids.
using Member = uint32_t;

// Returns node indices in id order. Compatible placements do not sort nodes.
std::vector<NodeIndex> ById(const std::vector<RingNode>& nodes) {
  std::vector<NodeIndex> order(nodes.size());
  std::iota(order.begin(), order.end(), NodeIndex{0});
  const auto by_id = [&nodes](NodeIndex a, NodeIndex b) {
    return nodes[a].id < nodes[b].id;
  };
  if (!std::is_sorted(order.begin(), order.end(), by_id))
    std::sort(order.begin(), order.end(), by_id);
  return order;
}

struct MemberUnion {
  MemberUnion(const std::vector<RingNode>& before,
              const std::vector<RingNode>& after)
      : of_before(before.size()), of_after(after.size()) {
    const std::vector<NodeIndex> b_order = ById(before);
    const std::vector<NodeIndex> a_order = ById(after);
    auto b = b_order.begin();
    auto a = a_order.begin();
    while (b != b_order.end() || a != a_order.end()) {
      const int order = b == b_order.end() ? 1
                        : a == a_order.end()
                            ? -1
                            : before[*b].id.compare(after[*a].id);
      const auto member = static_cast<Member>(ids.size());
      ids.push_back(order <= 0 ? &before[*b].id : &after[*a].id);
      stays.push_back(order >= 0);
      if (order <= 0) of_before[*b++] = member;
      if (order >= 0) of_after[*a++] = member;
    }
  }

  std::vector<const std::string*> ids;
  std::vector<bool> stays;        // Is a member of `after`.
  std::vector<Member> of_before;  // By NodeIndex.
  std::vector<Member> of_after;
};

// Tracks one ring's preference list while Diff moves backwards over the arcs.
class PreferenceListCursor {
 public:
  PreferenceListCursor(const Rep& rep, const std::vector<Member>& member_of,
                       size_t member_count, size_t replicas,
                       ReplicaPolicy policy)
      : rep_(rep),
        member_of_(member_of),
        listed_(member_count),
        vnodes_left_(rep.vnodes.size()) {
    // Tokens past the last point wrap around, so start with the preference list
    // of the first point.
    const size_t size = std::min(replicas, rep.placed_count);
    for (size_t v = 0; list_.size() < size; ++v) {
      const Member owner = member_of_[rep_.vnodes.owner(v)];
      if (!listed_[owner]) list_.push_back(owner);
      listed_[owner] = true;
    }
    if (policy == ReplicaPolicy::kPreferZones) UseZones();
  }

  // Returns the next token going backwards, or nullopt after the first point.
  std::optional<Token> Next() const {
    if (vnodes_left_ == 0) return std::nullopt;
    return rep_.vnodes.token(vnodes_left_ - 1);
  }

  // Moves to the arc that ends at `token`. REQUIRES: token >= Next().
  void MoveTo(Token token) {
    while (Next() == token) {
      MoveToFront(member_of_[rep_.vnodes.owner(vnodes_left_ - 1)]);
      --vnodes_left_;
    }
  }

  absl::Span<const Member> list() const { return list_; }
  bool Contains(Member member) const { return listed_[member]; }

 private:
  void UseZones() {
    zone_of_.resize(listed_.size());
    for (size_t node = 0; node < member_of_.size(); ++node) {
      zone_of_[member_of_[node]] = rep_.zone_of[node];
    }
    zone_counts_.resize(rep_.zone_sizes.size());
    // The nodes of a small zone may be anywhere on the ring, so computing the
    // first list takes a pass over all points.
    for (size_t v = rep_.vnodes.size(); v > 0; --v) {
      MoveToFront(member_of_[rep_.vnodes.owner(v - 1)]);
    }
  }

  // Returns the position of the member that `newcomer` displaces: the last one,
  // or with zones the last one of the zones that have the most members.
  size_t Displaced(Member newcomer) {
    if (zone_of_.empty()) return list_.size() - 1;
    for (const Member member : list_) zone_counts_[zone_of_[member]] = 0;
    zone_counts_[zone_of_[newcomer]] = 1;
    std::pair<uint32_t, size_t> worst;
    for (size_t i = 0; i < list_.size(); ++i) {
      worst = std::max(worst, {++zone_counts_[zone_of_[list_[i]]], i});
    }
    return worst.second;
  }

  void MoveToFront(Member owner) {
    auto at = list_.begin();
    if (listed_[owner]) {
      at = std::find(list_.begin(), list_.end(), owner);
    } else {
      at += static_cast<ptrdiff_t>(Displaced(owner));
      listed_[*at] = false;
      listed_[owner] = true;
      *at = owner;
    }
    std::rotate(list_.begin(), at, at + 1);
  }

  const Rep& rep_;
  const std::vector<Member>& member_of_;
  std::vector<bool> listed_;           // By Member.
  std::vector<Member> list_;           // In ring order.
  std::vector<uint32_t> zone_of_;      // By Member. Empty if zones are ignored.
  std::vector<uint32_t> zone_counts_;  // Scratch space of Displaced.
  size_t vnodes_left_;
};

// Like PreferenceListCursor, but for kEven, where the lists of adjacent arcs
// are unrelated.
class ArcCursor {
 public:
  ArcCursor(const Rep& rep, const std::vector<Member>& member_of,
            size_t member_count, size_t replicas, ReplicaPolicy policy)
      : rep_(rep),
        member_of_(member_of),
        by_zone_(policy == ReplicaPolicy::kPreferZones),
        arc_(rep.arcs.size()),
        listed_at_(member_count, arc_),
        list_(std::min(replicas, rep.nodes.size())),
        scratch_(list_.size()) {}

  std::optional<Token> Next() const {
    if (arc_ == 0) return std::nullopt;
    return rep_.arcs.LastTokenOf(arc_ - 1);
  }

  void MoveTo(Token token) {
    if (rep_.arcs.ArcOf(token) == arc_)
      return;  // The other ring has more arcs.
    rep_.ListArc(--arc_, by_zone_, absl::MakeSpan(scratch_), list_.data());
    for (Member& entry : list_) {
      entry = member_of_[entry];
      listed_at_[entry] = arc_;
    }
  }

  absl::Span<const Member> list() const { return list_; }
  bool Contains(Member member) const { return listed_at_[member] == arc_; }

 private:
  const Rep& rep_;
  const std::vector<Member>& member_of_;
  const bool by_zone_;
  uint32_t arc_;
  std::vector<uint32_t> listed_at_;  // By Member: the latest arc that lists it.
  std::vector<Member> list_;         // In the order of arrival.
  std::vector<const RingNode*> scratch_;
};

// Chooses the node to copy an arc from, by the rules in ring_diff.h.
template <typename Cursor>
Member SourceOf(const Cursor& had, const Cursor& has,
                const MemberUnion& members) {
  for (const Member member : had.list())
    if (has.Contains(member)) return member;
  for (const Member member : had.list())
    if (members.stays[member]) return member;
  return had.list().front();
}

// Collects transfers in descending token order and merges adjacent ones.
class TransferLog {
 public:
  explicit TransferLog(size_t member_count) : latest_to_(member_count, kNone) {}

  void Add(TokenRange arc, Member from, Member to) {
    if (latest_to_[to] != kNone) {
      Transfer& latest = transfers_[latest_to_[to]];
      if (latest.from == from && latest.range.after == arc.through) {
        latest.range.after = arc.after;
        return;
      }
    }
    latest_to_[to] = transfers_.size();
    transfers_.push_back({arc, from, to});
  }

  // Merges the transfers that meet at `last`, where the scan began and ended.
  void Close(Token last) {
    size_t kept = 0;
    for (const Transfer& t : transfers_) {
      Transfer& latest = transfers_[latest_to_[t.to]];
      const bool continues = &t != &latest && t.from == latest.from &&
                             t.range.through == last &&
                             latest.range.after == last;
      if (continues) {
        latest.range.after = t.range.after;
      } else {
        transfers_[kept++] = t;
      }
    }
    transfers_.resize(kept);
  }

  // Returns the transfers in token order, with ids instead of indices.
  std::vector<RangeTransfer> Finish(
      const std::vector<const std::string*>& ids) && {
    std::sort(transfers_.begin(), transfers_.end(),
              [](const Transfer& a, const Transfer& b) {
                return std::tie(a.range.through, a.to) <
                       std::tie(b.range.through, b.to);
              });
    std::vector<RangeTransfer> named;
    named.reserve(transfers_.size());
    for (const Transfer& t : transfers_)
      named.push_back({t.range, *ids[t.from], *ids[t.to]});
    return named;
  }

 private:
  struct Transfer {
    TokenRange range;
    Member from;
    Member to;
  };
  static constexpr size_t kNone = ~size_t{0};
  std::vector<Transfer> transfers_;
  std::vector<size_t> latest_to_;  // By Member: index of its last transfer.
};

template <typename Cursor>
std::vector<RangeTransfer> Transfers(const Rep& b, const Rep& a,
                                     size_t replicas, ReplicaPolicy policy) {
  const MemberUnion members(b.nodes, a.nodes);
  const size_t count = members.ids.size();
  Cursor had(b, members.of_before, count, replicas, policy);
  Cursor has(a, members.of_after, count, replicas, policy);
  TransferLog log(count);
  const Token last = std::max(had.Next(), has.Next()).value_or(0);
  for (std::optional<Token> through = last; through.has_value();) {
    had.MoveTo(*through);
    has.MoveTo(*through);
    const std::optional<Token> next = std::max(had.Next(), has.Next());
    const TokenRange arc = {next.value_or(last), *through};
    const Member source = SourceOf(had, has, members);
    for (const Member member : has.list())
      if (!had.Contains(member)) log.Add(arc, source, member);
    through = next;
  }
  log.Close(last);
  return std::move(log).Finish(members.ids);
}

}  // namespace

bool TokenRange::Contains(Token token) const {
  return after < through ? after < token && token <= through
                         : after < token || token <= through;
}

std::vector<RangeTransfer> Diff(const HashRing& before, const HashRing& after) {
  return Diff(before, after, 1, ReplicaPolicy::kPreferenceList);
}

std::vector<RangeTransfer> Diff(const HashRing& before, const HashRing& after,
                                size_t replicas, ReplicaPolicy policy) {
  const Rep& b = internal::RingAccess::Of(before);
  const Rep& a = internal::RingAccess::Of(after);
  TRIVET_INVARIANT(
      b.options.placement == a.options.placement &&
          internal::KeyHashOf(b.options.placement, b.options.key_hash) ==
              internal::KeyHashOf(a.options.placement, a.options.key_hash) &&
          b.options.secret == a.options.secret,
      "Diff requires rings of equal placement and secret, with one key hash");
  if (replicas == 0) return {};

  return b.is_even() ? Transfers<ArcCursor>(b, a, replicas, policy)
                     : Transfers<PreferenceListCursor>(b, a, replicas, policy);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
