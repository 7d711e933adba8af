// SPDX-License-Identifier: Apache-2.0
//
// TRIVET_INVARIANT: an assertion that is checked in every build.
//
// A false condition is a bug, and aborts the process before it can act on
// broken state. Return a Status for any failure that a host, peer or disk can
// cause.
//
//   // P1: a yes vote leaves only after Prepared is durable.
//   TRIVET_INVARIANT(branch.prepared_durable, "P1");

#ifndef TRIVET_SRC_INTERNAL_INVARIANT_H_
#define TRIVET_SRC_INTERNAL_INVARIANT_H_

#include <cstdio>
#include <cstdlib>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

[[noreturn]] inline void DieOfInvariant(const char* condition,
                                        const char* context, const char* file,
                                        int line) {
  std::fprintf(stderr, "trivet: invariant broken: %s [%s] at %s:%d\n",
               condition, context, file, line);
  std::fflush(stderr);
  std::abort();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#define TRIVET_INVARIANT(condition, context)                               \
  ((condition) ? static_cast<void>(0)                                      \
               : ::trivet::internal::DieOfInvariant(#condition, (context), \
                                                    __FILE__, __LINE__))

#endif  // TRIVET_SRC_INTERNAL_INVARIANT_H_
