// SPDX-License-Identifier: Apache-2.0
//
// VersionedStoreSuite: tests each clause of the contract in
// host/versioned_store.h.
//
// To run the promises on your store, derive a class from VersionedStoreSubject;
// see promise.h. The table lists the promises for each clause. Parentheses name
// the hook or condition that a promise needs.
//
//   Version 0       NeverWrittenIsVersionZeroAndEmpty
//   Linearizable    AWriteIsReadByWhoeverAsksAfterIt, ARaceHasOneWinner,
//                   ReadsNeverGoBack,
//                   AnotherClientReadsWhatWasWritten, ReadsAreNotCached and
//                   ARaceOfTwoClientsHasOneWinner (hook: rival)
//   Durable         AWriteOutlivesAPowerCut
//                   (hook: RestartWithoutUnsyncedWrites)
//   Age             AgeIsNeverTooLarge (real time only)
//   Increases       VersionsIncrease,
//                   VersionsIncreaseForEver (hook: Restart)
//   CompareAndSet   WritesAtTheExpectedVersionOnly, ARefusalWritesNothing
//   Each key        RegistersAreIndependent, KeysAndValuesAreAnyBytes
//   Limits          TheLongestKeysStayApart, TheLargestLockValueIsKept,
//                   TheLargestShardTableIsKept
//   No blocking     CallsDoNotWaitForTheStore (hook: HoldUpStore)
//   Done            EveryCallIsAnsweredOnce
//
// If your store holds only locks, and cannot take the larger values of shards,
// name TheLargestShardTableIsKept in an ExpectedFailure.
//
// The suite cannot check:
//   * The answers while the store fails, such as an error that is reported as
//     kAborted or as version 0.
//   * That Get returns a value only once it is durable, and a replica that lags
//     only under load or after a failover.
//   * The version of a key that an operator has deleted, and the age after a
//     jump of the store's clock.
//   * Several threads on one client, and the result of CheckMedium.

#ifndef TRIVET_TESTING_CONFORMANCE_VERSIONED_STORE_SUITE_H_
#define TRIVET_TESTING_CONFORMANCE_VERSIONED_STORE_SUITE_H_

#include <vector>

#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// The store under test and its test hooks. The store must be new and empty.
class TRIVET_EXPORT VersionedStoreSubject {
 public:
  virtual ~VersionedStoreSubject() = default;

  // Returns the store under test.
  virtual VersionedStore* store() = 0;

  // Returns how the suite waits: in real time or in virtual time.
  virtual Pace pace() const = 0;

  // Optional hook: simulates the worst crash that the store must survive, then
  // reopens the store. The suite calls it only while no call of the store is in
  // flight. Returns false if unsupported.
  virtual bool Restart() { return false; }

  // Optional hook: returns a second client of the same store, as another host
  // would open it. Returns nullptr if only one client can be open at a time.
  virtual VersionedStore* rival() { return nullptr; }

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

struct TRIVET_EXPORT VersionedStoreSuite {
  using Subject = VersionedStoreSubject;

  // Returns the suite's tests, one for each clause of the contract.
  static const std::vector<Promise<Subject>>& Promises();
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_CONFORMANCE_VERSIONED_STORE_SUITE_H_
