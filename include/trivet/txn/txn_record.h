// SPDX-License-Identifier: Apache-2.0
//
// The log records from which each role recovers after a crash.
//
//   coordinator   LogIdentity    forced, first in a new log, always retained
//                 CommitDecided  forced, before any DecisionNotice(kCommit)
//                 Ended          lazy, after the last DecisionAck, once the
//                                outcome was reported
//                 Forgotten      lazy, after Coordinator::Forget
//                 HorizonPassed  forced, if a participant's horizon shows that
//                                the log is outdated. Open then fails until a
//                                repair appends another HorizonPassed, whose
//                                horizon is the number 0.0
//   participant   LogOwner       lazy, first in a new log, always retained
//                 Prepared       forced, before VoteReply(kYes)
//                 Resolved       after the host applied it. A commit is forced,
//                                before DecisionAck; an abort is lazy
//                 Applied        lazy, after the host applied a commit or an
//                                operator's decision
//                 HorizonPassed  forced, before records below it are trimmed;
//                                shares the next forced append
//                 Heuristic      forced, before an operator's decision is
//                                applied
//                 Forgotten      lazy, after an operator removed a verdict
//
// A forced record is synced to disk before the role goes on, and a lazy record
// is not. The coordinator never logs an abort: a transaction without a record
// counts as aborted. The role's epoch needs no record, because LogStore::Claim
// makes it durable.
//
// Replay must tolerate duplicate records, and a log whose oldest records are
// missing. Both occur because compaction appends the records that are still
// needed again, and then trims the log.
//
// The encoding (src/txn/codec.h) contains the roles' names, not PeerIds. It is
// versioned and stable (tests/golden/txn_record_v1).
//
// Thread safety: values.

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
  // Empty in the record of a real transaction. A special record with the
  // transaction number 0.0, which no real transaction has, uses this field to
  // store how many commits each participant has had. An Ended record always
  // follows that special record.
  std::vector<uint64_t> counts = {};
};
// Every participant that voted yes has acknowledged the commit, so the
// coordinator may forget the transaction.
struct Ended {
  TxnKey txn;
};
// In a coordinator's log: Coordinator::Forget was called for this commit. In a
// participant's log: the operator's decision for this transaction was removed
// from Participant::Verdicts.
struct Forgotten {
  TxnKey txn;
};
// A participant's yes vote, with the work that it must apply.
struct Prepared {
  TxnKey txn;
  std::string work;
  std::string result = {};  // See Vote.
};
struct Resolved {  // The coordinator's decision.
  TxnKey txn;
  Decision decision = Decision::kAbort;
};
// The participant's resource has applied the decision.
struct Applied {
  TxnKey txn;
};
// In a participant's log: a horizon that the coordinator has sent (see
// PrepareRequest). In a coordinator's log: a transaction number that a
// participant has seen, but that this log has not issued. Such a number proves
// that this log is outdated.
struct HorizonPassed {
  PeerId coordinator{};
  TxnNumber horizon;
};
struct Heuristic {  // An operator's decision.
  TxnKey txn;
  Decision decision = Decision::kAbort;
};

// Names the log's participant, so that no other participant can open the log. A
// lazy write suffices, because no later record can become durable before this
// record does.
struct LogOwner {
  std::string participant;

  // These fields are set if the resource implements Identify. `resource` is the
  // resource's id. The epoch that the resource has stored must lie between
  // `epoch_min` and `epoch_max`. Participant::Open writes such a record with a
  // forced append. If the log has several such records, the last one applies.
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
