// SPDX-License-Identifier: Apache-2.0
//
// CallGate: lets a driver's destructor wait for the driver's outgoing calls.
//
// Wrap every call to user code or to a host interface in Enter() and Leave().
// Close() rejects later calls and waits for those running on other threads. It
// cannot wait for a call on its own thread's stack, so check IsOpen() between
// two outgoing calls.
//
//   if (!gate.Enter()) return;
//   transport->Send(first);                        // may destroy the driver,
//   if (gate.IsOpen()) transport->Send(second);    // so check again
//   gate.Leave();
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_INTERNAL_CALL_GATE_H_
#define TRIVET_SRC_INTERNAL_CALL_GATE_H_

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "src/internal/plain_mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT CallGate {
 public:
  // Begins an outgoing call. Returns false if closed; do not call Leave() then.
  [[nodiscard]] bool Enter();

  // Ends the call that this thread began last.
  void Leave();

  // Closes the gate and waits for calls on other threads. Later calls of
  // Close() wait too.
  void Close();

  bool IsOpen() const { return open_.load(std::memory_order_acquire); }

 private:
  size_t CallsOnOtherThreads() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  std::atomic<bool> open_{true};
  PlainMutex mu_;
  std::condition_variable left_;
  std::vector<std::thread::id> callers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_CALL_GATE_H_
