// SPDX-License-Identifier: Apache-2.0
//
// ShardRouter: finds the node that leads a key's shard. Clients use it to route
// requests, and operators' tools use it to inspect and repair a cluster.
//
//   ShardRouter router(&registers, "shards");
//   const absl::Status read = router.Refresh(kFuture).get();
//   const ShardRouter::Route route = router.Find("key");
//   // Send the request and route.seen to route.node. Refresh after an error.
//
// Thread safety: thread-safe.

#ifndef TRIVET_PARTS_SHARDS_SHARD_ROUTER_H_
#define TRIVET_PARTS_SHARDS_SHARD_ROUTER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"  // IWYU pragma: export

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT ShardRouter {
 public:
  // The node that leads a key's shard. `seen` is the version of the table in
  // which the router has found that node. Send `seen` with the request.
  struct Route {
    // The id of the node. Empty before the first Refresh, and while the shard
    // has no live copy.
    std::string node;
    uint64_t seen = 0;
  };
  // A node that has a copy of a shard.
  struct Copy {
    std::string node;
    bool is_live = false;
  };
  // An operator's decisions for Recover.
  struct RecoverOptions {
    // The nodes that have lost the disk that they used last. The recovery does
    // not wait for these nodes, and any write that was only on those disks is
    // lost.
    std::vector<std::string> gone = {};
    // The nodes whose copies to keep. If two copies of a shard may have
    // received different writes, the recovery keeps the copy of the first node
    // in this list that has the shard.
    //
    // This list has a second use. Each node writes the time of day to its disk,
    // and Recover refuses a disk whose time is so early that the disk looks
    // like a backup. List such a node if its disk is really current.
    std::vector<std::string> keep = {};
    // The id of the cluster to recover. Set it only if another cluster has
    // replaced yours in the store by mistake. ShardNode::Health shows the id on
    // your cluster's nodes.
    std::string cluster = {};
    // Applies if two copies of a shard may have received different writes, and
    // `keep` does not decide between them. If true, the recovery keeps the
    // copies with the highest epoch (see ShardStamp). That choice loses no
    // writes, unless nodes have served requests from an old table.
    bool keep_newest = false;
  };
  using Done = absl::AnyInvocable<void(absl::Status) &&>;

  // Does not read the table; call Refresh for that. `table` is the cluster's
  // ShardOptions::table. `store` must outlive the router.
  ShardRouter(VersionedStore* store, std::string table);

  // Returns the route to the leader of `key`, from the table that was read
  // last.
  Route Find(std::string_view key) const;

  // Describes the cluster, from the table that was read last.
  ShardReport Report() const;

  // Returns the shard of `key`, or nullopt if no table has been read yet.
  std::optional<ShardId> ShardOf(std::string_view key) const;
  // Returns the nodes that have the shard. If any of them is live, the leader
  // comes first. Empty if the shard is not assigned yet, or there is no such
  // shard.
  std::vector<Copy> CopiesOf(ShardId shard) const;

  // Reads the table; concurrent calls share one read. `done` runs on the same
  // thread as the store's callbacks, even after the router is destroyed. After
  // an error, the previous table stays in use, except in two cases, in which
  // Find gives no route. The first case is that the cluster waits for Recover.
  // The second is that the store holds a different cluster than the one that
  // this router first saw.
  void Refresh(absl::AnyInvocable<void() &&> done);

  // Returns a future or an awaitable, whose result is Health() after the
  // refresh; see trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto Refresh(const Completion& token) {
    return token.template Start<absl::Status>(
        [self = *this](auto done) mutable {
          self.Refresh([self, done = std::move(done)]() mutable {
            std::move(done)(self.Health());
          });
        });
  }

  // Returns the result of the latest Refresh. kNotFound means that there is no
  // table.
  absl::Status Health() const;

  // The calls below are for operators. Each reads the table itself, and can
  // fail like Refresh. `store` must outlive the call.

  // Like Report, but adds notes on what is stuck or unsafe. Reads one register
  // for each node. Each node writes some of the notes itself, once every
  // ShardOptions::poll, so those notes can be outdated by that much.
  void Diagnose(VersionedStore::Done<ShardReport> done) const;

  // Restarts lost shards, which have no live copy, from the disk of the node
  // `id`. If no other node has a better copy of a lost shard, the shard
  // restarts from this node's copy, even if that copy is outdated or empty.
  // Every write made since that copy was taken is lost. If another node has a
  // better copy, such as a newer copy, the shard goes to that other node.
  //
  // If the node is waiting to join because its disk is empty or a backup, this
  // call lets it join with that disk. The permission applies only to the
  // process that is already waiting, not to a process that starts later.
  //   kNotFound            The table has no such node.
  //   kFailedPrecondition  No shard waits for the node, or other nodes have
  //                        better copies.
  //   kUnavailable         A node has yet to report its copies; try again.
  //   kAborted             The node or the table has changed meanwhile.
  void AcceptDisk(const std::string& id, Done done) const;

  // If `is_drained` is true, drains the node `id`: gives it the weight 0, so
  // that its shards move away. If `is_drained` is false, restores the node's
  // own weight. The node notices the request within its ShardOptions::poll. A
  // drain lasts across restarts, until this call or ShardNode::SetWeight ends
  // it.
  //   kNotFound            No such node is known.
  //   kFailedPrecondition  The node is restarting, or cannot write its status.
  void SetDrained(const std::string& id, bool is_drained, Done done) const;

  // Creates the table of a new cluster, with the `shards`, `replicas` and
  // `begin_anew` of `options`. Call it once, by hand, and not at every start.
  // If Create ran again after the store was lost, it would make an empty table,
  // and new nodes would not notice the loss.
  //   kAlreadyExists  The store has this table, or a trace of it.
  void Create(const ShardOptions& options, Done done) const;

  // Rebuilds a lost or restored table from the nodes' disks. This ends the
  // alarm. Passes `done` a report of the new table, in which some shards may
  // still wait for AcceptDisk. The call is safe to repeat. The nodes must be
  // running, and must answer within `timeout`. `executor` must outlive the
  // call.
  //   kUnavailable         Nodes have yet to answer; start them, and try again.
  //   kFailedPrecondition  There is no alarm, or the recovery needs a choice
  //                        that `options` does not make. The message describes
  //                        that choice.
  //   kNotFound            `options` name an unknown node.
  //   kAborted             A register has changed meanwhile; try again.
  void Recover(const RecoverOptions& options, Executor* executor,
               absl::Duration timeout,
               VersionedStore::Done<ShardReport> done) const;

  // Succeeds if the disk of the node `id` could fail now without a loss of
  // data. Each of the node's shards must have all its copies, and the other
  // nodes must prove that they still have their disks. They do so by
  // incrementing their disk marks (see ShardOptions::local), which takes up to
  // twice the ShardOptions::poll of those nodes. `executor` must outlive the
  // call.
  //   kFailedPrecondition  Copies are missing, or ShardHost::Open fails on one
  //                        of the copies.
  //   kUnimplemented       A node has no ShardOptions::local.
  //   kDeadlineExceeded    A node gave no proof within `timeout`.
  //   kNotFound            No such node is known.
  void CanStop(const std::string& id, Executor* executor,
               absl::Duration timeout, Done done) const;

  // Changes the number of copies of each shard while the cluster runs. Before
  // the number is lowered, all nodes must prove that they have their copies, as
  // for CanStop.
  //   kFailedPrecondition  Shards are moving or have copies on dead nodes, or
  //                        `copies` is not between a node's `min_copies` and
  //                        `replicas`.
  void SetCopies(uint32_t copies, Executor* executor, absl::Duration timeout,
                 Done done) const;

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto Diagnose(const Completion& token) const {
    return token.template Start<absl::StatusOr<ShardReport>>(
        [self = *this](auto done) { self.Diagnose(std::move(done)); });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto AcceptDisk(const std::string& id,
                                const Completion& token) const {
    return token.template Start<absl::Status>([self = *this, id](auto done) {
      self.AcceptDisk(id, std::move(done));
    });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto SetDrained(const std::string& id, bool is_drained,
                                const Completion& token) const {
    return token.template Start<absl::Status>(
        [self = *this, id, is_drained](auto done) {
          self.SetDrained(id, is_drained, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto Create(const ShardOptions& options,
                            const Completion& token) const {
    return token.template Start<absl::Status>(
        [self = *this, options](auto done) {
          self.Create(options, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto Recover(const RecoverOptions& options, Executor* executor,
                             absl::Duration timeout,
                             const Completion& token) const {
    return token.template Start<absl::StatusOr<ShardReport>>(
        [self = *this, options, executor, timeout](auto done) {
          self.Recover(options, executor, timeout, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto CanStop(const std::string& id, Executor* executor,
                             absl::Duration timeout,
                             const Completion& token) const {
    return token.template Start<absl::Status>(
        [self = *this, id, executor, timeout](auto done) {
          self.CanStop(id, executor, timeout, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token, and
  // returns a future or an awaitable; see trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto SetCopies(uint32_t copies, Executor* executor,
                               absl::Duration timeout,
                               const Completion& token) const {
    return token.template Start<absl::Status>(
        [self = *this, copies, executor, timeout](auto done) {
          self.SetCopies(copies, executor, timeout, std::move(done));
        });
  }

 private:
  struct State;
  std::shared_ptr<State> state_;  // Shared by copies of the router.
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_SHARDS_SHARD_ROUTER_H_
