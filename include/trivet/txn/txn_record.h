// SPDX-License-Identifier: Apache-2.0
//
// The log records from which the coordinator and the participants of a
// two-phase commit recover after a crash. Each role has its own log.
//
// The table shows when each record is written. A *forced* record is synced to
// disk before the role goes on, and a *lazy* record is not. txn_message.h
// describes the horizon.
//
//   coordinator   LogIdentity    forced, first in a new log, always retained
//                 CommitDecided  forced, before any DecisionNotice(kCommit)
//                 Ended          lazy, after the last DecisionAck, once the
//                                outcome was reported to the caller
//                 Forgotten      lazy, after CoordinatorOptions::on_untold
//                 HorizonPassed  forced, when a participant reveals that this
//                                log has lost records. Here the record is only
//                                a flag that makes Coordinator::Open fail
//   participant   LogOwner       lazy, first in a new log, always retained
//                 Prepared       forced, before VoteReply(kYes)
//                 Resolved       has the coordinator's decision, and is written
//                                after the resource has applied it. For a
//                                commit: forced, before DecisionAck. For an
//                                abort: lazy
//                 Applied        lazy, right after Resolved for a commit; also
//                                once an operator's decision has been applied
//                 HorizonPassed  forced, before the records of transactions
//                                below the horizon are deleted. It waits to
//                                share the sync of the next forced record
//                 Heuristic      forced, before an operator's decision is
//                                applied
//                 Forgotten      lazy, after an operator has removed such a
//                                decision from Participant::Verdicts
//
// The coordinator never logs an abort: a transaction without a record counts as
// aborted. No record is needed for the epoch, because LogStore::Claim stores
// the epoch durably.
//
// Replay must tolerate duplicate records, and a log whose oldest records are
// missing. Both are results of compaction, which appends copies of the records
// that are still needed, and then deletes the oldest part of the log.
//
// The encoding (src/txn/codec.h) contains the roles' names, not PeerIds. It is
// versioned, and tests/golden/txn_record_v1 checks that it does not change.
//
// Thread safety: all types are plain values, and so thread-compatible.

#ifndef TRIVET_TXN_TXN_RECORD_H_
#define TRIVET_TXN_TXN_RECORD_H_

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "trivet/config.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The id of a coordinator's log: 32 hexadecimal digits, chosen when the log is
// new. Every transaction id contains the log's id, so a recreated log cannot
// reuse transaction ids. Coordinator builds the id from random digits and a
// checksum of the coordinator's name.
struct LogIdentity {
  std::string id;
};
// The coordinator's decision to commit. The transaction has committed once this
// record is durable.
struct CommitDecided {
  TxnKey txn;
  std::vector<PeerId> yes_voters;
  // How many transactions each participant has committed; audits (audit.h) need
  // these counts. The field is empty in the record of a real transaction.
  // Compaction stores the counts in special CommitDecided records, whose
  // TxnNumber is {0, 0}. An Ended record always follows them, so that they look
  // like a finished transaction.
  std::vector<uint64_t> counts = {};
};
// Every participant that voted yes has acknowledged the commit, so the
// coordinator may forget the transaction.
struct Ended {
  TxnKey txn;
};
// In a coordinator's log: this commit was passed to
// CoordinatorOptions::on_untold, so it no longer has to be reported to a
// caller. In a participant's log: the operator's decision for this transaction
// was removed from Participant::Verdicts.
struct Forgotten {
  TxnKey txn;
};
// A participant's yes vote, with the work that it must apply.
struct Prepared {
  TxnKey txn;
  std::string work;
  std::string result = {};  // See Vote.
};
// The coordinator's decision, as a participant has received it.
struct Resolved {
  TxnKey txn;
  Decision decision = Decision::kAbort;
};
// The participant's resource has applied the decision.
struct Applied {
  TxnKey txn;
};
// In a participant's log: a horizon that the coordinator has sent (see
// PrepareRequest).
//
// In a coordinator's log: a participant has revealed that this log has lost its
// latest records, as after a restore from a backup. `horizon` is a transaction
// number that the participant has seen, but that this log has not issued.
// Coordinator::Open then fails, until a repair (repair.h) appends another
// HorizonPassed whose `horizon` is {0, 0}.
struct HorizonPassed {
  PeerId coordinator{};
  TxnNumber horizon;
};
// A decision that an operator has made at a participant, without the
// coordinator.
struct Heuristic {
  TxnKey txn;
  Decision decision = Decision::kAbort;
};

// Names the log's participant, so that no other participant can open the log. A
// lazy write suffices, because no later record can become durable before this
// record does.
struct LogOwner {
  std::string participant;

  // These fields let Participant::Open check that the log and the resource
  // belong together. They are set only if the resource implements
  // Resource::Identify. `resource` is the resource's id. The epoch that
  // Resource::Fence has stored must lie between `epoch_min` and `epoch_max`;
  // otherwise the log or the data comes from a backup.
  //
  // A LogOwner with these fields is forced. If the log has several LogOwner
  // records, the last one applies.
  std::string resource = {};
  uint64_t epoch_min = 0;
  uint64_t epoch_max = 0;
};

using TxnRecord =
    std::variant<LogIdentity, CommitDecided, Ended, Forgotten, Prepared,
                 Resolved, Applied, HorizonPassed, Heuristic, LogOwner>;

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_TXN_RECORD_H_
