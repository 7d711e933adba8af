// SPDX-License-Identifier: Apache-2.0
//
// NativeThread: the operating system's thread behind a BackgroundThread.
// std::thread would report a failure to start as an exception.

#ifndef TRIVET_SRC_IO_NATIVE_THREAD_H_
#define TRIVET_SRC_IO_NATIVE_THREAD_H_

#if defined(_WIN32)
#include <process.h>
#include <windows.h>
#else
#include <pthread.h>
#include <signal.h>
#endif

#include <cerrno>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using ThreadBody = absl::AnyInvocable<void()>;

#if defined(_WIN32)

class NativeThread {
 public:
  // Takes ownership of `body` and returns 0, or else returns an errno value.
  int Start(ThreadBody* body) {
    handle_ = reinterpret_cast<HANDLE>(
        _beginthreadex(nullptr, 0, &Run, body, 0, nullptr));
    return handle_ == nullptr ? errno : 0;
  }
  bool IsCurrent() const {
    return GetThreadId(handle_) == GetCurrentThreadId();
  }
  void Join() {
    WaitForSingleObject(handle_, INFINITE);
    Detach();
  }
  void Detach() { CloseHandle(handle_); }

 private:
  static unsigned __stdcall Run(void* body) {
    (*std::unique_ptr<ThreadBody>(static_cast<ThreadBody*>(body)))();
    return 0;
  }

  HANDLE handle_ = nullptr;
};

#else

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

class NativeThread {
 public:
  // Takes ownership of `body` and returns 0, or else returns an errno value.
  int Start(ThreadBody* body) {
    const SignalsBlocked blocked;
    return pthread_create(&thread_, nullptr, &Run, body);
  }
  bool IsCurrent() const { return pthread_equal(thread_, pthread_self()) != 0; }
  void Join() { pthread_join(thread_, nullptr); }
  void Detach() { pthread_detach(thread_); }

 private:
  static void* Run(void* body) {
    (*std::unique_ptr<ThreadBody>(static_cast<ThreadBody*>(body)))();
    return nullptr;
  }

  pthread_t thread_{};
};

#endif

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_NATIVE_THREAD_H_
