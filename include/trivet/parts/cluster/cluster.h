// SPDX-License-Identifier: Apache-2.0
//
// Cluster: one node of a server whose rows are spread over several nodes. A
// ring gives each group of rows one *owner*, a request commits on all its
// groups or on none, and one call changes the nodes. It needs no outside store.
// Rows have no replicas. See src/manual/data/cluster.md and
// examples/18_bank.
//
// Requests and reads are strictly serializable. Calls that overlap may take
// effect in any order. Your *handler* is ClusterOptions::host.work, and a
// *refusal* is an error with which the handler rejects a request.
//
// OpenCluster, in trivet/server.h, runs a Cluster over gRPC.
// With Cluster::Open, it uses your own loop and network as a Host does; see
// trivet/parts/embed/host.h and examples/15_own_server.
//
// Thread safety: thread-safe. Destroy it on the loop's thread, or after the
// loop has ended. A forked child must not use or destroy its copy.

#ifndef TRIVET_PARTS_CLUSTER_CLUSTER_H_
#define TRIVET_PARTS_CLUSTER_CLUSTER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/cluster/node_list.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/ring/placement.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class Attachment;
}  // namespace internal

namespace embed {

// What Cluster::Open needs to start one node.
struct ClusterOptions {
  // `name`, `send` and `work` are required. `work` runs each Part.
  HostOptions host;

  // Required, and the same on all nodes.
  GroupRule groups;

  // How groups are placed on nodes. trivet reads this field only when it
  // bootstraps the cluster, and then stores it on all nodes. The default is
  // Placement::kEven. If several nodes already have rows, the default is
  // HashRingOptions() instead, and those rows must be placed by that ring.
  std::optional<HashRingOptions> ring;
};

// The state of a Cluster, as one node knows it.
struct ClusterStatus {
  enum class Stage {
    kUnfounded,  // This node knows no cluster yet.
    kSteady,
    kCopying,   // The old owners serve, and the change can be cancelled.
    kSwitched,  // The new owners serve, and the old ones delete their copies.
  };

  HostStatus host;  // Its `health` is that of Cluster::Health.
  Stage stage = Stage::kUnfounded;
  NodeList list;        // The latest list whose change has begun.
  NodeWeights members;  // The nodes that serve now.

  // The entries that all nodes have read and sent in this stage. While copying,
  // each node reads its store twice, and once more after the switch.
  uint64_t entries_scanned = 0;
  uint64_t entries_copied = 0;

  // What the change, or a call on this node, waits for. Empty if nothing does.
  std::string waits_for;
};

class TRIVET_EXPORT Cluster {
 public:
  template <typename T>
  using Done = Host::Done<T>;
  using Result = absl::StatusOr<std::string>;
  using Results = Host::Results;

  // Opens the node, and resumes its part of a change. A new node serves nothing
  // until SetNodesAsync has made it a *member*. From then on, a Host cannot
  // open its store. Blocks and fails like Host::Open, or:
  //   kFailedPrecondition  `options.groups` differs from the stored rule.
  //   kDataLoss            The store is a backup, and needs RepairCluster.
  static absl::StatusOr<std::unique_ptr<Cluster>> Open(KeyValueStore* store,
                                                       ClusterOptions options);

  // Runs the callback of each pending call, as ~Host does. A request without a
  // result gets kCancelled. If this node has forwarded that request to the
  // owner of its rows, the request may still commit there for
  // `prepare_timeout`, and so overwrite a later write. The same holds after a
  // crash. StopAsync prevents that.
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Returns a descriptor that is readable whenever Poll has work to do. Watch
  // it in your own loop if HostOptions::wake is null.
  int fd() const;

  // Runs the node's due tasks and your callbacks. Call it from your own loop. A
  // node from OpenCluster has a thread that does this.
  void Poll();

  // Returns the executor that Poll runs, on which you may post your own tasks.
  Executor* executor();

  // Handles one message that another node has sent with HostOptions::send.
  // Returns false if the message is damaged or meant for another node. Deliver
  // trusts the sender, so accept messages only from your own nodes.
  bool Deliver(std::string_view bytes);

  // Returns the client for the locks on HostOptions::lock_nodes, which this
  // object owns. In a callback, use only the client's ...Async methods.
  // REQUIRES: lock_nodes is not empty.
  LockClient* locks();

  // Begins a graceful shutdown, as Host::StopAsync does. It also waits until no
  // request that this node has forwarded can commit any more. If that request's
  // owner is down, the wait lasts up to `prepare_timeout`.
  void StopAsync(absl::Duration timeout, Done<absl::Status> done);

  // Commits all `parts` or none, and retries until `timeout`. Any member takes
  // any request. The results are in the order of `parts`, and the parts of one
  // group run in that order. All work and results together must fit in
  // max_work_bytes, because a change can bring the groups to one node.
  //
  // `key` is an idempotency key, and takes effect at most once in each group. A
  // repeat with the same parts changes nothing and returns the first results,
  // also after the groups have moved. Two requests with the same key but no
  // group in common both take effect. So derive a new group's name from the
  // key, and not from a random number or a clock.
  //
  // A refusal is stored, and moves with its group. If the request has several
  // groups, a repeat may get the refusal of another group.
  //
  // `done` gets OK only if the request has committed. CommitResult lists the
  // errors and what to do after each. `options` is as for Host::CommitAsync.
  // These errors have further causes here:
  //   kFailedPrecondition  Your handler has used a row of another group, or its
  //                        results are too large.
  //   kAlreadyExists       An earlier request with this key has committed with
  //                        too large results, or has run on a Host.
  //   kInvalidArgument     `key`, `parts` or a group is empty, or the request
  //                        is too large.
  //   kCancelled           This node is being destroyed.
  //   kUnavailable         This node is stopping, or was removed.
  //   kDataLoss            This node has stopped until the cluster is repaired.
  void CommitAsync(std::string key, std::vector<Part> parts,
                   absl::Duration timeout, CommitDone done,
                   CommitOptions options = {});

  // Like CommitAsync, for work that only reads. It stores nothing, and sees
  // every commit that has been reported. Work that writes is refused. A refusal
  // gives kFailedPrecondition and has a RefusalOf, but is not stored.
  void ReadAsync(Part part, absl::Duration timeout, Done<Result> done);

  // Advanced: Host::TransactAsync for the rows of one group, on its owner. The
  // group "" has this node's local rows.
  //   kOutOfRange  Another node owns the group. Nothing has changed.
  // The errors of `work` keep their codes. So do not return kOutOfRange from
  // `work`, or you cannot tell the two cases apart.
  void TransactAsync(const std::string& group, const LocalWork& work,
                     absl::Duration timeout, Done<Result> done);

  // Returns the owner of `group`, or "" if this node knows no cluster. The
  // owner of the group "" is this node.
  std::string OwnerOf(std::string_view group) const;

  // Bootstraps the cluster, or changes its nodes and rebalances the rows. Call
  // it on any member, or on a new node if the list keeps a member. Every node
  // may make the same call, any number of times. A change begins once all old
  // and new nodes answer, and then finishes by itself, also after the timeout
  // or a crash. After OK, the removed nodes may stop for good.
  //
  // A list with a higher number replaces a change before its cutover. To
  // cancel a change, pass the members with such a number. That needs no answer
  // from the new nodes.
  //   kAborted             The cluster has a later list. This is harmless at
  //                        the start of a node whose configuration is old.
  //   kFailedPrecondition  The number was used for other nodes, or a listed
  //                        node cannot join; the message says why.
  //   kInvalidArgument     `list` is invalid, or lacks a lock node.
  //   kDeadlineExceeded    The message says what the change waits for. If it
  //                        has not begun, call again. `timeout` may be
  //                        infinite.
  void SetNodesAsync(NodeList list, absl::Duration timeout,
                     Done<absl::Status> done);

  // Advanced: returns members to service after their stores were lost or
  // restored. Such a member deletes the rows that other nodes own, and serves
  // its own groups from whatever its store holds. An unfinished rebalancing
  // starts again. Call it on an undamaged member, as a step of
  // src/manual/runbooks/own-server-repair-by-hand.md. Prefer RepairCluster,
  // which does the whole repair in one call.
  //   kInvalidArgument   `nodes` is empty, or has this node or an unknown one.
  //   kDeadlineExceeded  The message names the member that has not agreed.
  void ReadmitAsync(std::set<std::string> nodes, absl::Duration timeout,
                    Done<absl::Status> done);

  // As Host::Health, and kUnavailable while this node is not a member.
  absl::Status Health() const;

  // Returns the health, the counters, the members and the progress of a
  // rebalancing. Call it only about as often as a health check.
  ClusterStatus Status() const;

  // Takes a completion token, such as kFuture, in place of the callback, and
  // returns a future or an awaitable. See trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto CommitAsync(const std::string& key,
                                 const std::vector<Part>& parts,
                                 absl::Duration timeout,
                                 const Completion& token,
                                 const CommitOptions& options = {}) {
    return token.template Start<CommitResult>(
        [this, key, parts, timeout, options](CommitDone done) {
          CommitAsync(key, parts, timeout, std::move(done), options);
        });
  }

  // Like the overload with a callback, but takes a completion token.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto ReadAsync(const Part& part, absl::Duration timeout,
                               const Completion& token) {
    return token.template Start<Result>(
        [this, part, timeout](Done<Result> done) {
          ReadAsync(part, timeout, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto TransactAsync(const std::string& group,
                                   const LocalWork& work,
                                   absl::Duration timeout,
                                   const Completion& token) {
    return token.template Start<Result>(
        [this, group, work, timeout](Done<Result> done) {
          TransactAsync(group, work, timeout, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto SetNodesAsync(const NodeList& list, absl::Duration timeout,
                                   const Completion& token) {
    return token.template Start<absl::Status>(
        [this, list, timeout](Done<absl::Status> done) {
          SetNodesAsync(list, timeout, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  [[nodiscard]] auto ReadmitAsync(const std::set<std::string>& nodes,
                                  absl::Duration timeout,
                                  const Completion& token) {
    return token.template Start<absl::Status>(
        [this, nodes, timeout](Done<absl::Status> done) {
          ReadmitAsync(nodes, timeout, std::move(done));
        });
  }

  // Like the overload with a callback, but takes a completion token.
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
  friend class internal::Attachment;
  class Impl;
  explicit Cluster(std::unique_ptr<Impl> impl);
  std::unique_ptr<internal::Attachment> attachment_;  // Outlives `impl_`.
  std::unique_ptr<Impl> impl_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_CLUSTER_CLUSTER_H_
