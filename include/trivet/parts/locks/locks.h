// SPDX-License-Identifier: Apache-2.0
//
// Locks: distributed locks in the store that a URL names. A Locks object owns
// its threads and its connection to the store.
//
//   const auto locks = Locks::Open("redis://redis.internal");
//   if (!locks.ok()) return locks.status();
//   return (*locks)->RunLocked(
//       "invoices", absl::Seconds(30), [&](const HeldLock& held) {
//         return held.Finished(WriteInvoice(invoice, held.fencing_token()));
//       });
//
// Open one Locks object for the process, and share it between threads.
// src/manual/reference/urls.md lists the URLs. In a forked child, the inherited
// object fails every request with kFailedPrecondition.
//
// Thread safety: all classes here are thread-safe. On a thread of
// Locks::executor(), a blocking method fails with kInvalidArgument.

#ifndef TRIVET_PARTS_LOCKS_LOCKS_H_
#define TRIVET_PARTS_LOCKS_LOCKS_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/lock/once_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class BorrowedLocks;
class StopListener;
class StopState;
}  // namespace internal

// The function that you run under a lock is called the *work*. It gets a
// HeldLock, which reports the state of its lease. The HeldLock is valid until
// the work returns.
class TRIVET_EXPORT HeldLock {
 public:
  HeldLock(const HeldLock&) = delete;
  HeldLock& operator=(const HeldLock&) = delete;

  // Returns the lease's fencing token. Pass it with every read and write,
  // so that the resource can refuse the writes of a former holder.
  FencingToken fencing_token() const { return lease_.fencing_token(); }

  // Returns OK while the lease is valid; see Lease::CheckHeld.
  absl::Status CheckHeld() const { return lease_.CheckHeld(); }

  // For a shared lock, returns a number that none of the lock's other holders
  // has. For an exclusive lock, returns -1. See Lease::slot.
  int slot() const { return lease_.slot(); }

  // Returns true if the work should return now. A stop is requested when the
  // lease is lost or about to expire, when Locks::RequestStop is called, or
  // when the work's Locks or LockedWorker is being destroyed. Once the result
  // is true, it stays true.
  bool StopRequested() const;

  // Sleeps for `duration`. Returns false as soon as a stop is requested.
  bool SleepFor(absl::Duration duration) const;

  // Calls `callback` once, on another thread, when a stop is requested. If a
  // stop has already been requested, `callback` runs inside this call.
  //
  // `callback` must not block. It may run while the work is returning, so it
  // must not refer to the work's local variables. It never runs after RunLocked
  // has returned.
  void OnStop(absl::AnyInvocable<void() &&> callback) const;

  // Declares that the work has done all its steps, and returns `result`. If the
  // lease is still held at this call, RunLocked and the other Run methods
  // return the work's own status, even if a stop was requested. Do not call
  // Finished if the work has skipped steps in order to stop.
  absl::Status Finished(absl::Status result = absl::OkStatus()) const;

 private:
  friend class Locks;
  HeldLock(const Lease& lease, internal::StopState& stop)
      : lease_(lease), stop_(stop) {}

  const Lease& lease_;
  internal::StopState& stop_;
  mutable std::atomic<bool> has_finished_{false};
};

// The options of Locks::Open.
struct LocksOptions {
  // The name under which other clients see this holder. If it is empty, the
  // name is "HOST:PID".
  std::string owner;

  LockClientOptions client;

  // If renewals fail, trivet asks the work to stop when its lease has only this
  // much time left. In a paused process, the request to stop can come later.
  // The value must not be negative, and is capped at a third of the lease's
  // ttl.
  absl::Duration stop_before = absl::Seconds(5);

  // Receives an event when the client reconnects, follows a failover or skips
  // a server. Set it only if you pass a URL to Open. If you open the backend
  // yourself, set `log` in the backend's options.
  ConnectionLog log = nullptr;

  // If true, a work function may call RunLocked or RunShared for the lock that
  // it already holds, on the thread that runs the work. The inner work then
  // runs at once, with the same lease and token. If false, such a nested wait
  // for an exclusive lock fails with kFailedPrecondition.
  bool reentrant = false;
};

class TRIVET_EXPORT Locks {
 public:
  using Work = absl::FunctionRef<absl::Status(const HeldLock&)>;

  // Opens the store at `url`. Fails like OpenLockBackend and
  // LockClient::Create. Does not wait for a server: the first request reports
  // connection errors. To call this overload, link the CMake target
  // trivet::backends. The rest of this header needs only the target
  // trivet::locks.
  static absl::StatusOr<std::unique_ptr<Locks>> Open(std::string_view url,
                                                     LocksOptions options = {});

  // Uses a store that you have opened, for settings that a URL cannot express,
  // such as a password function.
  static absl::StatusOr<std::unique_ptr<Locks>> Open(
      std::unique_ptr<LockBackend> backend, LocksOptions options = {});

  // Calls RequestStop, and waits until other threads have returned from the
  // blocking methods. Then waits for the store to confirm the pending releases,
  // but gives up once the store has been silent for a second. A release that
  // fails is retried for up to 3 s.
  // REQUIRES: no Lease, LockedWorker or suspended coroutine still uses this
  // object.
  ~Locks();

  Locks(const Locks&) = delete;
  Locks& operator=(const Locks&) = delete;

  // Advanced: the usual call is RunLocked. Waits up to `timeout` for `lock`.
  // Fails like LockClient::LockAsync. After a timeout, the call spends up to
  // one more second looking up the lock's holder, so that the error message can
  // name the holder.
  absl::StatusOr<Lease> Lock(std::string_view lock, absl::Duration timeout);

  // Advanced: the usual call is RunLocked. Tries once to take `lock`. Returns
  // nullopt if another lease holds the lock.
  absl::StatusOr<std::optional<Lease>> TryLock(std::string_view lock);

  // Advanced: the usual call is RunShared. Waits up to `timeout` to share
  // `lock` with at most `limit` - 1 others. Fails like
  // LockClient::LockSharedAsync.
  absl::StatusOr<Lease> LockShared(std::string_view lock,
                                   absl::Duration timeout,
                                   int limit = kSharedHoldersMax);

  // Waits up to `timeout` for `lock`, runs `work` on this thread, and releases
  // the lock, even if `work` throws. Returns the error of Lock, or else the
  // status of `work`.
  //
  // Returns kAborted if `work` returns OK after it was asked to stop or after
  // its lease has ended, because the work may be incomplete. Work that has done
  // all its steps can report that with HeldLock::Finished. Also returns
  // kAborted, without calling `work`, if the lease ends before the work can
  // start.
  //
  // If you call RunLocked from other work, on that work's thread, a request to
  // stop the outer work also applies to this call: the wait ends with
  // kCancelled, or `work` is asked to stop. Outer work that has already been
  // asked to stop may still call RunLocked to clean up. Such a call is stopped
  // one ttl after that request, when the outer lease is lost, or when
  // RequestStop is called.
  absl::Status RunLocked(std::string_view lock, absl::Duration timeout,
                         Work work);

  // Like RunLocked, but up to `limit` callers hold `lock` and run their work at
  // the same time. None of them runs while a caller of RunLocked holds the
  // lock. The lock's name must end in "#shared". Fails like RunLocked.
  //
  // As long as other callers keep getting the lock, this call can wait up to
  // 5 s beyond `timeout`; see LockClient::LockSharedAsync.
  absl::Status RunShared(std::string_view lock, absl::Duration timeout,
                         Work work, int limit = kSharedHoldersMax);

  // Runs a periodic job: of all callers for `lock` in one `period`, only one
  // runs `work`. Returns true if this call ran the work. Fails like RunLocked
  // and LockClient::LockOncePer. If `options.until_success` is set, it can also
  // fail like Lease::MarkDone.
  absl::StatusOr<bool> RunOncePer(std::string_view lock, absl::Duration period,
                                  absl::Duration timeout, Work work,
                                  const OnceOptions& options = {});

  // Runs `work` unless a run started less than `interval` ago, on the store's
  // clock. For a daily job, pass about 20 hours, so that a start slightly
  // earlier than on the day before is not skipped. The result and the errors
  // are the same as for RunOncePer.
  absl::StatusOr<bool> RunAtMostEvery(std::string_view lock,
                                      absl::Duration interval,
                                      absl::Duration timeout, Work work,
                                      const OnceOptions& options = {});

  // Begins a shutdown, and returns at once. Later calls that take a lock fail
  // with kCancelled, and so do current waits, unless their grant arrives first.
  // Work under such a grant starts with its stop already requested. All running
  // work is asked to stop, including the work of LockedWorkers.
  //
  // No lock is released by this call: work keeps its lock until it returns, and
  // a Lease keeps its lock until you release it. RequestStop is
  // async-signal-safe, so a handler of SIGTERM may call it.
  void RequestStop();

  // Whether RequestStop was called. It is async-signal-safe.
  bool StopRequested() const;

  // Returns the client that this object owns. Use it for asynchronous calls and
  // for counters, and pass it to LockAll and LeaderElection.
  LockClient* client() const;

  // Returns the connection to the store, which this object owns.
  LockBackend* backend() const;

  // Returns the executor that renews the leases and runs the callbacks. This
  // object owns it.
  Executor* executor() const;

 private:
  friend class LockedWorker;
  friend class Partitions;
  friend class internal::BorrowedLocks;
  friend class internal::StopListener;
  struct Impl;
  using BackendOpener =
      absl::FunctionRef<absl::StatusOr<std::unique_ptr<LockBackend>>(
          Executor*)>;
  static absl::StatusOr<std::unique_ptr<Locks>> OpenWith(
      LocksOptions options, BackendOpener open_backend);
  explicit Locks(std::shared_ptr<Impl> impl);
  const EventLog* event_log() const;
  const LocksOptions& options() const;
  absl::Status CheckNotForked() const;
  absl::StatusOr<bool> RunJob(std::string_view lock,
                              absl::StatusOr<std::optional<Lease>> taken,
                              Work work, bool until_success);

  // RunWithLease runs `work` through RunWork, and then releases `lease`. In
  // both methods, `until_success` is the field of OnceOptions if the caller is
  // RunOncePer or RunAtMostEvery, and otherwise nullopt.
  absl::Status RunWithLease(Lease lease, internal::StopState& stop, Work work,
                            std::optional<bool> until_success = std::nullopt);
  absl::Status RunWork(const Lease& lease, internal::StopState& stop, Work work,
                       std::optional<bool> until_success);

  // Runs `work` if LocksOptions::reentrant lets it use a lease that this thread
  // already holds on `lock`. Otherwise returns nullopt.
  std::optional<absl::Status> RunNested(std::string_view lock, bool is_shared,
                                        Work work);

  std::shared_ptr<Impl> impl_;
};

// Runs `work` on its own thread whenever this process holds `lock`. If each
// process has a worker for the same lock, only one of the workers runs its work
// at a time.
class TRIVET_EXPORT LockedWorker {
 public:
  // When `work` returns, the worker releases the lock, waits for `pause` and
  // tries to take the lock again. It also pauses and tries again after any
  // error. `work` must not throw. `locks` must outlive the worker. The worker
  // stops for good after Locks::RequestStop.
  //
  // The worker's thread blocks all signals except faults such as SIGSEGV. A
  // child process that the work starts inherits this signal mask.
  // src/manual/reference/threads.md shows how to reset the mask.
  LockedWorker(Locks* locks, std::string lock,
               std::function<absl::Status(const HeldLock&)> work,
               absl::Duration pause = absl::Seconds(1));

  // Asks the work to stop, waits for it, and releases the lock.
  // REQUIRES: not called by the work.
  ~LockedWorker();

  LockedWorker(const LockedWorker&) = delete;
  LockedWorker& operator=(const LockedWorker&) = delete;

  // Returns the error of the worker's latest attempt to take the lock and run
  // the work. The errors are those of RunLocked. The status is OK while the
  // work runs, and also while another process holds the lock. If the store is
  // unreachable, the status reports that within 15 seconds. Use it for health
  // checks.
  absl::Status status() const;

 private:
  friend class Partitions;
  class Impl;

  // AskToStop asks the work to stop, as the destructor does, but does not wait.
  // HasEnded returns true once the destructor would not have to wait.
  void AskToStop();
  bool HasEnded(absl::Duration wait = {}) const;

  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_LOCKS_LOCKS_H_
