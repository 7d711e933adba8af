// SPDX-License-Identifier: Apache-2.0
//
// RepairCluster: makes a stopped Cluster usable again after the store of a node
// was lost, or was restored from a backup. It cannot bring back lost changes.
// See src/manual/runbooks/own-server-disk-lost.md.
//
// Thread safety: calls that share no store may overlap.

#ifndef TRIVET_PARTS_CLUSTER_REPAIR_CLUSTER_H_
#define TRIVET_PARTS_CLUSTER_REPAIR_CLUSTER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// What the operator knows about the incident, and allows the repair to do.
struct ClusterRepairOptions {
  // The nodes whose stores are new and empty, or come from a backup. If the set
  // is empty, the call only checks the stores for signs of a loss.
  std::set<std::string> damaged;

  // If true, the call writes nothing. It returns the report or the refusal that
  // a real run on the same stores would return.
  bool dry_run = false;

  // After a repair, each node deletes the rows that another node owns. Around a
  // change of nodes, such a row can be the last copy of a lost row, and the
  // call then refuses to repair. Set this field to repair anyway, once you have
  // backed up every store.
  bool may_delete_copies = false;

  // A number that is at least the value of each fencing token that was ever
  // granted. Later tokens will be higher. The call requires it if the highest
  // token may be lost: when the only lock node is damaged, or a majority of
  // several, or when a change of the lock nodes was unfinished. Pass 0 if
  // nothing checks your tokens.
  std::optional<uint64_t> highest_token;
};

// What a repair has done, or would do. The texts are for people, and may change
// between releases.
struct TRIVET_EXPORT ClusterRepairReport {
  // A branch that was prepared on a node, and that the repair has finished.
  struct FinishedBranch {
    TxnId id;
    std::string node;
    Decision decision = Decision::kAbort;

    // The idempotency key of the request, and its parts on `node`. Both are
    // empty if the transaction was a step of a change of nodes.
    std::string key;
    std::vector<Part> parts;

    // True if the request may now have taken effect in only some of its groups,
    // or if the repair has aborted a request that may have succeeded.
    bool may_be_incomplete = false;
  };

  // Returns the whole report as lines of text.
  std::string ToString() const;

  std::vector<FinishedBranch> branches;

  // The other changes to the stores.
  std::vector<std::string> changes;

  // What the damaged nodes have lost, as far as the stores show it. A lost
  // commit is incomplete if it also had parts on another node. A request whose
  // groups were all on the damaged node usually leaves no trace, whichever node
  // received it. So a count of lost commits can be far below the number of lost
  // requests.
  std::vector<std::string> losses;
};

// Repairs the stores of a cluster whose nodes have all stopped. The call
// finishes each prepared branch, and commits it if any store proves that its
// transaction has committed. It gives the damaged nodes the current membership
// list, accepts their lost commits, and keeps fencing tokens from falling. It
// also removes the mark that keeps a node from starting on a backup.
//
// `stores` maps each node's name to its store, and must have every node of the
// cluster. It may also have removed nodes, whose stores are only read. The
// stores are not owned, and nothing else may use them during the call.
// `cluster` is the options with which you open the nodes. Only `groups` and
// `host.lock_nodes` are read.
//
// Blocks, and calls the stores on the calling thread. It needs no network, and
// makes one write to each store, after all checks have passed.
//   kInvalidArgument     An argument is invalid.
//   kFailedPrecondition  The call cannot decide, and has changed nothing. For
//                        example, a store is missing, is in use, belongs to
//                        another node or cluster, or shows a loss although its
//                        node is not in `damaged`. The message names the way
//                        out.
//   kDataLoss            One of trivet's entries is damaged. Nothing has
//                        changed.
//   kUnimplemented       A newer version of trivet wrote a store.
//   kUnavailable         A call of a store has failed.
// After kUnavailable or a crash, repeat the call with the same arguments before
// you start any node. The repeat takes the same decisions, but its report omits
// what was already done, so keep the report of a dry run.
TRIVET_EXPORT absl::StatusOr<ClusterRepairReport> RepairCluster(
    const std::map<std::string, KeyValueStore*>& stores,
    const ClusterOptions& cluster, const ClusterRepairOptions& options);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_CLUSTER_REPAIR_CLUSTER_H_
