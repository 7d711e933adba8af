// SPDX-License-Identifier: Apache-2.0
//
// The rate of one hot lock, with few threads and with many.

#ifndef TRIVET_BENCH_LOCKS_CONTENTION_H_
#define TRIVET_BENCH_LOCKS_CONTENTION_H_

namespace trivet {
namespace bench {

// Prints a table of Markdown, with a row for each store.
void ShowContention();

}  // namespace bench
}  // namespace trivet

#endif  // TRIVET_BENCH_LOCKS_CONTENTION_H_
