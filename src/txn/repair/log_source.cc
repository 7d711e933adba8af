// SPDX-License-Identifier: Apache-2.0
//
// The log of a coordinator or participant as a TxnSource.

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/shown.h"
#include "src/txn/audit/commit_counts.h"
#include "src/txn/participant/logged_branches.h"
#include "src/txn/peer_table.h"
#include "src/txn/repair/source.h"
#include "src/txn/repair/stored_log.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

namespace {

void AddBranch(const std::string& name, const LoggedBranch& logged,
               TxnReport* report) {
  const std::optional<Decision> answer = logged.answer();
  const std::optional<Decision> verdict = logged.verdict();
  BranchReport& branch = report->branches[name];
  if (branch.is_in_reach && logged.IsApplied()) {
    // The log says that the branch is applied, but the data still has it
    // prepared, so the state from the data stands. A logged commit is still the
    // decision, because the participant would apply it again (PA-41).
    if (answer == Decision::kCommit && !verdict.has_value())
      report->decision = answer;
    return;
  }
  if (logged.prepared.record != nullptr)
    branch.work = logged.prepared.record->work;
  branch.decision = verdict.has_value() ? verdict : answer;
  if (answer.has_value() && report->decision != Decision::kCommit)
    report->decision = answer;
  if (verdict.has_value()) {
    branch.state = std::string("heuristic ") + NameOf(verdict);
    report->is_unfinished |=
        logged.forgotten.record == nullptr && answer != verdict;
  } else if (logged.IsApplied() && branch.is_in_data) {
    branch.state = answer == Decision::kCommit ? "committing" : "prepared";
  } else if (logged.IsApplied()) {
    branch.state = answer == Decision::kCommit ? "committed" : "aborted";
  } else {
    branch.is_prepared = !answer.has_value();
    branch.state = branch.is_prepared ? "prepared" : "committing";
    branch.is_open_in_log = true;
  }
}

class LogSource : public TxnSource {
 public:
  LogSource(std::unique_ptr<StoredLog> log, std::string found_as)
      : log_(std::move(log)), found_as_(std::move(found_as)) {}

  absl::Status Read(TxnReports* reports) override {
    absl::Status status = log_->Read();
    if (status.ok()) AddTo(reports);
    if (status.ok() || found_as_.empty() || absl::IsUnavailable(status))
      return status;
    unread_ = absl::StrCat(found_as_, "; ", status.message());
    return absl::OkStatus();
  }

  std::string unread() const override { return unread_; }

  StoredLog* log() override { return log_.get(); }

  void AddTo(TxnReports* reports) {
    const PeerTable& peers = log_->peers();
    const std::vector<LoggedRecord>& records = log_->records();
    const auto report_of = [&](const TxnKey& key) -> TxnReport& {
      return (*reports)[{peers.Name(key.coordinator), key.number}];
    };

    // First read the records that a coordinator writes. Compaction may have
    // repeated or trimmed some of them.
    std::set<TxnKey> ended;
    std::map<TxnKey, const CommitDecided*> commits;  // The last copy of each.
    for (const LoggedRecord& logged : records) {
      if (const auto* r = std::get_if<LogIdentity>(&logged.record))
        log_id_ = r->id;
      if (const auto* r = std::get_if<Ended>(&logged.record))
        ended.insert(r->txn);
    }
    for (const LoggedRecord& logged : records) {
      const auto* const commit = std::get_if<CommitDecided>(&logged.record);
      if (commit == nullptr || HoldsCounts(commit->txn)) continue;
      report_of(commit->txn).decision = Decision::kCommit;
      commits[commit->txn] = commit;
    }
    for (const auto& [txn, commit] : commits) {
      TxnReport& report = report_of(txn);
      report.is_resent = ended.count(txn) == 0 && !commit->yes_voters.empty();
      report.is_unfinished |= report.is_resent;
      for (const PeerId voter : commit->yes_voters)
        report.branches[peers.Name(voter)].is_awaited = report.is_resent;
    }

    const LoggedBranches log(records);
    if (log_->is_read() && records.empty()) participant_ = log_->name();
    if (log.owner.record != nullptr)
      participant_ = log.owner.record->participant;
    for (const auto& [key, branch] : log.branches)
      AddBranch(participant_, branch, &report_of(key));
  }

  std::string name() const override { return participant_; }

  bool Decides(const TxnId& id) const override {
    return !log_id_.empty() && absl::EndsWith(id.coordinator, "#" + log_id_);
  }

  absl::Status Lock() override {
    return absl::FailedPreconditionError(
        "writing to the shared log of " + Brief(participant_) +
        " would depose it; call Participant::Resolve in its process, or add "
        "the database of its SqliteResource to the sources");
  }

  absl::Status LockCoordinator(const TxnReport& report) override {
    // A branch that is prepared in a database must be resolvable even if its
    // participant is gone for good. Settle then deposes the coordinator, so
    // that the coordinator cannot decide differently.
    must_depose_ = !report.decision.has_value() &&
                   std::any_of(report.branches.begin(), report.branches.end(),
                               [](const auto& branch) {
                                 return branch.second.is_in_data;
                               });
    if (report.decision.has_value() || must_depose_) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "the coordinator has a shared log, so it may be running and may still "
        "commit; start it if it is down, and it will finish the transaction");
  }

  absl::Status Settle(const TxnId& id, Decision /*decision*/) override {
    if (!must_depose_) return absl::OkStatus();
    return log_->Amend(0, [&]() -> absl::StatusOr<std::vector<TxnRecord>> {
      TxnReports now;
      AddTo(&now);
      if (now[id].decision != Decision::kCommit)
        return std::vector<TxnRecord>();
      return absl::FailedPreconditionError(
          "the transaction has just committed");
    });
  }

  absl::Status LockOrDepose() override {
    return log_->Lock("stop its participant first");
  }

  absl::Status Resolve(const TxnId& id, Decision decision) override {
    return Decide<Heuristic>(id, decision);
  }

  // Writes Resolved instead of Heuristic. After a Heuristic record, the
  // participant would keep asking a coordinator that never answers.
  absl::Status Conclude(const TxnId& id, Decision decision) override {
    return Decide<Resolved>(id, decision);
  }

 private:
  template <typename Record>
  absl::Status Decide(const TxnId& id, Decision decision) {
    return log_->Amend(0, [&] {
      std::vector<TxnRecord> records;
      if (log_->records().empty()) records.emplace_back(LogOwner{participant_});
      records.emplace_back(
          Record{{log_->peers().Intern(id.coordinator), id.number}, decision});
      return records;
    });
  }

  const std::unique_ptr<StoredLog> log_;
  const std::string found_as_;
  std::string unread_;
  std::string log_id_;  // Only a coordinator's log has one.
  std::string participant_;
  bool must_depose_ = false;
};

class ExclusiveLogSource final : public LogSource {
 public:
  using LogSource::LogSource;

  absl::Status Lock() override { return LockOrDepose(); }

  absl::Status LockCoordinator(const TxnReport& report) override {
    const bool is_within_reach = std::all_of(
        report.branches.begin(), report.branches.end(), [](const auto& branch) {
          return branch.second.is_in_reach || !branch.second.is_prepared;
        });
    if (is_within_reach && report.decision.has_value()) return absl::OkStatus();
    return log()->Lock(
        "its coordinator is running, and will finish the transaction");
  }
};

}  // namespace

std::unique_ptr<TxnSource> NewLogSource(std::unique_ptr<StoredLog> log,
                                        std::string found_as) {
  if (log->is_exclusive())
    return std::make_unique<ExclusiveLogSource>(std::move(log),
                                                std::move(found_as));
  return std::make_unique<LogSource>(std::move(log), std::move(found_as));
}

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet
