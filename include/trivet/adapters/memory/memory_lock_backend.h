// SPDX-License-Identifier: Apache-2.0
//
// MemoryLockBackend: leases for the threads of one process. It is also the
// reference implementation of LockBackend.
//
//   lock "jobs"   last token 7
//     holder      lease A, until 12.0 s
//     queue       lease B, until 14.5 s    notified next
//                 lease C, until 13.1 s
//
// The backend is fair: an Acquire that cannot be granted joins the lock's
// queue, and a free lock is granted only to the head of the queue. A queue
// entry lasts for the requested ttl, and each repeated Acquire extends it. The
// head is notified when the lock is released or expires. An entry is also
// notified if it becomes the head while the lock is free. To be notified, a
// waiter calls AwaitRelease.
//
// The backend uses the executor's clock, so it also works with a simulated
// clock. Fencing tokens increase for the lifetime of the object. To ensure
// that, the object keeps a small record for every lock name it has seen. A new
// object's tokens start at 1 again, so do not store tokens beyond the object's
// lifetime.
//
// AwaitRelease callbacks run on the executor, and all other callbacks run
// inside the call.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_MEMORY_MEMORY_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_MEMORY_MEMORY_LOCK_BACKEND_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT MemoryLockBackend : public LockBackend {
 public:
  // Does not own `executor`, which must outlive it.
  explicit MemoryLockBackend(Executor* executor);

  // Destroys pending AwaitRelease callbacks without calling them. No callback
  // starts after the destructor returns.
  ~MemoryLockBackend() override;

  LockBackendTraits Traits() const override;
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override;
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override;
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override;
  void AwaitRelease(const LeaseKey& key,
                    absl::AnyInvocable<void() &&> done) override;
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override;
  void ListHeld(const std::string& prefix, MonotonicTime deadline,
                Done<std::vector<HeldLease>> done) override;
  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline, Done<bool> done) override;
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_MEMORY_MEMORY_LOCK_BACKEND_H_
