// SPDX-License-Identifier: Apache-2.0
//
// ReplicatedRows: one node of a sharded and replicated key-value service that
// runs your code next to the data. Its entries are called *rows*. Each row
// belongs to a *group* (the unit of placement, like a partition key), and each
// group belongs to a shard, which has replicas on several nodes. When a node
// dies, joins or leaves, trivet rebalances the replicas by itself.
//
// A request runs your handler, a RowWork, atomically on the rows of one group.
// Requests are linearizable; calls that overlap may take effect in any order.
// The handler runs on the shard's leader, on the thread that calls the store.
// trivet replicates the handler's writes, so it need not be deterministic.
//
// Start with src/manual/data/replicated-rows.md and
// examples/16_device_states. To run a node over gRPC, use OpenReplicatedRows in
// trivet/server.h.
//
// Thread safety: thread-safe. `send` and each `done` run on the executor, one
// at a time, and may call or destroy this object. The one exception is the
// destructor, which runs the remaining callbacks itself. A forked child must
// not use or destroy its copy of the object.

#ifndef TRIVET_PARTS_REPLICAS_REPLICATED_ROWS_H_
#define TRIVET_PARTS_REPLICAS_REPLICATED_ROWS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class Attachment;
}  // namespace internal

namespace embed {

namespace replicas {
struct Access;
}  // namespace replicas

// What ReplicatedRows::Open needs to start one node. The first four fields are
// required.
struct ReplicatedOptions {
  // The node's id in the shard table, of 1 to 255 bytes. It can never change.
  std::string name;

  // Sends one message, of up to 2 MiB, under the contract of HostOptions::send.
  // In particular, it must replace a connection that has fallen silent.
  std::function<void(const std::string& node, std::string bytes)> send;

  // Your handler, which runs the payload of each request. trivet retries the
  // errors kUnavailable, kAborted, kDeadlineExceeded, kResourceExhausted and
  // kInternal until the call times out. Any other error, or an exception,
  // rejects the request. A rejection is stored, and so is final for that
  // idempotency key. Therefore return kUnavailable for a payload that only a
  // later version of your program understands.
  //
  // A node whose handler keeps taking over 2 s can lose its replicas.
  RowWork work;

  // Maps each row's key to its group, and must be the same on all nodes. Rows
  // that the rule declares local are not replicated, and handlers cannot use
  // them; your own code reads and writes them directly in the store.
  GroupRule groups;

  // The default has a replication factor of 3. Set `shards.shards` to the
  // number of shards with which you created the table. Leave `shards.local`
  // null, because trivet manages it. A null `event_log` stands for
  // ProcessLog().
  ShardOptions shards = ShardOptions::Durable(nullptr, 3);

  // The node's share of the replicas, relative to the other nodes' weights. A
  // node with the weight 0 stores no rows, and only forwards requests.
  uint32_t weight = 1;

  // The node's failure domain, such as its availability zone. trivet spreads
  // each shard's replicas over the zones.
  std::string zone;

  // Each replica keeps a request's idempotency key and outcome on disk for at
  // least this long. After that, a retry would run the request again.
  absl::Duration key_retention = absl::Hours(24);

  // The size of the log of recent writes, for all of the node's shards
  // together. A node that returns after an absence catches up from its leaders'
  // logs. If it has missed more than the logs hold, it receives its shards in
  // full.
  //
  // The log can exceed this size in three ways. It keeps each shard's latest
  // batch of writes. It keeps up to 4 MiB more for each shard that the node is
  // sending. And while the node receives a shard in full, it logs all of that
  // shard's writes.
  size_t log_bytes = size_t{256} << 20;
};

// One page of rows from ReplicatedRows::ListAsync.
struct RowPage {
  // The rows' keys and values. A page can be empty although more pages follow.
  std::map<std::string, std::string> rows;
  // The cursor for the next page, or "" if this is the last page.
  std::string next;
};

// The state of one node. The counters start at 0 at Open.
struct ReplicatedStatus {
  // The result of ReplicatedRows::Health.
  absl::Status health;
  // The number of calls of KeyValueStore::WriteAndSync.
  uint64_t syncs = 0;
  // How often the node has begun to receive a shard in full.
  uint64_t full_copies = 0;
  // The present size of the node's log; see ReplicatedOptions::log_bytes.
  uint64_t log_bytes = 0;
};

class TRIVET_EXPORT ReplicatedRows {
 public:
  template <typename T>
  using Done = absl::AnyInvocable<void(T) &&>;
  using Result = absl::StatusOr<std::string>;

  // Starts the node, which joins the cluster in the background. `table` and
  // `locks` are in a store that all nodes share, as for ShardNode::Join. For
  // your own loop, pass a PolledExecutor. The pointers must outlive the node.
  // Blocks on `store`, whose KeySizeMax must be at least 511. The store may be
  // a backup, whose replicas then count as outdated. Otherwise fails like
  // Storage::Open and ShardNode::Join, or:
  //   kFailedPrecondition  `store` has other rows, or another GroupRule.
  static absl::StatusOr<std::unique_ptr<ReplicatedRows>> Open(
      Executor* executor, VersionedStore* table, LockBackend* locks,
      KeyValueStore* store, ReplicatedOptions options);

  // Waits for a running call of the store. Then completes each pending call
  // with kCancelled, on the calling thread; those requests may still commit.
  // Calls that the callbacks start meanwhile are cancelled too. After 100,000
  // such calls, further callbacks are destroyed without being run, so that a
  // callback that always retries cannot hang the destructor.
  ~ReplicatedRows();

  ReplicatedRows(const ReplicatedRows&) = delete;
  ReplicatedRows& operator=(const ReplicatedRows&) = delete;

  // Handles a message from another node's `send`. Returns false, and logs a
  // warning, if the message is damaged, or is for another node or cluster. It
  // trusts the sender, so accept messages only from your own nodes.
  bool Deliver(std::string_view bytes);

  // Runs your handler on the group and payload in `part`, and passes its result
  // to `done` once all current replicas have synced its writes. You may call
  // any node. The node retries until `timeout`, but for at most half of
  // `key_retention`.
  //
  // `key` is the idempotency key. It takes effect at most once in each group,
  // and a retry with the same payload returns the first result or refusal.
  // Start each retry within half of `key_retention` after the first call.
  //
  // These errors are final, so a retry would only return them again:
  //   kFailedPrecondition  The request was refused, and no row has changed.
  //                        Either your handler refused it, or the handler used
  //                        a row of another group or a row key of over 480
  //                        bytes, or its writes and result exceeded 1 MiB.
  //                        RefusalOf returns that error. The refusal is stored,
  //                        so no earlier call with this key can still commit. A
  //                        new attempt needs a new key.
  //   kAlreadyExists       The key was used with a different payload, and that
  //                        request may have committed.
  //   kInvalidArgument     `key` does not have 1 to 256 bytes, the group does
  //                        not have 1 to 480, the payload exceeds 1 MiB, or
  //                        `timeout` is not positive.
  //
  // After any other error, this call or an earlier call with this key may have
  // committed or may still commit, so keep the key to try again:
  //   kDeadlineExceeded    No answer came in time. Prefer another node.
  //   kResourceExhausted   Too many calls are waiting on this node, so this
  //                        call was not sent. Pause before you retry.
  //   kUnavailable         This node is stopping or has stopped.
  //   kCancelled           This object is being destroyed.
  // Never retry kUnavailable or kCancelled on the same object, because every
  // later call fails at once too. Use another node.
  void CommitAsync(std::string key, Part part, absl::Duration timeout,
                   Done<Result> done);

  // Runs your handler for a request that only reads. The read is linearizable:
  // it sees every write that was acknowledged before the call. It stores
  // nothing, so it needs no idempotency key. Fails like CommitAsync, and with
  // kFailedPrecondition if the handler writes a row.
  void ReadAsync(Part part, absl::Duration timeout, Done<Result> done);

  // Reads one page of all rows in the cluster. Pass "" as the first `cursor`,
  // and then each page's RowPage::next. A row that exists during the whole
  // listing appears exactly once. The pages are not a snapshot, and do not come
  // in the order of their keys. Fails like CommitAsync, and with
  // kInvalidArgument for a malformed cursor.
  void ListAsync(const std::string& cursor, absl::Duration timeout,
                 Done<absl::StatusOr<RowPage>> done);

  // Prepares a planned restart, so that the other nodes take over without
  // waiting for a lease to expire (see ShardNode::PrepareStop). Running calls
  // finish, and new calls fail with kUnavailable. Keep delivering messages
  // until `done` runs, and then destroy the node. That is safe even if `done`
  // gets kDeadlineExceeded.
  void StopAsync(absl::Duration timeout, Done<absl::Status> done);

  // Returns OK if the node can serve. Fails in the same cases as
  // ShardNode::Health, and after StopAsync. Also fails while the store returns
  // errors, or one call of the store has been running for 5 s. An unreadable
  // row is reported until it can be read, as in Storage::Health. So is the
  // transfer of a shard to this node that has started five times without
  // finishing. Fails with kFailedPrecondition once messages have shown that
  // this node's GroupRule differs from the cluster's.
  //
  // The node stops for good once its store has been unable to write, or to read
  // the node's own state, for a minute. It also stops after an error of
  // KeyValueStore::CheckStoreMedium. Exit when node()->HasStopped() is true.
  absl::Status Health() const;

  // Returns the node's health together with its counters.
  ReplicatedStatus Status() const;

  // Returns the underlying ShardNode, which this object owns. Use it for
  // HasStopped, SetWeight, HasLeft and the metrics.
  ShardNode* node();

  // Like CommitAsync, but takes a completion token, such as kFuture, in place
  // of the callback. See trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto CommitAsync(const std::string& key, const Part& part,
                                 absl::Duration timeout,
                                 const Completion& token) {
    return token.template Start<Result>(
        [this, key, part, timeout](Done<Result> done) {
          CommitAsync(key, part, timeout, std::move(done));
        });
  }

  // Like ReadAsync, but takes a completion token in place of the callback.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto ReadAsync(const Part& part, absl::Duration timeout,
                               const Completion& token) {
    return token.template Start<Result>(
        [this, part, timeout](Done<Result> done) {
          ReadAsync(part, timeout, std::move(done));
        });
  }

  // Like ListAsync, but takes a completion token in place of the callback.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto ListAsync(const std::string& cursor,
                               absl::Duration timeout,
                               const Completion& token) {
    return token.template Start<absl::StatusOr<RowPage>>(
        [this, cursor, timeout](Done<absl::StatusOr<RowPage>> done) {
          ListAsync(cursor, timeout, std::move(done));
        });
  }

  // Like StopAsync, but takes a completion token in place of the callback.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto StopAsync(absl::Duration timeout,
                               const Completion& token) {
    return token.template Start<absl::Status>(
        [this, timeout](Done<absl::Status> done) {
          StopAsync(timeout, std::move(done));
        });
  }

 private:
  friend struct replicas::Access;
  friend class internal::Attachment;
  class Impl;
  explicit ReplicatedRows(std::shared_ptr<Impl> impl);
  std::unique_ptr<internal::Attachment> attachment_;  // Outlives `impl_`.
  std::shared_ptr<Impl> impl_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_REPLICAS_REPLICATED_ROWS_H_
