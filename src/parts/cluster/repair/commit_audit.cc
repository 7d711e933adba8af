// SPDX-License-Identifier: Apache-2.0
//
// Makes each coordinator's log agree with each participant's record of commits.
// Running nodes compare the two in *audits*, to detect data loss. After this
// step of the repair, the audits pass again, but can still detect later losses.
//
// A participant stores a *marker* for each commit. For each coordinator, it
// also stores a *tally*, which holds a transaction number (the *horizon*) and
// the count of the commits with lower numbers. The markers of those commits may
// have been deleted.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/parts/cluster/node_table.h"
#include "src/parts/cluster/repair/steps.h"
#include "src/parts/cluster/repair/stopped_log.h"
#include "src/parts/cluster/repair/stopped_node.h"
#include "src/txn/audit/commit_counts.h"
#include "src/txn/audit/tally.h"
#include "src/txn/below_horizon.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

constexpr TxnNumber kAfterAllNumbers = {std::numeric_limits<int64_t>::max(), 0};

std::string CountedCommits(int64_t count) {
  return absl::StrCat(count, count == 1 ? " commit" : " commits");
}

// Compares the log of one coordinator with all participants.
class CoordinatorAudit {
 public:
  CoordinatorAudit(RepairState* repair, StoppedNode* node);

  absl::Status PassLostEpochs();
  absl::Status Reconcile(StoppedNode* participant);
  void StopAwaitingRemovedNodes();

 private:
  absl::Status ReportMissing(StoppedNode* participant, int64_t count,
                             TxnNumber horizon);
  absl::Status ReportForgotten(const StoppedNode& participant, int64_t count);

  RepairState& repair_;
  StoppedNode& node_;
  StoppedLog& log_;
  const internal::CommitCounts counts_;
  // The latest log record of each commit that still awaits acknowledgements.
  std::map<TxnNumber, CommitDecided> unended_;
};

CoordinatorAudit::CoordinatorAudit(RepairState* repair, StoppedNode* node)
    : repair_(*repair),
      node_(*node),
      log_(node->coordinator_log()),
      counts_(log_.records()) {
  for (const LoggedRecord& logged : log_.records()) {
    if (const auto* commit = std::get_if<CommitDecided>(&logged.record))
      unended_[commit->txn.number] = *commit;
  }
  for (const LoggedRecord& logged : log_.records()) {
    if (const auto* ended = std::get_if<Ended>(&logged.record))
      unended_.erase(ended->txn.number);
  }
}

// Each run of a coordinator has a new *epoch*, which is part of its transaction
// ids. A log that was restored from a backup may lack the latest epochs, so the
// coordinator could issue a transaction id twice. To prevent that, this method
// raises the log's epoch to the highest epoch of this coordinator that appears
// in any node's store.
absl::Status CoordinatorAudit::PassLostEpochs() {
  const std::optional<TxnNumber> outdated_at =
      internal::OutdatedAt(log_.records());
  Epoch last = outdated_at.value_or(TxnNumber()).epoch;
  for (auto& [name, witness] : repair_.all)
    last = std::max(last, witness.LastEpochOf(node_.coordinator()));
  if (last <= log_.epoch() && !outdated_at.has_value()) return absl::OkStatus();
  if (!node_.is_damaged())
    return UnexpectedLoss(node_, "lacks transactions that the node has begun");

  log_.SetEpoch(std::max(last, log_.epoch()));
  // A coordinator that finds records missing from its log marks the log as
  // outdated, and then refuses to start (CO-27 in src/txn/DESIGN.md). To let
  // the coordinator start again, append the same record as AcceptLoss does.
  if (outdated_at.has_value())
    log_.Append(HorizonPassed{log_.peers().Intern("accepted"), {}});
  repair_.report.changes.push_back(
      absl::StrCat(node_.Named(), " skips the transaction ids up to epoch ",
                   log_.epoch(), ", because its lost runs may have used them"));
  return absl::OkStatus();
}

// The repair has already finished all prepared branches. So each commit that
// the coordinator has counted must appear on the participant, either as a
// marker or in the tally.
absl::Status CoordinatorAudit::Reconcile(StoppedNode* participant) {
  internal::MarkerTables* const markers =
      participant->MarkersOf(node_.coordinator());
  const std::optional<internal::Tally> stored = markers->ReadTally();
  internal::Tally tally = stored.value_or(internal::Tally());
  const PeerId voter = log_.peers().Intern(participant->name());
  const auto count_below_horizon = [&] {
    return static_cast<int64_t>(counts_.Of(voter)) -
           markers->CountMarkers(tally.horizon, kAfterAllNumbers, {});
  };

  // If an undamaged participant has no tally for this coordinator, the two have
  // never worked together. The coordinator may still have counted commits under
  // the participant's name, but those commits belong to a removed node that had
  // the same name.
  const bool is_comparable = stored.has_value()
                                 ? tally.origin == counts_.origin()
                                 : participant->is_damaged();
  const int64_t missing = is_comparable && counts_.origin() && tally.count
                              ? count_below_horizon() - *tally.count
                              : 0;
  absl::Status status;
  if (missing > 0) status = ReportMissing(participant, missing, tally.horizon);
  if (missing < 0) status = ReportForgotten(*participant, -missing);
  if (!status.ok()) return status;

  // After the repair, the coordinator will resend each unacknowledged commit.
  // If the participant had no marker for such a commit, it would report data
  // loss instead of acknowledging the commit. So add those markers now.
  for (const auto& [number, commit] : unended_) {
    const std::vector<PeerId>& voters = commit.yes_voters;
    if (number >= tally.horizon &&
        std::count(voters.begin(), voters.end(), voter) > 0)
      markers->AddMarkerOfLoss(number);
  }
  if (const std::optional<TxnNumber>& origin = counts_.origin()) {
    tally.count = count_below_horizon();
    tally.origin = *origin;
    markers->WriteTally(tally);
  }
  return absl::OkStatus();
}

absl::Status CoordinatorAudit::ReportMissing(StoppedNode* participant,
                                             int64_t count, TxnNumber horizon) {
  const std::string lack =
      absl::StrCat("lacks ", CountedCommits(count), " that ", node_.Named(),
                   " has coordinated");
  if (!participant->is_damaged()) return UnexpectedLoss(*participant, lack);

  // The coordinator's log keeps only recent commits, so the report can name
  // only examples of the missing commits.
  constexpr size_t kShownMax = 5;
  std::string examples;
  size_t shown = 0;
  for (const auto& [number, voters] : node_.commits()) {
    const TxnId id = {node_.coordinator(), number};
    if (shown == kShownMax || number < horizon ||
        voters.count(participant->name()) == 0 ||
        participant->DecisionOn(id) == Decision::kCommit)
      continue;
    absl::StrAppend(&examples, shown++ == 0 ? ", including " : ", ",
                    id.ToString());
  }
  repair_.report.losses.push_back(
      absl::StrCat(participant->Named(), " ", lack, examples));
  return absl::OkStatus();
}

absl::Status CoordinatorAudit::ReportForgotten(const StoppedNode& participant,
                                               int64_t count) {
  const std::string lack =
      absl::StrCat("has no record of ", CountedCommits(count),
                   " that it has coordinated on ", participant.Named());
  if (!node_.is_damaged()) return UnexpectedLoss(node_, lack);
  // This repair may just have committed branches at the participant on the
  // coordinator's own node. The coordinator has not counted those commits, so
  // a surplus at that participant does not indicate data loss.
  if (&participant != &node_) {
    repair_.report.losses.push_back(absl::StrCat(
        node_.Named(), " ", lack, ", and may have lost its own parts of them"));
  }
  return absl::OkStatus();
}

// A log that was restored from a backup may hold a commit that still awaits an
// acknowledgement from a removed node. This method appends a new record of each
// such commit, without the removed node. When the log is replayed, the new
// record replaces the old one.
void CoordinatorAudit::StopAwaitingRemovedNodes() {
  const Names nodes = node_.table().AllNodes();
  Names removed;
  for (const auto& [number, commit] : unended_) {
    CommitDecided copy = {commit.txn, {}};
    for (const PeerId voter : commit.yes_voters) {
      const std::string& name = log_.peers().Name(voter);
      if (nodes.count(name) > 0) {
        copy.yes_voters.push_back(voter);
      } else {
        removed.insert(name);
      }
    }
    if (copy.yes_voters != commit.yes_voters) log_.Append(std::move(copy));
  }
  for (const std::string& name : removed) {
    repair_.report.changes.push_back(node_.Named() +
                                     " stops waiting for the removed node " +
                                     internal::Quoted(name));
  }
}

// Deletes the stored results of failed audits. They would stop the node at its
// next start, even if the audited coordinator no longer exists.
void DeleteFindings(StoppedNode* node) {
  for (const std::string& coordinator : node->markers().Coordinators()) {
    internal::MarkerTables* const markers = node->MarkersOf(coordinator);
    internal::Tally tally = markers->ReadTally().value_or(internal::Tally());
    if (std::exchange(tally.finding, "").empty()) continue;
    markers->WriteTally(tally);
  }
}

}  // namespace

absl::Status ReconcileCommits(RepairState* repair) {
  for (StoppedNode* node : repair->nodes) {
    DeleteFindings(node);
    if (node->coordinator().empty()) continue;
    CoordinatorAudit audit(repair, node);
    absl::Status status = audit.PassLostEpochs();
    for (StoppedNode* participant : repair->nodes)
      status.Update(audit.Reconcile(participant));
    if (!status.ok()) return status;
    audit.StopAwaitingRemovedNodes();
  }
  return absl::OkStatus();
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
