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
//                                repair appends a HorizonPassed of 0.0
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
// Aborts are never logged by the coordinator: no record means abort. The epoch
// itself is made durable by LogStore::Claim.
//
// Replay must tolerate duplicate records and a missing prefix, because
// compaction appends the live records again and then trims the log.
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
// new, so that a recreated log cannot reuse transaction ids. Coordinator builds
// it from random digits and a checksum of its name.
struct LogIdentity {
  std::string id;
};
// The coordinator's decision to commit. The transaction has committed once this
// record is durable.
struct CommitDecided {
  TxnKey txn;
  std::vector<PeerId> yes_voters;
  // Used only in a special record with the transaction number 0.0, which stores
  // how many commits each participant has had. No real transaction has that
  // number, and an Ended record always follows.
  std::vector<uint64_t> counts = {};
};
// Every yes-voter has acknowledged the commit, so the coordinator may drop it.
struct Ended {
  TxnKey txn;
};
// The host has forgotten a coordinator's commit or a participant's verdict.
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
// PrepareRequest). In a coordinator's log: a number by which a participant has
// shown that this log is outdated.
struct HorizonPassed {
  PeerId coordinator{};
  TxnNumber horizon;
};
struct Heuristic {  // An operator's decision.
  TxnKey txn;
  Decision decision = Decision::kAbort;
};

// Names the log's participant, so that no other participant can open it. A lazy
// write suffices, because no later record can be durable without it.
struct LogOwner {
  std::string participant;

  // Set if the resource implements Identify: the resource's id, and the range
  // in which its stored epoch must lie. Participant::Open writes such a record
  // with a forced append. If the log has several, the last one applies.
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
