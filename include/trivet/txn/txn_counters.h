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
  // Several messages for one peer share an envelope.
  uint64_t envelopes_sent = 0;
  uint64_t messages_sent = 0;
  uint64_t envelopes_received = 0;
  uint64_t messages_received = 0;  // Excludes dropped messages.

  // Several records share an append. The append is forced (synced to disk) if
  // any of its records is forced.
  uint64_t appends = 0;
  uint64_t records_forced = 0;
  uint64_t records_lazy = 0;

  // Envelopes dropped for a wrong destination, plus messages dropped for a
  // wrong sender or coordinator. Causes are bad routing, a foreign sender, or a
  // coordinator with a replaced log.
  uint64_t misaddressed = 0;

  // Envelopes that were at least partly undecodable: foreign data, damage in
  // transit, or messages from a newer version of trivet.
  uint64_t malformed = 0;

  // Messages and ListPrepared ids dropped because a name was empty, longer than
  // 512 bytes, or beyond the limit of 65,536 distinct names since Open.
  uint64_t bad_names = 0;

  // The outcomes that a coordinator has reported.
  uint64_t commits = 0;
  uint64_t aborts = 0;
  uint64_t unknown_outcomes = 0;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TXN_TXN_COUNTERS_H_
