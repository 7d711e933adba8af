// SPDX-License-Identifier: Apache-2.0
//
// HashRing maps keys to nodes by consistent hashing. To divide work among
// processes that come and go, the usual way is Partitions.
//
// A consistent-hash ring places several points ("virtual nodes") per node on a
// circle of 64-bit tokens. A key's token is the hash of the key. The key
// belongs to the node of the first point at or after that token. Adding or
// removing one node moves only the keys next to that node's points.
//
//   token:   0        a1      b1     a2        c1         b2       2^64
//            |---------*-------*------*---------*----------*---------|
//   owner:       a         b       a       c         b        a (wraps)
//
// A HashRing is an immutable value. A copy only increments a reference count.
// To change its nodes, which are also called members, build a new ring and
// replace your copy:
//
//   absl::StatusOr<HashRing> ring =
//       HashRing::Builder().Add("cache-1").Add("cache-2", 2).Build();
//   const RingNode& home = ring->Lookup("user:42");
//   for (const RingNode& node : ring->Walk("user:42")) Try(node);  // In order.
//
// The placement never changes; tests/golden/placement_v1.tsv records its
// expected results. Equal members and options give the same owners in every
// process, with every compiler, byte order and release of trivet. The order in
// which members were added does not matter. A node's points depend only on that
// node, so changing one node never moves a key between two other nodes. You can
// instead choose a placement that matches another program, such as nginx. Those
// placements have weaker guarantees; see placement.h.
//
// Thread safety: immutable; any number of threads may read one copy.
// Source: Karger et al., "Consistent Hashing and Random Trees", STOC 1997.

#ifndef TRIVET_RING_HASH_RING_H_
#define TRIVET_RING_HASH_RING_H_

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/attributes.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
struct RingAccess;
}  // namespace internal

// An index into HashRing::nodes(). It is valid only for the ring it came from.
using NodeIndex = uint32_t;

class TRIVET_EXPORT HashRing {
 public:
  class Builder;
  class NodeWalk;

  // Moving a ring copies it, so a moved-from ring stays usable.
  HashRing(const HashRing&) = default;
  HashRing& operator=(const HashRing&) = default;

  // Returns the node that owns `key`. Lookups never fail, do not allocate, and
  // nearly always read only one cache line of the ring's table of points.
  // References to nodes stay valid as long as any copy of this ring exists.
  const RingNode& Lookup(
      std::string_view key) const& ABSL_ATTRIBUTE_LIFETIME_BOUND;

  // Like Lookup, for a key that TokenOf has already hashed.
  const RingNode& LookupToken(Token token) const& ABSL_ATTRIBUTE_LIFETIME_BOUND;

  // Like Lookup, but returns the owner's index in nodes().
  NodeIndex LookupIndex(std::string_view key) const;

  // Returns the position of `key` on the circle.
  Token TokenOf(std::string_view key) const;

  // Sets owners[i] to LookupIndex(keys[i]). This is faster than separate
  // lookups, because the cache misses of different keys overlap. With the
  // ketama placements (see placement.h), it also hashes several keys at a time.
  // Does not allocate.
  // REQUIRES: owners.size() == keys.size().
  void LookupBatch(absl::Span<const std::string_view> keys,
                   absl::Span<NodeIndex> owners) const;

  // Returns a range that yields each node once, in ring order, starting with
  // the owner of `key`. Use it to choose nodes by health or load. The walk
  // omits nodes without points, which occur only in some placements that match
  // other programs. The walk allocates no memory for its first 16 nodes.
  NodeWalk Walk(std::string_view key) const& ABSL_ATTRIBUTE_LIFETIME_BOUND;

  // Returns the first node of Walk(key) for which keep(node) is true, or null.
  template <typename Keep>
  const RingNode* FirstWhere(std::string_view key, Keep keep) const&;

  // A buffer for the nodes that hold a key's replicas.
  using NodeSpan = absl::Span<const RingNode*>;

  // Chooses the nodes for the replicas of `key`. Fills `into` with the first
  // nodes of Walk(key), and returns the filled part. That part is shorter than
  // `into` only if too few nodes have points. For one key, the list for a small
  // `into` is a prefix of the list for a larger one. Does not allocate.
  NodeSpan PreferenceList(std::string_view key, NodeSpan into) const&;

  // Like PreferenceList, but spreads the replicas over failure domains
  // (RingNode::zone). It follows the same walk in rounds: it takes one node
  // from every zone, then a second node from every zone that has one, and so
  // on.
  //
  // PreferZones is slow if a zone has a tiny share of the ring's weight,
  // because it visits about 1 / share points to find that zone. The exception
  // is a ring with just one single-node zone, which needs no such search.
  NodeSpan PreferZones(std::string_view key, NodeSpan into) const&;

  // Returns the nodes, sorted bytewise by id. With a placement that matches
  // another program (see placement.h), the nodes are instead in that program's
  // order: as they were added, or for kTwemproxy with shorter names first.
  absl::Span<const RingNode> nodes() const& ABSL_ATTRIBUTE_LIFETIME_BOUND;

  // Returns the fraction of all hashes that each node owns, in the order of
  // nodes(). The values are exact, apart from rounding to double.
  std::vector<double> Shares() const;

  // Returns the number of points on the ring. With Placement::kEven, returns
  // the number of equal ranges (arcs) into which that placement cuts the
  // circle.
  size_t vnode_count() const;

  // Returns a digest of the nodes, weights, zones and the options that the
  // placement uses. Compare fingerprints to check that two processes agree:
  // equal values mean equal rings, barring a 64-bit collision. Like the
  // placement, the fingerprint is the same in every process and release.
  uint64_t Fingerprint() const;

  // These overloads are deleted so that the methods cannot be called on a
  // temporary ring. Their results would refer to a ring that has been
  // destroyed.
  const RingNode& Lookup(std::string_view) const&& = delete;
  const RingNode& LookupToken(Token) const&& = delete;
  NodeWalk Walk(std::string_view) const&& = delete;
  template <typename Keep>
  const RingNode* FirstWhere(std::string_view, Keep) const&& = delete;
  NodeSpan PreferenceList(std::string_view, NodeSpan) const&& = delete;
  NodeSpan PreferZones(std::string_view, NodeSpan) const&& = delete;
  absl::Span<const RingNode> nodes() const&& = delete;

 private:
  friend struct internal::RingAccess;
  struct Rep;  // The nodes and their sorted points. Immutable.
  explicit HashRing(std::shared_ptr<const Rep> rep);
  std::shared_ptr<const Rep> rep_;
};

// Records membership changes, which Build applies in order and validates. Every
// call of Build applies all recorded changes again, so do not keep one Builder
// for later changes. Start a new Builder from the resulting ring instead.
class TRIVET_EXPORT HashRing::Builder {
 public:
  explicit Builder(HashRingOptions options = {});
  // Starts from the members and options of `ring`.
  explicit Builder(const HashRing& ring);

  // Adds `node`, whose id must be new. Write Add("b", 2) and not Add({"b", 2}),
  // which is ambiguous because those braces could also make a std::string.
  Builder& Add(RingNode node);

  // Adds a node, which gets keys in proportion to its `weight`.
  Builder& Add(std::string id, uint32_t weight = 1, std::string zone = {});
  // Replaces the node that has the same id, and leaves that id's position in
  // HashRing::nodes() unchanged.
  Builder& Set(RingNode node);

  // Removes the node `id`, which must be a member.
  Builder& Remove(std::string_view id);

  // Builds the ring. Returns kInvalidArgument, with the node, the value and the
  // limit in the message, if:
  // - a weight is 0, an id is empty, or an id or zone exceeds 255 bytes
  // - Add repeats an id, or Set or Remove names an id that is not a member
  // - the ring would have no nodes, no points, or more than 2^24 points
  // - an option, the total weight or the number of nodes is out of range (see
  //   placement.h)
  //
  // All checks run before memory for the points is allocated, so the members
  // may come from untrusted input.
  absl::StatusOr<HashRing> Build() const;

 private:
  struct Step {
    enum Kind { kAdd, kSet, kRemove } kind;
    RingNode node;
  };
  // The ring that the steps change. Null if the Builder starts without members.
  std::shared_ptr<const Rep> base_;
  HashRingOptions options_;
  std::vector<Step> steps_;
};

// A single-pass range of distinct nodes. It must not outlive the last copy of
// its ring.
class TRIVET_EXPORT HashRing::NodeWalk {
 public:
  // An input iterator. Advancing it also advances its walk.
  class TRIVET_EXPORT iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = RingNode;
    using difference_type = std::ptrdiff_t;
    using pointer = const RingNode*;
    using reference = const RingNode&;
    reference operator*() const;
    pointer operator->() const { return &**this; }
    iterator& operator++();
    void operator++(int) { ++*this; }
    bool operator==(const iterator& o) const { return walk_ == o.walk_; }
    bool operator!=(const iterator& o) const { return walk_ != o.walk_; }

   private:
    friend class NodeWalk;
    NodeWalk* walk_ = nullptr;  // Null once the iterator is past the last node.
  };

  NodeWalk(const NodeWalk&) = default;  // Moving a walk copies it.
  NodeWalk& operator=(const NodeWalk&) = default;
  iterator begin();  // Resumes at the current node.

  // Returns the iterator past the last node.
  iterator end();

 private:
  friend class HashRing;
  NodeWalk(const Rep* rep, Token token);
  bool Visit(NodeIndex node);
  NodeIndex NextOnArc();

  const Rep* rep_;  // The ring. Null once the walk has ended.
  // The position of the current point. The ring's table of points consists of
  // cache lines; line_ selects a line, and slot_ selects a point in that line.
  //
  // Placement::kEven has no points. There, line_ is the range (arc) of the
  // circle that contains the key, and slot_ is the number of nodes in visited_.
  uint32_t line_, slot_;
  // The number of nodes that the walk has yielded, including the current node.
  size_t visited_count_ = 0;
  // The nodes that the walk has yielded. This is a bitmap if the ring is small
  // enough, and otherwise a list of node indexes. With Placement::kEven, it
  // lists the first nodes of the walk, which are computed ahead.
  uint32_t visited_[16] = {};
  // Replaces visited_ when the list in visited_ is full. It is a bitmap of the
  // yielded nodes, or with Placement::kEven, a list of all nodes of the walk.
  std::vector<uint32_t> overflow_;
  NodeIndex node_;  // The current node.
};

template <typename Keep>
const RingNode* HashRing::FirstWhere(std::string_view key, Keep keep) const& {
  for (const RingNode& node : Walk(key))
    if (keep(node)) return &node;
  return nullptr;
}

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_RING_HASH_RING_H_
