// SPDX-License-Identifier: Apache-2.0
//
// Commits or aborts each prepared branch in the stores of a stopped cluster.
//
// Beside the logs, two kinds of entries prove a commit. A *marker* has the id
// of a committed transaction, and a *receipt* has the idempotency key and the
// results of a committed request.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/repair/steps.h"
#include "src/parts/cluster/repair/stopped_node.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/cluster/store/receipts.h"
#include "src/parts/cluster/store/refusals.h"
#include "src/parts/cluster/store/survey.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/txn/audit/tally.h"
#include "trivet/parts/cluster/repair_cluster.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

using FinishedBranch = ClusterRepairReport::FinishedBranch;

// An OpenBranch pairs a prepared branch with its entry in the report.
struct OpenBranch {
  StoppedNode* node;
  std::string entry_key;
  const BranchEntry* entry;
  FinishedBranch outcome;
};

FinishedBranch DescribeBranch(const StoppedNode& node,
                              const BranchEntry& entry) {
  FinishedBranch branch;
  branch.id = entry.id;
  branch.node = node.name();
  // `entry.key` is the idempotency key. It is set only in a branch that the
  // node prepared as an embed::Host, before it became part of a Cluster. Other
  // branches have the idempotency key in their receipts.
  if (!entry.key.empty()) {
    branch.key = entry.key;
    branch.parts.push_back({"", entry.work});
    return branch;
  }
  for (const auto& [row, write] : entry.rows) {
    if (IsIn(Table::kReceipt, row)) branch.key = Receipts::RequestIn(row);
  }
  const std::optional<GroupOrder> order = Unseal<GroupOrder>(entry.work);
  if (!order.has_value() || order->verb != Verb::kRun) return branch;
  for (const auto& [group, parts] : order->work) {
    for (const std::string& work : parts) branch.parts.push_back({group, work});
  }
  return branch;
}

// Decides whether each prepared branch commits or aborts, from the evidence in
// all stores. The evidence must be read before any branch is finished.
class CommitEvidence {
 public:
  CommitEvidence(RepairState* repair, const std::vector<OpenBranch>& open);

  void Decide(OpenBranch* branch);

 private:
  void FindReceipts(Names wanted);
  StoppedNode* CoordinatorFor(const TxnId& id) const;
  const Names* VotersOf(const TxnId& id) const;
  bool HasCommittedAnywhere(const TxnId& id) const;
  bool MayBeReused(const TxnId& id) const;
  bool IsUntouched(const OpenBranch& branch) const;
  bool NeedsReceipt(const OpenBranch& branch) const;
  bool IsConfirmed(const OpenBranch& branch) const;
  bool IsTableInUse(const OpenBranch& branch) const;
  bool MayBeTrimmed(const OpenBranch& branch) const;
  bool MayLackAPart(const TxnId& id) const;
  bool MayHaveOtherParts(const OpenBranch& branch) const;

  RepairState& repair_;
  // The idempotency keys of requests that are known to have committed. The set
  // may be incomplete, because it covers only the branches for which
  // NeedsReceipt is true.
  Names committed_keys_;
};

CommitEvidence::CommitEvidence(RepairState* repair,
                               const std::vector<OpenBranch>& open)
    : repair_(*repair) {
  Names wanted;
  for (const OpenBranch& branch : open) {
    const FinishedBranch& outcome = branch.outcome;
    if (!NeedsReceipt(branch)) continue;
    // After an operator has called ResolveTransaction, a branch can be
    // committed in the log but still prepared in the store. The branch's
    // request then counts as committed, although its receipt is not stored yet.
    if (branch.node->DecisionOn(outcome.id) == Decision::kCommit) {
      committed_keys_.insert(outcome.key);
    } else {
      wanted.insert(outcome.key);
    }
  }
  FindReceipts(std::move(wanted));
}

// Looks for a receipt for each idempotency key in `wanted`, and adds the keys
// that have one to committed_keys_. Receipts are stored by group, and a branch
// does not name the other groups of its request. So this method cannot look a
// receipt up directly, and must scan all receipts.
void CommitEvidence::FindReceipts(Names wanted) {
  const std::string first = KeyOf(Table::kReceipt);
  for (auto& [name, node] : repair_.all) {
    if (wanted.empty()) return;
    node.edit().Scan(
        first, EndOf(first),
        [&](const std::string& key, const std::string& value) {
          const auto entry = Unseal<Receipt>(value, key);
          if (entry.has_value() && Refusals::IsRefusal(*entry)) return true;
          committed_keys_.insert(wanted.extract(Receipts::RequestIn(key)));
          return !wanted.empty();
        });
  }
}

// Returns null if no store has the log of the transaction's coordinator.
StoppedNode* CommitEvidence::CoordinatorFor(const TxnId& id) const {
  const auto found = repair_.all.find(NodeOfRole(id.coordinator));
  if (found == repair_.all.end()) return nullptr;
  StoppedNode& node = found->second;
  return node.coordinator() == id.coordinator ? &node : nullptr;
}

// Returns the nodes that have voted yes on `id`, or null if the coordinator's
// log has no commit of `id`.
const Names* CommitEvidence::VotersOf(const TxnId& id) const {
  const StoppedNode* const coordinator = CoordinatorFor(id);
  if (coordinator == nullptr) return nullptr;
  const auto commit = coordinator->commits().find(id.number);
  return commit == coordinator->commits().end() ? nullptr : &commit->second;
}

bool CommitEvidence::HasCommittedAnywhere(const TxnId& id) const {
  for (auto& [name, node] : repair_.all) {
    if (node.DecisionOn(id) == Decision::kCommit) return true;
  }
  return false;
}

// A node that was started from a backup has forgotten the transaction ids that
// it issued after the backup, and may issue them again.
bool CommitEvidence::MayBeReused(const TxnId& id) const {
  const StoppedNode* const coordinator = CoordinatorFor(id);
  return coordinator != nullptr && coordinator->is_damaged();
}

// Returns true if neither the branch's node nor the coordinator's node is
// damaged. In that case, the coordinator's log is enough to decide the branch,
// because a coordinator keeps each commit in its log until all nodes have
// applied the commit.
bool CommitEvidence::IsUntouched(const OpenBranch& branch) const {
  const StoppedNode* const coordinator = CoordinatorFor(branch.outcome.id);
  return coordinator != nullptr && !coordinator->is_damaged() &&
         !branch.node->is_damaged();
}

// Returns whether the receipts must be searched for the branch's request. The
// search is slow, so it is done in only two cases. If the branch's transaction
// id may have been reused, a receipt confirms that a commit with that id
// belongs to this request. If no commit has that id, a receipt shows that the
// request has committed anyway.
bool CommitEvidence::NeedsReceipt(const OpenBranch& branch) const {
  const TxnId& id = branch.outcome.id;
  if (branch.outcome.key.empty() || IsUntouched(branch) ||
      VotersOf(id) != nullptr)
    return false;
  return MayBeReused(id) || !HasCommittedAnywhere(id);
}

// R3: a coordinator that was restored from a backup can reuse transaction ids.
// So a stored commit with this branch's id may belong to another request.
// Returns whether the commit belongs to this branch's request. The result
// matters only if some store has such a commit.
bool CommitEvidence::IsConfirmed(const OpenBranch& branch) const {
  const FinishedBranch& outcome = branch.outcome;
  if (!MayBeReused(outcome.id) || !branch.entry->key.empty()) return true;
  if (!outcome.key.empty()) return committed_keys_.count(outcome.key) > 0;
  const TableOrder order =
      Unseal<TableOrder>(branch.entry->work).value_or(TableOrder());
  return std::any_of(repair_.all.begin(), repair_.all.end(),
                     [&order](const auto& other) {
                       return other.second.table().number >= order.table.number;
                     });
}

// Returns whether the branch sets a table that some store already has. A
// joining node takes a committed table from a report, without a vote or a
// marker. So that node's table can be the only proof of the commit.
//
// The proof holds only for a branch on an undamaged node, where no other
// attempt can have committed the table while this branch was prepared. A
// damaged node needs no proof, because it gets the newest table anyway (R4).
bool CommitEvidence::IsTableInUse(const OpenBranch& branch) const {
  if (branch.node->is_damaged() || IsUntouched(branch)) return false;
  const auto order = Unseal<TableOrder>(branch.entry->work);
  if (!order.has_value() || order->verb != Verb::kSetTable) return false;
  return std::any_of(repair_.all.begin(), repair_.all.end(),
                     [&order](const auto& other) {
                       return other.second.HasTable(order->table);
                     });
}

// Returns whether the coordinator may have trimmed the branch's commit from its
// log. A coordinator keeps a commit until the branch's node has applied it. So
// the commit can be gone only if the node's store is older than the log. The
// ids of the remaining commits prove nothing, because a compaction keeps old
// commits that are still unacknowledged.
bool CommitEvidence::MayBeTrimmed(const OpenBranch& branch) const {
  StoppedNode* const coordinator = CoordinatorFor(branch.outcome.id);
  return branch.node->is_damaged() && coordinator != nullptr &&
         coordinator != branch.node &&
         coordinator->coordinator_log().is_trimmed();
}

// Returns whether a damaged node may have lost its branch of the committed
// transaction `id`.
bool CommitEvidence::MayLackAPart(const TxnId& id) const {
  const Names* const voters = VotersOf(id);
  for (auto& [name, node] : repair_.all) {
    if (!node.is_damaged()) continue;
    if (voters != nullptr && voters->count(name) == 0) continue;
    const bool is_prepared =
        std::any_of(node.branches().begin(), node.branches().end(),
                    [&id](const auto& entry) { return entry.second.id == id; });
    if (!is_prepared &&
        !internal::MayHaveCommitted(id.number, node.MarkersOf(id.coordinator)))
      return true;
  }
  return false;
}

// Returns whether the request of an aborted branch may have committed anyway.
// That can happen in two ways. Another attempt of the request may have
// committed. Or this attempt may have committed elsewhere, and the proof is
// gone: the proof was on a node that has been removed, or the commit's log
// record or marker has been deleted.
bool CommitEvidence::MayHaveOtherParts(const OpenBranch& branch) const {
  const TxnId& id = branch.outcome.id;
  if (IsUntouched(branch)) return false;
  if (committed_keys_.count(branch.outcome.key) > 0) return true;
  if (MayBeTrimmed(branch)) return true;
  for (const auto& [member, weight] : branch.node->table().members) {
    if (repair_.all.count(member) == 0) return true;
  }
  for (auto& [name, node] : repair_.all) {
    internal::MarkerTables* const markers = node.MarkersOf(id.coordinator);
    const internal::Tally tally =
        markers->ReadTally().value_or(internal::Tally());
    // Commit markers expire in order. So if an earlier marker still exists,
    // this transaction's marker cannot have expired.
    if (id.number < tally.horizon &&
        markers->CountMarkers({}, id.number, {}) == 0 &&
        markers->CountMarkers({}, tally.horizon, {}) != tally.count)
      return true;
  }
  return false;
}

// R2: the branch commits if a log, marker or table proves the commit. Otherwise
// the branch aborts.
void CommitEvidence::Decide(OpenBranch* branch) {
  FinishedBranch& outcome = branch->outcome;
  const TxnId& id = outcome.id;
  const bool has_committed = HasCommittedAnywhere(id);
  bool commits = has_committed && IsConfirmed(*branch);
  if (IsTableInUse(*branch)) commits = true;
  if (const Names* const voters = VotersOf(id))
    commits = voters->count(outcome.node) > 0;
  outcome.decision = branch->node->DecisionOn(id).value_or(
      commits ? Decision::kCommit : Decision::kAbort);

  // A branch without an idempotency key only changes the NodeTable. It is never
  // reported as incomplete, because the repair gives every node the newest
  // table anyway.
  if (outcome.key.empty()) return;
  outcome.may_be_incomplete = outcome.decision == Decision::kCommit
                                  ? MayLackAPart(id)
                                  : has_committed || MayHaveOtherParts(*branch);
}

}  // namespace

absl::Status FinishPreparedBranches(RepairState* repair) {
  std::vector<OpenBranch> open;
  for (auto& [name, node] : repair->all) {
    for (const auto& [key, entry] : node.branches())
      open.push_back({&node, key, &entry, DescribeBranch(node, entry)});
  }
  CommitEvidence evidence(repair, open);
  for (OpenBranch& branch : open) evidence.Decide(&branch);

  for (OpenBranch& branch : open) {
    branch.node->Finish(branch.entry_key, branch.outcome.decision);
    repair->report.branches.push_back(std::move(branch.outcome));
  }
  for (auto& [name, node] : repair->all) node.EndDoubts();
  return absl::OkStatus();
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
