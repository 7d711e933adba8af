// SPDX-License-Identifier: Apache-2.0
//
// SharedCall: lets many threads share the result of one blocking call to a
// database, such as a check that a table exists. trivet has only one connection
// to each database for such calls. Without sharing, each thread would wait for
// the round trips of all threads ahead of it.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_DATABASES_SHARED_CALL_H_
#define TRIVET_SRC_PARTS_DATABASES_SHARED_CALL_H_

#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SharedCall {
 public:
  // Runs `call`, or waits for another thread's call and returns its result. A
  // thread waits for at most two calls.
  //
  // If the other thread's call began before this Run, only a success is shared.
  // An error of that call may be outdated, because the caller may just have
  // fixed its cause.
  absl::Status Run(absl::FunctionRef<absl::Status()> call) {
    return Share(call, /*takes_earlier_success=*/true);
  }

  // Like Run, but never returns the result of a call that began before this
  // RunFromNow began, not even a success.
  absl::Status RunFromNow(absl::FunctionRef<absl::Status()> call) {
    return Share(call, /*takes_earlier_success=*/false);
  }

 private:
  absl::Status Share(absl::FunctionRef<absl::Status()> call,
                     bool takes_earlier_success) {
    {
      const MutexLock lock(&mu_);
      const uint64_t ended_before = ended_;
      const uint64_t begun_before = begun_;
      while (true) {
        if (ended_ > (takes_earlier_success && result_.ok() ? ended_before
                                                            : begun_before))
          return result_;
        if (ended_ == begun_) break;
        const uint64_t running = begun_;
        mu_.Await([this, running]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
          return ended_ >= running;
        });
      }
      ++begun_;
    }
    absl::Status result = call();
    const MutexLock lock(&mu_);
    result_ = result;
    ++ended_;
    return result;
  }

  Mutex mu_;
  uint64_t begun_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t ended_ ABSL_GUARDED_BY(mu_) = 0;
  // The result of the last call that has ended.
  absl::Status result_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_SHARED_CALL_H_
