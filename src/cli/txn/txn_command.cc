// SPDX-License-Identifier: Apache-2.0

#include "src/cli/txn/txn_command.h"

#include <istream>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/text.h"
#include "src/cli/txn/txn_copies.h"
#include "src/cli/txn/txn_moves.h"
#include "src/cli/txn/txn_output.h"
#include "src/cli/txn/txn_source.h"
#include "src/txn/repair/losses.h"
#include "src/txn/repair/resource_data.h"
#include "src/txn/repair/source.h"
#include "src/txn/repair/transactions.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

using internal::repair::Collect;
using internal::repair::Danger;
using internal::repair::FindLosses;
using internal::repair::LacksCommit;
using internal::repair::PlanAcceptance;
using internal::repair::PlanRetirement;
using internal::repair::Repair;
using internal::repair::Resolve;

constexpr internal::repair::Advice kToolAdvice = {
    /*run_accept=*/"run `trivet txn accept`",
    /*resolve=*/"`trivet txn resolve`",
    /*show_prints=*/"`trivet txn show` prints",
    /*if_no_loss=*/
    "these sources show no loss; name the role's log and one database for each "
    "participant. If a log is missing, first start its role with `create`",
    /*if_nothing_audits=*/
    ", so nothing can check the data: if it is a backup, it has lost commits; "
    "compare trivet_request with the other participants'",
    /*accept_without_data=*/
    "If it is lost or out of reach, name only the other roles' logs, each with "
    "?log=NAME or by its directory",
    /*retire_without_data=*/
    "If that is lost for good, run the command with only the coordinator's "
    "log, as in URL?log=NAME, and then with both logs"};

constexpr char kResolveWarning[] =
    "Danger: this cannot be undone. If the coordinator has decided otherwise, "
    "or\nstill does, the transaction stays half committed. Restarting the "
    "coordinator\nor the service finishes it safely. This ends the terms of "
    "running roles.\n";

constexpr char kGiveUpWarning[] =
    "No branch is prepared in these sources. This gives up the other "
    "branches:\n"
    "recovery stops reporting them, and their changes may be missing. The\n"
    "decision is kept, so a branch whose database returns still commits.\n";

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

constexpr char kMoveWarning[] =
    "Danger: a role that still runs on the original would decide beside one on "
    "the\ncopy. Stop those roles first, and make the original unusable.\n";

absl::Status Confirm(const TxnCommand& command, const char* word,
                     std::istream& in, std::ostream& err) {
  if (command.yes) return absl::OkStatus();
  err << "Type " << word << " to go on: " << std::flush;
  std::string answer;
  if (in >> answer && answer == word) return absl::OkStatus();
  return absl::CancelledError(
      "not confirmed, so nothing was changed; scripts can pass --yes");
}

absl::Status AcceptOrRetire(const TxnCommand& command,
                            const TxnSources& sources, std::istream& in,
                            std::ostream& out, std::ostream& err) {
  const auto reports = Collect(sources, nullptr);
  if (!reports.ok()) return reports.status();
  const auto repairs =
      command.retired
          ? PlanRetirement(sources, *reports, *command.retired, kToolAdvice)
          : PlanAcceptance(sources, *reports, kToolAdvice);
  if (!repairs.ok()) return repairs.status();
  for (const Repair& repair : *repairs) err << repair.text << "\n";
  err << (command.retired ? kRetireWarning : kAcceptWarning);
  absl::Status status =
      Confirm(command, command.retired ? "retire" : "accept", in, err);
  for (const Repair& repair : *repairs) {
    if (status.ok()) status = repair.perform();
    if (status.ok())
      out << (command.retired ? "ended: " : "accepted: ") << repair.text
          << "\n";
  }
  if (!status.ok() || command.retired) return status;
  // Print the lost commits for a manual repair. From now on they count as
  // applied, and the logs forget their payloads.
  for (const auto& [id, report] : *reports) {
    if (LacksCommit(report))
      out << "repair by hand: " << TxnText(id, report, /*with_work=*/true);
  }
  out << "Restart all candidates of the stopped roles.\n";
  return status;
}

absl::Status RecordMoves(const TxnCommand& command, const TxnSources& sources,
                         std::istream& in, std::ostream& out,
                         std::ostream& err) {
  const auto moves = PlanMoves(sources);
  if (!moves.ok()) return moves.status();
  if (moves->empty()) {
    out << "No role has moved in these sources. Name the store, and each "
           "database that has moved.\n";
    return absl::OkStatus();
  }
  for (const Repair& move : *moves) err << move.text << "\n";
  err << kMoveWarning;
  absl::Status status = Confirm(command, "move", in, err);
  for (const Repair& move : *moves) {
    if (status.ok()) status = move.perform();
    if (status.ok()) out << "recorded: " << move.text << "\n";
  }
  if (status.ok()) out << "Start or restart all candidates of these roles.\n";
  return status;
}

void NameWhatIsLeft(const TxnSources& sources, const TxnId& id,
                    std::ostream& out) {
  const absl::StatusOr<TxnReports> reports = Collect(sources, &id);
  if (!reports.ok()) return;
  for (const auto& [name, branch] : reports->at(id).branches) {
    if (branch.is_in_data) {
      out << Brief(name)
          << " applies it in its next term; start it if it is not running\n";
    } else if (branch.is_prepared && branch.has_markers) {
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
  const auto losses = FindLosses(inputs.sources, kToolAdvice);
  if (!losses.ok()) return losses.status();
  // Ignore an error of PlanMoves. A read-only store does not report its
  // location, but no role can move to such a store anyway.
  const auto moves = PlanMoves(inputs.sources).value_or(std::vector<Repair>());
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
  for (const Repair& move : moves)
    (json ? err : out) << "copy: " << move.text << "\n";
  if (json) return absl::OkStatus();
  if (reports->empty() && !unread.empty()) {
    out << "none unfinished in what was read";
  } else {
    out << reports->size() << " unfinished";
  }
  if (!losses->empty())
    out << "; " << losses->size() << " for `trivet txn accept`";
  if (!moves.empty()) out << "; " << moves.size() << " for `trivet txn move`";
  out << "\n";
  return absl::OkStatus();
}

// Fails or warns if a source is a copy of a participant's data. Retiring a copy
// is allowed, so that the copy can become the data of another participant.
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
  if (command.moves) return RecordMoves(command, sources, in, out, err);
  if (command.accepts || command.retired)
    return AcceptOrRetire(command, sources, in, out, err);
  if (!command.id.has_value()) return List(*inputs, command.json, out, err);
  const absl::StatusOr<TxnId> id = TxnId::Parse(*command.id);
  if (!id.ok()) return id.status();
  if (command.decision.has_value()) {
    absl::Status status =
        Resolve(sources, *id, *command.decision, kToolAdvice,
                [&](const TxnReport& report, Danger danger) {
                  err << TxnText(*id, report, /*with_work=*/true)
                      << (danger == Danger::kGivesUp ? kGiveUpWarning
                                                     : kResolveWarning);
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
