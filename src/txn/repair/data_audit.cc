// SPDX-License-Identifier: Apache-2.0

#include "src/txn/repair/data_audit.h"

#include <algorithm>
#include <set>
#include <string>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/audit/commit_counts.h"
#include "src/txn/audit/tally.h"
#include "src/txn/participant/logged_branches.h"
#include "src/txn/repair/resource_data.h"
#include "src/txn/repair/source.h"
#include "src/txn/repair/stored_log.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal::repair {

TxnSource* LogOf(const TxnSources& sources, const std::string& coordinator) {
  for (const auto& source : sources) {
    if (source->log() != nullptr && source->Decides({coordinator, {}}))
      return source.get();
  }
  return nullptr;
}

absl::StatusOr<std::set<std::string>> DataAudit::Coordinators(
    bool is_replaced) const {
  std::set<std::string> names;
  absl::Status status = data_->WithMarkers(
      /*may_write=*/false, [&](ParticipantMarkers& markers) {
        for (const std::string& name : markers.Coordinators())
          names.insert(name);
        return absl::OkStatus();
      });
  if (!status.ok()) return status;
  if (!is_replaced) return names;
  for (const auto& source : *sources_) {
    StoredLog* const log = source->log();
    if (log == nullptr) continue;
    for (const LoggedRecord& logged : log->records()) {
      if (const auto* commit = std::get_if<CommitDecided>(&logged.record))
        names.insert(log->peers().Name(commit->txn.coordinator));
    }
  }
  if (log_ == nullptr) return names;
  for (const auto& [peer, number] :
       LoggedBranches(log_->records()).LastCommits())
    names.insert(log_->peers().Name(peer));
  return names;
}

absl::StatusOr<LoggedAccount> DataAudit::ReadAccount(
    const std::string& coordinator) const {
  LoggedAccount account;
  if (log_ != nullptr) {
    for (const auto& [peer, number] :
         LoggedBranches(log_->records()).LastCommits()) {
      if (log_->peers().Name(peer) == coordinator) account.last_commit = number;
    }
  }
  TxnSource* const source = LogOf(*sources_, coordinator);
  if (source == nullptr) return account;
  StoredLog* const log = source->log();
  if (absl::Status status = log->Read(); !status.ok()) return status;
  const PeerId participant = log->peers().Intern(data_->participant());
  const CommitCounts counts(log->records());
  account.origin = counts.origin();
  account.commits = counts.Of(participant);
  for (const auto& [txn, commit] : log->UnendedCommits()) {
    if (!HoldsCounts(txn) &&
        std::count(commit.yes_voters.begin(), commit.yes_voters.end(),
                   participant) > 0)
      account.unended.push_back(txn.number);
  }
  return account;
}

absl::StatusOr<Review> DataAudit::Run(const std::string& coordinator,
                                      const std::string& accepted) const {
  const absl::StatusOr<Resource::Identity> identity = data_->Identify();
  if (!identity.ok()) return identity.status();
  const absl::StatusOr<LoggedAccount> account = ReadAccount(coordinator);
  if (!account.ok()) return account.status();
  absl::StatusOr<Review> review = Review();
  absl::Status status =
      data_->WithMarkers(!accepted.empty(), [&](ParticipantMarkers& markers) {
        review = ReviewAgainstLogs(
            coordinator,
            markers.CoverTerm(identity->epoch) ? *account : LoggedAccount(),
            accepted, markers.Of(coordinator));
        return review.status();
      });
  if (!status.ok()) return status;
  if (review->text.empty() || !accepted.empty()) return review;
  // If the count has changed meanwhile, the participant is still committing,
  // and the difference is unreliable. Such a participant runs its own audits.
  const absl::StatusOr<LoggedAccount> later = ReadAccount(coordinator);
  if (!later.ok()) return later.status();
  return later->commits == account->commits ? review : Review();
}

}  // namespace internal::repair
TRIVET_NAMESPACE_END
}  // namespace trivet
