// SPDX-License-Identifier: Apache-2.0
//
// Diff lists the ranges of tokens that change owner between two rings. For each
// range, Diff returns a *transfer*, which names the node to copy from and the
// node to copy to.
//
// Use it to plan data movement. For example, when node c joins:
//
//   before:  ---------------a---------------------b-------------a---
//   after:   ---------------a---------c-----------b-------------a---
//                            (=======]   b -> c
//
//   for (const RangeTransfer& t : Diff(before, after)) {
//     Copy(t.from, t.to, /*keys whose token is in*/ t.range);
//   }
//
// If each key is stored on several nodes, pass the number of replicas, and the
// method of HashRing that placed them:
//
//   Diff(before, after, 3, ReplicaPolicy::kPreferenceList);
//   Diff(before, after, 3, ReplicaPolicy::kPreferZones);
//
// The source of a transfer is always a node that held the data in `before`. A
// node that is missing from `after` is the source only if no remaining member
// held the data. The transfers can therefore be carried out after the loss of a
// node, as long as one replica has survived.
//
// Thread safety: pure functions.

#ifndef TRIVET_RING_RING_DIFF_H_
#define TRIVET_RING_RING_DIFF_H_

#include <cstddef>
#include <string>
#include <vector>

#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The tokens in (after, through]. The range wraps past zero if after > through,
// and is the whole circle if after == through. To test a key, pass
// HashRing::TokenOf(key) to Contains.
struct TRIVET_EXPORT TokenRange {
  Token after;
  Token through;

  // Returns whether `token` is in the range, which may wrap past zero.
  bool Contains(Token token) const;

  friend bool operator==(const TokenRange& a, const TokenRange& b) {
    return a.after == b.after && a.through == b.through;
  }
  friend bool operator!=(const TokenRange& a, const TokenRange& b) {
    return !(a == b);
  }
};

// An instruction to copy the keys in `range`. `from` and `to` are node ids.
struct RangeTransfer {
  TokenRange range;
  std::string from;
  std::string to;

  friend bool operator==(const RangeTransfer& a, const RangeTransfer& b) {
    return a.range == b.range && a.from == b.from && a.to == b.to;
  }
  friend bool operator!=(const RangeTransfer& a, const RangeTransfer& b) {
    return !(a == b);
  }
};

// Returns the transfers that turn `before` into `after`, sorted by
// range.through. Adjacent ranges with the same source and destination are
// merged. The result is empty if and only if no token changes owner. The `from`
// of each transfer is the range's owner in `before`, even if that node was
// removed. Takes time linear in the HashRing::vnode_count() of both rings.
// REQUIRES: both rings have the same placement, key hash and secret.
TRIVET_EXPORT std::vector<RangeTransfer> Diff(const HashRing& before,
                                              const HashRing& after);

// The method of HashRing that chooses the nodes for a key's copies.
enum class ReplicaPolicy { kPreferenceList, kPreferZones };

// Like the overload above, but for data that is stored on `replicas` nodes, or
// on all nodes of a smaller ring. `policy` must name the method that chose
// those nodes, or else the plan leaves keys without some of their copies. With
// kPreferZones, changing a node's zone moves data.
//
// A range's *list* consists of the nodes that store the range's keys, in the
// order of HashRing::Walk. Returns one transfer for each node that is on a
// range's list in `after`, but not on its list in `before`. The transfers are
// sorted by range.through, and then by `to`.
//
// The time is proportional to `replicas` times the vnode_count() of both rings.
// Placement::kEven cuts the circle into many equal ranges, and this overload
// computes the list of every such range in both rings.
//
// `from` is chosen from the range's list in `before`. It is:
// 1. the first node that is also on the list in `after`, or else
// 2. the first node that is still a member of `after`, or else
// 3. the first node.
TRIVET_EXPORT std::vector<RangeTransfer> Diff(const HashRing& before,
                                              const HashRing& after,
                                              size_t replicas,
                                              ReplicaPolicy policy);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_RING_RING_DIFF_H_
