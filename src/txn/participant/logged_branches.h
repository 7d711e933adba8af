// SPDX-License-Identifier: Apache-2.0
//
// What a participant's log says about its branches, for the participant's
// replay and for `trivet txn`.
//
// Compaction can duplicate records and trim a prefix of the log. It keeps
// copying a branch's Prepared record until Apply has returned OK. So a decided
// branch without a Prepared record has been applied.

#ifndef TRIVET_SRC_TXN_PARTICIPANT_LOGGED_BRANCHES_H_
#define TRIVET_SRC_TXN_PARTICIPANT_LOGGED_BRANCHES_H_

#include <iterator>
#include <optional>
#include <variant>

#include "absl/container/btree_map.h"
#include "absl/types/span.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename Record>
struct LastCopy {
  const Record* record = nullptr;
  LogIndex index = 0;
};

// The records of one transaction.
struct LoggedBranch {
  std::optional<Decision> answer() const {  // The coordinator's decision.
    if (resolved.record == nullptr) return std::nullopt;
    return resolved.record->decision;
  }
  std::optional<Decision> verdict() const {  // An operator's decision.
    if (heuristic.record == nullptr) return std::nullopt;
    return heuristic.record->decision;
  }
  bool IsDecided() const { return answer() || verdict(); }
  bool IsApplied() const {
    // Resolved(abort) is written after Apply.
    const bool undone = !verdict() && answer() == Decision::kAbort;
    return IsDecided() && (prepared.record == nullptr || applied || undone);
  }

  LastCopy<Prepared> prepared;
  LastCopy<Resolved> resolved;
  LastCopy<Heuristic> heuristic;
  LastCopy<Forgotten> forgotten;
  bool applied = false;
};

// The branches of a whole log. This object points into the records, so they
// must outlive it.
class LoggedBranches {
 public:
  explicit LoggedBranches(absl::Span<const LoggedRecord> records) {
    for (const LoggedRecord& logged : records) {
      std::visit([&](const auto& r) { Add(r, logged.index); }, logged.record);
    }
    for (auto at = branches.begin(); at != branches.end();)
      at =
          IsRemnant(at->first, at->second) ? branches.erase(at) : std::next(at);
  }

  bool IsPassed(const TxnKey& key) const {
    const auto found = horizons.find(key.coordinator);
    return found != horizons.end() &&
           key.number < found->second.record->horizon;
  }

  // For each coordinator, the commit that was applied last (PA-52).
  absl::btree_map<PeerId, TxnNumber> LastCommits() const {
    absl::btree_map<PeerId, TxnNumber> last;
    absl::btree_map<PeerId, LogIndex> indexes;
    for (const auto& [key, branch] : branches) {
      if (!branch.IsApplied() || branch.answer() != Decision::kCommit ||
          branch.verdict() || branch.resolved.index <= indexes[key.coordinator])
        continue;
      indexes[key.coordinator] = branch.resolved.index;
      last[key.coordinator] = key.number;
    }
    return last;
  }

  absl::btree_map<TxnKey, LoggedBranch> branches;
  absl::btree_map<PeerId, LastCopy<HorizonPassed>> horizons;
  LastCopy<LogOwner> owner;

 private:
  // Whether the records are only leftovers of a branch that the participant has
  // already dropped.
  bool IsRemnant(const TxnKey& key, const LoggedBranch& branch) const {
    if (branch.IsDecided()) return false;
    if (branch.prepared.record == nullptr) return true;
    // A branch below the horizon cannot be in doubt. Either it aborted, or it
    // committed and an interrupted compaction left a stray copy of Prepared.
    // The scan finds it if the resource still holds it (PA-23).
    return IsPassed(key);
  }

  void Add(const Prepared& r, LogIndex i) {
    branches[r.txn].prepared = {&r, i};
  }
  void Add(const Resolved& r, LogIndex i) {
    branches[r.txn].resolved = {&r, i};
  }
  void Add(const Heuristic& r, LogIndex i) {
    branches[r.txn].heuristic = {&r, i};
  }
  void Add(const Forgotten& r, LogIndex i) {
    branches[r.txn].forgotten = {&r, i};
  }
  void Add(const Applied& r, LogIndex) { branches[r.txn].applied = true; }
  void Add(const HorizonPassed& r, LogIndex i) {
    LastCopy<HorizonPassed>& last = horizons[r.coordinator];
    if (last.record == nullptr || last.record->horizon <= r.horizon)
      last = {&r, i};
  }
  void Add(const LogOwner& r, LogIndex i) { owner = {&r, i}; }
  // A participant's log does not have the records of a coordinator.
  void Add(const LogIdentity&, LogIndex) {}
  void Add(const CommitDecided&, LogIndex) {}
  void Add(const Ended&, LogIndex) {}
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_PARTICIPANT_LOGGED_BRANCHES_H_
