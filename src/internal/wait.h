// SPDX-License-Identifier: Apache-2.0
//
// Turns an asynchronous method into its blocking form.

#ifndef TRIVET_SRC_INTERNAL_WAIT_H_
#define TRIVET_SRC_INTERNAL_WAIT_H_

#include <memory>
#include <optional>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex_lock.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// Calls `start` with a callback that takes one T, waits for that callback and
// returns its argument. Returns nullopt after `timeout`; the callback stays
// valid.
template <typename T, typename Start>
std::optional<T> BlockUpTo(absl::Duration timeout, Start start) {
  struct State {
    absl::Mutex mu;
    std::optional<T> result;
    bool HasResult() const { return result.has_value(); }
  };
  // Shared, because the completing thread may still be unlocking the mutex when
  // this function returns.
  const auto state = std::make_shared<State>();
  start([state](T result) {
    const MutexLock lock(&state->mu);
    state->result = std::move(result);
  });
  const MutexLock lock(&state->mu);
  state->mu.AwaitWithTimeout(absl::Condition(state.get(), &State::HasResult),
                             timeout);
  return std::move(state->result);
}

// The same without a time-out.
template <typename T, typename Start>
T Block(Start start) {
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): it cannot time out.
  return *BlockUpTo<T>(absl::InfiniteDuration(), std::move(start));
}

// The same for a callback that runs on `executor`.
// REQUIRES: executor->MayBlock(). Aborts otherwise, rather than deadlock.
template <typename T, typename Start>
T BlockOn(const Executor* executor, Start start) {
  TRIVET_INVARIANT(executor->MayBlock(),
                   "a blocking call on a thread that must not block; use the "
                   "async form");
  return Block<T>(std::move(start));
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_WAIT_H_
