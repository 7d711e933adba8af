// SPDX-License-Identifier: Apache-2.0
//
// Switches on the planted bug that the variable TRIVET_MUTANT names.

#ifdef TRIVET_MUTANTS

#include <cstdlib>

#include "tests/mutants/mutant.h"

namespace trivet::embed {
namespace {

[[maybe_unused]] const bool is_switched = []() noexcept {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet.
  const char* const name = std::getenv("TRIVET_MUTANT");
  if (name != nullptr) internal::active_mutant = name;
  return true;
}();

}  // namespace
}  // namespace trivet::embed

#endif  // TRIVET_MUTANTS
