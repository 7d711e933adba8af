// SPDX-License-Identifier: Apache-2.0
//
// Runs one cell of the table: a crowd arrives at an idle service, stays, and
// leaves.

#ifndef TRIVET_TESTS_OVERLOAD_CELL_H_
#define TRIVET_TESTS_OVERLOAD_CELL_H_

#include <cstdint>

#include "absl/time/time.h"
#include "tests/overload/rows.h"
#include "tests/overload/rule.h"

namespace trivet {
namespace overload {

// The clients of the smallest crowd. So many remain when a larger crowd leaves.
inline constexpr int kFewClients = 6;

struct Cell {
  uint64_t seed = 1;
  int clients = kFewClients;
  absl::Duration round_trip;
  absl::Duration timeout;
  absl::Duration work;   // The time that a handler needs for a request.
  absl::Duration event;  // The mean time that a host needs for any event.
  // Prints each warning, a sample of the errors, and each second's successes.
  bool is_verbose = false;
};

// `usual` is the goodput of kFewClients, or 0 if that is not known yet.
Result RunCell(const Row& row, const Cell& cell, double usual);

}  // namespace overload
}  // namespace trivet

#endif  // TRIVET_TESTS_OVERLOAD_CELL_H_
