// SPDX-License-Identifier: Apache-2.0
//
// Turns an asynchronous method into its blocking form.

#ifndef TRIVET_SRC_INTERNAL_WAIT_H_
#define TRIVET_SRC_INTERNAL_WAIT_H_

#include <memory>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Receives the argument of a callback, so that a thread can wait for it. The
// callback may run on another thread, or may never run.
template <typename T>
class PendingResult {
 public:
  // Returns a callback that stores its argument as the result, replacing any
  // earlier result. The callback may outlive this PendingResult.
  auto Callback() const {
    return [state = state_](T result) {
      const MutexLock lock(&state->mu);
      state->result = std::move(result);
    };
  }

  // Waits for the callback and returns its argument, or nullopt after
  // `timeout`.
  std::optional<T> Wait(absl::Duration timeout) const {
    const MutexLock lock(&state_->mu);
    state_->mu.AwaitWithTimeout(When(state_.get(), &State::HasResult), timeout);
    return std::move(state_->result);
  }

 private:
  struct State {
    Mutex mu;
    std::optional<T> result;
    bool HasResult() const { return result.has_value(); }
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

// Calls `start` with a callback that takes one T, waits for that callback and
// returns its argument. Returns nullopt after `timeout`.
template <typename T, typename Start>
std::optional<T> BlockUpTo(absl::Duration timeout, Start start) {
  const PendingResult<T> pending;
  start(pending.Callback());
  return pending.Wait(timeout);
}

// Like BlockUpTo, but without a timeout.
template <typename T, typename Start>
T Block(Start start) {
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): it cannot time out.
  return *BlockUpTo<T>(absl::InfiniteDuration(), std::move(start));
}

// Like Block, for a callback that runs on `executor`.
// REQUIRES: executor->MayBlock(). Aborts otherwise, rather than deadlock.
template <typename T, typename Start>
T BlockOn(const Executor* executor, Start start) {
  TRIVET_INVARIANT(executor->MayBlock(),
                   "a blocking call on a thread that must not block; use the "
                   "async form");
  return Block<T>(std::move(start));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_WAIT_H_
