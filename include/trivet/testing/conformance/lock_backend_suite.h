// SPDX-License-Identifier: Apache-2.0
//
// LockBackendSuite: tests each clause of the contract in lock/lock_backend.h.
//
// To run the promises on your backend, derive a class from LockBackendSubject;
// see promise.h. The table lists the promises for each clause. Parentheses name
// the hook or condition that a promise needs.
//
//   Exclusive    Exclusive, ExclusiveAfterRelease, Ends,
//                ARaceHasOneWinner (hook: rival),
//                EndsForAProcessThatTriesOnce (hooks: Restart, rival)
//   Fenced       FencedAcrossRelease, FencedAcrossExpiry, FencedWithinALease
//                (not where Traits().fence is kNone),
//                FencedAcrossRestart (hook: Restart),
//                FencedAcrossAPowerCut (hook: RestartWithoutUnsyncedWrites)
//   Idempotent   Idempotent, IdempotentRepeatKeepsItsWord
//   Owned        OwnedRenewal, OwnedRelease, OwnedAfterLoss,
//                ReleaseOfWhatHasEnded
//   Not before   NotBefore, NotBeforeAfterRenewal, NotBeforeAfterShorterRenewal
//   In line      InLine, InLineOnlyForATtl     (where Traits().fair)
//   Limits       AnyName, TheLongestLeaseIdsStayApart, TheLongestOwnerIsKept,
//                TheLongestTtlIsKept, TheLongestWaitIsAccepted,
//                TheLongestPrefixIsKept, TheLargestTokensStayApart
//   No blocking  CallsDoNotWaitForTheStore (hook: HoldUpStore)
//   done         AnsweredOnce, AnsweredBeforeTheDestructorReturns (hook:
//                Destroy), EveryMethodMayBeCalledInsideDone
//   Hints        Notifies, NotifiesAtMostOnce, NotifiesNobodyWhoReleased
//                (where Traits().notifies)
//   Inspect      ShowsTheHolder                (if the method is implemented)
//   ListHeld     ListsWhatIsHeld               (if the method is implemented)
//   BreakLease   ABrokenLeaseEndsAtItsExpiry   (if the method is implemented)
//   FindHeld     FindsEachHeldSlot             (if the method is implemented)
//   ReadClock    TellsTheTime                  (if the method is implemented)
//
// The suite cannot check:
//   * The answers while the store fails, such as an error that is reported as a
//     refusal, and that the backend has no timers or retries of its own.
//   * That a lease outlives a restart, a power cut or a failover of the store.
//   * That Renew and Release compare the lease id in the same step as they
//     write.
//   * Whose clock ends a lease, and what a jump of that clock does.
//   * Calls from several threads at once, the results of Progress and
//     SafetyWarnings, and the limit of ListHeld.

#ifndef TRIVET_TESTING_CONFORMANCE_LOCK_BACKEND_SUITE_H_
#define TRIVET_TESTING_CONFORMANCE_LOCK_BACKEND_SUITE_H_

#include <vector>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// The backend under test and its test hooks. The backend must be fresh: no lock
// has ever been acquired on it.
class TRIVET_EXPORT LockBackendSubject {
 public:
  virtual ~LockBackendSubject() = default;

  // Returns the backend under test.
  virtual LockBackend* backend() = 0;

  // Returns how the suite waits: in real time or in virtual time.
  virtual Pace pace() const = 0;

  // Returns the current time on the clock with which the backend interprets the
  // `deadline` of a request.
  virtual MonotonicTime Now() const = 0;

  // Returns the ttl of the suite's leases. The suite clamps it to the limits in
  // Traits(). The tests wait for several ttls, so return a short ttl if the
  // backend runs in real time. The ttl should still be at least ten times the
  // longest latency of a request.
  //
  // A stalled machine can make a lease expire, and so make a correct backend
  // fail a test. If a step of a failed test was delayed by more than a tenth of
  // the ttl, the suite therefore reports the test as "not checked".
  virtual absl::Duration ttl() const { return absl::Seconds(10); }

  // Optional hook: shuts down the backend and its store, then reopens them. The
  // suite calls it only while no request is in flight. Returns false if
  // unsupported.
  virtual bool Restart() { return false; }

  // Optional hook: destroys the backend. Returns false if unsupported.
  virtual bool Destroy() { return false; }

  // Optional hook: returns a second backend on the same store, as another
  // process would have. The suite uses the two backends to send two requests at
  // the same time. A single backend may send its requests one at a time. The
  // suite could then never detect a store that grants two simultaneous requests
  // for one lock.
  //
  // The hook is also needed if the store extends its leases when it restarts.
  // Without the hook, the suite simulates a new process by calling Restart,
  // which would extend the lease whose expiry the test is waiting for.
  virtual LockBackend* rival() { return nullptr; }

  // Optional hook: like Restart, but also discards every write that was not
  // synced, as a power cut does. Closing the store or killing its process does
  // not discard such writes. Without this hook, a missing sync goes unnoticed;
  // see "Power cuts" in src/manual/extend/testkit.md. Returns false if
  // unsupported.
  virtual bool RestartWithoutUnsyncedWrites() { return false; }

  // Optional hook: while `held` is true, makes the store stop answering, as in
  // a network partition or on a hung disk. Without this hook, a call that waits
  // for the store goes unnoticed; see "Calls that block" in
  // src/manual/extend/testkit.md. The suite may end the hold from another
  // thread. Returns false if unsupported.
  virtual bool HoldUpStore(bool /*held*/) { return false; }
};

struct TRIVET_EXPORT LockBackendSuite {
  using Subject = LockBackendSubject;

  // Returns the suite's tests, one for each clause of the contract.
  static const std::vector<Promise<Subject>>& Promises();
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_CONFORMANCE_LOCK_BACKEND_SUITE_H_
