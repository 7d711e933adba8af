// SPDX-License-Identifier: Apache-2.0
//
// StoppedNode: the store of one node during a repair. All changes are buffered
// in one Edit, where later reads see them, and only Save writes them to the
// store. After a failed read, all reads return nothing, so check status()
// before you rely on a result.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_CLUSTER_REPAIR_STOPPED_NODE_H_
#define TRIVET_SRC_PARTS_CLUSTER_REPAIR_STOPPED_NODE_H_

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/repair/stopped_log.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/rows/branches.h"
#include "src/parts/embed/rows/stored_markers.h"
#include "src/txn/audit/tally.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

class StoppedNode {
 public:
  StoppedNode(std::string name, KeyValueStore* store, bool is_damaged);
  StoppedNode(const StoppedNode&) = delete;
  StoppedNode& operator=(const StoppedNode&) = delete;

  // Reads the store's NodeTable, logs and prepared branches. Fails if the store
  // belongs to another node, or has a layout that a Cluster cannot use.
  absl::Status Load();

  // Writes all changes in one batch, which also removes a backup's mark.
  absl::Status Save();

  const std::string& name() const { return name_; }
  std::string Named() const;  // Returns a text such as `node "a"`.
  bool is_damaged() const { return is_damaged_; }
  bool IsMarkedAsBackup();

  // Returns an error if a read has failed, or if the store is no longer on the
  // volume on which it was opened.
  absl::Status status() const;

  absl::Status InStore(const absl::Status& error) const;
  Edit& edit() { return edit_; }
  const KeyValueStore& store() const { return *overlay_.store; }

  // --- The table ------------------------------------------------------------

  const NodeTable& table() const { return table_; }
  bool HasTable(const NodeTable& table) const;

  // `has_copies` means that any rows in this store that other nodes own are
  // only copies. The node then deletes those rows after its restart (N10).
  void SetTable(const NodeTable& table, bool has_copies);

  // --- The coordinator ------------------------------------------------------

  StoppedLog& coordinator_log() { return coordinator_log_; }

  // Returns the name that the coordinator uses in its transaction ids, or "" if
  // its log is new.
  const std::string& coordinator() const { return coordinator_; }

  // Maps each commit that is still in the coordinator's log to the nodes that
  // voted yes on it.
  const std::map<TxnNumber, Names>& commits() const { return commits_; }

  // --- The participant ------------------------------------------------------

  // Returns the prepared branches that Load has found, indexed by their keys in
  // the store.
  const std::map<std::string, BranchEntry>& branches() const {
    return branches_;
  }

  // Returns the decision on `id` that this node's participant has recorded, or
  // nullopt if there is none. The decision may be in the participant's log, or
  // in a *marker* (an entry that proves that a branch has committed).
  std::optional<Decision> DecisionOn(const TxnId& id);

  // Applies `decision` to the branch that is stored under `key`.
  void Finish(const std::string& key, Decision decision);

  // Logs the decision of each branch that has been finished in the store, but
  // that the participant's log still shows as unfinished.
  void EndDoubts();

  // The returned pointer is valid until the next call of a method of this
  // object.
  internal::MarkerTables* MarkersOf(const std::string& coordinator) {
    return markers_->Of(coordinator);
  }
  StoredMarkers& markers() { return *markers_; }

  // Returns the highest epoch of `coordinator` that appears anywhere in the
  // store.
  Epoch LastEpochOf(const std::string& coordinator);

 private:
  absl::Status CheckOwner();
  void ReplayCoordinator();
  void ReplayParticipant();
  void Commit(const BranchEntry& branch);
  void LogDecision(const TxnId& id, Decision decision);

  const std::string name_;
  const bool is_damaged_;
  Overlay overlay_;
  Edit edit_{&overlay_, 0, absl::OkStatus()};
  NodeTable table_;

  StoppedLog coordinator_log_;
  std::string coordinator_;
  std::map<TxnNumber, Names> commits_;

  StoppedLog participant_log_;
  std::map<std::string, BranchEntry> branches_;
  std::map<TxnId, Decision> logged_decisions_;
  std::set<TxnId> open_in_log_;
  // Maps each coordinator to its highest known epoch. The epochs come from the
  // participant's log and from the prepared branches.
  std::map<std::string, Epoch> epochs_;

  // StoredMarkers needs a list of the prepared branches. This list stays empty,
  // because a repair finishes every branch before it reconciles the commits.
  const Branches no_branches_{};
  std::unique_ptr<StoredMarkers> markers_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_REPAIR_STOPPED_NODE_H_
