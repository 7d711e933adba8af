// SPDX-License-Identifier: Apache-2.0
//
// BackgroundThread: a thread that receives none of the host's signals. Start
// reports failure as a Status instead of an exception.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_BACKGROUND_THREAD_H_
#define TRIVET_SRC_IO_BACKGROUND_THREAD_H_

#include <pthread.h>
#include <signal.h>

#include <memory>
#include <system_error>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "src/internal/invariant.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Blocks all signals in the calling thread while it exists. Threads started
// meanwhile inherit that mask. A fault such as SIGSEGV is still handled as in
// the calling thread.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t signals;
    sigfillset(&signals);
    for (const int fault : {SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP}) {
      sigdelset(&signals, fault);
    }
    pthread_sigmask(SIG_BLOCK, &signals, &before_);
  }
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_;
};

class BackgroundThread {
 public:
  using Body = absl::AnyInvocable<void()>;

  BackgroundThread() = default;
  ~BackgroundThread() { Join(); }
  BackgroundThread(const BackgroundThread&) = delete;
  BackgroundThread& operator=(const BackgroundThread&) = delete;

  // kResourceExhausted: the system has no thread left. REQUIRES: !joinable().
  absl::Status Start(Body body) {
    const auto run = [](void* argument) -> void* {
      (*std::unique_ptr<Body>(static_cast<Body*>(argument)))();
      return nullptr;
    };
    auto* const argument = new Body(std::move(body));
    const SignalsBlocked blocked;
    const int error = pthread_create(&thread_, nullptr, run, argument);
    joinable_ = error == 0;
    if (joinable_) return absl::OkStatus();
    delete argument;
    return absl::ResourceExhaustedError("cannot start a thread: " +
                                        std::generic_category().message(error));
  }

  bool joinable() const { return joinable_; }
  bool IsCurrent() const { return pthread_equal(thread_, pthread_self()) != 0; }

  // Waits for the thread to end, if there is one.
  void Join() {
    if (!std::exchange(joinable_, false)) return;
    TRIVET_INVARIANT(!IsCurrent(),
                     "REQUIRES: not destroyed by one of its own callbacks");
    pthread_join(thread_, nullptr);
  }

  // Lets the thread outlive this object.
  void Detach() {
    if (std::exchange(joinable_, false)) pthread_detach(thread_);
  }

 private:
  pthread_t thread_{};
  bool joinable_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_BACKGROUND_THREAD_H_
