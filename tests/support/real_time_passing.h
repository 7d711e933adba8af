// SPDX-License-Identifier: Apache-2.0
//
// The part of real_time.h that needs neither GoogleTest nor trivet's private
// headers, for programs that are also built with another release.

#ifndef TRIVET_TESTS_SUPPORT_REAL_TIME_PASSING_H_
#define TRIVET_TESTS_SUPPORT_REAL_TIME_PASSING_H_

#include "absl/time/clock.h"
#include "absl/time/time.h"

namespace trivet {

// For the length of a fault or the pace of a load. Never use it to wait for a
// result.
inline void LetTimePass(absl::Duration span) { absl::SleepFor(span); }

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_REAL_TIME_PASSING_H_
