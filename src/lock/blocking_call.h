// SPDX-License-Identifier: Apache-2.0
//
// BlockingCall: the wait inside each blocking method of the lock module.

#ifndef TRIVET_SRC_LOCK_BLOCKING_CALL_H_
#define TRIVET_SRC_LOCK_BLOCKING_CALL_H_

#include <utility>

#include "absl/status/status.h"
#include "src/internal/wait.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Like Block, for a callback that runs on `executor`. Where that wait would
// never end, returns kInvalidArgument without calling `start`.
template <typename StatusOrResult, typename Start>
StatusOrResult BlockingCall(const Executor* executor, Start start) {
  if (executor->MayBlock()) return Block<StatusOrResult>(std::move(start));
  return absl::InvalidArgumentError(
      "a blocking lock call was made on a thread that must not block, as in "
      "OnElected or another callback; use the call's Async form, or make it on "
      "a thread of your own");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_BLOCKING_CALL_H_
