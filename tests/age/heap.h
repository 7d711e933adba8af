// SPDX-License-Identifier: Apache-2.0
//
// Counts what the program has allocated with `new`. The program must have only
// one thread.

#ifndef TRIVET_TESTS_AGE_HEAP_H_
#define TRIVET_TESTS_AGE_HEAP_H_

#include <cstdint>

namespace trivet::age {

struct Heap {
  int64_t bytes = 0;        // Not yet freed.
  int64_t allocations = 0;  // Since the program's start.
};

Heap HeapNow();

}  // namespace trivet::age

#endif  // TRIVET_TESTS_AGE_HEAP_H_
