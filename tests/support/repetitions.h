// SPDX-License-Identifier: Apache-2.0
//
// The amount of work of a kill test.

#ifndef TRIVET_TESTS_SUPPORT_REPETITIONS_H_
#define TRIVET_TESTS_SUPPORT_REPETITIONS_H_

#include <cstdlib>

namespace trivet {

// Returns `full` if TRIVET_FULL is not empty, as in `dev.sh check --full`.
inline int Repetitions(int usual, int full) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): these tests set no variable.
  const char* const given = std::getenv("TRIVET_FULL");
  return given == nullptr || *given == '\0' ? usual : full;
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_REPETITIONS_H_
