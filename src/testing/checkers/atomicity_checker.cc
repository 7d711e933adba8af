// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/atomicity_checker.h"

#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/internal/strings.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

AtomicityChecker::AtomicityChecker(Violations* violations)
    : violations_(violations) {}

void AtomicityChecker::Knows(const TxnId& id,
                             const std::vector<std::string>& participants) {
  Branches& branches = transactions_[id];
  for (const std::string& participant : participants) branches[participant];
}

void AtomicityChecker::Asked(const TxnId& id, std::string_view participant) {
  if (Find(id, participant).committed) {
    Report("P4", id, participant, "is asked to prepare after committing");
  }
}

void AtomicityChecker::Voted(const TxnId& id, std::string_view participant,
                             Vote::Kind vote) {
  Branch& branch = Find(id, participant);
  branch.prepared = vote == Vote::kYes;
  if (vote == Vote::kYes) {
    branch.voted_yes = true;
    // An aborted orphan may be prepared again, unless the coordinator has
    // already counted its yes vote.
    if (branch.counted != Vote::kYes) branch.aborted = false;
  }
  if (vote != Vote::kReadOnly) return;
  branch.voted_read_only = true;
  if (!branch.counted.has_value()) branch.left = true;
}

void AtomicityChecker::Counted(const TxnId& id, std::string_view participant,
                               Vote::Kind vote) {
  Branch& branch = Find(id, participant);
  if (branch.counted.has_value()) return;
  if ((vote == Vote::kYes && !branch.voted_yes) ||
      (vote == Vote::kReadOnly && !branch.voted_read_only)) {
    Report("AC3", id, participant, "never cast the vote that was counted");
  }
  branch.counted = vote;
  branch.left = vote == Vote::kReadOnly;
}

void AtomicityChecker::Committed(const TxnId& id,
                                 std::string_view participant) {
  Branch& mine = Find(id, participant);
  if (!mine.prepared) {
    Report("AC2", id, participant, "commits without being prepared");
  }
  if (mine.left && mine.counted.has_value()) {
    Report("AC3", id, participant, "commits after a read-only vote");
  }
  mine.prepared = false;
  mine.committed = true;
  for (const auto& [name, branch] : transactions_[id]) {
    if (branch.left) continue;
    if (!branch.voted_yes || branch.counted == Vote::kNo) {
      Report("AC3", id, participant,
             absl::StrCat("commits, but ", name, " did not vote yes"));
    } else if (branch.aborted) {
      Report("AC1", id, participant,
             absl::StrCat("commits, but ", name, " has aborted"));
    }
  }
}

void AtomicityChecker::Aborted(const TxnId& id, std::string_view participant) {
  Branch& mine = Find(id, participant);
  if (mine.committed) {
    Report("AC2", id, participant, "aborts after committing");
  }
  mine.prepared = false;
  mine.aborted = true;
  if (mine.left) return;
  for (const auto& [name, branch] : transactions_[id]) {
    if (branch.committed && name != participant) {
      Report("AC1", id, participant,
             absl::StrCat("aborts, but ", name, " has committed"));
    }
  }
}

void AtomicityChecker::Report(std::string_view property, const TxnId& id,
                              std::string_view participant,
                              std::string_view what) {
  violations_->Add(property,
                   absl::StrCat(id.ToString(), ": ", internal::Sv(participant),
                                " ", internal::Sv(what)));
}

AtomicityChecker::Branch& AtomicityChecker::Find(const TxnId& id,
                                                 std::string_view participant) {
  return transactions_[id][std::string(participant)];
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
