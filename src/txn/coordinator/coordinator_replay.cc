// SPDX-License-Identifier: Apache-2.0
//
// Rebuilds the coordinator's state from its log, and makes the statements that
// participants need for their audits. Every CommitDecided without an Ended
// resumes as Committing, even if its outcome was already reported (CO-19).
//
// Compaction can duplicate records and trim a prefix, so an Ended or Forgotten
// without its CommitDecided is ignored.

#include <cstddef>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/strings/match.h"
#include "absl/types/span.h"
#include "src/internal/invariant.h"
#include "src/txn/audit/commit_counts.h"
#include "src/txn/coordinator/coordinator_state.h"
#include "src/txn/live_records.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// What the log has about one transaction. Each index is that of the record's
// last copy, or 0 if the log has no such record.
struct Facts {
  LogIndex decided = 0;
  LogIndex forgotten = 0;
  bool ended = false;
  const CommitDecided* record = nullptr;
};

void Restore(const CommitDecided& record, CoordinatorTxn* txn) {
  txn->state = CoordinatorTxn::State::kCommitting;
  // Every record that LogStore::Claim returns is durable.
  txn->decided_durable = true;
  txn->unacked = record.yes_voters.size();
  for (const PeerId voter : record.yes_voters) {
    Member& member = txn->members.emplace_back();
    member.participant = voter;
    member.vote = Vote::kYes;
  }
}

}  // namespace

CoordinatorState::CoordinatorState(RoleIdentity self, size_t max_in_flight,
                                   absl::Span<const LoggedRecord> recovered)
    : self_(std::move(self)),
      table_(self_.epoch, 4 * max_in_flight),
      counts_(recovered) {
  TRIVET_INVARIANT(absl::StrContains(self_.name, "#"),
                   "REQUIRES of the constructor");
  Replay(recovered);
}

void CoordinatorState::Replay(absl::Span<const LoggedRecord> recovered) {
  absl::btree_map<TxnNumber, Facts> facts;
  std::vector<LiveRecords<CoordinatorWriteTag>::Found> live;
  LogIndex identity = 0;
  for (const LoggedRecord& logged : recovered) {
    if (std::holds_alternative<LogIdentity>(logged.record)) {
      identity = logged.index;
    } else if (const auto* d = std::get_if<CommitDecided>(&logged.record)) {
      facts[d->txn.number].decided = logged.index;
      facts[d->txn.number].record = d;
    } else if (const auto* e = std::get_if<Ended>(&logged.record)) {
      facts[e->txn.number].ended = true;
    } else if (const auto* f = std::get_if<Forgotten>(&logged.record)) {
      facts[f->txn.number].forgotten = logged.index;
    }
  }
  for (const auto& [number, fact] : facts) {
    const bool finished = fact.ended || HoldsCounts(Key(number)) ||
                          fact.record == nullptr ||
                          fact.record->yes_voters.empty();
    if (finished) continue;
    CoordinatorTxn* const txn = table_.Recover(number);
    Restore(*fact.record, txn);
    ++in_flight_;
    for (const Member& member : txn->members) Pin(member.participant, number);
    live.push_back({fact.decided, &txn->decided_ticket});
    if (fact.forgotten == 0) continue;
    txn->forgotten = true;
    live.push_back({fact.forgotten, &txn->forgotten_ticket});
  }
  identity_durable_ = identity != 0;
  if (counts_.needed_from() != 0) identity = counts_.needed_from();
  if (identity_durable_) live.push_back({identity, &identity_ticket_});
  log_.Adopt(std::move(live), recovered.empty() ? 0 : recovered.back().index);
}

CommitStatement CoordinatorState::StatementFor(PeerId participant) {
  CommitStatement statement;
  statement.origin = counts_.origin().value_or(TxnNumber());
  statement.next = table_.Next();
  statement.acknowledged = counts_.Of(participant);
  const auto pinned = pins_.find(participant);
  if (pinned == pins_.end()) return statement;
  for (const TxnNumber number : pinned->second) {
    CoordinatorTxn* const txn = table_.Find(number);
    const bool is_counted = txn->state != CoordinatorTxn::State::kPreparing &&
                            txn->Find(participant)->vote == Vote::kYes;
    if (is_counted) --statement.acknowledged;
    (txn->decided_durable ? statement.unacknowledged : statement.undecided)
        .push_back(number);
  }
  return statement;
}

}  // namespace internal

TRIVET_NAMESPACE_END
}  // namespace trivet
