// SPDX-License-Identifier: Apache-2.0
//
// ResourceSuite: tests each clause of the contract in txn/resource.h.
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
//   Identify      AnIdentityStays, AnIdentityAnnouncesMarkers
//   FindKey       FindKeyShowsOnlyCommits
//   Markers       OnlyACommitLeavesAMarker, AnAuditCountsTheCommits
//   Row locks     RowsAreLockedUntilTheCommit, AnAbortUnlocksItsRows,
//                 RowLocksOutliveARestart*, RowLocksBindAStandby
//                 (standby_resource); all need NewConflictingWorkPair
//   Syncs         EachStepOutlivesAPowerCut, AFenceOutlivesAPowerCut,
//                 AKeyOutlivesAPowerCut; all need RestartWithoutUnsyncedWrites
//
// Parentheses name the hook or condition that a promise needs, and * means that
// it needs Restart. If the subject lacks that support, the promise is not
// checked. The suite also skips the promises for methods that the resource does
// not implement. Like a participant, the suite calls Fence before any other
// method, and again after each Restart.
//
// A resource may vote no at any time, and Apply may fail temporarily, so the
// suite retries for up to Pace::patience(). The suite cannot test that calls
// never block.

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
  // The capacity that the resource must have: it must have room for kRoom
  // transactions, counting both committed and prepared ones. Give the resource
  // no more capacity than that. Otherwise the suite cannot detect an abort that
  // fails to free the capacity that its transaction has reserved.
  static constexpr int kRoom = 10;

  virtual ~ResourceSubject() = default;

  virtual Resource* resource() = 0;
  virtual Pace pace() const = 0;

  // Returns the work for a new transaction that uses one unit of capacity. May
  // be called more than kRoom times. kRoom transactions must be able to stay
  // prepared at once, so no two of them may lock the same row.
  virtual std::string NewWork() = 0;

  // Returns how many works from NewWork have taken effect, judging by the
  // resource's data. Called only while no transaction is prepared.
  virtual int CountDone() = 0;

  // Optional hook: returns work that gets a no vote, or "" if there is none.
  virtual std::string refused_work() { return ""; }

  // Optional hook: simulates the worst crash that the resource must survive,
  // then reopens the resource. Calls may be in flight. The hook must also
  // destroy the executor that runs the resource's callbacks, because that
  // executor may still hold a `done` callback. Returns false if unsupported.
  virtual bool Restart() { return false; }

  // Optional hook: returns a second object for the same data, as a standby
  // process would open it, or nullptr. The subject owns the returned object.
  virtual Resource* standby_resource() { return nullptr; }

  // Optional hook: returns two works that must not be prepared at the same
  // time, such as two increments of one row, or two bookings of the last seat.
  // Each work alone gets a yes vote, and adds 1 to CountDone() if it commits.
  // While one work is prepared, the resource may vote no on the other work, or
  // make it wait. Called at most once. Returns empty strings if unsupported.
  virtual std::pair<std::string, std::string> NewConflictingWorkPair() {
    return {};
  }

  // Optional hook: like Restart, but also discards every write that was not
  // synced, as a power cut does. Closing the store or killing its process does
  // not discard such writes. Without this hook, a missing sync goes unnoticed;
  // see "Power cuts" in src/manual/reference/testkit.md. Returns false if
  // unsupported.
  virtual bool RestartWithoutUnsyncedWrites() { return false; }
};

struct TRIVET_EXPORT ResourceSuite {
  using Subject = ResourceSubject;
  static const std::vector<Promise<Subject>>& Promises();
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_CONFORMANCE_RESOURCE_SUITE_H_
