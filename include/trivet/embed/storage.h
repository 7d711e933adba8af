// SPDX-License-Identifier: Apache-2.0
//
// Storage: provides LogStores, Resources and a VersionedStore on top of one
// KeyValueStore. These objects all share one thread, and their writes share
// syncs. Use Storage to set up coordinators, participants or locks yourself. If
// you use a Host, you do not need a Storage.
//
// If a write fails, all calls fail with kUnavailable until trivet has repeated
// that write successfully. A log that has failed an append must then be claimed
// again, as LogStore says.
//
// Thread safety: thread-safe, like the objects that it returns. Their callbacks
// run on the store's thread. The callbacks must not block, throw, or destroy
// one of these objects. Each destructor waits for the store, and completes the
// object's pending calls. A forked child must not use or destroy its copies.

#ifndef TRIVET_EMBED_STORAGE_H_
#define TRIVET_EMBED_STORAGE_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/embed/key_value_store.h"
#include "trivet/embed/rows.h"
#include "trivet/host/event_log.h"
#include "trivet/host/log_store.h"
#include "trivet/host/versioned_store.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class LocalTransactions;

// How long a store keeps request keys, and where it reports its problems.
struct StorageOptions {
  // A request key is remembered for at least this long after its commit. Only
  // the time for which the store is open counts, so a wrong system clock cannot
  // make a key expire early. The value must be at least 1 s, and may be
  // infinite.
  absl::Duration key_retention = absl::Hours(24);

  // Not owned. Null means ProcessLog().
  const EventLog* event_log = nullptr;
};

class TRIVET_EXPORT Storage {
 public:
  // Tests the Get, Scan and WriteAndSync of `store`, and restores the row locks
  // of the prepared branches. Blocks, but reads none of your rows. Does not own
  // `store`, which must outlive the Storage and all objects that it returns.
  //   kInvalidArgument     `store` is null, or `options` is invalid.
  //   kFailedPrecondition  `store` breaks its contract; the message says how.
  //   kUnavailable         A call of `store` has failed.
  //   kDataLoss            One of trivet's entries is damaged.
  //   kUnimplemented       A newer version of trivet wrote the store.
  static absl::StatusOr<std::unique_ptr<Storage>> Open(
      KeyValueStore* store, const StorageOptions& options = {});
  ~Storage();
  Storage(const Storage&) = delete;
  Storage& operator=(const Storage&) = delete;

  // NewLog, NewResource and NewRegisters do no I/O, and their results may
  // outlive the Storage. Two logs with the same name have the same data, and so
  // do two resources with the same name. As `name`, pass the name of the
  // coordinator or participant.
  std::unique_ptr<LogStore> NewLog(std::string name);

  // The resource implements Fence, Identify, PrepareOnce and FenceWithMarkers.
  // All resources of a store share its rows and their locks. With a null
  // `work`, the resource refuses every new branch, but it still works with the
  // functions of repair.h.
  std::unique_ptr<Resource> NewResource(std::string name, RowWork work);

  // Returns access to the store's one set of registers, which is separate from
  // its rows. The registers report VersionedValue::age.
  std::unique_ptr<VersionedStore> NewRegisters();

  // Runs a local transaction, which waits up to `timeout` for locked rows.
  // Outside of a branch, use a local transaction for every access to the rows
  // that branches use. A direct write to the store would ignore the row locks,
  // and a direct read can miss a commit that has already been reported.
  // Transact blocks, and fails with kFailedPrecondition on the store's thread.
  void TransactAsync(LocalWork work, absl::Duration timeout, LocalDone done);
  absl::StatusOr<std::string> Transact(LocalWork work, absl::Duration timeout);

  // Returns kUnavailable with the store's error while its writes fail.
  absl::Status Health() const;

 private:
  explicit Storage(std::unique_ptr<LocalTransactions> local);
  std::unique_ptr<LocalTransactions> local_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_EMBED_STORAGE_H_
