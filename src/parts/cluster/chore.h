// SPDX-License-Identifier: Apache-2.0
//
// A chore is one short job of background work on a node's store. The
// ChangeMachine asks for it, and the Keeper runs it.

#ifndef TRIVET_SRC_PARTS_CLUSTER_CHORE_H_
#define TRIVET_SRC_PARTS_CLUSTER_CHORE_H_

#include "src/parts/cluster/messages.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

struct Chore {
  // True if no *page* (batch of rows for other nodes) is in flight, so the
  // chore may build the next page.
  bool wants_page = false;
  // True if the last page that this node sent has been stored by all its
  // receivers.
  bool has_delivered = false;
};

struct ChoreResult {
  Report report;
  Page page;
  bool has_more = false;
};

// Flow is the policy for writes to the *groups* (partitions of rows) that are
// moving off a node. Such writes are unrestricted, throttled to the speed of
// copying, or paused.
enum class Flow { kFree, kLimited, kPaused };

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_CHORE_H_
