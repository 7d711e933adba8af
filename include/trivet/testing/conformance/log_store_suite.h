// SPDX-License-Identifier: Apache-2.0
//
// LogStoreSuite: tests each clause of the contract in host/log_store.h.
//
// To run the promises on your log, derive a class from LogStoreSubject; see
// promise.h. The table lists the promises for each clause.
//
//   Prefix      PrefixKeepsWhatWasForced, PrefixKeepsWhatCameBeforeAForcedOne,
//               PrefixOfWhatWasAppended*, PrefixKeepsWhatSharedASync*
//   Whole       WholeWhateverTheBytes, WholeOrNotAtAll*
//   Visited     VisitedAgainUntilTrimmed, VisitedIsDurable*
//   Contiguous  ContiguousThroughTrims, ContiguousTrimKeepsWhatIsNeeded,
//               ContiguousDeposedTrimIsIgnored, ContiguousThroughPowerLoss*,
//               ContiguousIfPowerFailsInATrim*, IndexesContinueAfterAFullTrim
//   Fenced      FencedBelowTheLatestClaim, FencedWhileUnderWay,
//               FencedAfterReopening, FencedAfterPowerLoss*,
//               FencedWhereverItComesFrom (rival)
//   Unknown     UnknownUntilTheNextClaim (FailNextAppend)
//   Claim       ClaimOfANewLogVisitsNothing, ClaimOfZeroIsOneMoreThanTheLast,
//               ClaimTakesTheEpochWanted, ClaimRefusesAnEpochClaimedBefore,
//               ClaimStopsAtTheFirstError, ClaimStaysIfTheVisitFails
//   Append      AppendCountsFromOne, AppendCompletesOnceAndInOrder,
//               AppendHoldsNoLockWhenItIsDone, AppendTakesAnyNumberOfRecords,
//               AppendMayBeCalledFromAnyThread (real time only)
//   Limits      RecordSizeMaxIsTaken (up to 4 MiB), TheLargestEpochsStayApart
//   No blocking CallsDoNotWaitForTheStore (HoldUpStore)
//
// Parentheses name the hook or condition that a promise needs, and * means that
// it needs Stop(kPowerLoss). If your class lacks that support, the promise is
// not checked.
//
// The suite cannot check:
//   * That appends are never retried, and failures other than FailNextAppend's.
//   * That checksums detect damage, unless your Stop leaves a torn record.
//   * That Trim frees any space, and a power cut inside Trim or Claim.
//   * Two claims at the same moment, and that Claim needs no event loop.
//   * Indexes above 5,000, because a log counts its records from 1.
//   * IsShared, and AppendWithNextSync under an old epoch.

#ifndef TRIVET_TESTING_CONFORMANCE_LOG_STORE_SUITE_H_
#define TRIVET_TESTING_CONFORMANCE_LOG_STORE_SUITE_H_

#include <vector>

#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// The log under test, and hooks that stop and restart its *writer*: the
// process, real or simulated, that has the log open.
class TRIVET_EXPORT LogStoreSubject {
 public:
  // How the writer stops.
  enum class End {
    kClose,      // A clean shutdown with no append in flight.
    kPowerLoss,  // Discards as much non-durable data as possible.
  };

  virtual ~LogStoreSubject() = default;

  // Returns the open log, or nullptr between Stop and Start. Initially the log
  // must be empty, and Claim must never have been called on it.
  virtual LogStore* log() = 0;

  // Returns how the suite waits: in real time or in virtual time.
  virtual Pace pace() const = 0;

  // Stops the writer. Returns false if `how` is unsupported; kClose must be
  // supported. Stop(kPowerLoss) may be called inside the callback of an append.
  // It must take effect immediately: no data becomes durable afterwards.
  // Appends in flight need not complete.
  //
  // Return true for kPowerLoss only if unsynced writes are really discarded.
  // Otherwise a store that omits a sync passes the suite; see "Power cuts" in
  // src/manual/extend/testkit.md.
  virtual bool Stop(End how) = 0;

  // Reopens the log after Stop. The suite never calls Start inside the callback
  // of an append.
  virtual void Start() = 0;

  // Optional hook: returns a second LogStore for the same log, as another host
  // would open it while log() is open. Returns nullptr if only one LogStore can
  // have the log open at a time.
  virtual LogStore* rival() { return nullptr; }

  // Optional hook: makes the next append fail with any code except kAborted.
  // Returns false if unsupported.
  virtual bool FailNextAppend() { return false; }

  // Optional hook: while `held` is true, makes the store stop answering, as in
  // a network partition or on a hung disk. Without this hook, a call that waits
  // for the store goes unnoticed; see "Calls that block" in
  // src/manual/extend/testkit.md. The suite may end the hold from another
  // thread. Returns false if unsupported.
  virtual bool HoldUpStore(bool /*held*/) { return false; }
};

struct TRIVET_EXPORT LogStoreSuite {
  using Subject = LogStoreSubject;

  // Returns the suite's tests, one for each clause of the contract.
  static const std::vector<Promise<Subject>>& Promises();
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_CONFORMANCE_LOG_STORE_SUITE_H_
