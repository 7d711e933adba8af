// SPDX-License-Identifier: Apache-2.0
//
// DatabaseTransaction's two-phase commit; see DESIGN.md. A *member* is a
// database that has joined the transaction, with its branch.

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "src/internal/status.h"
#include "src/parts/databases/commit_spans.h"
#include "src/parts/databases/databases_impl.h"
#include "src/parts/databases/decision_format.h"
#include "src/parts/databases/decisions.h"
#include "src/parts/databases/recovery.h"
#include "src/parts/databases/resource_calls.h"
#include "src/parts/databases/retry_cause.h"
#include "src/txn/outcome.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class DatabaseTransaction::Impl : public internal::ForkGuard {
 public:
  explicit Impl(Databases::Impl* all) : all_(*all) {}

  absl::Status Join(
      Database* database,
      absl::FunctionRef<absl::StatusOr<std::unique_ptr<DatabaseBranch>>()>
          begin) {
    // Keep any error in `error_`, so that Commit fails too. Otherwise a caller
    // that ignores the error could commit without this database's branch.
    error_.Update(CheckNewMember(database));
    if (!error_.ok()) return error_;
    auto branch = begin();
    error_ = branch.status();
    if (error_.ok() && !begins_all_) error_ = (*branch)->AwaitBegin();
    if (error_.ok()) members_.push_back({database, *std::move(branch)});
    return error_;
  }

  absl::Status BeginAll(const std::vector<BranchStart>& branches,
                        DatabaseTransaction* txn) {
    if (IsForked()) return CheckNotForked();
    TRIVET_INVARIANT(!begins_all_, "REQUIRES: no element calls BeginAll");
    const size_t first = members_.size();
    begins_all_ = true;
    for (const BranchStart& start : branches) {
      if (error_.ok()) error_.Update(start(txn));
    }
    begins_all_ = false;
    // Await the replies even after an error, so that no connection is left with
    // an unread reply.
    for (size_t i = first; i < members_.size(); ++i)
      error_.Update(members_[i].branch->AwaitBegin());
    if (!error_.ok()) members_.clear();
    return error_;
  }

  absl::StatusOr<internal::Outcome> Commit() {
    if (IsForked()) return CheckNotForked();
    if (is_in_work_) {
      error_ = absl::FailedPreconditionError(
          "RunTransaction commits by itself; return OK from your function "
          "instead");
      return error_;
    }
    const absl::Cleanup end = [this] {
      members_.clear();
      error_ = absl::FailedPreconditionError(
          "CommitOrError was already called; start a new DatabaseTransaction");
    };
    if (!error_.ok()) return error_;
    if (AbortIfAStatementHasFailed()) return outcome_;
    absl::StatusOr<Member> commit_point = TakeCommitPoint();
    if (absl::IsFailedPrecondition(commit_point.status()) &&
        members_.size() == 1 && CommitAlone(&members_.front()))
      return outcome_;
    if (!commit_point.ok()) return commit_point.status();

    outcome_ = {all_.StartCommit(*commit_point->database), Decision::kAbort,
                ""};
    if (Prepare()) Decide(*commit_point);
    End(&*commit_point);
    const bool finished =
        outcome_.decision.has_value() && Finish(*outcome_.decision);
    // `ending_` tells EndCommit whether the decision row may be deleted. While
    // a branch may still be prepared, `ending_.kind` stays kOpen, which keeps
    // the row. Recovery needs the row to finish that branch.
    if (finished && !may_be_prepared_) {
      ending_.kind = outcome_.decision == Decision::kCommit
                         ? internal::CommitEnding::kCommitted
                         : internal::CommitEnding::kAborted;
    }
    all_.EndCommit(commit_point->database, outcome_, std::move(ending_));
    return outcome_;
  }

  absl::Status Admit(Database* database) const {
    return CheckNewMember(database);
  }

  void MoveToEnd(const Database* database) {
    std::stable_partition(
        members_.begin(), members_.end(),
        [&](const Member& one) { return one.database != database; });
  }

  // Runs `work`, and then inspects the branches. Rolls the transaction back if
  // `work` or an inspection fails.
  absl::Status RunWork(absl::FunctionRef<absl::Status()> work) {
    is_in_work_ = true;
    // The branches are inspected even if `work` throws, because the inspection
    // closes any connection that must not return to its pool.
    absl::Cleanup on_exception = [this] { InspectBranches().IgnoreError(); };
    absl::Status status = work();
    std::move(on_exception).Cancel();
    is_in_work_ = false;
    if (const absl::Status finding = InspectBranches(); !finding.ok()) {
      const std::string cause =
          status.ok() ? "" : "; the function has returned " + status.ToString();
      status = {finding.code(), absl::StrCat(finding.message(), cause)};
    }
    if (status.ok()) return status;
    outcome_ = {TxnId(), Decision::kAbort, std::string(status.message())};
    for (Member& member : members_) End(&member);
    members_.clear();
    return outcome_.is_refusal ? outcome_.ToStatus() : status;
  }

  const internal::Outcome& outcome() const { return outcome_; }

  // Like Outcome::ToStatus. After a resource's refusal, RefusalOf returns the
  // resource's own code and message, without the name of the database.
  absl::Status StatusOfOutcome() const {
    absl::Status status = outcome_.ToStatus();
    if (refusal_.ok()) return status;
    internal::Outcome as_voted = outcome_;
    as_voted.reason = std::string(refusal_.message());
    as_voted.refusal_code = refusal_.code();
    return internal::WithMessage(as_voted.ToStatus(),
                                 std::string(status.message()));
  }

  // The error for a branch that should have committed, but that its database
  // has lost. OK if there is no such branch.
  const absl::Status& loss() const { return loss_; }

 private:
  struct Member {
    Database* database;
    std::unique_ptr<DatabaseBranch> branch;
  };

  absl::Status CheckNewMember(Database* database) const {
    absl::Status status = all_.CheckUsable();
    if (status.ok()) status = all_.databases().Admit(database);
    if (!status.ok()) return status;
    for (const Member& member : members_) {
      if (member.database == database) {
        const bool is_resource =
            absl::StartsWith(database->id(), internal::kResourceIdPrefix);
        return absl::InvalidArgumentError(absl::StrCat(
            database->display_name(), " is already part of this transaction; ",
            is_resource ? "call Add once, with all of the work, or use a "
                          "second resource"
                        : "use its first connection"));
      }
      if (!member.database->can_prepare() && !database->can_prepare()) {
        return absl::FailedPreconditionError(absl::StrCat(
            "neither ", member.database->display_name(), " nor ",
            database->display_name(),
            " can prepare, and a transaction may have one such database; in "
            "PostgreSQL, raise max_prepared_transactions"));
      }
    }
    return absl::OkStatus();
  }

  // Returns the first error of the inspections, except that an error that
  // forbids a retry takes precedence over one that asks for a retry.
  absl::Status InspectBranches() const {
    absl::Status finding;
    for (const Member& member : members_) {
      const absl::Status status = member.branch->InspectAfterFunction();
      if (!status.ok() && (finding.ok() || absl::IsUnavailable(finding)))
        finding =
            internal::WithContext(member.database->display_name(), status);
    }
    return finding;
  }

  // On MySQL and SQLite, a failed statement undoes only itself, so the commit
  // would keep the other statements. Returns whether it has rolled back.
  bool AbortIfAStatementHasFailed() {
    for (const Member& member : members_) {
      const absl::Status error = member.branch->CheckStatements();
      if (error.ok()) continue;
      outcome_.decision = Decision::kAbort;
      Blame(member, internal::FailedStatement(error));
    }
    if (outcome_.decision != Decision::kAbort) return false;
    if (const absl::Status finding = InspectBranches(); !finding.ok())
      ForbidRetry(finding);
    for (Member& member : members_) End(&member);
    all_.EndCommit(/*commit_point=*/nullptr, outcome_, {});
    return true;
  }

  // The databases that may become the commit point, best first.
  std::vector<Database*> Candidates() const {
    std::vector<Database*> candidates;
    std::vector<Database*> unfit;
    for (const Member& member : members_) {
      if (!member.database->can_prepare()) return {member.database};
      if (!member.database->can_decide()) continue;
      (all_.HasUnfitTable(member.database) ? unfit : candidates)
          .push_back(member.database);
    }
    candidates.insert(candidates.end(), unfit.begin(), unfit.end());
    return candidates;
  }

  absl::StatusOr<Member> TakeCommitPoint() {
    absl::Status error;
    for (Database* const candidate : Candidates()) {
      absl::Status fit = all_.CheckDecisionTable(candidate);
      // After a transient error, fail instead of trying the next candidate. The
      // error may come from an operator who has locked this decision table to
      // pause all commits, so that the databases can be backed up consistently.
      // A commit through another database's table would bypass that pause.
      if (absl::IsUnavailable(fit)) return fit;
      error.Update(fit);
      if (!fit.ok()) continue;
      const auto chosen = std::find_if(
          members_.begin(), members_.end(),
          [&](const Member& m) { return m.database == candidate; });
      Member member = std::move(*chosen);
      members_.erase(chosen);
      return member;
    }
    if (!error.ok()) return error;
    return absl::FailedPreconditionError(
        "the transaction needs a PostgreSQL, MySQL or SQLite branch to store "
        "its decision");
  }

  // Commits a transaction's only branch without a decision row. Returns false
  // if the database does not support that.
  bool CommitAlone(Member* member) {
    const absl::Status status = member->branch->CommitWithoutDecision();
    if (absl::IsUnimplemented(status)) return false;
    // The id of a transaction normally names its decision table. Here the table
    // is missing or unusable, and no row is stored, so the id must name no
    // table. Otherwise, once the table became usable, Databases::OutcomeOf
    // would find no row there and report an abort.
    outcome_.id = {"unrecorded", {0, 1}};
    if (!absl::IsUnavailable(status))
      outcome_.decision = status.ok() ? Decision::kCommit : Decision::kAbort;
    Blame(*member, status);
    if (!outcome_.decision.has_value())
      outcome_.reason +=
          "; without trivet_decision, OutcomeOf cannot tell, so look for its "
          "changes in the database";
    End(member);
    // With a null commit point, EndCommit only updates the counters.
    all_.EndCommit(/*commit_point=*/nullptr, outcome_, {});
    return true;
  }

  // Prepares all members, and returns whether each has prepared or is
  // read-only. If a member has prepared but its reply was lost, recovery aborts
  // that branch later.
  bool Prepare() {
    for (const Member& member : members_)
      member.branch->StartPrepare(outcome_.id);
    // The SQL databases are awaited first. If one of them fails, a slow
    // resource can then still be told to drop its work.
    for (const bool of_resources : {false, true}) {
      for (const Member& member : members_) {
        const bool is_resource =
            member.database->InternalResourceCalls() != nullptr;
        if (is_resource == of_resources) AwaitVote(member);
      }
    }
    return outcome_.reason.empty();
  }

  void AwaitVote(const Member& member) {
    const absl::StatusOr<std::string> receipt = member.branch->AwaitPrepare();
    if (!receipt.ok()) {
      if (outcome_.reason.empty()) InterruptResources();
      Blame(member, receipt.status());
      may_be_prepared_ |= internal::MayHavePrepared(receipt.status());
    } else if (!receipt->empty()) {
      TRIVET_INVARIANT(internal::IsDatabaseWord(*receipt),
                       "REQUIRES: a valid receipt");
      receipts_[member.database->id()] = *receipt;
      ending_.prepared.push_back(member.database);
    }
  }

  // The transaction will abort, so a Prepare that is still queued or running
  // would work in vain.
  void InterruptResources() {
    for (const Member& member : members_) {
      if (auto* const calls = member.database->InternalResourceCalls())
        calls->InterruptPrepare(outcome_.id);
    }
  }

  void Decide(const Member& commit_point) {
    absl::Status status = commit_point.branch->CommitWithDecision(
        outcome_.id, internal::EncodeParts(receipts_));
    if (absl::IsUnavailable(status)) {
      const auto row = internal::SettleOne(commit_point.database, outcome_.id);
      if (!row.ok()) outcome_.decision.reset();
      if (row.ok() && row->parts.has_value()) status = absl::OkStatus();
    }
    if (status.ok()) outcome_.decision = Decision::kCommit;
    Blame(commit_point, status);
  }

  // Returns whether every prepared branch has applied the decision.
  bool Finish(Decision decision) {
    for (Member& member : members_) {
      if (receipts_.count(member.database->id()) == 0) {
        End(&member);
      } else {
        member.branch->StartFinish(decision);
      }
    }
    bool finished = true;
    for (Member& member : members_) {
      if (member.branch == nullptr) continue;
      const bool is_done = member.branch->AwaitFinish().ok();
      End(&member);
      if (is_done) continue;
      const absl::Status status = member.database->Finish(
          outcome_.id, decision, receipts_[member.database->id()]);
      Blame(member, status);
      if (absl::IsDataLoss(status))
        loss_.Update(internal::WithLossRunbook(member.database->id(), status));
      finished = finished && status.ok();
    }
    return finished;
  }

  // Destroys the member's branch. If the transaction has aborted, first rolls
  // the branch back. If some changes could not be undone, adds that error to
  // the outcome's reason.
  void End(Member* member) {
    const std::unique_ptr<DatabaseBranch> branch = std::move(member->branch);
    if (outcome_.decision != Decision::kAbort) return;
    const absl::Status undone = branch->RollBack();
    if (!undone.ok())
      ForbidRetry(
          internal::WithContext(member->database->display_name(), undone));
  }

  // Tells the caller not to retry, because a retry would repeat the changes
  // that were not undone. `remains` describes those changes.
  void ForbidRetry(const absl::Status& remains) {
    absl::StrAppend(&outcome_.reason, "; ", remains.message());
    outcome_.retry_cause = internal::RetryCause::kNone;
    outcome_.is_refusal = true;
  }

  // Keeps the first error as the outcome's reason.
  void Blame(const Member& member, const absl::Status& status) {
    if (status.ok() || !outcome_.reason.empty()) return;
    const std::string name = member.database->display_name() + ": ";
    outcome_.reason =
        absl::StrCat(name, absl::StripPrefix(status.message(), name));
    if (outcome_.decision != Decision::kAbort) return;
    outcome_.retry_cause = internal::RetryCauseOf(status);
    outcome_.is_refusal = !internal::MaySucceedLater(status);
    refusal_ = internal::RefusalOfResource(status);
    if (internal::IsOverload(status)) outcome_.obstacle = Vote::kOverload;
  }

  Databases::Impl& all_;
  std::vector<Member> members_;
  bool begins_all_ = false;
  bool is_in_work_ = false;
  absl::Status error_;
  absl::Status loss_;
  absl::Status refusal_;  // Set if a resource has refused the transaction.
  internal::Outcome outcome_;
  internal::CommitEnding ending_;
  // Whether a member that returned no receipt may be prepared anyway.
  bool may_be_prepared_ = false;
  internal::Receipts receipts_;  // The receipts of the prepared members.
};

DatabaseTransaction::DatabaseTransaction(Databases* databases)
    : impl_(internal::MakeForkSafe<Impl>(databases->impl_.get())) {}

DatabaseTransaction::~DatabaseTransaction() = default;

absl::Status DatabaseTransaction::BeginAll(
    const std::vector<BranchStart>& branches) {
  return impl_->BeginAll(branches, this);
}

const TxnId& DatabaseTransaction::id() const { return impl_->outcome().id; }

absl::Status DatabaseTransaction::CommitOrError() {
  const absl::StatusOr<internal::Outcome> outcome = impl_->Commit();
  if (outcome.ok() && outcome->decision == Decision::kCommit &&
      !impl_->loss().ok()) {
    return absl::DataLossError(absl::StrCat(
        "the transaction has committed only in part, so do not run it again: ",
        impl_->loss().message()));
  }
  if (outcome.ok()) return impl_->StatusOfOutcome();
  // A user-defined Database may fail with kUnknown when it begins a branch. To
  // the caller of this method, kUnknown means that the transaction may have
  // committed. Nothing has committed here, so return kInternal instead.
  if (absl::IsUnknown(outcome.status()))
    return absl::InternalError(outcome.status().message());
  return outcome.status();
}

internal::RetryCause internal::TransactionRunner::CauseOf(
    const DatabaseTransaction& txn) {
  return txn.impl_->outcome().retry_cause;
}

absl::Status internal::TransactionRunner::Admit(DatabaseTransaction* txn,
                                                Database* database) {
  return txn->impl_->Admit(database);
}

const std::string& internal::TransactionRunner::ReasonOf(
    const DatabaseTransaction& txn) {
  return txn.impl_->outcome().reason;
}

absl::Status internal::TransactionRunner::Finish(
    DatabaseTransaction* txn, const Sources& sources,
    absl::FunctionRef<absl::Status()> work) {
  for (const AnyConnectionSource* source : sources)
    txn->impl_->MoveToEnd(source->database);
  absl::Status status = txn->impl_->RunWork(work);
  if (status.ok()) status = txn->CommitOrError();
  const internal::Outcome& outcome = txn->impl_->outcome();
  if (absl::IsAborted(status) && outcome.obstacle == Vote::kOverload)
    status.SetPayload(kOverloadPayload, {});
  if (absl::IsAborted(status) &&
      CauseOf(*txn) == internal::RetryCause::kUnavailable)
    status = absl::UnavailableError(outcome.reason);
  // The reason begins with the database's name; see Blame.
  const std::string blamed =
      outcome.reason.substr(0, outcome.reason.find(": "));
  status.SetPayload(kBlamedPayload, absl::Cord(blamed));
  return status;
}

absl::Status DatabaseTransaction::Join(
    Database* database,
    absl::FunctionRef<absl::StatusOr<std::unique_ptr<DatabaseBranch>>()>
        begin) {
  return impl_->Join(database, begin);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
