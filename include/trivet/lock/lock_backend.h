// SPDX-License-Identifier: Apache-2.0
//
// LockBackend: the interface to a store of leases. Implement it to run trivet's
// locks on another store. You must implement Traits, Acquire, Renew and
// Release. The other methods are optional. To wrap a backend, derive from
// LockBackendWrapper, which forwards every method.
//
//   LeaseMachine  --Acquire, Renew, Release-->  LockBackend
//   (policy)      <--grant, refusal, error----  (lock state)
//
// The backend alone decides which lease holds a lock and when that lease
// expires. It measures `ttl` on its own clock. The backend has no renewal
// timers and no retries. Its caller, a LockClient, renews and retries, with one
// LeaseMachine for each lease.
//
// The backend must keep the following clauses. The conformance suite tests each
// clause on every backend in trivet. A lease_id is the unique id that the
// client chooses for one acquisition (see LeaseKey).
//
//   Exclusive    At most one lease per lock is live at any moment of the
//                backend's clock.
//   Fenced       Each new lease on a lock has a larger fencing token than every
//                earlier lease on that lock. This holds even after an expiry, a
//                release or a restart. In a store with directories, such as
//                ZooKeeper, it also holds after the lock's directory is
//                deleted. Traits().fence states how reliably the backend keeps
//                this clause, and the suite checks that statement too.
//   Idempotent   Acquire with the lease_id that holds the lock returns that
//                same token again, and extends the lease as Renew does. This
//                lets a client repeat a request whose reply was lost.
//   Owned        Renew and Release act only for the lease_id that holds the
//                lock. Renewing a free lock is refused, never granted.
//   Not before   A lease never ends earlier than `granted_ttl` after the
//                request that granted or renewed it reached the backend.
//   In line      If Traits().fair is true, a refused lease_id keeps its place
//                in the lock's queue of waiters until it gets the lock, Release
//                is called for it, or its ttl runs out.
//
// No method may block. Each one must return without waiting for the store, and
// report its result later through `done`. A LockClient handles no timer while
// it is inside one of these methods. So if a call waited for an unreachable
// store, the holder of a lock would not be told that its lease has ended, and
// would go on working beside the next holder. If your store's client blocks,
// implement BlockingStore instead, or queue the calls for a thread of your own;
// see src/manual/extend/own-adapters.md.
//
// Thread safety: implementations must allow every method from any thread, also
// from inside a request's callback.

#ifndef TRIVET_LOCK_LOCK_BACKEND_H_
#define TRIVET_LOCK_LOCK_BACKEND_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/internal/ending.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Identifies one acquisition. `lease_id` is globally unique and unguessable:
// trivet builds a new id for each acquisition from the kernel's random bytes,
// and uses the same id in every retry. `owner` is a human-readable label for
// the client.
//
// Store each field whole. Two lease ids may differ only in their last byte, and
// cron jobs keep the record of their runs in `lease_id` and `owner`.
struct LeaseKey {
  // The size limit of `lease_id`, which is printable ASCII.
  static constexpr size_t kLeaseIdBytesMax = 256;
  // The size limit of `owner`, which may contain any bytes.
  static constexpr size_t kOwnerBytesMax = 512;

  std::string lock;  // 1 to LockBackendTraits::lock_name_max bytes.
  std::string lease_id;
  std::string owner;
};

// A lease that a backend has granted or renewed.
struct LeaseGrant {
  // The lease's fencing token. LockBackendTraits::fence states how reliably
  // tokens increase.
  FencingToken token;
  absl::Duration granted_ttl;  // May exceed the requested ttl.
};

// The holder of a lock. `owner` is the holder's LeaseKey::owner. If a program
// that does not use trivet holds the lock, `owner` is empty and the token is 0.
struct LeaseHolder {
  std::string owner;
  FencingToken token;
  // True if LockBackend::BreakLease has been applied to the lease.
  bool is_broken = false;

  // The time left until the lease expires unless it is renewed. nullopt if the
  // backend cannot tell.
  std::optional<absl::Duration> remaining = std::nullopt;

  // The holder's name, if the holder is a program that does not use trivet.
  // Empty if the backend cannot tell.
  std::string foreign_name = {};
};

// A held lock and its holder, from LockBackend::ListHeld.
struct HeldLease {
  std::string lock;
  LeaseHolder holder;
};

// Tells LockBackend::AcquireWithIntent whether its caller will wait if the lock
// is refused.
struct AcquireIntent {
  // True if the caller gives up after a refusal. The backend then need not add
  // the caller to a queue.
  bool is_try = false;
  // If `is_try` is false: how long the caller has already waited for the lock.
  // A backend without a queue may reserve the next grant for the caller that
  // has waited longest. The duration has no upper limit.
  absl::Duration waited = absl::ZeroDuration();
};

// A backend's guarantees and limits. They are constant for its lifetime.
struct LockBackendTraits {
  FenceStrength fence = FenceStrength::kNone;
  // True if waiters get a lock in the order of their first requests.
  bool fair = false;
  // True if the backend implements AwaitRelease. Otherwise clients only poll.
  bool notifies = false;
  // The shortest and longest ttl that the backend accepts. Cron jobs ask for a
  // ttl of a year, which does not fit into 32 bits as milliseconds. Set
  // `ttl_max` if your store cannot keep a lease for a hundred years.
  absl::Duration ttl_min = absl::ZeroDuration();
  absl::Duration ttl_max = absl::InfiniteDuration();
  // The longest lock name, in bytes. A name may contain any byte values.
  size_t lock_name_max = 512;
  // Names the setting that determines `ttl_max`, such as "half of
  // session_timeout". Error messages quote this text. It must be a string
  // literal, or null.
  const char* ttl_max_origin = nullptr;
  // Lets a backend with a short `ttl_max` run cron jobs. A job keeps the record
  // of its runs in leases whose locks are named "JOB#once.SECONDSs.N", where N
  // is 0, 1 or 2. If this field is true, the backend grants those leases for a
  // year regardless of `ttl_max`, keeps them after their process has ended, and
  // never queues a request for them. A LockClient asks for such a lease only
  // after it has taken the lock JOB.
  bool keeps_job_records = false;
  // True if FindHeld needs at most one request to the store, whatever its
  // `count`, as long as none of the locks changes. Every waiter of a semaphore
  // then calls FindHeld about every LeaseOptions::retry_max. If it is false,
  // only the first waiter checks the permits, and it holds its place with a
  // lease of a few seconds. The field affects only load and speed.
  bool has_cheap_find_held = false;
  // True if the backend implements AwaitLoss.
  bool reports_losses = false;
};

class TRIVET_EXPORT LockBackend {
 public:
  template <typename T>
  using Done = absl::AnyInvocable<void(absl::StatusOr<T>) &&>;

  virtual ~LockBackend() = default;

  // --- Required --------------------------------------------------------------

  // Returns the backend's guarantees and limits, which must never change.
  virtual LockBackendTraits Traits() const = 0;

  // Rules for every method that takes a Done callback:
  //   * `done` is called exactly once, before the backend's destructor returns.
  //     It may run on any thread or inside the call, but never with one of the
  //     backend's mutexes held.
  //   * The caller keeps `key` valid until `done` is called.
  //   * An error means that the outcome is unknown. A refusal is not an error:
  //     it is std::nullopt or false.
  //   * The caller stops waiting at `deadline`, which may be InfiniteFuture().
  //     The request may still take effect later.
  //   * A `prefix` is at most as long as a lock's name.

  // Takes the lock if it is free. Reports nullopt if another lease holds it.
  virtual void Acquire(const LeaseKey& key, absl::Duration ttl,
                       MonotonicTime deadline,
                       Done<std::optional<LeaseGrant>> done) = 0;

  // Extends a live lease to `ttl` from now, but never shortens it. Reports
  // nullopt if it has ended.
  virtual void Renew(const LeaseKey& key, absl::Duration ttl,
                     MonotonicTime deadline,
                     Done<std::optional<LeaseGrant>> done) = 0;

  // Ends the lease of `key.lease_id`, or removes that lease_id from the queue
  // of waiters. Reports true, even if the lease had already ended.
  virtual void Release(const LeaseKey& key, MonotonicTime deadline,
                       Done<bool> done) = 0;

  // --- Optional: for fairer and faster waits ---------------------------------

  // Like Acquire, but also tells the backend whether the caller will wait. The
  // default calls Acquire. A LockClient uses this method for exclusive locks.
  // `intent` may affect only fairness and speed, never exclusion. The backend
  // may refuse a free lock while that lock is briefly reserved for another
  // waiter.
  virtual void AcquireWithIntent(const LeaseKey& key, absl::Duration ttl,
                                 AcquireIntent intent, MonotonicTime deadline,
                                 Done<std::optional<LeaseGrant>> done);

  // Calls `done` at most once, when another Acquire with `key` may succeed. The
  // call of `done` is only a hint: it may be late, spurious or missing. A
  // Release of the same lease_id ends the wait. Clients call AwaitRelease only
  // after a refusal, and only if Traits().notifies. The default does nothing.
  virtual void AwaitRelease(const LeaseKey& key,
                            absl::AnyInvocable<void() &&> done);

  // Returns a number that changes whenever the backend hears from a server,
  // even during a handshake. One Acquire may take a series of round trips, so a
  // LockClient waits beyond the request's `deadline` while the number keeps
  // changing. This method must not block or call trivet. The default always
  // returns 0.
  virtual uint64_t Progress() const { return 0; }

  // --- Optional: for a store that can end a lease early ----------------------

  // Calls `done` at most once, with the cause, if the backend learns that a
  // grant of `key` which it has reported may end before its time, as when a
  // session is shortened. The holder then loses the lease at once, instead of
  // at its next renewal. If Traits().reports_losses, clients call AwaitLoss
  // after each call of Acquire or Renew. The backend destroys `done` uncalled
  // at the next AwaitLoss for that lease_id, or once the lease_id neither holds
  // nor awaits the lock. `key` is valid only during the call. The default does
  // nothing.
  virtual void AwaitLoss(const LeaseKey& key,
                         absl::AnyInvocable<void(absl::Status) &&> done);

  // --- Optional: for cron jobs, shared locks and LeaderObserver --------------

  // Reports the holder of `key.lock`, or nullopt if the lock is free. Ignores
  // the other fields of `key`. The result may be stale on arrival, and a
  // backend whose store has no clock may report an expired lease. The result
  // must reflect every request that completed before this call, because
  // LockClient::LockOncePer uses Inspect to learn whether a job has already
  // run. The default reports kUnimplemented.
  virtual void Inspect(const LeaseKey& key, MonotonicTime deadline,
                       Done<std::optional<LeaseHolder>> done);

  // Reports the time of day on the server that stores `key.lock`. The default
  // reports kUnimplemented, and LockClient::LockAtMostEvery then uses the
  // caller's clock.
  virtual void ReadClock(const LeaseKey& key, MonotonicTime deadline,
                         Done<absl::Time> done);

  // Checks the `count` locks whose names are `prefix` followed by a number from
  // 0 to `count` - 1. Reports the numbers of the locks that may be held, in any
  // order. The result must include every lease that was granted before this
  // call and has not ended. `count` is at most 64.
  //
  // A LockClient builds a shared lock from such numbered locks, one for each
  // possible holder. It uses this method to find the numbered locks that are
  // held. The default reports kUnimplemented, and the client then tries to
  // acquire each numbered lock instead.
  virtual void FindHeld(const std::string& prefix, int count,
                        MonotonicTime deadline, Done<std::vector<int>> done);

  // --- Optional: for operators -----------------------------------------------

  // Describes settings of the store that can give a lock two holders, such as a
  // Redis that evicts keys. A LockClient logs these warnings. The warnings
  // about a server are available at the latest once that server has answered
  // the backend's first request. This method never blocks. The default returns
  // no warnings.
  virtual std::vector<std::string> SafetyWarnings() const { return {}; }

  // The largest number of locks that ListHeld reports.
  static constexpr size_t kListedMax = 10'000;

  // Reports the held locks whose names start with `prefix`, in any order. Each
  // holder is described as by Inspect. The list is not an atomic snapshot.
  // Fails with kResourceExhausted if there are more than kListedMax such locks.
  // The default reports kUnimplemented.
  //
  // LockClient::LockOncePer keeps the history of a job's runs in a long-lived
  // lease. These history leases never cause kResourceExhausted. If there are
  // more than kListedMax of them, the list may omit the excess.
  virtual void ListHeld(const std::string& prefix, MonotonicTime deadline,
                        Done<std::vector<HeldLease>> done);

  // Lets an operator end the lease on `key.lock` that has `token`. The lease
  // can no longer be renewed or released, so its holder loses it at the next
  // renewal. The lock stays taken until the lease expires, because the holder
  // may rely on the lease until then (the clause "Not before" above). Reports
  // false if no such lease holds the lock. Ignores the other fields of `key`.
  // Both numbers of `token` can have any 64-bit value. The default reports
  // kUnimplemented.
  virtual void BreakLease(const LeaseKey& key, FencingToken token,
                          MonotonicTime deadline, Done<bool> done);

 protected:
  // Call this first in your backend's destructor. Each LockClient that still
  // uses the backend then releases its leases and shuts down. Without this
  // call, those leases stay held until they expire.
  void ShutDownClients() { ending_.Announce(/*is_usable=*/true); }

  // Waits for the replies to the releases that destroyed LockClients have sent.
  // A LockClient's destructor does not wait for those replies, so a backend
  // that stopped at once could drop the releases. Call this method in the
  // destructor of a backend that completes requests on its own threads. It
  // gives up on a client once none of that client's releases has succeeded for
  // LeaseOptions::request_timeout.
  void AwaitLastReleases() { releases_.Announce(/*is_usable=*/true); }

 private:
  friend class LockClient;

  // Returns the backend to which this backend forwards its requests, or null.
  // LockBackendWrapper overrides this method, so that AwaitLastReleases of the
  // wrapped backend also waits for the releases of the wrapper's clients.
  virtual LockBackend* NextToAwaitReleases() { return nullptr; }

  // The callbacks that ShutDownClients runs, one for each LockClient.
  internal::Ending ending_;
  // The callbacks that AwaitLastReleases runs. Each callback waits for the
  // releases of one destroyed LockClient.
  internal::Ending releases_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_LOCK_BACKEND_H_
