// SPDX-License-Identifier: Apache-2.0
//
// TxnCounters: counts of the messages, log writes and outcomes of a Coordinator
// or a Participant. The counts begin when the role is opened. Poll the role's
// Counters() to monitor it.
//
// Thread safety: a plain value, and so thread-compatible.

#ifndef TRIVET_TXN_TXN_COUNTERS_H_
#define TRIVET_TXN_TXN_COUNTERS_H_

#include <cstdint>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct TxnCounters {
  // Network traffic. An envelope can carry several protocol messages for the
  // same peer.
  uint64_t envelopes_sent = 0;
  uint64_t messages_sent = 0;
  uint64_t envelopes_received = 0;
  uint64_t messages_received = 0;  // Excludes dropped messages.

  // Writes to the role's log. A *forced* record must be synced to disk, and a
  // *lazy* record need not be. One append can carry several records, and is
  // synced if any of them is forced.
  uint64_t appends = 0;
  uint64_t records_forced = 0;
  uint64_t records_lazy = 0;

  // Counts the envelopes that were dropped because they were addressed to
  // another role. Also counts the messages that were dropped because they name
  // the wrong coordinator: a message must name the coordinator that sends or
  // receives it. The cause is wrong routing, a sender from outside the service,
  // or a coordinator whose log was replaced.
  uint64_t misaddressed = 0;

  // Counts the envelopes that could not be decoded, in whole or in part. The
  // cause is data from another program, damage in transit, or a message from a
  // newer version of trivet.
  uint64_t malformed = 0;

  // Counts the messages that were dropped because they contain a rejected name
  // of a coordinator or participant. Also counts the transaction ids from
  // Resource::ListPrepared that were dropped for the same reason. A name is
  // rejected if it is empty or longer than 512 bytes. A new name is also
  // rejected once the role has seen 65,536 distinct names since it was opened.
  uint64_t bad_names = 0;

  // The outcomes that a coordinator has reported to its callers. Each try of a
  // request counts. Look-ups count neither here nor below.
  uint64_t commits = 0;
  uint64_t aborts = 0;
  uint64_t unknown_outcomes = 0;

  // The calls of Commit and CommitAsync, by their ending.
  uint64_t requests_committed = 0;
  uint64_t requests_refused = 0;     // By a participant, or as invalid.
  uint64_t requests_overloaded = 0;  // Rejected with kResourceExhausted.
  uint64_t requests_unanswered = 0;  // Without a final answer in their time.
  uint64_t requests_not_served = 0;  // The coordinator stopped, or stands by.
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_TXN_COUNTERS_H_
