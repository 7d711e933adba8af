// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/txn_command.h"

#include <algorithm>
#include <istream>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/cli/text.h"
#include "src/cli/txn/txn_audit.h"
#include "src/cli/txn/txn_copies.h"
#include "src/cli/txn/txn_output.h"
#include "src/cli/txn/txn_repair.h"
#include "src/cli/txn/txn_source.h"
#include "src/txn/resource_data.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

// A branch that is gone needs nothing more, unless it had to commit.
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

// Returns the unfinished transactions, or exactly the one that is `wanted`.
absl::StatusOr<TxnReports> Collect(const TxnSources& sources,
                                   const TxnId* wanted) {
  TxnReports all;
  absl::Status status;
  for (const auto& source : sources) status.Update(source->Read(&all));
  if (!status.ok()) return status;
  if (wanted != nullptr) all.try_emplace(*wanted);
  TxnReports selected;
  for (auto& [id, report] : all) {
    if (wanted != nullptr ? id != *wanted : !IsUnfinished(sources, id, report))
      continue;
    for (const auto& source : sources) {
      // `list` names such a source instead of failing.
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

// Nothing can commit such a branch. Only `accept` ends it.
bool IsLostCommit(const BranchReport& branch,
                  std::optional<Decision> decision) {
  return decision == Decision::kCommit && branch.has_markers &&
         branch.state == BranchReport::kGone;
}

bool IsPreparedIn(const TxnSource& source, const TxnReport& report) {
  const auto branch = report.branches.find(source.name());
  return branch != report.branches.end() && branch->second.is_prepared;
}

// A participant's branch shows in its log and in its data. The data comes first
// if it can finish the branch, because that needs no running participant.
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

constexpr char kResolveWarning[] =
    "Danger: this cannot be undone. If the coordinator has decided otherwise, "
    "or\nstill does, the transaction stays half committed. Restarting the "
    "coordinator\nor the service finishes it safely.\n";

constexpr char kGiveUpWarning[] =
    "No branch is prepared in these sources. This gives up the other "
    "branches:\n"
    "recovery stops reporting them, and their changes may be missing. The\n"
    "decision is kept, so a branch whose database returns still commits.\n";

using Confirmation =
    absl::FunctionRef<absl::Status(const TxnReport&, const char* warning)>;

constexpr char kAcceptWarning[] =
    "Danger: this cannot be undone, and repairs no data. The transactions "
    "stay\n"
    "half committed. If the current data or log still exists, put it back "
    "instead.\n";

constexpr char kRetireWarning[] =
    "Danger: this cannot be undone. A commit that the participant has not "
    "applied\n"
    "stays half committed. A running coordinator loses its log and must reopen "
    "it,\n"
    "as an elected one does by itself.\n";

absl::Status Confirm(const TxnCommand& command, const char* word,
                     std::istream& in, std::ostream& err) {
  if (command.yes) return absl::OkStatus();
  err << "Type " << word << " to go on: " << std::flush;
  std::string answer;
  if (in >> answer && answer == word) return absl::OkStatus();
  return absl::CancelledError(
      "not confirmed, so nothing was changed; scripts can pass --yes");
}

// The coordinator would presume abort for such a branch, or an audit would
// count it as lost and then find it.
absl::Status CheckNothingToSave(const TxnReports& reports) {
  for (const auto& [id, report] : reports) {
    for (const auto& [name, branch] : report.branches) {
      const bool is_logged = branch.decision == Decision::kCommit;
      if (!branch.is_prepared || report.decision != Decision::kCommit ||
          report.is_resent || IsLostCommit(branch, report.decision) ||
          (is_logged && !branch.lacks_marker))
        continue;
      return absl::FailedPreconditionError(
          absl::StrCat(Shown(id.ToString()),
                       " has committed, and is still prepared at ", Brief(name),
                       "; commit it first with `trivet txn resolve`, or it "
                       "will be ",
                       is_logged ? "counted as lost" : "rolled back"));
    }
  }
  return absl::OkStatus();
}

// Without its commit in the coordinator's log, such a branch would roll back.
absl::Status CheckDataIsNamed(const TxnSources& sources,
                              const TxnReports& reports,
                              const std::string& participant) {
  for (const auto& source : sources) {
    if (source->data() != nullptr && source->name() == participant)
      return absl::OkStatus();
  }
  for (const auto& [id, report] : reports) {
    const auto branch = report.branches.find(participant);
    if (branch == report.branches.end() || !branch->second.is_prepared ||
        (!branch->second.is_awaited &&
         LogOf(sources, id.coordinator) != nullptr))
      continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the log of ", Brief(participant), " has ", Shown(id.ToString()),
        " as prepared; name its database too. If that is lost for good, run "
        "the command with only the coordinator's log, as in URL?log=NAME, and "
        "then with both logs"));
  }
  return absl::OkStatus();
}

bool LacksCommit(const TxnReport& report) {
  return report.decision == Decision::kCommit &&
         std::any_of(report.branches.begin(), report.branches.end(),
                     [](const auto& branch) {
                       return branch.second.state == BranchReport::kGone;
                     });
}

absl::Status AcceptOrRetire(const TxnCommand& command,
                            const TxnSources& sources, std::istream& in,
                            std::ostream& out, std::ostream& err) {
  const auto reports = Collect(sources, nullptr);
  if (!reports.ok()) return reports.status();
  const auto repairs = command.retired
                           ? PlanRetirement(sources, *command.retired)
                           : FindLosses(sources);
  if (!repairs.ok()) return repairs.status();
  if (repairs->empty()) {
    return absl::NotFoundError(
        command.retired
            ? "nothing in these sources awaits " + Brief(*command.retired) +
                  "; name its coordinators' logs"
            : "these sources show no loss; name the role's log and one "
              "database for each participant. If a log is "
              "missing, first start its role with `create`");
  }
  absl::Status status =
      command.retired ? CheckDataIsNamed(sources, *reports, *command.retired)
                      : CheckNothingToSave(*reports);
  for (const Repair& repair : *repairs) {
    if (status.ok() && repair.presumes_aborts)
      status = CheckAllDataIsNamed(sources);
  }
  if (!status.ok()) return status;
  for (const Repair& repair : *repairs) err << repair.text << "\n";
  err << (command.retired ? kRetireWarning : kAcceptWarning);
  status = Confirm(command, command.retired ? "retire" : "accept", in, err);
  for (const Repair& repair : *repairs) {
    if (status.ok()) status = repair.perform();
    if (status.ok())
      out << (command.retired ? "ended: " : "accepted: ") << repair.text
          << "\n";
  }
  if (!status.ok() || command.retired) return status;
  // From now on these count as applied, and the logs forget their work.
  for (const auto& [id, report] : *reports) {
    if (LacksCommit(report))
      out << "repair by hand: " << TxnText(id, report, /*with_work=*/true);
  }
  out << "Restart all candidates of the stopped roles.\n";
  return status;
}

absl::Status GiveUp(const TxnSources& sources, const TxnId& id,
                    const TxnReport& report, Decision decision,
                    Confirmation confirm) {
  for (const auto& source : sources) {
    if (!source->CanGiveUp(id)) continue;
    const absl::Status confirmed = confirm(report, kGiveUpWarning);
    return confirmed.ok() ? source->GiveUp(id) : confirmed;
  }
  for (const auto& [name, branch] : report.branches) {
    if (!IsLostCommit(branch, decision)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the branch of ", Brief(name),
                     " is gone from its database; put the current data back, "
                     "or run `trivet txn accept`"));
  }
  return absl::FailedPreconditionError(
      "it has no prepared branch in these sources");
}

// Ends the doubt of an old log about a branch that has committed, if no
// coordinator can. Returns nullopt if there is no such log.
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
    if (!status.has_value()) status = confirm(report, kResolveWarning);
    if (status->ok()) status = source->Conclude(id, Decision::kCommit);
  }
  return status;
}

absl::Status Resolve(const TxnSources& sources, const TxnId& id,
                     Decision decision, Confirmation confirm) {
  auto reports = Collect(sources, &id);
  if (!reports.ok()) return reports.status();
  absl::Status status = CheckAgrees(sources, id, reports->at(id), decision);
  const TxnReport before = reports->at(id);
  // The commit is proved, and no coordinator's log here has it.
  const bool is_lost =
      !before.is_resent &&
      (before.has_marker ||
       std::any_of(before.branches.begin(), before.branches.end(),
                   [](const auto& entry) {
                     return entry.second.lacks_marker &&
                            entry.second.state == "committing";
                   }));
  bool has_coordinator = false;
  for (const auto& source : sources) {
    if (!status.ok() || is_lost || !source->Decides(id)) continue;
    has_coordinator = true;
    status = source->LockCoordinator(before);
  }
  std::vector<TxnSource*> locked;     // These finish their branch.
  std::vector<TxnSource*> concluded;  // These also end its doubt.
  for (const auto& source : sources) {
    if (!status.ok() || !IsPreparedIn(*source, before)) continue;
    const BranchReport& branch = before.branches.at(source->name());
    if (IsLostCommit(branch, decision)) continue;
    // A verdict would waive the audit that shows why the branch is gone.
    const bool is_gone = branch.state == BranchReport::kGone;
    const bool is_final =
        is_lost || (branch.has_markers && (!has_coordinator || is_gone));
    if (FinishesBranch(*source, sources, before)) {
      // Only the participant can finish such a branch, and it may have stopped.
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
    return ended.has_value() ? *ended
                             : GiveUp(sources, id, before, decision, confirm);
  }
  status = confirm(before, kResolveWarning);
  if (!status.ok()) return status;

  reports = Collect(sources, &id);  // It may have been decided meanwhile.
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
  // No log or marker may record what its database has failed to do.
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

void NameWhatIsLeft(const TxnSources& sources, const TxnId& id,
                    std::ostream& out) {
  const absl::StatusOr<TxnReports> reports = Collect(sources, &id);
  if (!reports.ok()) return;
  for (const auto& [name, branch] : reports->at(id).branches) {
    if (branch.is_in_data) {
      out << Brief(name)
          << " applies it in its next term; start it if it is not running\n";
    } else if (branch.is_prepared && branch.has_markers &&
               LogOf(sources, id.coordinator) == nullptr) {
      out << "the log of " << Brief(name)
          << " is still in doubt; stop that participant, and repeat this "
             "command\n";
    }
  }
}

absl::Status List(const TxnInputs& inputs, bool json, std::ostream& out,
                  std::ostream& err) {
  const auto reports = Collect(inputs.sources, nullptr);
  if (!reports.ok()) return reports.status();
  const auto losses = FindLosses(inputs.sources);
  if (!losses.ok()) return losses.status();
  std::vector<std::string> unread = inputs.unread;
  for (const auto& source : inputs.sources) {
    if (!source->unread().empty()) unread.push_back(source->unread());
  }
  if (json) {
    out << TxnJson(*reports);
  } else {
    for (const auto& [id, report] : *reports)
      out << TxnText(id, report, /*with_work=*/false);
  }
  for (const std::string& text : unread)
    (json ? err : out) << "not read: " << text << "\n";
  for (const Repair& loss : *losses)
    (json ? err : out) << "loss: " << loss.text << "\n";
  if (json) return absl::OkStatus();
  if (reports->empty() && !unread.empty()) {
    out << "none unfinished in what was read";
  } else {
    out << reports->size() << " unfinished";
  }
  if (!losses->empty())
    out << "; " << losses->size() << " for `trivet txn accept`";
  out << "\n";
  return absl::OkStatus();
}

// A copy may be retired, so that it can be the data of another participant.
absl::Status CheckForCopies(const TxnCommand& command,
                            const TxnSources& sources, std::ostream& err) {
  for (const auto& source : sources) {
    internal::ResourceData* const data = source->data();
    const std::optional<Original> original =
        data == nullptr ? std::nullopt : OriginalOf(sources, data);
    if (!original.has_value()) continue;
    const std::string text = DescribeCopy(*data, *original);
    if (command.retired == data->participant()) {
      if (!original->is_here) continue;
      return absl::FailedPreconditionError(
          text +
          ". To free the copy for another participant, name only the copy");
    }
    if (original->is_here) return absl::FailedPreconditionError(text);
    err << "warning: " << text << "\n";
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RunTxn(const TxnCommand& command, std::istream& in,
                    std::ostream& out, std::ostream& err) {
  const absl::StatusOr<TxnInputs> inputs = OpenTxnSources(command.sources);
  if (!inputs.ok()) return inputs.status();
  const TxnSources& sources = inputs->sources;
  if (absl::Status status = CheckForCopies(command, sources, err); !status.ok())
    return status;
  if (command.accepts || command.retired)
    return AcceptOrRetire(command, sources, in, out, err);
  if (!command.id.has_value()) return List(*inputs, command.json, out, err);
  const absl::StatusOr<TxnId> id = TxnId::Parse(*command.id);
  if (!id.ok()) return id.status();
  if (command.decision.has_value()) {
    absl::Status status =
        Resolve(sources, *id, *command.decision,
                [&](const TxnReport& report, const char* warning) {
                  err << TxnText(*id, report, /*with_work=*/true) << warning;
                  return Confirm(command, NameOf(command.decision), in, err);
                });
    if (!status.ok()) return status;
    out << "resolved: " << NameOf(command.decision) << "\n";
    NameWhatIsLeft(sources, *id, out);
    return status;
  }
  const auto reports = Collect(sources, &*id);
  if (!reports.ok()) return reports.status();
  out << (command.json ? TxnJson(*id, reports->at(*id))
                       : TxnText(*id, reports->at(*id), /*with_work=*/true));
  return absl::OkStatus();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
