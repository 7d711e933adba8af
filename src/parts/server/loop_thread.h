// SPDX-License-Identifier: Apache-2.0
//
// LoopThread: the event loop of a PolledExecutor, on a thread of its own. The
// user's callbacks run there, and not on the Node's executor, so that a slow
// callback cannot stall the network, and a callback can destroy the Node.
//
// Thread safety: Start and Stop are thread-compatible, and the rest is
// thread-safe.

#ifndef TRIVET_SRC_PARTS_SERVER_LOOP_THREAD_H_
#define TRIVET_SRC_PARTS_SERVER_LOOP_THREAD_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "src/io/background_thread.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class LoopThread {
 public:
  LoopThread();
  ~LoopThread() { Stop(); }
  LoopThread(const LoopThread&) = delete;
  LoopThread& operator=(const LoopThread&) = delete;

  // Returns the `wake` function for the executor. It may outlive this object.
  std::function<void()> NewWake() const;

  // Calls `poll` on the thread, at once and after each wake-up. Waits for the
  // first call, because a PolledExecutor refuses blocking calls on the thread
  // that has created it until another thread has polled.
  absl::Status Start(std::function<void()> poll);

  // After Stop, no further call of `poll` begins. Stop waits for a running call
  // of `poll`, unless Stop is called from within that call.
  void Stop();

  // Returns a number that identifies the running call of `poll`, or 0.
  uint64_t RunningPoll() const;

 private:
  class State;

  const std::shared_ptr<State> state_;  // The thread may outlive this object.
  BackgroundThread thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SERVER_LOOP_THREAD_H_
