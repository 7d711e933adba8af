// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite: tests each clause of the contract in txn/resource.h.
//
// To run the promises on your resource, derive a class from ResourceSubject;
// see promise.h. The table lists the promises for each clause.
//
//   Done          EveryCallIsAnsweredOnce, DoneMayCallTheResource,
//                 NothingIsOwedAfterItsEnd*
//   Threads       CallsMayOverlapOnAnyThread (real time only)
//   ListPrepared  ListsWhatIsPrepared
//   Prepare       AYesOutlivesARestart*, ANoKeepsNothing (refused_work),
//                 PreparedAgainIsPreparedOnce*
//   Apply         ApplyDoesWhatWasDecided, AnAbortGivesBackWhatWasReserved,
//                 AppliedAgainChangesNothing, AnUnknownIdMayBeAborted,
//                 ACommitOutlivesARestart*, AnAbortOutlivesARestart*
//   Fence         AFenceOnlyMovesForward, AFenceOutlivesARestart*,
//                 AFenceShutsOutOlderEpochs (standby_resource)
//   PrepareOnce   ARepeatedKeyGetsItsResult, APreparedKeyMustWait,
//                 AKeyIsForOneWork, AKeyOutlivesARestart*,
//                 AFenceCoversKeys (standby_resource)
//   Refusals      ARefusalIsStored, ARefusalIsStoredOnlyOnRequest,
//                 ARefusalOutlivesARestart*, ARefusalBindsAStandby and
//                 AFenceCoversRefusals (standby_resource); all need
//                 refused_work
//   Identify      AnIdentityStays
//   FindKey       FindKeyShowsOnlyCommits, FindKeyShowsNoRefusal (refused_work)
//   Row locks     RowsAreLockedUntilTheCommit, AnAbortUnlocksItsRows,
//                 RowLocksOutliveARestart*, RowLocksBindAStandby
//                 (standby_resource); all need NewConflictingWorkPair
//   Pending work  AReservationCausesNoRefusal, APendingCommitCausesNoRefusal
//                 (NewDependentWorkPair)
//   Syncs         EachStepOutlivesAPowerCut, AFenceOutlivesAPowerCut,
//                 AKeyOutlivesAPowerCut, ARefusalOutlivesAPowerCut
//                 (refused_work); all need RestartWithoutUnsyncedWrites
//   Failed writes AFailedPrepareIsReported*, AFailedPrepareOnceIsReported*,
//                 AFailedCommitIsReported*, AFailedAbortIsReported*,
//                 AFailedFenceIsReported*, AFailedRefusalIsReported*
//                 (refused_work); all need FailNextCommitOfStore
//   Limits        TheLongestIdsStayApart, TheLargestNumbersStayApart,
//                 TheLargestEpochsStayApart, TheLongestNameIsKept,
//                 TheLargestWorkIsKept (NewWorkOfTheLargestSize)
//   No blocking   CallsDoNotWaitForTheStore (HoldUpStore)
//
// Parentheses name the hook or condition that a promise needs, and * means that
// it needs Restart. If your class lacks that support, the promise is not
// checked. The exception is ARefusalIsStored, which is broken if the resource
// implements PrepareOnce and your class lacks refused_work. The suite skips the
// promises for methods that the resource does not implement. The suite calls
// Resource::Fence before any other method, and again after each Restart, as a
// Participant does when it opens.
//
// Four more promises test the private records with which trivet's own resources
// detect a lost commit: AnIdentityAnnouncesMarkers, OnlyACommitLeavesAMarker,
// AnAuditCountsTheCommits and AnAuditKeepsTheLongestNamesApart. They concern
// you only if you wrap such a resource.
//
// A resource may vote no at any time, and Apply may fail temporarily, so the
// suite repeats such calls for up to Pace::patience().
//
// The suite cannot check:
//   * That a wait for a row has a limit.
//   * A crash or a Fence in the middle of a call. So it misses a key, a refusal
//     or a check of the epoch that is not atomic with the change.
//   * Failures of your store other than one failed commit, and how long keys
//     and refusals are kept.
//   * Work other than that of your hooks, such as read-only work, rows that
//     are only read, and whether results and refusals are right.
//   * That a repeated abort frees its unit of capacity only once.
//   * A second PrepareOnce for one id, Identity::place, JoinDatabases and what
//     InterruptAbortedBranch does.

#ifndef TRIVET_TESTING_CONFORMANCE_RESOURCE_SUITE_H_
#define TRIVET_TESTING_CONFORMANCE_RESOURCE_SUITE_H_

#include <string>
#include <utility>
#include <vector>

#include "trivet/config.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// The resource under test and its test hooks. The resource must be fresh: no
// transaction has used it.
class TRIVET_EXPORT ResourceSubject {
 public:
  // The suite treats the resource as having a limited capacity, like a number
  // of seats, of which each transaction uses one unit. The resource must have
  // room for exactly kRoom transactions, counting both committed and prepared
  // ones. With more room, the suite could not detect an abort that fails to
  // free the unit that its transaction has reserved.
  static constexpr int kRoom = 10;

  virtual ~ResourceSubject() = default;

  // Returns the resource under test.
  virtual Resource* resource() = 0;

  // Returns how the suite waits: in real time or in virtual time.
  virtual Pace pace() const = 0;

  // Returns the `work` argument of Resource::Prepare for a new transaction that
  // uses one unit of capacity. May be called more than kRoom times. kRoom
  // transactions must be able to stay prepared at once, so no two of them may
  // lock the same row.
  virtual std::string NewWork() = 0;

  // Reads the resource's data, and returns how many transactions with work from
  // NewWork have taken effect. Called only while no transaction is prepared.
  virtual int CountDone() = 0;

  // Returns work that the resource always refuses, such as a booking of more
  // seats than exist, or "" if there is no such work. This hook is optional
  // only if the resource does not implement PrepareOnce. If the resource
  // implements PrepareOnce and never refuses, name ARefusalIsStored in an
  // ExpectedFailure.
  virtual std::string refused_work() { return ""; }

  // Optional hook: simulates the worst crash that the resource must survive,
  // then reopens the resource. Calls may be in flight. The hook must also
  // destroy the executor that runs the resource's callbacks, because that
  // executor may still hold a `done` callback. Returns false if unsupported.
  virtual bool Restart() { return false; }

  // Optional hook: returns a second Resource for the same data, as a standby
  // process would open it to take over. This object owns the result. Returns
  // nullptr if unsupported.
  virtual Resource* standby_resource() { return nullptr; }

  // Optional hook: returns the work of two transactions that must not be
  // prepared at the same time, such as two increments of one row, or two
  // bookings of the last seat. Each transaction alone gets a yes vote, and adds
  // 1 to CountDone() if it commits. While one of the two is prepared, the
  // resource may vote a conflict on the other, or make the other wait. Called
  // at most once. Returns empty strings if unsupported.
  virtual std::pair<std::string, std::string> NewConflictingWorkPair() {
    return {};
  }

  // Optional hook: returns the work of two transactions, of which the second
  // can succeed only after the first has committed, such as a deposit and a
  // withdrawal that needs the deposit. Called at most once. Returns empty
  // strings if unsupported.
  virtual std::pair<std::string, std::string> NewDependentWorkPair() {
    return {};
  }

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

  // Optional hook: like NewWork, but returns the largest work that your service
  // can send. The largest work that trivet passes on has
  // ParticipantOptions::max_work_bytes. Returns "" if unsupported.
  virtual std::string NewWorkOfTheLargestSize() { return ""; }

  // Optional hook: makes the next write transaction of the resource's store
  // fail at its commit, as on a full disk, so that nothing of it is stored.
  // Later transactions must work again. Without this hook, a resource that
  // reports success after a failed write goes unnoticed. Called only while no
  // call is in flight. Returns false if unsupported.
  virtual bool FailNextCommitOfStore() { return false; }
};

struct TRIVET_EXPORT ResourceSuite {
  using Subject = ResourceSubject;

  // Returns the suite's tests, one for each clause of the contract.
  static const std::vector<Promise<Subject>>& Promises();
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_CONFORMANCE_RESOURCE_SUITE_H_
