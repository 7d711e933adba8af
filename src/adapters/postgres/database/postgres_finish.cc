// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/database/postgres_finish.h"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/database/postgres_branch.h"
#include "src/adapters/postgres/database/postgres_own_connection.h"
#include "src/adapters/postgres/database/postgres_receipt.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/internal/quoted.h"
#include "src/io/poll_loop.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

class FinishBatch {
 public:
  FinishBatch(PostgresOwnConnection* own,
              const std::vector<Database::BranchToFinish>& branches)
      : own_(own), branches_(branches), results_(branches.size()) {}

  std::vector<absl::Status> Run() && {
    Indexes prepared;
    Indexes unlisted;
    for (size_t i = 0; i < branches_.size(); ++i)
      (branches_[i].is_listed || !HasReceiptToCheck(i) ? prepared : unlisted)
          .push_back(i);
    for (const size_t i : CheckReceipts(unlisted)) prepared.push_back(i);
    // If a branch is no longer prepared but its xid is in progress, the server
    // has lost the branch and given the xid to another transaction.
    for (const size_t i : CheckReceipts(End(std::move(prepared))))
      results_[i] = absl::DataLossError(results_[i].message());
    AwaitStandbys();
    return std::move(results_);
  }

 private:
  using Indexes = std::vector<size_t>;

  bool HasReceiptToCheck(size_t i) const {
    return branches_[i].decision == Decision::kCommit &&
           !branches_[i].receipt.empty();
  }

  // Commits or rolls back the branches. Returns those that were no longer
  // prepared, and whose receipt must be checked.
  Indexes End(Indexes todo) {
    constexpr int kTries = 6;
    Indexes gone;
    for (int tries = 0; tries < kTries && !todo.empty(); ++tries) {
      // A retry means that another process is finishing these branches, so this
      // gives that process time.
      if (tries > 0) PollLoop::Pause(absl::Milliseconds(5 << tries));
      std::vector<std::string> sql;
      for (const size_t i : todo)
        sql.push_back(FinishSql(own_->identity(), branches_[i].id,
                                branches_[i].decision));
      std::vector<QueryReply> replies = own_->RunEachDurably(sql);
      const Indexes sent = std::exchange(todo, {});
      for (size_t at = 0; at < sent.size(); ++at) {
        const size_t i = sent[at];
        QueryReply& reply = replies[at];
        if (reply.sqlstate == "42501")
          reply = FinishAsOwner(branches_[i].id, sql[at]);
        if (reply.sqlstate == "55000") todo.push_back(i);
        const bool is_gone = reply.sqlstate == "42704";
        results_[i] = is_gone ? absl::OkStatus() : reply.status;
        if (is_gone && HasReceiptToCheck(i)) gone.push_back(i);
      }
    }
    return gone;
  }

  // Sets each branch's result from its receipt. Returns the branches whose xids
  // are still in progress.
  Indexes CheckReceipts(const Indexes& todo) {
    std::vector<std::string> receipts;
    for (const size_t i : todo) receipts.push_back(branches_[i].receipt);
    auto found = FindUncommitted(own_, receipts);
    Indexes running;
    for (const size_t i : todo) {
      results_[i] =
          found.ok() ? (*found)[branches_[i].receipt] : found.status();
      if (found.ok() && absl::IsUnavailable(results_[i])) running.push_back(i);
    }
    return running;
  }

  // Waits until the standbys have the commits. Otherwise a failover could make
  // a branch prepared again after its decision row is deleted.
  void AwaitStandbys() {
    Indexes commits;
    for (size_t i = 0; i < branches_.size(); ++i) {
      if (branches_[i].decision == Decision::kCommit && results_[i].ok())
        commits.push_back(i);
    }
    if (commits.empty()) return;
    const absl::Status replicated = own_->AwaitStandbys();
    for (const size_t i : commits) results_[i] = replicated;
  }

  // Only its owner or a superuser may finish a branch, but a member of the
  // owner's role may become the owner.
  QueryReply FinishAsOwner(const TxnId& txn, const std::string& sql) {
    const PostgresIdentity& me = own_->identity();
    QueryReply reply = own_->Read(
        "SELECT owner, pg_has_role(owner, 'MEMBER') FROM pg_prepared_xacts "
        "WHERE gid = " +
        SqlLiteral(GidPrefix(me) + txn.ToString()));
    if (!reply.status.ok()) return reply;
    // Another process has finished the branch meanwhile.
    if (reply.rows.empty()) return own_->RunDurably(sql);
    if (reply.Value(1) == "t" && !me.is_pooled)
      return own_->RunDurablyAs(reply.Value(0), sql);
    reply.status = absl::PermissionDeniedError(absl::StrCat(
        me.name, ": the prepared branch belongs to the role ",
        Quoted(reply.Value(0)), "; grant that role to ", Quoted(me.user),
        me.is_pooled ? " and connect without a pooler" : "",
        ", or run trivet txn resolve as that role or as a superuser"));
    return reply;
  }

  PostgresOwnConnection* const own_;
  const std::vector<Database::BranchToFinish>& branches_;
  std::vector<absl::Status> results_;
};

}  // namespace

std::vector<absl::Status> FinishPostgresBranches(
    PostgresOwnConnection* own,
    const std::vector<Database::BranchToFinish>& branches) {
  const absl::Status known = own->Identify();
  if (known.ok()) return FinishBatch(own, branches).Run();
  std::vector<absl::Status> failed(branches.size(), known);
  return failed;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
