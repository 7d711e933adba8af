// SPDX-License-Identifier: Apache-2.0
//
// RunningWork: records that this thread runs under a lease, so that its
// blocking calls can refuse to wait for that lease, and end at its stop. A bare
// Lease is not recorded, because it can move between threads.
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
#include "src/internal/wait.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// What a wait needs of the work around it. Thread-safe.
class WorkStop {
 public:
  // Fails if the lease of the work, or of work around it, has ended.
  virtual absl::Status CheckLeases() = 0;

  // Returns the time at which a call that begins now must end. It is infinite
  // before the work's stop, and such a call ends at the stop instead.
  virtual MonotonicTime CleanUpEnd() = 0;
  virtual bool MustEnd(MonotonicTime clean_up_end) = 0;

  // Calls `cancel` once MustEnd. Null ends the wait.
  virtual void SetWait(std::function<void()> cancel,
                       MonotonicTime clean_up_end) = 0;

 protected:
  ~WorkStop() = default;
};

class TRIVET_EXPORT RunningWork {
 public:
  // A job whose record is written before its work answers a nested call of the
  // job without the lock.
  enum class Mode { kExclusive, kShared, kRecordedJob };

  // The arguments must outlive this object.
  RunningWork(LockClient* client, const Lease* lease, Mode mode,
              std::shared_ptr<WorkStop> stop);
  ~RunningWork();
  RunningWork(const RunningWork&) = delete;
  RunningWork& operator=(const RunningWork&) = delete;

  // Returns this thread's innermost work under `lock`, or null.
  static const RunningWork* Find(LockClient* client, std::string_view lock);

  // kFailedPrecondition if this thread would wait for its own lease.
  static absl::Status CheckMayWait(LockClient* client, std::string_view lock,
                                   absl::Duration timeout, Mode mode);

  // Returns the stop of this thread's innermost work under any lock, or null.
  static std::shared_ptr<WorkStop> Innermost();

  // BlockOn for a wait that ends when the work around it must stop. `start`
  // returns a handle with a method Cancel.
  template <typename T, typename Start>
  static T Await(const Executor* executor, Start start) {
    const std::shared_ptr<WorkStop> outer = Innermost();
    if (outer == nullptr) return BlockOn<T>(executor, start);
    if (absl::Status held = outer->CheckLeases(); !held.ok()) return held;
    const MonotonicTime end = outer->CleanUpEnd();
    if (end != MonotonicTime::InfiniteFuture() && outer->MustEnd(end)) {
      return absl::CancelledError(
          "the work around this call must stop, and has had one ttl to clean "
          "up; return from it");
    }
    T result = BlockOn<T>(executor, [&](auto done) {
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
