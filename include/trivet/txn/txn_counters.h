// SPDX-License-Identifier: Apache-2.0
//
// TxnCounters: a Coordinator's or Participant's traffic since Open. Poll
// Counters() to monitor a role.
//
// Thread safety: a value.

#ifndef TRIVET_TXN_TXN_COUNTERS_H_
#define TRIVET_TXN_TXN_COUNTERS_H_

#include <cstdint>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct TxnCounters {
  // One envelope can carry several messages for the same peer.
  uint64_t envelopes_sent = 0;
  uint64_t messages_sent = 0;
  uint64_t envelopes_received = 0;
  uint64_t messages_received = 0;  // Excludes dropped messages.

  // One append can carry several records. The append is forced (synced to disk)
  // if any of its records is forced.
  uint64_t appends = 0;
  uint64_t records_forced = 0;
  uint64_t records_lazy = 0;

  // Counts the envelopes that were dropped because they had another
  // destination, and the messages that were dropped because they named the
  // wrong sender or coordinator. The cause is wrong routing, a sender from
  // outside the service, or a coordinator whose log was replaced.
  uint64_t misaddressed = 0;

  // Counts the envelopes that could not be decoded, in whole or in part. The
  // cause is data from another program, damage in transit, or a message from a
  // newer version of trivet.
  uint64_t malformed = 0;

  // Counts the messages, and the ids from Resource::ListPrepared, that were
  // dropped because of a role's name in them. A name is rejected if it is empty
  // or longer than 512 bytes. A new name is also rejected once the role has
  // seen 65,536 distinct names since Open.
  uint64_t bad_names = 0;

  // The outcomes that a coordinator has reported.
  uint64_t commits = 0;
  uint64_t aborts = 0;
  uint64_t unknown_outcomes = 0;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_TXN_COUNTERS_H_
