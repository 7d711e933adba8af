// SPDX-License-Identifier: Apache-2.0
//
// Shutdown: carries out Locks::RequestStop for one Locks object. It cancels the
// waits for locks, and asks the work to stop. The work is the user's functions
// that run under locks.
//
// Request may be called from a signal handler, which must not take a mutex. So
// Request only wakes a thread, and that thread cancels the waits and stops the
// work.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_LOCKS_SHUTDOWN_H_
#define TRIVET_SRC_PARTS_LOCKS_SHUTDOWN_H_

#include <semaphore.h>

#include <atomic>
#include <functional>
#include <memory>
#include <set>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "src/io/background_thread.h"
#include "src/parts/locks/stop_state.h"
#include "trivet/config.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Shutdown {
 public:
  Shutdown();
  ~Shutdown();
  Shutdown(const Shutdown&) = delete;
  Shutdown& operator=(const Shutdown&) = delete;

  // Starts the thread that Request wakes. Call Start once. `client` must
  // outlive this object. Fails with kResourceExhausted if the system cannot
  // start a thread.
  absl::Status Start(LockClient* client);

  // Both methods are async-signal-safe.
  void Request();
  bool requested() const { return requested_; }

  // From Add until Remove, a call of Request also stops `work`. Call Remove
  // before the work's lock is released. If Request has been called, Remove
  // cancels the waits in case the thread has not done so yet, so that no waiter
  // gets that lock.
  void Add(const std::shared_ptr<StopState>& work);
  void Remove(const std::shared_ptr<StopState>& work);

  // From Listen until Unlisten, a call of Request also causes a call of
  // `listener`. The listener runs while this object's mutex is held.
  void Listen(const std::function<void()>* listener);
  void Unlisten(const std::function<void()>* listener);

 private:
  void CancelWaits();
  void Run();

  static_assert(std::atomic<bool>::is_always_lock_free);
  std::atomic<bool> requested_{false};
  std::atomic<bool> has_cancelled_waits_{false};
  LockClient* client_ = nullptr;
  sem_t wake_{};
  Mutex mu_;
  std::set<std::shared_ptr<StopState>> running_ ABSL_GUARDED_BY(mu_);
  std::set<const std::function<void()>*> listeners_ ABSL_GUARDED_BY(mu_);
  BackgroundThread thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_LOCKS_SHUTDOWN_H_
