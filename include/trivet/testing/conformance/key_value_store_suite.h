// SPDX-License-Identifier: Apache-2.0
//
// KeyValueStoreSuite: tests each clause of the contract in
// embed/key_value_store.h.
//
// To run the promises on your store, derive a class from KeyValueStoreSubject;
// see promise.h. The table lists the promises for each clause.
//
//   Any bytes   KeysAndValuesAreAnyBytes, AnEmptyValueIsNotAMissingKey
//   Limits      TheLongestKeysStayApart (up to 1 MiB), ALargeValueIsKept,
//               ABatchOfManyKeysIsKept, ABatchOfManyBytesIsKept
//   Scan        ScansMatchAnOrderedMap, ScansMatchAfterReopening
//   Reads       ReadsSeeTheLastWrite, AnotherThreadMayMakeTheCalls
//   Durable     AWriteOutlivesAKill (kKill),
//               AWriteOutlivesAPowerCut (kPowerLoss),
//               EarlierDataOutlivesAPowerCut
//               (kKill, kPowerLoss and StopAfterDiskCalls)
//   Atomic      ABatchIsWholeOrAbsent and ALargeBatchIsWholeOrAbsent
//               (StopAfterDiskCalls, and kKill or kPowerLoss)
//   Errors      ARepeatSucceedsAfterAnError (FailNextWrite),
//               ARepeatOutlivesAPowerCut (FailNextWrite and kPowerLoss)
//   One user    ASecondOpenerIsRefused (OpenRival)
//   Medium      AnUnchangedMediumIsOk
//
// Parentheses name the hooks, and the arguments of Stop, that a promise needs.
// If your class lacks that support, the promise is not checked.
//
// The suite cannot check:
//   * That a batch of over 20,000 keys or 10 MB is atomic.
//   * A power cut that keeps a later unsynced write, but not an earlier one.
//   * That damaged files are reported, and the answers while reads fail.
//   * That CheckStoreMedium notices a mount.

#ifndef TRIVET_TESTING_CONFORMANCE_KEY_VALUE_STORE_SUITE_H_
#define TRIVET_TESTING_CONFORMANCE_KEY_VALUE_STORE_SUITE_H_

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// The store under test, and hooks that stop and restart the process, real or
// simulated, that has the store open. The suite never calls a hook while a call
// of the store is running.
class TRIVET_EXPORT KeyValueStoreSubject {
 public:
  // How the process stops.
  enum class End {
    kClose,      // A clean shutdown.
    kKill,       // Unsynced writes stay in the files, and stay unsynced.
    kPowerLoss,  // All unsynced writes are discarded.
  };

  virtual ~KeyValueStoreSubject() = default;

  // Returns the open store, which must initially be empty. The suite does not
  // call this method between Stop and a successful Start.
  virtual embed::KeyValueStore* store() = 0;

  // Stops the process. If `how` is unsupported, does nothing and returns false.
  // kClose must be supported.
  //
  // Return true for kPowerLoss only if unsynced writes are really discarded.
  // Otherwise a store that omits a sync passes the suite; see "Power cuts" in
  // src/manual/extend/testkit.md.
  virtual bool Stop(End how) = 0;

  // Opens the store again after Stop. An error breaks the promise, because a
  // store must open after any crash.
  virtual absl::Status Start() = 0;

  // The suite repeats a failed write for up to the patience of this Pace.
  virtual Pace pace() const { return Pace(); }

  // Optional hook: tries to open the store's files while store() is open, as a
  // second process would, and closes them again. Returns the result of that
  // attempt, or nullopt if unsupported.
  virtual std::optional<absl::Status> OpenRival() { return std::nullopt; }

  // Optional hook: makes the disk fail once during the next WriteAndSync.
  // Inject the error below your adapter, so that the storage engine itself sees
  // it. Run the suite once with a failed sync, and once with a write that is
  // cut short, as on a full disk. Returns false if unsupported.
  virtual bool FailNextWrite() { return false; }

  // Optional hook: simulates a crash inside WriteAndSync. The store's next
  // `count` writes or syncs of files take effect, and later ones have no effect
  // until Start. `count` may be 0. The suite then calls WriteAndSync once,
  // ignores the result, and calls Stop with kKill or kPowerLoss. Returns false
  // if unsupported.
  //
  // You may count only the syncs. The suite then misses a store that writes a
  // batch key by key, and syncs once at the end.
  virtual bool StopAfterDiskCalls(int /*count*/) { return false; }
};

struct TRIVET_EXPORT KeyValueStoreSuite {
  using Subject = KeyValueStoreSubject;

  // Returns the suite's tests, one for each clause of the contract.
  static const std::vector<Promise<Subject>>& Promises();
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_CONFORMANCE_KEY_VALUE_STORE_SUITE_H_
