// SPDX-License-Identifier: Apache-2.0

#include "src/txn/repair/losses.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/shown.h"
#include "src/internal/status.h"
#include "src/txn/audit/tally.h"
#include "src/txn/below_horizon.h"
#include "src/txn/participant/logged_branches.h"
#include "src/txn/participant/resource_claim.h"
#include "src/txn/repair/data_audit.h"
#include "src/txn/repair/resource_data.h"
#include "src/txn/repair/source.h"
#include "src/txn/repair/stored_log.h"
#include "src/txn/repair/transactions.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

namespace {

using Records = std::vector<TxnRecord>;

absl::Status Changed() {
  return absl::AbortedError(
      "the finding has changed meanwhile; repeat the command");
}

std::string Where(const ResourceData& data) {
  return absl::StrCat("participant ", Brief(data.participant()), " in ",
                      data.place());
}

bool IsCoordinators(const StoredLog& log) {
  return std::any_of(
      log.records().begin(), log.records().end(),
      [](const LoggedRecord& logged) {
        return std::holds_alternative<LogIdentity>(logged.record);
      });
}

// Returns the log's last LogOwner record. An empty log has none, and is taken
// to belong to the participant that has the same name as the log.
LogOwner OwnerOf(const StoredLog& log) {
  const LogOwner* const owner = LoggedBranches(log.records()).owner.record;
  if (owner != nullptr) return *owner;
  return {log.is_read() && log.records().empty() ? log.name() : ""};
}

// --- A coordinator's log -----------------------------------------------------

// Raises `*epoch` to the highest epoch of `coordinator` that appears in the log
// or the data of `witness`.
absl::Status RaiseEpoch(const TxnSource& coordinator, TxnSource& witness,
                        Epoch* epoch) {
  const auto note = [&](const std::string& name, TxnNumber number) {
    if (coordinator.Decides({name, number}))
      *epoch = std::max(*epoch, number.epoch);
  };
  if (StoredLog* const log = witness.log()) {
    const LoggedBranches logged(log->records());
    for (const auto& [peer, last] : logged.horizons)
      note(log->peers().Name(peer), last.record->horizon);
  }
  if (witness.data() == nullptr) return absl::OkStatus();
  return witness.data()->WithMarkers(
      /*may_write=*/false, [&](ParticipantMarkers& markers) {
        for (const std::string& name : markers.Coordinators()) {
          note(name, markers.Of(name)->LastMarker().value_or(TxnNumber()));
          note(name, markers.Of(name)->ReadTally().value_or(Tally()).horizon);
        }
        return absl::OkStatus();
      });
}

// Raises the epoch of an outdated coordinator's log to the highest that any
// source has seen, so that the ids of its lost terms are not reused. Also
// cancels the record that marks the log as outdated.
absl::Status PassLostTerms(const TxnSources& sources, TxnSource* source,
                           Epoch epoch) {
  absl::Status status;
  for (const auto& witness : sources)
    status.Update(RaiseEpoch(*source, *witness, &epoch));
  if (!status.ok()) return status;
  StoredLog& log = *source->log();
  return log.Amend(epoch, [&log] {
    if (!OutdatedAt(log.records())) return Records();
    return Records{HorizonPassed{log.peers().Intern("accepted"), {}}};
  });
}

void AddOutdated(const TxnSources& sources, TxnSource* source,
                 std::vector<Repair>* repairs) {
  const StoredLog* const log = source->log();
  const std::optional<TxnNumber> missing =
      IsCoordinators(*log) ? OutdatedAt(log->records()) : std::nullopt;
  if (!missing.has_value()) return;
  repairs->push_back(
      {absl::StrCat("the coordinator's log ", Shown(log->name()),
                    " has gone back in time; the commits that it has lost "
                    "count as aborted"),
       [&sources, source, least = missing->epoch] {
         return PassLostTerms(sources, source, least);
       },
       /*presumes_aborts=*/true});
}

// --- A participant's log -----------------------------------------------------

absl::StatusOr<std::string> MismatchOf(const StoredLog& log,
                                       ResourceData* data) {
  const absl::StatusOr<Resource::Identity> identity = data->Identify();
  if (!identity.ok()) return identity.status();
  return identity->id.empty() ? "" : DescribeMismatch(OwnerOf(log), *identity);
}

absl::Status Bind(StoredLog* log, ResourceData* data,
                  const std::string& mismatch) {
  // A participant would have stopped on this mismatch. If it is still running,
  // it uses other data, and the user has named the wrong database.
  if (const absl::Status running = log->CheckIsStopped(); !running.ok()) {
    return WithContext(absl::StrCat("check that ", data->place(),
                                    " is the participant's database"),
                       running);
  }
  const absl::StatusOr<Resource::Identity> identity = data->Identify();
  if (!identity.ok()) return identity.status();
  return log->Amend(identity->epoch, [&]() -> absl::StatusOr<Records> {
    if (DescribeMismatch(OwnerOf(*log), *identity) != mismatch)
      return Changed();
    return Records{LogOwner{data->participant(), identity->id, identity->epoch,
                            identity->epoch}};
  });
}

struct Named {
  std::vector<StoredLog*> logs;
  std::vector<ResourceData*> data;
  bool is_mismatched = false;
};

// Appends a warning to `text` for each coordinator whose log is not among the
// sources, because the data cannot be compared with that coordinator's count.
absl::Status AddWhatNoAuditCovers(const TxnSources& sources,
                                  const Advice& advice, ResourceData* data,
                                  std::string* text) {
  return data->WithMarkers(
      /*may_write=*/false, [&](ParticipantMarkers& markers) {
        for (const std::string& coordinator : markers.Coordinators()) {
          if (LogOf(sources, coordinator) == nullptr) {
            absl::StrAppend(text, ". These sources also lack the log of ",
                            Shown(coordinator), advice.if_nothing_audits);
          }
        }
        return absl::OkStatus();
      });
}

// Adds a repair if the participant's log and data do not belong together. If
// several logs or databases have the participant's name, it is unclear which
// form a pair, so nothing is checked.
absl::Status AddMismatch(const TxnSources& sources, const Advice& advice,
                         const Named& participant,
                         std::vector<Repair>* repairs) {
  if (participant.logs.size() != 1 || participant.data.size() != 1)
    return absl::OkStatus();
  StoredLog* const log = participant.logs.front();
  ResourceData* const data = participant.data.front();
  absl::StatusOr<std::string> mismatch = MismatchOf(*log, data);
  // Read the log again, because the participant may have restarted and raised
  // its epoch since the log was read.
  if (mismatch.ok() && !mismatch->empty() && log->Read().ok())
    mismatch = MismatchOf(*log, data);
  if (!mismatch.ok() || mismatch->empty()) return mismatch.status();
  repairs->push_back(
      {absl::StrCat(Where(*data), " does not fit the log ", Shown(log->name()),
                    ": ", *mismatch),
       [log, data, seen = *mismatch] { return Bind(log, data, seen); }});
  return AddWhatNoAuditCovers(sources, advice, data, &repairs->back().text);
}

// --- Audits ------------------------------------------------------------------

absl::Status AcceptFinding(const TxnSources& sources, const DataAudit& audit,
                           const std::string& coordinator,
                           const std::string& text) {
  const absl::StatusOr<Review> now = audit.Run(coordinator, text);
  if (!now.ok()) return now.status();
  if (now->text != text) return Changed();
  TxnSource* const source = LogOf(sources, coordinator);
  if (!now->log_lacks_commits || source == nullptr) return absl::OkStatus();
  // A running coordinator keeps its log file locked, so the log cannot be
  // amended. That coordinator notices its lost terms by itself.
  if (absl::IsFailedPrecondition(source->log()->Lock("")))
    return absl::OkStatus();
  return PassLostTerms(sources, source, 0);
}

absl::Status AddFindings(const TxnSources& sources, const Named& participant,
                         std::vector<Repair>* repairs) {
  // If several databases have the participant's name, it is unclear which of
  // them the logs describe. Each is then audited without the logs.
  static const auto* const no_logs = new TxnSources;
  const bool is_clear = participant.data.size() == 1;
  for (ResourceData* const data : participant.data) {
    const DataAudit audit(is_clear ? &sources : no_logs, data,
                          is_clear && participant.logs.size() == 1
                              ? participant.logs.front()
                              : nullptr);
    const auto coordinators = audit.Coordinators(participant.is_mismatched);
    if (!coordinators.ok()) return coordinators.status();
    for (const std::string& coordinator : *coordinators) {
      const absl::StatusOr<Review> review = audit.Run(coordinator, "");
      if (!review.ok()) return review.status();
      if (review->text.empty()) continue;
      repairs->push_back({Where(*data) + ": " + review->text,
                          [&sources, audit, coordinator, seen = review->text] {
                            return AcceptFinding(sources, audit, coordinator,
                                                 seen);
                          },
                          /*presumes_aborts=*/review->log_lacks_commits});
    }
  }
  return absl::OkStatus();
}

std::map<std::string, Named> ByName(const TxnSources& sources) {
  std::map<std::string, Named> participants;
  for (const auto& source : sources) {
    if (source->log() != nullptr) {
      participants[OwnerOf(*source->log()).participant].logs.push_back(
          source->log());
    } else if (source->data() != nullptr) {
      participants[source->data()->participant()].data.push_back(
          source->data());
    }
  }
  return participants;
}

absl::Status AddLosses(const TxnSources& sources, const Advice& advice,
                       Named participant, std::vector<Repair>* repairs) {
  const size_t before = repairs->size();
  absl::Status status = AddMismatch(sources, advice, participant, repairs);
  participant.is_mismatched = repairs->size() > before;
  status.Update(AddFindings(sources, participant, repairs));
  for (ResourceData* const data : participant.data) {
    const absl::StatusOr<std::string> loss =
        data->ReviewOtherLoss(/*accept=*/false);
    status.Update(loss.status());
    if (!loss.ok() || loss->empty()) continue;
    repairs->push_back(
        {Where(*data) + ": " + *loss,
         [data] { return data->ReviewOtherLoss(/*accept=*/true).status(); }});
  }
  return status;
}

// --- Retirement --------------------------------------------------------------

// Returns copies of the unfinished commits that name `participant`, with that
// participant removed. Once appended, they replace the originals, because a
// replay uses the last copy of a commit.
Records CommitsWithout(StoredLog* log, const std::string& participant) {
  Records records;
  const PeerId retired = log->peers().Intern(participant);
  for (auto& [txn, commit] : log->UnendedCommits()) {
    const auto found =
        std::find(commit.yes_voters.begin(), commit.yes_voters.end(), retired);
    if (found == commit.yes_voters.end()) continue;
    commit.yes_voters.erase(found);
    records.emplace_back(std::move(commit));
  }
  return records;
}

// Returns one record for each unfinished branch in a participant's log, which
// ends that branch. A branch in doubt is ended by a horizon above it, because
// its decision is not known.
Records EndsOfBranches(const StoredLog& log) {
  Records records;
  const LoggedBranches logged(log.records());
  for (const auto& [txn, branch] : logged.branches) {
    if (!branch.IsDecided()) {
      records.emplace_back(HorizonPassed{txn.coordinator, After(txn.number)});
    } else if (!branch.IsApplied()) {
      records.emplace_back(Applied{txn});
    }
  }
  return records;
}

void AddLeftBranches(StoredLog* log, const Advice& advice,
                     std::vector<Repair>* repairs) {
  const size_t count = EndsOfBranches(*log).size();
  if (count == 0) return;
  repairs->push_back(
      {absl::StrCat("the log ", Shown(log->name()), " has ", count,
                    count == 1 ? " unfinished branch" : " unfinished branches",
                    ", and forgets the work that ", advice.show_prints),
       [log] {
         return log->Amend(0, [log] { return EndsOfBranches(*log); });
       }});
}

// Fails if the participant is running or has a loss. No audit runs after the
// retirement, so the loss would never be reported.
absl::Status CheckMayRetire(const TxnSources& sources, const Advice& advice,
                            const Named& participant) {
  std::vector<Repair> losses;
  absl::Status status;
  for (StoredLog* const log : participant.logs)
    status.Update(log->CheckIsStopped());
  if (status.ok()) status = AddLosses(sources, advice, participant, &losses);
  if (!status.ok() || losses.empty()) return status;
  return absl::FailedPreconditionError(
      losses.back().text + ". Put the current data back, or " +
      advice.run_accept +
      " first. To free "
      "a copy for another participant, name only the copy");
}

// Frees the database file for another participant. The file gets a new id, so
// the old id is also removed from the participant's log. Otherwise no
// participant with that name could open the log again.
absl::Status Release(const std::vector<StoredLog*>& logs, ResourceData* data) {
  const absl::StatusOr<Resource::Identity> identity = data->Identify();
  if (!identity.ok()) return identity.status();
  absl::Status status = data->Release();
  for (StoredLog* const log : logs) {
    if (status.ok() && OwnerOf(*log).resource == identity->id)
      status = log->Amend(
          0, [data] { return Records{LogOwner{data->participant()}}; });
  }
  return status;
}

absl::StatusOr<std::vector<Repair>> FindWhatAwaits(
    const TxnSources& sources, const Advice& advice,
    const std::string& participant) {
  const Named named = ByName(sources)[participant];
  std::vector<Repair> repairs;
  for (const auto& source : sources) {
    StoredLog* const log = source->log();
    if (const size_t count =
            log == nullptr ? 0 : CommitsWithout(log, participant).size();
        count > 0) {
      repairs.push_back(
          {absl::StrCat("the coordinator's log ", Shown(log->name()),
                        " awaits ", Brief(participant), " for ", count,
                        count == 1 ? " commit" : " commits"),
           [log, participant] {
             return log->Amend(
                 0, [&] { return CommitsWithout(log, participant); });
           }});
    }
    ResourceData* const data = source->data();
    if (data == nullptr || data->participant() != participant) continue;
    const auto prepared = data->ListPrepared();
    if (!prepared.ok()) return prepared.status();
    if (!prepared->empty()) {
      return absl::FailedPreconditionError(absl::StrCat(
          Where(*data), " has ", prepared->size(), " prepared, such as ",
          Shown(prepared->front().id.ToString()),
          data->can_finish()
              ? "; start it until it has drained, or use "
              : "; only its own confirm and cancel can finish them, so start "
                "it under that name until it has drained. If their coordinator "
                "is gone, first use ",
          advice.resolve));
    }
    if (!data->is_exclusive()) continue;
    repairs.push_back(
        {Where(*data) + " keeps any other participant out of that file",
         [logs = named.logs, data] { return Release(logs, data); }});
    absl::Status status =
        AddWhatNoAuditCovers(sources, advice, data, &repairs.back().text);
    if (!status.ok()) return status;
  }
  for (StoredLog* const log : named.logs) {
    if (named.data.empty()) AddLeftBranches(log, advice, &repairs);
  }
  if (repairs.empty()) return repairs;
  if (absl::Status status = CheckMayRetire(sources, advice, named);
      !status.ok())
    return status;
  return repairs;
}

// --- Commits that can still be saved -----------------------------------------

// Fails if the sources have the log of a participant, but not its database.
absl::Status CheckAllDataIsNamed(const TxnSources& sources,
                                 const Advice& advice) {
  for (const auto& [name, participant] : ByName(sources)) {
    if (name.empty() || !participant.data.empty() ||
        OwnerOf(*participant.logs.front()).resource.empty())
      continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "a coordinator's log has lost commits, and the database of ",
        Brief(name),
        " may still have their branches, which would be rolled back; name that "
        "database too. ",
        advice.accept_without_data));
  }
  return absl::OkStatus();
}

// Fails if a committed transaction still has a prepared branch that the
// operator must commit before accepting the loss of data. Otherwise the branch
// would be rolled back, or it would be counted as lost and then commit after
// all.
absl::Status CheckNothingToSave(const TxnReports& reports,
                                const Advice& advice) {
  for (const auto& [id, report] : reports) {
    for (const auto& [name, branch] : report.branches) {
      const bool is_logged = branch.decision == Decision::kCommit;
      if (!branch.is_prepared || report.decision != Decision::kCommit ||
          report.is_resent || IsLostCommit(branch, report.decision) ||
          (is_logged && !branch.lacks_marker))
        continue;
      return absl::FailedPreconditionError(absl::StrCat(
          Shown(id.ToString()), " has committed, and is still prepared at ",
          Brief(name), "; commit it first with ", advice.resolve,
          ", or it "
          "will be ",
          is_logged ? "counted as lost" : "rolled back"));
    }
  }
  return absl::OkStatus();
}

// Fails if the participant's log has a prepared branch that may have committed,
// and its database is not among the sources. Once the coordinator's log no
// longer lists the participant for that commit, the branch would roll back.
absl::Status CheckDataIsNamed(const TxnSources& sources, const Advice& advice,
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
        " as prepared; name its database too. ", advice.retire_without_data));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<Repair>> FindLosses(const TxnSources& sources,
                                               const Advice& advice) {
  std::vector<Repair> repairs;
  for (const auto& source : sources) {
    if (source->log() != nullptr) AddOutdated(sources, source.get(), &repairs);
  }
  absl::Status status;
  for (const auto& [name, participant] : ByName(sources))
    status.Update(AddLosses(sources, advice, participant, &repairs));
  if (!status.ok()) return status;
  return repairs;
}

absl::StatusOr<std::vector<Repair>> PlanAcceptance(const TxnSources& sources,
                                                   const TxnReports& reports,
                                                   const Advice& advice) {
  auto repairs = FindLosses(sources, advice);
  if (!repairs.ok()) return repairs;
  if (repairs->empty()) return absl::NotFoundError(advice.if_no_loss);
  absl::Status status = CheckNothingToSave(reports, advice);
  for (const Repair& repair : *repairs) {
    if (status.ok() && repair.presumes_aborts)
      status = CheckAllDataIsNamed(sources, advice);
  }
  if (!status.ok()) return status;
  return repairs;
}

absl::StatusOr<std::vector<Repair>> PlanRetirement(
    const TxnSources& sources, const TxnReports& reports,
    const std::string& participant, const Advice& advice) {
  auto repairs = FindWhatAwaits(sources, advice, participant);
  if (!repairs.ok()) return repairs;
  for (const auto& source : sources) {
    ResourceData* const data = source->data();
    if (data == nullptr) continue;
    const absl::StatusOr<bool> sends = data->SendsTo(participant);
    // The other steps do not depend on this one, so an error is returned only
    // if there are none. Otherwise the user gets it on repeating the command.
    if (!sends.ok() && repairs->empty()) return sends.status();
    if (!sends.value_or(false)) continue;
    repairs->push_back(
        {absl::StrCat("node ", Brief(data->participant()),
                      " sends no more messages to ", Brief(participant)),
         [data, node = participant] { return data->StopSendingTo(node); }});
  }
  if (repairs->empty()) {
    return absl::NotFoundError("nothing in these sources awaits " +
                               Brief(participant) +
                               "; name its coordinators' logs");
  }
  absl::Status status = CheckDataIsNamed(sources, advice, reports, participant);
  if (!status.ok()) return status;
  return repairs;
}

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet
