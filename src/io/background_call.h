// SPDX-License-Identifier: Apache-2.0
//
// BackgroundCall: runs one blocking function on a thread of its own, so that a
// store's I/O thread can go on renewing leases.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_BACKGROUND_CALL_H_
#define TRIVET_SRC_IO_BACKGROUND_CALL_H_

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "src/internal/progress_counter.h"
#include "src/io/background_thread.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename T>
class BackgroundCall {
 public:
  using Result = absl::StatusOr<T>;

  // What the destructor does with a function that is still running.
  enum class OnDestroy { kAbandon, kWait };

  // `what` starts the error message if the call cannot be started.
  BackgroundCall(const std::string& what, OnDestroy on_destroy,
                 absl::AnyInvocable<Result()> function)
      : on_destroy_(on_destroy) {
    if (state_->event < 0) {
      state_->Finish(absl::UnavailableError(
          what + ": " + std::generic_category().message(errno)));
      return;
    }
    const absl::Status started =
        thread_.Start([state = state_, call = std::move(function),
                       progress = ProgressCounter::OfThisThread()]() mutable {
          const ProgressCounter::Scope scope(progress);
          state->Finish(call());
        });
    if (!started.ok()) state_->Finish(started);
  }

  ~BackgroundCall() {
    const MutexLock lock(&state_->mu);
    if (state_->event >= 0) close(std::exchange(state_->event, -1));
    if (!state_->result.has_value() && on_destroy_ == OnDestroy::kAbandon) {
      thread_.Detach();
    }
  }

  // Returns nullopt while the function runs.
  std::optional<Result> result() const {
    const MutexLock lock(&state_->mu);
    return state_->result;
  }

  // Returns a descriptor that becomes readable when the function returns.
  int fd() const { return state_->event; }

 private:
  struct State {
    // Takes a Result or an error. This is a template because g++ 16 warns about
    // a temporary Result.
    template <typename Value>
    void Finish(Value value) {
      const MutexLock lock(&mu);
      result.emplace(std::move(value));
      if (event >= 0) eventfd_write(event, 1);
    }

    Mutex mu;
    int event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);  // -1 once abandoned.
    std::optional<Result> result;
  };

  const OnDestroy on_destroy_;
  const std::shared_ptr<State> state_ = std::make_shared<State>();
  BackgroundThread thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_BACKGROUND_CALL_H_
