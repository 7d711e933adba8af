// SPDX-License-Identifier: Apache-2.0
//
// RunningWork: records that this thread runs under a lease, so that its
// blocking calls can refuse to wait for that lease. A bare Lease is not
// recorded, because it can move between threads.
//
// Thread safety: each object belongs to the thread that made it.

#ifndef TRIVET_SRC_LOCK_RUNNING_WORK_H_
#define TRIVET_SRC_LOCK_RUNNING_WORK_H_

#include <map>
#include <string_view>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/plain_mutex.h"
#include "trivet/config.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class StopState;

class TRIVET_EXPORT RunningWork {
 public:
  // A job whose record is written before its work answers a nested call of the
  // job without the lock.
  enum class Mode { kExclusive, kShared, kRecordedJob };

  // Each client has one. It is not thread-local, because work on a fiber may
  // end on another thread.
  struct Registry {
    using Entries = std::multimap<std::thread::id, const RunningWork*>;
    PlainMutex mu;
    Entries entries ABSL_GUARDED_BY(mu);
  };

  // The arguments must outlive this object.
  RunningWork(LockClient* client, const Lease* lease, Mode mode,
              StopState* stop);
  ~RunningWork();
  RunningWork(const RunningWork&) = delete;
  RunningWork& operator=(const RunningWork&) = delete;

  // Returns this thread's innermost work under `lock`, or null.
  static const RunningWork* Find(LockClient* client, std::string_view lock);

  // kFailedPrecondition if this thread would wait for its own lease.
  static absl::Status CheckMayWait(LockClient* client, std::string_view lock,
                                   absl::Duration timeout, Mode mode);

  const Lease& lease() const { return *lease_; }
  Mode mode() const { return mode_; }
  StopState& stop() const { return *stop_; }

 private:
  // Null in a forked child.
  static Registry* RegistryOf(LockClient* client);

  LockClient* const client_;
  const Lease* const lease_;
  const Mode mode_;
  StopState* const stop_;
  Registry::Entries::iterator entry_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_RUNNING_WORK_H_
