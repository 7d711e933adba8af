// SPDX-License-Identifier: Apache-2.0
//
// The lists of branches that a participant's status shows.

#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "src/txn/participant/local_branch.h"
#include "src/txn/participant/participant_state.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

std::vector<ParticipantMachine::Doubt> ParticipantState::InDoubt() const {
  std::vector<ParticipantMachine::Doubt> doubts;
  for (const TxnKey& key : SortedKeysOfInterest()) {
    if (IsInDoubt(key))
      doubts.push_back({key, Find(key)->since, CanCommit(*Find(key))});
  }
  return doubts;
}

bool ParticipantState::IsInDoubt(const TxnKey& txn) const {
  const LocalBranch* const branch = Find(txn);
  return branch != nullptr && branch->state() == LocalBranch::State::kInDoubt;
}

std::vector<ParticipantMachine::Verdict> ParticipantState::Verdicts() const {
  std::vector<ParticipantMachine::Verdict> verdicts;
  for (const TxnKey& key : SortedKeysOfInterest()) {
    const LocalBranch& branch = *Find(key);
    if (!branch.verdict || !branch.HasDurableVerdict() || branch.forgotten) {
      continue;
    }
    verdicts.push_back({key, *branch.verdict, branch.answer});
  }
  return verdicts;
}

std::vector<PendingBranch> ParticipantState::Unfinished() const {
  using State = LocalBranch::State;
  std::vector<PendingBranch> pending;
  for (const TxnKey& key : SortedKeysOfInterest()) {
    const LocalBranch& branch = *Find(key);
    const auto add = [&](UnfinishedBranch::State state, absl::Status error) {
      pending.push_back(
          {key, state, key.coordinator, branch.since, std::move(error)});
    };
    if (branch.state() == State::kInDoubt) add(UnfinishedBranch::kInDoubt, {});
    if (branch.state() == State::kOverriding ||
        branch.state() == State::kDecided ||
        branch.state() == State::kApplying) {
      add(UnfinishedBranch::kUnapplied, branch.apply_error);
    }
    if (branch.state() == State::kQueued || branch.state() == State::kVoting) {
      if (now_ - branch.since >= options_.inquire_max) {
        add(UnfinishedBranch::kUnapplied,
            absl::DeadlineExceededError("preparing the branch has not ended"));
      } else if (branch.answer) {
        // The abort arrived before Prepare returned. That is no error: it
        // happens whenever another participant votes no first.
        add(UnfinishedBranch::kUnapplied, {});
      }
    }
    if (branch.Mixed()) add(UnfinishedBranch::kMixed, {});
  }
  return pending;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
