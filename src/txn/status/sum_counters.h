// SPDX-License-Identifier: Apache-2.0
//
// Adds up the TxnCounters of several terms or parts of a role.

#ifndef TRIVET_SRC_TXN_STATUS_SUM_COUNTERS_H_
#define TRIVET_SRC_TXN_STATUS_SUM_COUNTERS_H_

#include <cstdint>

#include "trivet/config.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline TxnCounters Sum(TxnCounters sum, const TxnCounters& more) {
  using C = TxnCounters;
  for (uint64_t C::*const counter :
       {&C::envelopes_sent, &C::messages_sent, &C::envelopes_received,
        &C::messages_received, &C::appends, &C::records_forced,
        &C::records_lazy, &C::misaddressed, &C::malformed, &C::bad_names,
        &C::commits, &C::aborts, &C::unknown_outcomes, &C::requests_committed,
        &C::requests_refused, &C::requests_overloaded, &C::requests_unanswered,
        &C::requests_not_served})
    sum.*counter += more.*counter;
  return sum;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_STATUS_SUM_COUNTERS_H_
