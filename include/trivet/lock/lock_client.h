// SPDX-License-Identifier: Apache-2.0
//
// LockClient provides distributed locks with fencing tokens. Use it with your
// own adapters: it does all I/O through an Executor and a LockBackend that you
// supply. See src/manual/extend/own-adapters.md. Locks, in trivet/locks.h,
// combines a LockClient with ready-made adapters.
//
//   auto locks = LockClient::Create(&executor, &backend, "worker-7", {});
//   absl::StatusOr<Lease> lease =
//       (*locks)->Lock("invoices", absl::Seconds(30));
//   if (!lease.ok()) return lease.status();
//   return WriteInvoice(invoice,
//                       lease->fencing_token());  // the store checks it
//                                                 // ~Lease gives it back
//
// Unlike a mutex, a Lease can be lost while you hold it. Call CheckHeld()
// before each step and pass fencing_token() to every resource that you write
// to.
//
// Callbacks run on the executor, one at a time, and never inside the call to
// which you pass them, except as noted below. A blocking method fails with
// kInvalidArgument if Executor::MayBlock is false, as it is on the executor's
// own threads.
//
// Destroying a LockClient completes pending acquisitions and releases with
// kCancelled, on the destroying thread. If one of their callbacks makes a new
// request, that request fails with kCancelled inside the call. The destructor
// sends a release for every lock that the client holds or waits for, but never
// waits for I/O. It waits only for a callback that is running on another
// thread. You may destroy the client inside one of its callbacks. After the
// destructor has returned, the client calls no callback, and no longer uses the
// executor or the backend.
//
// A client with an event log warns with `lock.not_released` if one of those
// releases fails, or if the backend is destroyed before it has answered. If the
// client is already destroyed by then, the warning goes to ProcessLog(),
// because the client's own log may be destroyed too. To stop cleanly on the
// executor's thread, call Lease::ReleaseAsync, and keep the executor running
// until its callback has run.
//
// After fork(), the child's copies of leases are not held and have token 0. The
// child's copy of a client sends nothing, and fails requests with
// kFailedPrecondition inside the call. Create a new client in the child.
//
// Thread safety: LockClient and Lease are thread-safe.

#ifndef TRIVET_LOCK_LOCK_CLIENT_H_
#define TRIVET_LOCK_LOCK_CLIENT_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_observer.h"
#include "trivet/lock/once_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class ClientAccess;
class LastReleases;
class LeaseAccess;
}  // namespace internal

// The largest number of holders that a shared lock can have.
inline constexpr int kSharedHoldersMax = 64;

// A Lease holds a lock until the lease is released, lost or destroyed. It is
// renewed automatically. Move-only; a moved-from Lease holds nothing. Must not
// outlive its LockClient.
class TRIVET_EXPORT Lease {
 public:
  Lease(Lease&&) noexcept;
  Lease& operator=(Lease&&) noexcept;
  Lease(const Lease&) = delete;
  Lease& operator=(const Lease&) = delete;

  // Starts a release, which the LockClient completes in the background.
  ~Lease();

  // Returns the name of the lock.
  std::string_view lock_name() const;

  // Returns the token to pass with every read and write under this lease.
  FencingToken fencing_token() const;

  // For a lease from LockClient::LockShared, returns a number that no other
  // holder of the lock has. The number is at least 0, and below the `limit`
  // that was passed to LockShared. For any other lease, returns -1.
  int slot() const;

  // Returns OK if the lease is certainly held now, and otherwise
  // kFailedPrecondition with the reason. Does no I/O.
  absl::Status CheckHeld() const;

  // Returns how long the lease stays valid without another renewal. Does no
  // I/O.
  absl::Duration ValidFor() const;

  // If the latest renewal has failed but the lease is still held, returns that
  // renewal's error. The client keeps retrying meanwhile. In all other cases,
  // returns OK. Does no I/O.
  absl::Status renewal_status() const;

  // Calls `on_lost` once, on the executor, when the lease is lost, even if the
  // loss came before this call. A loss is final: acquire the lock again to
  // continue. Another call of OnLost replaces `on_lost`, unless a loss has
  // already triggered it.
  void OnLost(absl::AnyInvocable<void(absl::Status why) &&> on_lost);

  // Makes LockClient::Counters and the client's LockObserver report the end of
  // this lease as a loss, not as a release. Call it if you gave up work because
  // renewals failed. The lease stays held and renewed. REQUIRES: !why.ok().
  void CountAsLost(absl::Status why);

  // Records that a job has succeeded. Call it on a lease from LockOncePer or
  // LockAtMostEvery, before the release. On a held lease from any other method,
  // the call does nothing.
  //
  // With OnceOptions::until_success, this record of success keeps other callers
  // from repeating the job. The call retries the write for up to a ttl. It
  // fails with kUnavailable or the backend's permanent error, or with
  // kFailedPrecondition if the lease has ended. After an error, another caller
  // may repeat the job.
  //
  // Without until_success, the success is recorded only for operators to read,
  // so a failure to record it is ignored.
  void MarkDoneAsync(absl::AnyInvocable<void(absl::Status) &&> done);

  // The blocking form of MarkDoneAsync.
  absl::Status MarkDone();

  // Like MarkDoneAsync, but records that the job has failed. The failure is
  // recorded only for operators to read. The record keeps about 24 characters
  // of `cause`.
  void MarkFailedAsync(std::string_view cause,
                       absl::AnyInvocable<void(absl::Status) &&> done);

  // The blocking form of MarkFailedAsync.
  absl::Status MarkFailed(std::string_view cause);

  // Releases the lease, which no longer counts as held after this call. `done`
  // receives OK, even if the lease had already ended. If the backend does not
  // confirm the release, `done` receives kUnavailable or the backend's
  // permanent error, and the lease is left to expire. On a moved-from lease,
  // `done` runs inside this call.
  void ReleaseAsync(absl::AnyInvocable<void(absl::Status) &&> done);

  // The blocking form of ReleaseAsync.
  absl::Status Release();

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto MarkDoneAsync(const Token& token) {
    return token.template Start<absl::Status>(
        [this](auto done) { this->MarkDoneAsync(std::move(done)); });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto MarkFailedAsync(std::string_view cause,
                                     const Token& token) {
    return token.template Start<absl::Status>(
        [this, text = std::string(cause)](auto done) {
          this->MarkFailedAsync(text, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto ReleaseAsync(const Token& token) {
    return token.template Start<absl::Status>(
        [this](auto done) { this->ReleaseAsync(std::move(done)); });
  }

 private:
  friend class LockClient;
  friend class internal::LeaseAccess;
  class Session;
  explicit Lease(std::shared_ptr<Session> session);
  std::shared_ptr<Session> session_;
};

// The options of a LockClient: the timing of its leases, the strength that it
// requires of fencing tokens, its observer and its log.
struct LockClientOptions {
  LeaseOptions lease;

  // LockClient::Create fails if the backend's fencing tokens increase less
  // reliably than this. Use kMonotonic if the tokens protect data.
  FenceStrength require_fence = FenceStrength::kNone;

  // Both pointers are optional and not owned. The objects must outlive the
  // client. If `event_log` is null, a LockClient logs nothing, but the class
  // Locks logs to ProcessLog().
  LockObserver* observer = nullptr;
  const EventLog* event_log = nullptr;
};

class TRIVET_EXPORT LockClient {
 public:
  using LockDone = absl::AnyInvocable<void(absl::StatusOr<Lease>) &&>;
  using TryLockDone =
      absl::AnyInvocable<void(absl::StatusOr<std::optional<Lease>>) &&>;

  // A handle that cancels a waiting call. It may outlive the client.
  class TRIVET_EXPORT Waiting {
   public:
    Waiting() = default;  // Cancel does nothing.

    // Makes the call fail with kCancelled, unless it has already completed.
    void Cancel();

    // Returns the error that the call would end with if it timed out now.
    // Returns OK before the call's first attempt has ended, and after the call
    // has completed.
    absl::Status status() const;

   private:
    friend class LockClient;
    explicit Waiting(std::weak_ptr<Lease::Session> session)
        : session_(std::move(session)) {}
    std::weak_ptr<Lease::Session> session_;
  };

  // Does not own `executor` or `backend`; both must outlive the client. `owner`
  // is a human-readable label of 1 to 512 bytes, under which the store shows
  // this process as a lock's holder.
  //   kInvalidArgument     `options` or `owner` is invalid, or the ttl is
  //                        outside the backend's limits.
  //   kFailedPrecondition  The backend's fencing tokens are less reliable than
  //                        `options.require_fence` demands.
  static absl::StatusOr<std::unique_ptr<LockClient>> Create(
      Executor* executor, LockBackend* backend, std::string owner,
      LockClientOptions options);

  // Shuts the client down, as the top of this file describes.
  //
  // A client shuts down early if it runs on an AsioExecutor, and that executor
  // or its io_context is destroyed. It also shuts down early if it uses one of
  // trivet's own backends, and that backend is destroyed. Later calls on the
  // client then fail.
  ~LockClient();

  // Waits up to `timeout` for `lock`. To finish its first attempt, the call may
  // take LeaseOptions::request_timeout even if `timeout` is shorter. A zero
  // timeout makes one whole attempt, which can take 15 times request_timeout
  // while the store answers other requests. So can the first attempt on a
  // shared lock or a job.
  //   kDeadlineExceeded  Another lease still held the lock.
  //   kUnavailable       The backend failed, or did not reply in time. The
  //                      message says if the store is merely busy.
  //   kInvalidArgument   The name is not 1 to Traits().lock_name_max bytes, or
  //                      `timeout` is negative.
  // A permanent backend error, such as kPermissionDenied or kDataLoss, ends the
  // wait at once and is returned with its own code. So do a rejected
  // certificate (kUnavailable) and a missing database, Sentinel master,
  // namespace or bucket (kNotFound), unless another listed server may still
  // work.
  //
  // A name that ends in "#shared" denotes a shared lock (see LockSharedAsync).
  // This call takes such a lock exclusively, so it also waits until all shared
  // leases on the lock have ended. Meanwhile, no new shared leases are granted.
  //
  // If the name does not end in "#shared", the callers on this client get the
  // lock in the order of their calls. All of them share one entry in the
  // store's queue of waiters. If calls follow each other closely, the client
  // keeps that entry for up to a second after the last caller has timed out, so
  // that the next call can use it.
  //
  // Locks::RunLocked runs a function under a lock. If that function calls Lock
  // for the same lock, Lock fails at once with kFailedPrecondition.
  Waiting LockAsync(std::string_view lock, absl::Duration timeout,
                    LockDone done);

  // The blocking form of LockAsync.
  absl::StatusOr<Lease> Lock(std::string_view lock, absl::Duration timeout);

  // Makes one attempt. If another lease holds the lock, the result is nullopt,
  // whereas Lock with a zero timeout returns an error. Other errors are those
  // of LockAsync.
  void TryLockAsync(std::string_view lock, TryLockDone done);

  // The blocking form of TryLockAsync.
  absl::StatusOr<std::optional<Lease>> TryLock(std::string_view lock);

  // Waits up to `timeout` for a shared lease on `lock`. At most `limit` shared
  // leases exist at a time, and none while a lease from LockAsync holds the
  // lock. If callers pass different limits, the largest limit bounds the number
  // of holders.
  //
  // Shared leases on one lock are granted one after another, so a burst of
  // callers takes time to serve. As long as other callers keep getting leases,
  // this call may therefore wait up to 5 s beyond `timeout`. It gives up sooner
  // once a second has passed without a grant. On an overloaded store that
  // serves one call at a time, it can take much longer. The call fails like
  // LockAsync, and with:
  //   kInvalidArgument   The name does not end in "#shared", or `limit` is not
  //                      1 to kSharedHoldersMax.
  Waiting LockSharedAsync(std::string_view lock, absl::Duration timeout,
                          LockDone done, int limit = kSharedHoldersMax);

  // The blocking form of LockSharedAsync.
  absl::StatusOr<Lease> LockShared(std::string_view lock,
                                   absl::Duration timeout,
                                   int limit = kSharedHoldersMax);

  // Takes `lock` for a job that runs once in each `period`. The result is
  // nullopt if the job already counts as done for that period (see
  // OnceOptions::until_success). In that case, the client calls
  // LockObserver::OnGiveUp with kAlreadyExists.
  //
  // The store keeps a record of the job's runs for a year. The call waits up to
  // `timeout` for the lock, but at least a second. After it has the lock, the
  // call may take up to one more ttl to access the record. It fails like
  // LockAsync, and with:
  //   kDeadlineExceeded  The wait has timed out, or the call has been
  //                      overtaken: a caller for a later period is waiting or
  //                      has run. An overtaken call can fail before `timeout`,
  //                      and the run for its period is then missed. A call is
  //                      never overtaken if you set OnceOptions::at.
  //   kInvalidArgument   `period` is not whole seconds from 1 s to 364 days, or
  //                      the name ends in "#shared".
  //   kUnimplemented     The backend lacks Inspect, fencing tokens, or leases
  //                      of more than a day.
  //   kOutOfRange        The record covers only later periods, so it cannot
  //                      show whether the job has already run in this period.
  //                      Check OnceOptions::at and this machine's clock.
  //   kAborted           The write of the record has an unknown outcome, so the
  //                      period may count as done without a run. A cancelled
  //                      call can have the same effect.
  Waiting LockOncePerAsync(std::string_view lock, absl::Duration period,
                           absl::Duration timeout, TryLockDone done,
                           const OnceOptions& options = {});

  // The blocking form of LockOncePerAsync.
  absl::StatusOr<std::optional<Lease>> LockOncePer(
      std::string_view lock, absl::Duration period, absl::Duration timeout,
      const OnceOptions& options = {});

  // Like LockOncePer, but the result is nullopt if a run started less than
  // `interval` ago. The interval is measured on the store's clock if the
  // backend implements LockBackend::ReadClock. Otherwise, OnceOptions::at is
  // taken as the present time. All calls for one `lock` share one record of
  // runs, even if their intervals differ.
  Waiting LockAtMostEveryAsync(std::string_view lock, absl::Duration interval,
                               absl::Duration timeout, TryLockDone done,
                               const OnceOptions& options = {});

  // The blocking form of LockAtMostEveryAsync.
  absl::StatusOr<std::optional<Lease>> LockAtMostEvery(
      std::string_view lock, absl::Duration interval, absl::Duration timeout,
      const OnceOptions& options = {});

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto LockAtMostEveryAsync(std::string_view lock,
                                          absl::Duration interval,
                                          absl::Duration timeout,
                                          const Token& token,
                                          const OnceOptions& options = {}) {
    return token.template Start<absl::StatusOr<std::optional<Lease>>>(
        [this, name = std::string(lock), interval, timeout,
         options](TryLockDone done) {
          return LockAtMostEveryAsync(name, interval, timeout, std::move(done),
                                      options);
        });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto LockAsync(std::string_view lock, absl::Duration timeout,
                               const Token& token) {
    return token.template Start<absl::StatusOr<Lease>>(
        [this, name = std::string(lock), timeout](LockDone done) {
          return LockAsync(name, timeout, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto TryLockAsync(std::string_view lock, const Token& token) {
    return token.template Start<absl::StatusOr<std::optional<Lease>>>(
        [this, name = std::string(lock)](TryLockDone done) {
          TryLockAsync(name, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto LockSharedAsync(std::string_view lock,
                                     absl::Duration timeout, const Token& token,
                                     int limit = kSharedHoldersMax) {
    return token.template Start<absl::StatusOr<Lease>>(
        [this, name = std::string(lock), timeout, limit](LockDone done) {
          return LockSharedAsync(name, timeout, std::move(done), limit);
        });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto LockOncePerAsync(std::string_view lock,
                                      absl::Duration period,
                                      absl::Duration timeout,
                                      const Token& token,
                                      const OnceOptions& options = {}) {
    return token.template Start<absl::StatusOr<std::optional<Lease>>>(
        [this, name = std::string(lock), period, timeout,
         options](TryLockDone done) {
          return LockOncePerAsync(name, period, timeout, std::move(done),
                                  options);
        });
  }

  // Ends all waits for locks with kCancelled, and makes later waits fail with
  // kCancelled too. Use it for a shutdown. Leases stay held until they are
  // released.
  void CancelWaits();

  // Returns the client's counters, without I/O. In a forked child, all counters
  // are 0.
  LockCounters Counters() const;

 private:
  friend class Lease;  // Lease::Session uses Impl.
  friend class LeaderElection;
  friend class LockAllCall;
  friend class internal::ClientAccess;
  friend class internal::LastReleases;
  class Impl;
  explicit LockClient(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_LOCK_CLIENT_H_
