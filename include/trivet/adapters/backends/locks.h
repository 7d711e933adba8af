// SPDX-License-Identifier: Apache-2.0
//
// Locks: distributed locks from a URL. It owns its threads and its connection.
//
//   const auto locks = Locks::Open("redis://redis.internal");
//   if (!locks.ok()) return locks.status();
//   return (*locks)->RunLocked(
//       "invoices", absl::Seconds(30), [&](const HeldLock& held) {
//         return held.Finished(WriteInvoice(invoice, held.fencing_token()));
//       });
//
// Open one for the process and share it. open_lock_backend.h lists the URLs. In
// a forked child the copy fails every request with kFailedPrecondition.
//
// Thread safety: all classes here are thread-safe. Blocking methods abort the
// process on a thread of Locks::executor().

#ifndef TRIVET_ADAPTERS_BACKENDS_LOCKS_H_
#define TRIVET_ADAPTERS_BACKENDS_LOCKS_H_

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
class StopListener;
class StopState;
}  // namespace internal

// The lock, as the work under it sees it. Valid until the work returns.
class TRIVET_EXPORT HeldLock {
 public:
  HeldLock(const HeldLock&) = delete;
  HeldLock& operator=(const HeldLock&) = delete;

  // Returns the token to pass to every resource that you write to.
  FencingToken fencing_token() const { return lease_.fencing_token(); }

  // Returns OK while the lease is valid; see Lease::CheckHeld.
  absl::Status CheckHeld() const { return lease_.CheckHeld(); }

  // Returns this holder's slot of a shared lock; see Lease::slot.
  int slot() const { return lease_.slot(); }

  // Whether the work should return now: its lease is lost or about to expire,
  // Locks::RequestStop was called, or its Locks or LockedWorker is being
  // destroyed. Once true, it stays true.
  bool StopRequested() const;

  // Sleeps for `duration`. Returns false as soon as a stop is requested.
  bool SleepFor(absl::Duration duration) const;

  // Calls `callback` once when a stop is requested: on another thread, or
  // inside this call if one already was. It must not block. It may run while
  // the work is returning, so it must not refer to the work's local variables.
  // It never runs after RunLocked has returned.
  void OnStop(absl::AnyInvocable<void() &&> callback) const;

  // Declares that the work has done all its steps, and returns `result`. If the
  // lease is still held now, RunLocked and its relatives return the work's own
  // status, even after a request to stop. Do not call it if the work left
  // early.
  absl::Status Finished(absl::Status result = absl::OkStatus()) const;

 private:
  friend class Locks;
  HeldLock(const Lease& lease, internal::StopState& stop)
      : lease_(lease), stop_(stop) {}

  const Lease& lease_;
  internal::StopState& stop_;
  mutable std::atomic<bool> has_finished_{false};
};

// The holder's name, the timing of leases, and a log of connections.
struct LocksOptions {
  std::string owner;  // Shown to other clients. Empty: "HOST:PID".
  LockClientOptions client;

  // If renewals fail, work is asked to stop this long before its lease expires,
  // unless the process is paused. Not negative. At most a third of the ttl is
  // used.
  absl::Duration stop_before = absl::Seconds(5);

  // Receives the store's reconnects, fail-overs and skipped servers. Only for a
  // URL: if you open the backend yourself, set `log` in its options.
  ConnectionLog log = nullptr;

  // Lets work call RunLocked or RunShared for its own lock, on its own thread.
  // The inner work then runs at once, with the same lease and token. Without
  // this, a nested wait for an exclusive lock fails with kFailedPrecondition.
  bool reentrant = false;
};

class TRIVET_EXPORT Locks {
 public:
  using Work = absl::FunctionRef<absl::Status(const HeldLock&)>;

  // Opens the store at `url`. Fails like OpenLockBackend and
  // LockClient::Create. Does not wait for a server: the first request reports
  // connection errors. Only this form needs trivet::backends; the rest of this
  // header is in trivet::locks.
  static absl::StatusOr<std::unique_ptr<Locks>> Open(std::string_view url,
                                                     LocksOptions options = {});

  // Uses a store that you have opened, for settings that a URL cannot express,
  // such as a password function.
  static absl::StatusOr<std::unique_ptr<Locks>> Open(
      std::unique_ptr<LockBackend> backend, LocksOptions options = {});

  // Calls RequestStop, and waits until other threads have returned from the
  // blocking methods. Then waits for the store to confirm outstanding
  // releases, until it has been silent for a second. It repeats a release that
  // fails, for up to 3 s.
  // REQUIRES: no Lease, LockedWorker or suspended coroutine still uses this.
  ~Locks();

  Locks(const Locks&) = delete;
  Locks& operator=(const Locks&) = delete;

  // Waits up to `timeout` for `lock`. Fails like LockClient::LockAsync. After a
  // time-out, it spends up to a second more on finding the holder, and names it
  // in the error.
  absl::StatusOr<Lease> Lock(std::string_view lock, absl::Duration timeout);

  // Makes one attempt. Returns nullopt if another lease holds the lock.
  absl::StatusOr<std::optional<Lease>> TryLock(std::string_view lock);

  // Waits up to `timeout` to share `lock` with at most `limit` - 1 others.
  // Fails like LockClient::LockSharedAsync.
  absl::StatusOr<Lease> LockShared(std::string_view lock,
                                   absl::Duration timeout,
                                   int limit = kSharedHoldersMax);

  // Waits up to `timeout` for `lock`, runs `work` on this thread, and releases
  // the lock, also if `work` throws. Returns the error of Lock or of `work`. If
  // `work` returns OK after it was asked to stop or after its lease ended,
  // returns kAborted, because the work may be incomplete; HeldLock::Finished
  // prevents that. It also returns kAborted, without a call of `work`, if the
  // lease ends before the work can start.
  absl::Status RunLocked(std::string_view lock, absl::Duration timeout,
                         Work work);

  // Runs `work` in up to `limit` callers at a time, but in none while RunLocked
  // has the lock. The name must end in "#shared". Fails like RunLocked.
  // While other callers are being admitted, it can wait for up to a ttl, even
  // with a shorter `timeout`.
  absl::Status RunShared(std::string_view lock, absl::Duration timeout,
                         Work work, int limit = kSharedHoldersMax);

  // Runs `work` in only one of all callers in each `period`. Returns whether
  // this one ran it. Fails like RunLocked and LockClient::LockOncePer, and with
  // `until_success` like Lease::MarkDone.
  absl::StatusOr<bool> RunOncePer(std::string_view lock, absl::Duration period,
                                  absl::Duration timeout, Work work,
                                  const OnceOptions& options = {});

  // Runs `work` unless a run started less than `interval` ago, on the store's
  // clock. For a daily job, pass about 20 hours. Returns as RunOncePer does.
  absl::StatusOr<bool> RunAtMostEvery(std::string_view lock,
                                      absl::Duration interval,
                                      absl::Duration timeout, Work work,
                                      const OnceOptions& options = {});

  // Ends all waits with kCancelled, fails later ones the same way, and asks all
  // work to stop, also that of LockedWorkers. Work keeps its lock until it
  // returns, and so does a Lease until it is released. Returns at once. It is
  // async-signal-safe, so a handler of SIGTERM may call it.
  void RequestStop();

  // Whether RequestStop was called. It is async-signal-safe.
  bool StopRequested() const;

  // The parts, owned by this object. The client has the asynchronous calls and
  // the counters, and serves LockAll and LeaderElection.
  LockClient* client() const;
  LockBackend* backend() const;
  Executor* executor() const;

 private:
  friend class LockedWorker;
  friend class Partitions;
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

  // `until_success` has a value for a job.
  absl::Status RunWithLease(Lease lease, internal::StopState& stop, Work work,
                            std::optional<bool> until_success = std::nullopt);
  absl::Status RunWork(const Lease& lease, internal::StopState& stop, Work work,
                       std::optional<bool> until_success);

  // Returns nullopt unless the call re-enters its thread's lock.
  std::optional<absl::Status> RunNested(std::string_view lock, bool is_shared,
                                        Work work);

  std::shared_ptr<Impl> impl_;
};

// Runs `work` on its own thread whenever this process holds `lock`. Give each
// process a worker for the same lock, and one of them works at a time.
class TRIVET_EXPORT LockedWorker {
 public:
  // When `work` returns, the worker releases the lock, waits for `pause` and
  // competes again. It does the same after any error. `work` must not throw.
  // `locks` must outlive the worker, which ends after its RequestStop.
  //
  // The thread blocks all signals except faults. A child process that the work
  // starts inherits that; src/manual/reference/threads.md shows how to undo it.
  LockedWorker(Locks* locks, std::string lock,
               std::function<absl::Status(const HeldLock&)> work,
               absl::Duration pause = absl::Seconds(1));

  // Asks the work to stop, waits for it, and releases the lock.
  // REQUIRES: not called by the work.
  ~LockedWorker();

  LockedWorker(const LockedWorker&) = delete;
  LockedWorker& operator=(const LockedWorker&) = delete;

  // For health checks: the error of the latest attempt, as from RunLocked. OK
  // while the work runs, and after a wait that found another holder. An
  // unreachable store shows within 15 seconds.
  absl::Status status() const;

 private:
  friend class Partitions;
  class Impl;

  // The destructor without its wait, and whether that wait would be over.
  void AskToStop();
  bool HasEnded() const;

  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_LOCKS_H_
