// SPDX-License-Identifier: Apache-2.0
//
// RunningWork: records that this thread runs under a lease, as inside
// Locks::RunLocked. The thread's blocking calls can then refuse to wait for
// that same lease, and can end when the work is asked to stop. A bare Lease is
// not recorded, because it can move between threads.
//
// Thread safety: each object belongs to the thread that made it.

#ifndef TRIVET_SRC_LOCK_RUNNING_WORK_H_
#define TRIVET_SRC_LOCK_RUNNING_WORK_H_

#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/status.h"
#include "src/lock/blocking_call.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Tells a nested wait for a lock when the enclosing work must stop.
// Thread-safe.
class WorkStop {
 public:
  // Fails if the lease of this work, or of any enclosing work, has ended.
  virtual absl::Status CheckLeases() = 0;

  // Returns the time at which a call that begins now must end. Until the work
  // is asked to stop, the result is infinite, and the call ends at that request
  // instead. Afterwards, the work has a limited time to clean up.
  virtual MonotonicTime CleanUpEnd() = 0;
  virtual bool MustEnd(MonotonicTime clean_up_end) = 0;

  // Registers a wait. `cancel` is called as soon as MustEnd(clean_up_end) is
  // true. Pass null when the wait has ended.
  virtual void SetWait(std::function<void()> cancel,
                       MonotonicTime clean_up_end) = 0;

 protected:
  ~WorkStop() = default;
};

class TRIVET_EXPORT RunningWork {
 public:
  // kRecordedJob is a job that has written its record before its work began. A
  // nested call of that job finds the record, and so needs no lock.
  enum class Mode { kExclusive, kShared, kRecordedJob };

  // The arguments must outlive this object.
  RunningWork(LockClient* client, const Lease* lease, Mode mode,
              std::shared_ptr<WorkStop> stop);
  ~RunningWork();
  RunningWork(const RunningWork&) = delete;
  RunningWork& operator=(const RunningWork&) = delete;

  // Returns this thread's innermost work under `lock`, or null.
  static const RunningWork* Find(LockClient* client, std::string_view lock);

  // Fails with kFailedPrecondition if this thread would wait for its own lease.
  static absl::Status CheckMayWait(LockClient* client, std::string_view lock,
                                   absl::Duration timeout, Mode mode);

  // Returns the WorkStop of this thread's innermost work under any lock, or
  // null.
  static std::shared_ptr<WorkStop> Innermost();

  // Like BlockingCall, but cancels the wait when the enclosing work must stop.
  // `start` must return a handle with a method Cancel.
  template <typename T, typename Start>
  static T Await(const Executor* executor, Start start) {
    const std::shared_ptr<WorkStop> outer = Innermost();
    if (outer == nullptr) return BlockingCall<T>(executor, start);
    if (absl::Status held = outer->CheckLeases(); !held.ok()) return held;
    const MonotonicTime end = outer->CleanUpEnd();
    if (end != MonotonicTime::InfiniteFuture() && outer->MustEnd(end)) {
      return absl::CancelledError(
          "the work around this call must stop, and has had one ttl to clean "
          "up; return from it");
    }
    T result = BlockingCall<T>(executor, [&](auto done) {
      outer->SetWait(
          [waiting = start(std::move(done))]() mutable { waiting.Cancel(); },
          end);
    });
    outer->SetWait(nullptr, end);
    if (!absl::IsCancelled(result.status())) return result;
    return WithContext("the work around this call must stop", result.status());
  }

  const Lease& lease() const { return *lease_; }
  Mode mode() const { return mode_; }
  WorkStop& stop() const { return *stop_; }

 private:
  using Entries = std::multimap<std::thread::id, const RunningWork*>;
  struct Registry;

  static Registry* RegistryOfProcess();

  LockClient* const client_;
  const Lease* const lease_;
  const Mode mode_;
  const std::shared_ptr<WorkStop> stop_;
  Registry* const registry_;
  Entries::iterator entry_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_RUNNING_WORK_H_
