// SPDX-License-Identifier: Apache-2.0
//
// Executor: the interface through which trivet reads the clock, runs tasks and
// sets timers. Implement it to run trivet on your own event loop or thread
// pool.
//
// The clock and the timers share one interface because a deadline is meaningful
// only on the clock that its timer uses. To run all of trivet in virtual time,
// you need to replace only the Executor; see testing/simulation.h.
//
// No method may block. In particular, Post and PostAt must accept any number of
// tasks without waiting for earlier tasks to run, because trivet also calls
// them from inside a task.
//
// Thread safety: implementations must allow every method from any thread,
// including from inside a running task. Post and PostAt must therefore wake the
// event loop with a thread-safe call, such as uv_async_send.

#ifndef TRIVET_HOST_EXECUTOR_H_
#define TRIVET_HOST_EXECUTOR_H_

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class LockClient;

namespace internal {
class Ending;
}  // namespace internal

class TRIVET_EXPORT Executor {
 public:
  using Task = absl::AnyInvocable<void() &&>;

  virtual ~Executor() = default;

  // Returns the current time, which never decreases. The clock must keep
  // running while the machine is suspended, as CLOCK_BOOTTIME does, because a
  // lock's lease also expires during that time.
  //
  // Read the system's clock at each call. An event loop's cached time, such as
  // uv_now, stands still inside a task. A lock's holder that stalls in a task
  // would then trust an expired lease. Do not use the time of day either,
  // because an expired lease would look valid after that clock was set back.
  virtual MonotonicTime Now() const = 0;

  // Runs `task` once, soon, never inside this call. Tasks posted by one thread
  // start in the order posted; tasks may otherwise run concurrently.
  virtual void Post(Task task) = 0;

  // Runs `task` once, at `when` or later. If your timers have a coarse
  // resolution, round the delay up, never down. Any number of timers may be
  // pending, even for the same time. If a task will never run, as after a
  // shutdown, the executor must destroy the task.
  //
  // `when` can be any time from InfinitePast() to InfiniteFuture(), so take
  // care that the delay does not overflow when you convert it to an integer.
  //
  // A timer cannot be cancelled. If a timer is no longer needed, trivet ignores
  // it when it fires. Each of trivet's objects sets a timer only for its
  // earliest deadline, not for every lease or transaction.
  virtual void PostAt(MonotonicTime when, Task task) = 0;

  // Returns whether the calling thread may wait for tasks of this executor. The
  // result is false on the executor's own threads and in a simulation. If it is
  // false, trivet's blocking methods never wait, because that would deadlock.
  virtual bool MayBlock() const = 0;

  // Identifies the clock of Now() to other processes, in at most 256 bytes. Two
  // executors that return the same name must agree on the time to within a
  // second, so the name must change with each boot. CasLockBackend uses the
  // name to decide whether it can trust a time that an earlier process has
  // recorded. If Now() reads CLOCK_BOOTTIME, return the content of
  // /proc/sys/kernel/random/boot_id.
  //
  // The default, "", means that no other executor has the same clock.
  // CasLockBackend takes a lock over from a dead holder only after the lease
  // has gone unrenewed for its whole duration (ttl). Without a clock name, a
  // process that lives for less than a ttl cannot measure so long a time. It
  // can then take the lock over only if the store reports VersionedValue::age.
  virtual std::string ClockName() const { return ""; }

  // Override this if your event loop ends when it has no work. Return an object
  // that keeps the loop running while the object exists. Each LockClient,
  // ShardNode, Coordinator and Participant holds such an object until it is
  // destroyed.
  virtual std::shared_ptr<void> KeepRunning() { return nullptr; }

 private:
  friend class LockClient;

  // Returns a list of callbacks that run when this executor is destroyed, or
  // null. Each LockClient adds a callback that shuts the client down.
  virtual internal::Ending* ending() { return nullptr; }
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_EXECUTOR_H_
