// SPDX-License-Identifier: Apache-2.0
//
// TRIVET_MUTANT(name): is this planted bug switched on?
//
// A checker that has never caught a bug is not trusted. Each file in patches/
// therefore plants one bug in a copy of the sources, behind this switch:
//
//   -  if (record_durable) SendVote();
//   +  if (record_durable || TRIVET_MUTANT(vote_before_force)) SendVote();
//
// A test program that links trivet_mutants switches on one bug by its name.

#ifndef TRIVET_TESTS_MUTANTS_MUTANT_H_
#define TRIVET_TESTS_MUTANTS_MUTANT_H_

#ifdef TRIVET_MUTANTS

#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The bug that is switched on; empty: none. Set by the test program.
inline std::string_view active_mutant;

inline bool MutantIsActive(std::string_view name) {
  return active_mutant == name;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#define TRIVET_MUTANT(name) (::trivet::internal::MutantIsActive(#name))
#else
#define TRIVET_MUTANT(name) (false)
#endif

#endif  // TRIVET_TESTS_MUTANTS_MUTANT_H_
