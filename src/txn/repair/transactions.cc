// SPDX-License-Identifier: Apache-2.0

#include "src/txn/repair/transactions.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/shown.h"
#include "src/txn/repair/data_audit.h"
#include "src/txn/repair/source.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

namespace {

// Whether the transaction still needs attention. A branch that is gone from its
// database counts as finished if the coordinator's log shows no commit.
bool IsUnfinished(const TxnSources& sources, const TxnId& id,
                  const TxnReport& report) {
  const bool is_uncommitted =
      report.decision != Decision::kCommit &&
      std::any_of(sources.begin(), sources.end(),
                  [&](const auto& source) { return source->Decides(id); });
  return report.is_unfinished ||
         std::any_of(
             report.branches.begin(), report.branches.end(),
             [&](const auto& entry) {
               const BranchReport& branch = entry.second;
               return branch.is_open_in_log &&
                      !(is_uncommitted && branch.state == BranchReport::kGone);
             });
}

bool IsPreparedIn(const TxnSource& source, const TxnReport& report) {
  const auto branch = report.branches.find(source.name());
  return branch != report.branches.end() && branch->second.is_prepared;
}

// Whether `source` is the one through which its branch is finished. A branch
// appears in both the participant's log and its data. The data is preferred if
// it can finish the branch, because that needs no running participant.
bool FinishesBranch(TxnSource& source, const TxnSources& sources,
                    const TxnReport& report) {
  if (!IsPreparedIn(source, report)) return false;
  const bool is_in_reach = report.branches.at(source.name()).is_in_reach;
  if (source.log() != nullptr) return !is_in_reach;
  return source.data() == nullptr || is_in_reach ||
         std::none_of(sources.begin(), sources.end(), [&](const auto& other) {
           return other->log() != nullptr && other->name() == source.name();
         });
}

absl::Status CheckAgrees(const TxnSources& sources, const TxnId& id,
                         const TxnReport& report, Decision decision) {
  const auto refuse = [&](const std::string& why) {
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot ", NameOf(decision), ": ", why, "; nothing was changed"));
  };
  if (report.decision == decision) return absl::OkStatus();
  if (report.decision.has_value())
    return refuse(
        absl::StrCat("the recorded decision is ", NameOf(report.decision)));
  for (const auto& [name, branch] : report.branches) {
    if (branch.decision.value_or(decision) != decision)
      return refuse(Brief(name) + " has a " + branch.state);
  }
  for (const auto& source : sources) {
    if (decision == Decision::kCommit && source->Decides(id))
      return refuse("its coordinator has recorded no commit");
  }
  return absl::OkStatus();
}

absl::Status GiveUp(const TxnSources& sources, const TxnId& id,
                    const TxnReport& report, Decision decision,
                    const Advice& advice, Confirmation confirm) {
  for (const auto& source : sources) {
    if (!source->CanGiveUp(id)) continue;
    const absl::Status confirmed = confirm(report, Danger::kGivesUp);
    return confirmed.ok() ? source->GiveUp(id) : confirmed;
  }
  for (const auto& [name, branch] : report.branches) {
    if (!IsLostCommit(branch, decision)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the branch of ", Brief(name),
                     " is gone from its database; put the current data back, "
                     "or ",
                     advice.run_accept));
  }
  return absl::FailedPreconditionError(
      "it has no prepared branch in these sources");
}

// Handles a branch whose marker proves the commit, while an outdated log of its
// participant still has it in doubt. Writes the commit to that log. Returns
// nullopt if there is no such log, or if the coordinator's log is among the
// sources, since the coordinator can then answer.
std::optional<absl::Status> EndDoubt(const TxnSources& sources, const TxnId& id,
                                     const TxnReport& report,
                                     Confirmation confirm) {
  if (LogOf(sources, id.coordinator) != nullptr) return std::nullopt;
  std::optional<absl::Status> status;
  for (const auto& source : sources) {
    const auto branch = report.branches.find(source->name());
    if (source->log() == nullptr || branch == report.branches.end() ||
        !branch->second.is_doubted)
      continue;
    if (!status.has_value()) status = confirm(report, Danger::kDecides);
    if (status->ok()) status = source->Conclude(id, Decision::kCommit);
  }
  return status;
}

}  // namespace

absl::StatusOr<TxnReports> Collect(const TxnSources& sources,
                                   const TxnId* wanted) {
  TxnReports all;
  absl::Status status;
  for (const auto& source : sources) status.Update(source->Read(&all));
  if (!status.ok()) return status;
  std::vector<Database*> databases;
  for (const auto& source : sources) {
    if (source->database() != nullptr) databases.push_back(source->database());
  }
  for (const auto& source : sources) source->FindLosses(databases, &all);
  if (wanted != nullptr) all.try_emplace(*wanted);
  TxnReports selected;
  for (auto& [id, report] : all) {
    if (wanted != nullptr ? id != *wanted : !IsUnfinished(sources, id, report))
      continue;
    for (const auto& source : sources) {
      // When all transactions are listed, a source that is partly unreadable is
      // skipped here. The listing names that source instead of failing.
      if (wanted != nullptr || source->unread().empty())
        status.Update(source->ReadDecision(id, &report));
    }
    if (!status.ok()) return status;
    if (wanted == nullptr && !IsUnfinished(sources, id, report)) continue;
    if (report.branches.empty()) {
      return absl::NotFoundError("these sources have no record of " +
                                 Shown(id.ToString()) +
                                 "; finished transactions are not kept");
    }
    for (const auto& source : sources) {
      const auto branch = report.branches.find(source->name());
      if (branch == report.branches.end()) continue;
      branch->second.display_name = source->display_name();
      if (branch->second.state == BranchReport().state)
        branch->second.state = "no record";
    }
    selected[id] = std::move(report);
  }
  return selected;
}

bool IsLostCommit(const BranchReport& branch,
                  std::optional<Decision> decision) {
  return decision == Decision::kCommit && branch.has_markers &&
         branch.state == BranchReport::kGone;
}

bool LacksCommit(const TxnReport& report) {
  return report.decision == Decision::kCommit &&
         std::any_of(report.branches.begin(), report.branches.end(),
                     [](const auto& branch) {
                       return branch.second.state == BranchReport::kGone;
                     });
}

absl::Status Resolve(const TxnSources& sources, const TxnId& id,
                     Decision decision, const Advice& advice,
                     Confirmation confirm) {
  auto reports = Collect(sources, &id);
  if (!reports.ok()) return reports.status();
  absl::Status status = CheckAgrees(sources, id, reports->at(id), decision);
  const TxnReport before = reports->at(id);
  // Whether the participants prove the commit, but no coordinator's log among
  // the sources will resend it.
  const bool is_lost =
      !before.is_resent &&
      (before.has_marker ||
       std::any_of(before.branches.begin(), before.branches.end(),
                   [](const auto& entry) {
                     return entry.second.lacks_marker &&
                            entry.second.state == "committing";
                   }));
  for (const auto& source : sources) {
    if (!status.ok() || is_lost || !source->Decides(id)) continue;
    status = source->LockCoordinator(before);
  }
  std::vector<TxnSource*> locked;     // These sources get a call of Resolve.
  std::vector<TxnSource*> concluded;  // These sources get a call of Conclude.
  for (const auto& source : sources) {
    if (!status.ok() || !IsPreparedIn(*source, before)) continue;
    const BranchReport& branch = before.branches.at(source->name());
    if (IsLostCommit(branch, decision)) continue;
    // Conclude is preferred where it is safe, because after Resolve the
    // participant waits for a coordinator that may never return. With markers
    // it is safe, because an audit notices a later answer that differs.
    const bool is_final = is_lost || branch.has_markers;
    if (FinishesBranch(*source, sources, before)) {
      // In these cases the repair may depose the participant. The decision must
      // go into its log, and it may have stopped, so that Participant::Resolve
      // is not available.
      status = is_final || branch.is_in_data ? source->LockOrDepose()
                                             : source->Lock();
      (is_final ? concluded : locked).push_back(source.get());
    } else if (is_final &&
               (source->data() != nullptr || source->LockOrDepose().ok())) {
      concluded.push_back(source.get());
    }
  }
  if (!status.ok()) return status;
  if (locked.empty() && concluded.empty()) {
    const std::optional<absl::Status> ended =
        EndDoubt(sources, id, before, confirm);
    return ended.has_value()
               ? *ended
               : GiveUp(sources, id, before, decision, advice, confirm);
  }
  status = confirm(before, Danger::kDecides);
  if (!status.ok()) return status;

  // Read the sources again, because the transaction may have been decided
  // since.
  reports = Collect(sources, &id);
  if (!reports.ok()) return reports.status();
  status = CheckAgrees(sources, id, reports->at(id), decision);
  for (const auto& source : sources) {
    if (status.ok() && source->Decides(id))
      status = source->Settle(id, decision);
  }
  if (!status.ok()) return status;
  for (TxnSource* const source : locked) {
    if (IsPreparedIn(*source, reports->at(id)))
      status.Update(source->Resolve(id, decision));
  }
  // The sources that finish a branch go first, so that no log or marker records
  // a decision that its database has failed to apply.
  std::stable_partition(concluded.begin(), concluded.end(),
                        [&](TxnSource* source) {
                          return FinishesBranch(*source, sources, before);
                        });
  for (TxnSource* const source : concluded) {
    if (status.ok() && IsPreparedIn(*source, reports->at(id)))
      status = source->Conclude(id, decision);
  }
  return {status.code(),
          absl::StrCat(status.message(),
                       "; repeat the command for the remaining branches")};
}

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet
