// SPDX-License-Identifier: Apache-2.0
//
// CasLockBackend: implements leases on any store that has compare-and-set
// (CAS). The store needs no clock. In this picture, v7 and v9 are versions of
// one key:
//
//   holder     CAS(v7 -> lease A, ttl 15 s, token 8)   CAS(beat) ... silence
//   contender        reads v9    reads v9    reads v9
//                    |<------- ttl --------->| CAS(v9 -> lease B, token 10)
//
// Each lock has one register (a key of the VersionedStore), which holds the
// lease's id, its ttl, and a counter that each renewal increments (`beat` in
// the picture). A contender, which is a process that wants the lock, takes the
// lock over only after it has seen the register stay unchanged for the whole
// stored ttl. The contender measures that time on its own clock, from the
// *reply* to its first read of the register's current version. The clocks of
// two machines are therefore never compared.
//
// The fencing token is the register's version before the grant, plus one. The
// token is stored in the register's value, and renewals keep it.
//
// A process that tries only once, as a cron job does, cannot watch the register
// for a whole ttl. Such a process takes the lock over from a dead holder in one
// of two ways:
//
//   * At once, if the store reports that the register's last write is at least
//     a ttl old (VersionedValue::age). A process that reads the register more
//     often than once per ttl does not rely on this report for a version that
//     appears between its reads. It measures that version's age on its own
//     clock.
//   * Otherwise, the first process writes the time at which it saw the lease
//     into a second register, "trivet/seen/NAME". A later process takes the
//     lock over if it finds the lease unchanged at least ttl + 1 s after that
//     time. Both processes must use the same clock, as identified by
//     Executor::ClockName(). With a ThreadExecutor, they must run on the same
//     machine, with no reboot between them.
//
// Delete a lock's register, "trivet/lock/NAME", only while the lock is free. If
// you delete the register of a held lock, the result depends on which process
// requests the lock next. A process that recently saw the lock held recreates
// the register, and marks the lock as held for one more ttl. Any other process
// gets the lock at once. Tokens still rise if the store's versions keep rising
// after a deletion, as in etcd, PostgreSQL and SQLite. Restoring a backup may
// set a register back to a version in which the lock was free. The backend
// treats such a register as deleted.
//
// A register that holds anything but a trivet lease is never overwritten.
// Requests for that lock fail with kDataLoss, or with kUnimplemented if a newer
// trivet wrote the register.
//
// Waiters poll, and are served in no particular order. For the 16,384 most
// recently used locks, the backend remembers since when it has seen each
// register unchanged. A contender can therefore take over an expired lease even
// if its attempts are far apart.
//
// On a store that serves one call at a time, such as a BlockingStore, renewals
// go first. Releases take turns with each other, and so do all other requests.
// A renewal takes two calls of the store, which limits how many leases the
// backend can keep. With the default options, that is about 1,000 if a call
// takes 2 ms, and about 20 if a call takes 100 ms. When requests have to wait
// for more than a second, the newest usually goes first.
//
// The destructor first waits for the releases of the backend's clients, unless
// it runs on a thread that may not block (see Executor::MayBlock). It then
// completes pending requests with kUnavailable, and LockClient logs the
// releases among them. If the callback of such a request makes a new request,
// the new request fails with kUnavailable before its method returns.
//
// Thread safety: thread-safe.

#ifndef TRIVET_LOCK_CAS_LOCK_BACKEND_H_
#define TRIVET_LOCK_CAS_LOCK_BACKEND_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT CasLockBackend : public LockBackend {
 public:
  // Does not own its arguments; both must outlive it.
  CasLockBackend(Executor* executor, VersionedStore* store);
  ~CasLockBackend() override;

  LockBackendTraits Traits() const override;
  void Acquire(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
               Done<std::optional<LeaseGrant>> done) override;
  void Renew(const LeaseKey& key, absl::Duration ttl, MonotonicTime deadline,
             Done<std::optional<LeaseGrant>> done) override;
  void Release(const LeaseKey& key, MonotonicTime deadline,
               Done<bool> done) override;
  void Inspect(const LeaseKey& key, MonotonicTime deadline,
               Done<std::optional<LeaseHolder>> done) override;
  void BreakLease(const LeaseKey& key, FencingToken token,
                  MonotonicTime deadline, Done<bool> done) override;
  void FindHeld(const std::string& prefix, int count, MonotonicTime deadline,
                Done<std::vector<int>> done) override;
  uint64_t Progress() const override;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_CAS_LOCK_BACKEND_H_
