// SPDX-License-Identifier: Apache-2.0

#include "trivet/txn/repair.h"

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/shown.h"
#include "src/internal/status.h"
#include "src/txn/audit/markers.h"
#include "src/txn/peer_table.h"
#include "src/txn/repair/losses.h"
#include "src/txn/repair/own_data.h"
#include "src/txn/repair/own_log.h"
#include "src/txn/repair/source.h"
#include "src/txn/repair/transactions.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal::repair {
namespace {

constexpr Advice kHostAdvice = {
    /*run_accept=*/"call AcceptLoss",
    /*resolve=*/"ResolveTransaction",
    /*show_prints=*/"InspectTransaction returns",
    /*if_no_loss=*/
    "these roles show no loss; pass the log and the resource of the role that "
    "has stopped. If its log lacks a commit, use RestoreCommit",
    /*if_nothing_audits=*/
    ", so only the participant's next audit can check the data; if that log is "
    "lost too, nothing can",
    /*accept_without_data=*/
    "If it is lost or out of reach, leave that participant out",
    /*retire_without_data=*/
    "If that is lost for good, pass only the coordinator, and then both roles"};

absl::Status CheckArguments(const std::vector<StoppedRole>& roles,
                            const RepairOptions& options) {
  if (roles.empty())
    return absl::InvalidArgumentError("roles is empty; pass at least one");
  if (options.timeout <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("RepairOptions.timeout is " +
                                      absl::FormatDuration(options.timeout) +
                                      "; it must be positive");
  }
  std::set<std::string> names;
  std::set<const LogStore*> logs;
  for (const StoppedRole& role : roles) {
    absl::Status status =
        CheckSize("StoppedRole.name", role.name, 1, PeerTable::kNameBytesMax);
    if (!status.ok()) return status;
    if (role.log == nullptr) {
      return absl::InvalidArgumentError(
          "the log of " + Brief(role.name) +
          " is null; in place of a lost log, pass the new one");
    }
    if (!names.insert(role.name).second || !logs.insert(role.log).second) {
      return absl::InvalidArgumentError("the name or log of " +
                                        Brief(role.name) +
                                        " appears twice; pass each role once");
    }
  }
  return absl::OkStatus();
}

// The logs and data of the roles that were passed to one function of repair.h.
// This object refers to that function's arguments, and must not outlive them.
struct HostRoles {
  absl::Status Open(const std::vector<StoppedRole>& roles,
                    const RepairOptions& options) {
    absl::Status status = CheckArguments(roles, options);
    for (const StoppedRole& role : roles) {
      if (!status.ok()) break;
      auto log = std::make_unique<OwnLog>(&role, &options);
      status = log->Open();
      if (status.ok() && role.resource != nullptr)
        status = AddData(role, options, log.get());
      sources.push_back(NewLogSource(std::move(log), ""));
    }
    return status;
  }

  // A participant's data must precede its log among the sources.
  absl::Status AddData(const StoppedRole& role, const RepairOptions& options,
                       OwnLog* log) {
    if (auto* const markers =
            internal::ResourceAccess::MarkersOf(role.resource)) {
      const auto access = markers->OpenForRepair(role.name);
      if (access.ok()) sources.push_back(NewResourceSource(*access));
      return WithContext("the resource of " + Brief(role.name),
                         access.status());
    }
    plain.push_back(std::make_shared<OwnData>(&role, &options, log));
    sources.push_back(NewResourceSource(plain.back()));
    return plain.back()->Open();
  }

  std::vector<std::string> Unread() const {
    std::vector<std::string> texts;
    for (const auto& source : sources) {
      if (!source->unread().empty()) texts.push_back(source->unread());
    }
    return texts;
  }

  // Adds to an error what could not be read, because that may be its cause.
  absl::Status Explain(const absl::Status& status) const {
    const std::vector<std::string> unread = Unread();
    if (status.ok() || unread.empty()) return status;
    return {status.code(),
            absl::StrCat(status.message(), ". Not read: ", unread.front())};
  }

  absl::Status CheckCanCommit(const TxnId& id) const {
    for (const auto& data : plain) {
      if (!data->NeedsRestoreCommit(id)) continue;
      return absl::FailedPreconditionError(
          absl::StrCat("the log of ", Brief(data->participant()),
                       " has no unfinished work for ", Shown(id.ToString()),
                       "; pass that work to RestoreCommit"));
    }
    return absl::OkStatus();
  }

  TxnSources sources;
  std::vector<std::shared_ptr<OwnData>> plain;
};

StoredTransaction ToStored(const TxnId& id, const TxnReport& report) {
  StoredTransaction stored = {id, report.decision, {}};
  for (const auto& [name, branch] : report.branches) {
    stored.branches.push_back(
        {name, branch.state,
         branch.is_prepared && branch.state != BranchReport::kGone,
         branch.decision, branch.work});
  }
  return stored;
}

absl::StatusOr<std::vector<std::string>> Perform(
    const std::vector<Repair>& repairs) {
  std::vector<std::string> texts;
  for (const Repair& step : repairs) {
    if (absl::Status status = step.perform(); !status.ok()) return status;
    texts.push_back(step.text);
  }
  return texts;
}

}  // namespace
}  // namespace internal::repair

namespace repair = internal::repair;

absl::StatusOr<RepairReport> InspectRoles(const std::vector<StoppedRole>& roles,
                                          const RepairOptions& options) {
  repair::HostRoles host;
  if (absl::Status status = host.Open(roles, options); !status.ok())
    return status;
  const auto reports = repair::Collect(host.sources, nullptr);
  if (!reports.ok()) return reports.status();
  const auto losses = repair::FindLosses(host.sources, repair::kHostAdvice);
  if (!losses.ok()) return losses.status();
  RepairReport result = {{}, {}, host.Unread()};
  for (const auto& [id, report] : *reports)
    result.transactions.push_back(repair::ToStored(id, report));
  for (const repair::Repair& loss : *losses) result.losses.push_back(loss.text);
  return result;
}

absl::StatusOr<StoredTransaction> InspectTransaction(
    const std::vector<StoppedRole>& roles, const TxnId& id,
    const RepairOptions& options) {
  repair::HostRoles host;
  if (absl::Status status = host.Open(roles, options); !status.ok())
    return status;
  const auto reports = repair::Collect(host.sources, &id);
  if (!reports.ok()) return host.Explain(reports.status());
  return repair::ToStored(id, reports->at(id));
}

absl::Status ResolveTransaction(const std::vector<StoppedRole>& roles,
                                const TxnId& id, Decision decision,
                                const RepairOptions& options) {
  repair::HostRoles host;
  if (absl::Status status = host.Open(roles, options); !status.ok())
    return status;
  return host.Explain(repair::Resolve(
      host.sources, id, decision, repair::kHostAdvice,
      [&](const repair::TxnReport&, repair::Danger) {
        return decision == Decision::kCommit ? host.CheckCanCommit(id)
                                             : absl::OkStatus();
      }));
}

absl::StatusOr<RepairReport> AcceptLoss(const std::vector<StoppedRole>& roles,
                                        const RepairOptions& options) {
  repair::HostRoles host;
  if (absl::Status status = host.Open(roles, options); !status.ok())
    return status;
  // A new resource creates its id in Identify, and the repair needs that id.
  // Participant::Open may never have been called with this resource.
  for (const StoppedRole& role : roles) {
    if (role.resource == nullptr) continue;
    absl::Status status = role.resource->Identify(role.name).status();
    if (!status.ok() && !absl::IsUnimplemented(status)) return status;
  }
  const auto reports = repair::Collect(host.sources, nullptr);
  if (!reports.ok()) return reports.status();
  const auto plan =
      repair::PlanAcceptance(host.sources, *reports, repair::kHostAdvice);
  if (!plan.ok()) return host.Explain(plan.status());
  auto accepted = repair::Perform(*plan);
  if (!accepted.ok()) return accepted.status();
  RepairReport result = {{}, *std::move(accepted), {}};
  for (const auto& [id, report] : *reports) {
    if (repair::LacksCommit(report))
      result.transactions.push_back(repair::ToStored(id, report));
  }
  return result;
}

absl::Status RestoreCommit(const StoppedRole& participant, const TxnId& id,
                           const std::string& work,
                           const RepairOptions& options) {
  absl::Status status = repair::CheckArguments({participant}, options);
  status.Update(internal::CheckSize("TxnId.coordinator", id.coordinator, 1,
                                    internal::PeerTable::kNameBytesMax));
  if (!status.ok()) return status;
  if (participant.resource == nullptr) {
    return absl::InvalidArgumentError("the resource of " +
                                      internal::Brief(participant.name) +
                                      " is null; RestoreCommit needs it");
  }
  repair::OwnLog log(&participant, &options);
  repair::OwnData data(&participant, &options, &log);
  status = log.Open();
  if (status.ok()) status = data.Open();
  return status.ok() ? data.RestoreCommit(id, work) : status;
}

absl::StatusOr<std::vector<std::string>> RetireParticipant(
    const std::vector<StoppedRole>& roles, const std::string& participant,
    const RepairOptions& options) {
  repair::HostRoles host;
  if (absl::Status status = host.Open(roles, options); !status.ok())
    return status;
  const auto reports = repair::Collect(host.sources, nullptr);
  if (!reports.ok()) return reports.status();
  const auto plan = repair::PlanRetirement(host.sources, *reports, participant,
                                           repair::kHostAdvice);
  if (!plan.ok()) return plan.status();
  return repair::Perform(*plan);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
