// SPDX-License-Identifier: Apache-2.0
//
// Measures Locks on a Redis of its own.

#ifndef TRIVET_BENCH_LOCKS_SHORT_FORM_H_
#define TRIVET_BENCH_LOCKS_SHORT_FORM_H_

#include <vector>

#include "bench/locks/contest.h"

namespace trivet {
namespace bench {

// Locks and shared locks, beside a plain lock of a LockClient.
std::vector<Contest> ShortFormContests();

// Prints what one client needs to hold many locks for ten ttls.
void ShowManyLocks();

}  // namespace bench
}  // namespace trivet

#endif  // TRIVET_BENCH_LOCKS_SHORT_FORM_H_
