// SPDX-License-Identifier: Apache-2.0
//
// Members applies a builder's steps to a list of nodes.
//
//   base    [ a, b, c ]         steps: Remove(b), Set(c), Add(d)
//   list    [ a, c', d ]        a from the base, c' and d from the steps
//   changes b gone, c -> c', d new
//
// It stores pointers to the nodes of the base and of the steps, so those must
// outlive it.

#ifndef TRIVET_SRC_RING_MEMBERS_H_
#define TRIVET_SRC_RING_MEMBERS_H_

#include <cstddef>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "trivet/config.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns a kInvalidArgument error that names `node`.
absl::Status InvalidNode(const RingNode& node, const std::string& what);

class Members {
 public:
  // The order of nodes(): by id, as they were added, or as twemproxy sorts
  // them.
  enum class Order { kById, kByAdd, kAsTwemproxy };

  static constexpr NodeIndex kNone = std::numeric_limits<NodeIndex>::max();

  struct Member {
    const RingNode* node;
    NodeIndex before;  // Its index in the base if it is unchanged, else kNone.
  };

  // `before` is null for an added node, and `after` for a removed one. The
  // indices give the node's position, or its insertion point, in the base and
  // in list().
  struct Change {
    const RingNode* before;
    const RingNode* after;
    NodeIndex index_before;
    NodeIndex index_after;
  };

  // REQUIRES: `base` is sorted by `order`.
  Members(absl::Span<const RingNode> base, Order order);

  // Return kInvalidArgument if the node exceeds a limit, Add repeats an id, or
  // Set or Remove names an id that is not a member.
  absl::Status Add(const RingNode& node);
  absl::Status Set(const RingNode& node);
  absl::Status Remove(const RingNode& node);

  // Computes list() and changes(). Call it once, after the last step.
  void Finish();
  const std::vector<Member>& list() const { return list_; }
  // Sorted by id. Empty unless the order is kById.
  const std::vector<Change>& changes() const { return changes_; }

 private:
  struct Edit {
    const RingNode* node;  // Null if removed.
    size_t sequence;       // Position in the order of Add.
  };

  bool Has(std::string_view id) const;
  void FinishById();

  absl::Span<const RingNode> base_;
  Order order_;
  size_t next_sequence_;
  std::map<std::string_view, Edit> edits_;  // Unless kById, with the base.
  std::vector<Member> list_;
  std::vector<Change> changes_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_RING_MEMBERS_H_
