// SPDX-License-Identifier: Apache-2.0

#include "src/parts/cluster/repair/stopped_node.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/guarded.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/store/entries.h"
#include "src/parts/cluster/store/mover.h"
#include "src/parts/cluster/store/receipts.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/journal/store_check.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/embed/rows/request_keys.h"
#include "src/parts/embed/rows/stored_markers.h"
#include "src/txn/audit/commit_counts.h"
#include "src/txn/audit/tally.h"
#include "src/txn/participant/logged_branches.h"
#include "src/txn/peer_table.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

StoppedNode::StoppedNode(std::string name, KeyValueStore* store,
                         bool is_damaged)
    : name_(std::move(name)), is_damaged_(is_damaged) {
  overlay_.store = store;
}

std::string StoppedNode::Named() const {
  return "node " + internal::Quoted(name_);
}

bool StoppedNode::IsMarkedAsBackup() {
  return edit_.Get(std::string(KeyValueStore::kBackupKey)).has_value();
}

absl::Status StoppedNode::status() const {
  return InStore(edit_.ok() ? CheckMediumOf(store()) : edit_.status());
}

absl::Status StoppedNode::InStore(const absl::Status& error) const {
  return internal::WithContext("the store of " + Named(), error);
}

// --- Reading and writing ----------------------------------------------------

absl::Status StoppedNode::Load() {
  if (const absl::Status owned = CheckOwner(); !owned.ok())
    return InStore(owned);

  // The store's clock advances only while the node runs, so the repair uses the
  // last stored time.
  const ClockEntry clock =
      edit_.Read<ClockEntry>(KeyOf(Table::kClock)).value_or(ClockEntry());
  edit_ = Edit(&overlay_, clock.time, edit_.status());
  table_ = edit_.Read<NodeTable>(KeyOf(Table::kNodes)).value_or(NodeTable());

  const NameId resource = edit_.IdOf(name_);
  markers_ = std::make_unique<StoredMarkers>(&edit_, &no_branches_, resource);
  const std::string first = KeyOf(Table::kBranch, resource);
  edit_.ReadRange<BranchEntry>(
      first, EndOf(first), [this](const std::string& key, BranchEntry branch) {
        branches_[key] = std::move(branch);
        return true;
      });

  absl::Status read = coordinator_log_.Read(&edit_, CoordinatorOf(name_));
  if (read.ok()) read = participant_log_.Read(&edit_, name_);
  if (!read.ok()) return InStore(read);
  ReplayCoordinator();
  ReplayParticipant();
  return absl::OkStatus();
}

absl::Status StoppedNode::CheckOwner() {
  const KeyValueStore::Value layout = edit_.Get(KeyOf(Table::kFormat));
  if (layout == kReplicasLayoutVersion) {
    return absl::FailedPreconditionError(
        "it belongs to embed::ReplicatedRows, and not to a Cluster; check the "
        "store's location");
  }
  if (layout.has_value() && layout != kLayoutVersion &&
      layout != kClusterLayoutVersion) {
    return absl::UnimplementedError(
        "it has layout " + internal::Quoted(*layout) +
        ", which this trivet cannot read; use a newer trivet");
  }
  const std::string prefix(KeyValueStore::kReservedPrefix);
  const std::string local_rows(KeyValueStore::kLocalPrefix);
  if (!layout.has_value() && edit_.HasAny(prefix, local_rows))
    edit_.FailAsDamaged(KeyOf(Table::kFormat));

  const auto owner = edit_.Read<BytesEntry>(KeyOf(Table::kHost));
  if (!owner.has_value() || owner->bytes == name_) return edit_.status();
  return absl::FailedPreconditionError(
      "it belongs to node " + internal::Quoted(owner->bytes) +
      "; check the names and the stores' locations");
}

void StoppedNode::ReplayCoordinator() {
  for (const LoggedRecord& logged : coordinator_log_.records()) {
    if (const auto* identity = std::get_if<LogIdentity>(&logged.record))
      coordinator_ = absl::StrCat(CoordinatorOf(name_), "#", identity->id);
    const auto* commit = std::get_if<CommitDecided>(&logged.record);
    if (commit == nullptr || internal::HoldsCounts(commit->txn)) continue;
    for (const PeerId voter : commit->yes_voters)
      commits_[commit->txn.number].insert(coordinator_log_.peers().Name(voter));
  }
}

void StoppedNode::ReplayParticipant() {
  const auto note_epoch = [this](const TxnId& id) {
    Epoch& last = epochs_[id.coordinator];
    last = std::max(last, id.number.epoch);
  };
  const internal::PeerTable& peers = participant_log_.peers();
  const internal::LoggedBranches log(participant_log_.records());
  for (const auto& [txn, branch] : log.branches) {
    const TxnId id = {peers.Name(txn.coordinator), txn.number};
    note_epoch(id);
    if (!branch.IsApplied()) open_in_log_.insert(id);
    if (const std::optional<Decision> answer = branch.answer())
      logged_decisions_[id] = *answer;
    if (const std::optional<Decision> verdict = branch.verdict())
      logged_decisions_[id] = *verdict;
  }
  for (const auto& [peer, last] : log.horizons)
    note_epoch({peers.Name(peer), last.record->horizon});
  for (const auto& [key, branch] : branches_) note_epoch(branch.id);
}

// Always write at least one entry. An earlier repair that failed may have left
// writes that are visible but not durable, and syncing the new entry makes
// those writes durable too.
absl::Status StoppedNode::Save() {
  edit_.Write(KeyOf(Table::kHost), BytesEntry{name_});
  edit_.Put(std::string(KeyValueStore::kBackupKey), std::nullopt);
  if (absl::Status before = status(); !before.ok()) return before;
  const absl::Status written = internal::Guarded(
      [this] { return overlay_.store->WriteAndSync(edit_.writes()); });
  if (!written.ok()) return InStore(StoreError("WriteAndSync", written));
  return status();
}

// --- The table --------------------------------------------------------------

// Comparing table numbers is not enough, because a node that was started from a
// backup may have used the same number for a different table.
bool StoppedNode::HasTable(const NodeTable& table) const {
  return Seal(table_) == Seal(table);
}

void StoppedNode::SetTable(const NodeTable& table, bool has_copies) {
  table_ = table;
  edit_.Write(KeyOf(Table::kNodes), table);
  if (table.is_founded())
    edit_.Put(KeyOf(Table::kFormat), kClusterLayoutVersion);
  BeginStage(table, name_, has_copies, &edit_);
}

// --- The participant --------------------------------------------------------

std::optional<Decision> StoppedNode::DecisionOn(const TxnId& id) {
  if (MarkersOf(id.coordinator)->HasMarker(id.number)) return Decision::kCommit;
  const auto logged = logged_decisions_.find(id);
  if (logged == logged_decisions_.end()) return std::nullopt;
  return logged->second;
}

void StoppedNode::Finish(const std::string& key, Decision decision) {
  const BranchEntry& branch = branches_.at(key);
  if (decision == Decision::kCommit) Commit(branch);
  edit_.Put(key, std::nullopt);
  LogDecision(branch.id, decision);
}

// When a running node commits, it records the changed rows, so that rebalancing
// copies those rows again (N5). This method need not record them, because the
// repair restarts any unfinished copying from the beginning.
void StoppedNode::Commit(const BranchEntry& branch) {
  MarkersOf(branch.id.coordinator)->AddMarker(branch.id.number);
  for (const auto& row : branch.rows) {
    const std::string& key = row.first;
    const std::optional<KeyValueStore::Value>& write = row.second;
    if (!write.has_value()) continue;
    edit_.Put(key, *write);
    if (IsIn(Table::kReceipt, key)) Receipts(&edit_).Stamp(key);
    if (!IsIn(Table::kNodes, key)) continue;
    if (const std::optional<NodeTable> table = edit_.Read<NodeTable>(key))
      SetTable(*table, /*has_copies=*/table->readmitted.count(name_) > 0);
  }
  // `branch.key` is the idempotency key. It is set only in a branch that this
  // node prepared as an embed::Host, before it became part of a Cluster.
  if (!branch.key.empty()) {
    RequestKeys(&edit_, edit_.IdOf(name_))
        .Add(branch.key, {branch.work, branch.result});
  }
}

void StoppedNode::EndDoubts() {
  for (const TxnId& id : std::exchange(open_in_log_, {}))
    LogDecision(id, DecisionOn(id).value_or(Decision::kAbort));
}

void StoppedNode::LogDecision(const TxnId& id, Decision decision) {
  const TxnKey txn = {participant_log_.peers().Intern(id.coordinator),
                      id.number};
  participant_log_.Append(Resolved{txn, decision});
  participant_log_.Append(Applied{txn});
  open_in_log_.erase(id);
}

Epoch StoppedNode::LastEpochOf(const std::string& coordinator) {
  internal::MarkerTables* const tables = MarkersOf(coordinator);
  return std::max(
      {epochs_[coordinator], tables->LastMarker().value_or(TxnNumber()).epoch,
       tables->ReadTally().value_or(internal::Tally()).horizon.epoch});
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
