// SPDX-License-Identifier: Apache-2.0
//
// StopTokenOf: lets a function that runs under a lock (the work; see HeldLock)
// call code that takes a std::stop_token. This header declares nothing before
// C++20.

#ifndef TRIVET_PARTS_LOCKS_STOP_TOKEN_H_
#define TRIVET_PARTS_LOCKS_STOP_TOKEN_H_

#include "trivet/config.h"
#include "trivet/parts/locks/locks.h"  // IWYU pragma: keep

#if __cplusplus >= 202002L && __has_include(<stop_token>)
#include <stop_token>
#endif

namespace trivet {
TRIVET_NAMESPACE_BEGIN

#ifdef __cpp_lib_jthread
// Returns a token that is stopped when the work is asked to stop.
inline std::stop_token StopTokenOf(const HeldLock& held) {
  // NOLINTNEXTLINE(misc-const-correctness): request_stop need not be const.
  std::stop_source source;
  held.OnStop([source]() mutable { source.request_stop(); });
  return source.get_token();
}
#endif

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_LOCKS_STOP_TOKEN_H_
