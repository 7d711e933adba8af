// SPDX-License-Identifier: Apache-2.0
//
// BackgroundThread: a thread that receives none of the host's signals. Start
// reports failure as a Status instead of an exception.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_IO_BACKGROUND_THREAD_H_
#define TRIVET_SRC_IO_BACKGROUND_THREAD_H_

#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "src/internal/invariant.h"
#include "src/io/native_thread.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class BackgroundThread {
 public:
  using Body = ThreadBody;

  BackgroundThread() = default;
  ~BackgroundThread() { Join(); }
  BackgroundThread(const BackgroundThread&) = delete;
  BackgroundThread& operator=(const BackgroundThread&) = delete;

  // Returns kResourceExhausted if no thread can be started. REQUIRES:
  // !joinable().
  absl::Status Start(Body body) {
    auto* const argument = new Body(std::move(body));
    const int error = thread_.Start(argument);
    joinable_ = error == 0;
    if (joinable_) return absl::OkStatus();
    delete argument;
    return absl::ResourceExhaustedError("cannot start a thread: " +
                                        std::generic_category().message(error));
  }

  bool joinable() const { return joinable_; }
  bool IsCurrent() const { return thread_.IsCurrent(); }

  // Waits for the thread to end, if there is one.
  void Join() {
    if (!std::exchange(joinable_, false)) return;
    TRIVET_INVARIANT(!IsCurrent(),
                     "REQUIRES: not destroyed by one of its own callbacks");
    thread_.Join();
  }

  // Lets the thread outlive this object.
  void Detach() {
    if (std::exchange(joinable_, false)) thread_.Detach();
  }

 private:
  NativeThread thread_;
  bool joinable_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_BACKGROUND_THREAD_H_
