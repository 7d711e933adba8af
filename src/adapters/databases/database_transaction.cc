// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/databases/databases_impl.h"
#include "src/adapters/databases/decision_format.h"
#include "src/internal/fork_generation.h"
#include "src/internal/invariant.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {

class DatabaseTransaction::Impl : public internal::ForkGuard {
 public:
  explicit Impl(Databases::Impl* all) : all_(*all) {}

  absl::Status Join(
      Database* database,
      absl::FunctionRef<absl::StatusOr<std::unique_ptr<DatabaseBranch>>()>
          begin) {
    // The error sticks, so that an ignored Begin cannot cause a partial commit.
    error_.Update(CheckNewMember(*database));
    if (!error_.ok()) return error_;
    auto branch = begin();
    error_ = branch.status();
    if (branch.ok()) members_.push_back({database, *std::move(branch)});
    return error_;
  }

  absl::StatusOr<Outcome> Commit() {
    if (IsForked()) return CheckNotForked();
    const absl::Cleanup end = [this] {
      members_.clear();
      error_ = absl::FailedPreconditionError(
          "Commit was already called; start a new DatabaseTransaction");
    };
    if (!error_.ok()) return error_;
    absl::StatusOr<Member> commit_point = TakeCommitPoint();
    if (!commit_point.ok()) return commit_point.status();

    outcome_ = {all_.StartCommit(*commit_point->database), Decision::kAbort,
                ""};
    if (Prepare()) Decide(*commit_point);
    commit_point->branch = nullptr;
    const bool finished =
        outcome_.decision.has_value() && Finish(*outcome_.decision);
    // While any branch is prepared, a missing row would abort it.
    const bool forget = finished && outcome_.decision == Decision::kCommit;
    all_.EndCommit(outcome_, forget);
    return outcome_;
  }

 private:
  struct Member {
    Database* database;
    std::unique_ptr<DatabaseBranch> branch;
  };

  absl::Status CheckNewMember(const Database& database) const {
    if (absl::Status usable = all_.CheckUsable(); !usable.ok()) return usable;
    const std::string& id = database.id();
    if (all_.Find(id) != &database) {
      return absl::InvalidArgumentError(
          id + " was not passed to Databases, so it could not be recovered");
    }
    for (const Member& member : members_) {
      if (member.database == &database) {
        return absl::InvalidArgumentError(
            id +
            " is already part of this transaction; use its first connection");
      }
      if (!member.database->can_prepare() && !database.can_prepare()) {
        return absl::FailedPreconditionError(absl::StrCat(
            "neither ", member.database->id(), " nor ", id,
            " can prepare, and a transaction may have one such database; in "
            "PostgreSQL, raise max_prepared_transactions"));
      }
    }
    return absl::OkStatus();
  }

  // The member that cannot prepare, or else the first that can decide.
  absl::StatusOr<Member> TakeCommitPoint() {
    auto chosen = members_.end();
    for (auto at = members_.begin(); at != members_.end(); ++at) {
      if (!at->database->can_prepare() ||
          (chosen == members_.end() && at->database->can_decide())) {
        chosen = at;
      }
    }
    if (chosen == members_.end()) {
      return absl::FailedPreconditionError(
          "the transaction needs a PostgreSQL or SQLite branch to store its "
          "decision");
    }
    absl::Status ready = chosen->database->CheckDecisionTable();
    if (!ready.ok()) return ready;
    Member member = std::move(*chosen);
    members_.erase(chosen);
    return member;
  }

  // Returns whether all members agreed. Recovery aborts a branch whose reply
  // was lost.
  bool Prepare() {
    for (const Member& member : members_)
      member.branch->StartPrepare(outcome_.id);
    for (const Member& member : members_) {
      const absl::StatusOr<std::string> receipt = member.branch->AwaitPrepare();
      if (!receipt.ok()) {
        Blame(member, receipt.status());
      } else if (!receipt->empty()) {
        TRIVET_INVARIANT(internal::IsDatabaseWord(*receipt),
                         "REQUIRES: a valid receipt");
        receipts_[member.database->id()] = *receipt;
      }
    }
    return outcome_.reason.empty();
  }

  void Decide(const Member& commit_point) {
    absl::Status status = commit_point.branch->CommitWithDecision(
        outcome_.id, internal::EncodeParts(receipts_));
    if (absl::IsUnavailable(status)) {
      const auto row = commit_point.database->Settle(outcome_.id);
      if (!row.ok()) outcome_.decision.reset();
      if (row.ok() && row->parts.has_value()) status = absl::OkStatus();
    }
    if (status.ok()) outcome_.decision = Decision::kCommit;
    Blame(commit_point, status);
  }

  // Returns whether every prepared branch has the decision.
  bool Finish(Decision decision) {
    const auto is_not_prepared = [this](const Member& member) {
      return receipts_.count(member.database->id()) == 0;
    };
    members_.erase(
        std::remove_if(members_.begin(), members_.end(), is_not_prepared),
        members_.end());
    for (const Member& member : members_) member.branch->StartFinish(decision);
    bool finished = true;
    for (const Member& member : members_) {
      if (member.branch->AwaitFinish().ok()) continue;
      const absl::Status status = member.database->Finish(
          outcome_.id, decision, receipts_[member.database->id()]);
      Blame(member, status);
      finished = finished && status.ok();
    }
    return finished;
  }

  // Keeps the first error as the outcome's reason.
  void Blame(const Member& member, const absl::Status& status) {
    if (status.ok() || !outcome_.reason.empty()) return;
    outcome_.reason =
        absl::StrCat(member.database->id(), ": ", status.message());
  }

  Databases::Impl& all_;
  std::vector<Member> members_;
  absl::Status error_;
  Outcome outcome_;
  internal::Receipts receipts_;  // Of the prepared members.
};

DatabaseTransaction::DatabaseTransaction(Databases* databases)
    : impl_(std::make_shared<Impl>(databases->impl_.get())) {}

DatabaseTransaction::~DatabaseTransaction() {
  if (impl_->IsForked()) internal::LeaveToParent(std::move(impl_));
}

absl::StatusOr<Outcome> DatabaseTransaction::Commit() {
  return impl_->Commit();
}

absl::Status DatabaseTransaction::Join(
    Database* database,
    absl::FunctionRef<absl::StatusOr<std::unique_ptr<DatabaseBranch>>()>
        begin) {
  return impl_->Join(database, begin);
}

}  // namespace v0_1
}  // namespace trivet
