// SPDX-License-Identifier: Apache-2.0
//
// Storage provides LogStores, Resources and a VersionedStore on top of one
// KeyValueStore. These objects call the store on one shared thread, *the
// store's thread*, and one sync can cover the writes of several objects. Use
// Storage to set up coordinators, participants or locks yourself. Cluster and
// Host do that for you, and need no Storage.
//
// src/manual/extend/own-adapters.md shows how to open roles on a Storage. Such
// a role cannot exchange messages with a Host.
//
// If a write to the store fails, all calls of these objects fail with
// kUnavailable until trivet has repeated that write successfully. If an append
// to a log has failed, call LogStore::Claim before you append to that log
// again.
//
// Thread safety: thread-safe, like the objects that it returns. Their callbacks
// run on the store's thread. The callbacks must not block, throw, or destroy
// one of these objects. The destructor of each object completes that object's
// pending calls, and may block on the store to do so. A forked child must not
// use or destroy its copies.

#ifndef TRIVET_PARTS_EMBED_STORAGE_H_
#define TRIVET_PARTS_EMBED_STORAGE_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/log_store.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class LocalTransactions;

// How a store keeps idempotency keys, and where it reports its problems.
struct StorageOptions {
  // The minimum time for which the store remembers the idempotency key of
  // a request after its commit or refusal. While the key is remembered,
  // repeating the request has no effect. Only the time for which the store is
  // open counts, so a wrong system clock cannot make a key expire early. The
  // value must be at least one second, and may be infinite.
  //
  // A request of a Host or Cluster times out after half of this time at the
  // latest, so that its retries cannot outlast its key. Give all nodes the same
  // value.
  absl::Duration key_retention = absl::Hours(24);

  // The log to which the store's problems are reported. Not owned. Null means
  // ProcessLog().
  const EventLog* event_log = nullptr;

  // Set this option only to replay lost requests after a repair, on all nodes,
  // and while your clients are shut out. The store then neither stores nor
  // finds refusals, so that a request which is refused in the replay can be
  // retried under its original key. A refusal is therefore NOT final. The node
  // shows a warning in its log and its status for as long as the option is set.
  // See src/manual/runbooks/own-server-disk-lost.md.
  bool replay_after_repair = false;
};

class TRIVET_EXPORT Storage {
 public:
  // Tests the Get, Scan and WriteAndSync of `store`. Then restores the row
  // locks of the branches that an earlier run has prepared but not finished.
  // Blocks, but reads none of your rows. Does not own `store`, which must
  // outlive the Storage and all objects that it returns.
  //   kInvalidArgument     `store` is null, or `options` is invalid.
  //   kFailedPrecondition  `store` breaks its contract; the message says how.
  //                        Or `store` has another user. A Storage uses its
  //                        store until the objects that it has returned are
  //                        destroyed too.
  //   kUnavailable         A call of `store` has failed.
  //   kDataLoss            One of trivet's entries is damaged, or `store` is a
  //                        backup. To open a backup for a repair, first delete
  //                        its entry KeyValueStore::kBackupKey.
  //   kUnimplemented       A newer version of trivet wrote the store.
  static absl::StatusOr<std::unique_ptr<Storage>> Open(
      KeyValueStore* store, const StorageOptions& options = {});
  ~Storage();
  Storage(const Storage&) = delete;
  Storage& operator=(const Storage&) = delete;

  // The results of OpenLog, NewResource and NewRegisters may outlive the
  // Storage. Two logs with the same name have the same data, and so do two
  // resources with the same name. As `name`, pass the name of the coordinator
  // or participant that will use the object.
  //
  // OpenLog blocks, and fails with kNotFound if the store lacks the log. Set
  // `create` only when you set up a new node, and never at an ordinary start:
  // an empty store may stand in for a disk that is not mounted yet.
  absl::StatusOr<std::unique_ptr<LogStore>> OpenLog(std::string name,
                                                    bool create);

  // Returns a resource that runs each branch by calling `work`. The resource
  // implements the optional methods Fence, Identify, PrepareOnce and FindKey.
  // All resources of a store share its rows and their locks. If `work` is null,
  // the resource refuses every new branch, but you can still pass it to the
  // functions of trivet/txn/repair.h.
  std::unique_ptr<Resource> NewResource(std::string name, RowWork work);

  // Returns a VersionedStore. All objects that this method returns access the
  // same registers, which are separate from the rows. A read of a register
  // fills in VersionedValue::age.
  std::unique_ptr<VersionedStore> NewRegisters();

  // Runs `work` as a local transaction. The transaction waits up to `timeout`
  // for locked rows. Outside of a branch, use a local transaction for every
  // access to the rows that branches use. A direct write to the store would
  // ignore the row locks, and a direct read can miss a commit that has already
  // been reported to a caller.
  void TransactAsync(LocalWork work, absl::Duration timeout, LocalDone done);

  // The blocking form of TransactAsync. Fails with kFailedPrecondition if you
  // call it on the store's thread, or in a simulation.
  absl::StatusOr<std::string> Transact(LocalWork work, absl::Duration timeout);

  // Returns OK, or kUnavailable with the cause:
  // * The store's writes fail, or KeyValueStore::CheckStoreMedium has failed.
  // * A call of the store has been running for more than 5 s.
  // * An entry is unreadable. trivet repeats a failed read about once a second,
  //   and reports the entry from the first failed repeat until it can be read.
  //   trivet remembers up to 256 such reads.
  // * KeyValueStore::CheckKnownDamage fails.
  absl::Status Health() const;

 private:
  explicit Storage(std::unique_ptr<LocalTransactions> local);
  std::unique_ptr<LocalTransactions> local_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_EMBED_STORAGE_H_
