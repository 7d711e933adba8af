// SPDX-License-Identifier: Apache-2.0
//
// ShardNode: one node of a sharded service. Shards move by themselves when a
// node joins, leaves, dies or changes its weight.
//
//   const auto mark = FileVersionedStore::OpenOrCreate("/var/lib/app/mark");
//   if (!mark.ok()) return mark.status();
//   // The mark is on the same volume as the data.
//   const ShardOptions options = ShardOptions::Durable(mark->get(), 3);
//   auto node = ShardNode::Join(&executor, &registers, &backend, &storage,
//                               {"node-1", 1, ""}, options);
//   // For each request, with the version from the client's ShardRouter:
//   const absl::StatusOr<ShardNode::Pass> pass = (*node)->Write("key", seen);
//   if (!pass.ok()) return pass.status();
//   // Write to pass->others() and here, then answer the client.
//
// Your code replicates the data; to have trivet do that, use
// embed::ReplicatedRows. A *copy* is one replica of a shard.
// src/manual/concepts/shards.md explains the other terms.
//
// Thread safety: thread-safe. Write, Read, Admit and the methods of Pass call
// neither the store nor the host, so you may call them under your own mutex. In
// a forked child, Write, Read and Admit fail.

#ifndef TRIVET_PARTS_SHARDS_SHARD_NODE_H_
#define TRIVET_PARTS_SHARDS_SHARD_NODE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class ShardGate;
}  // namespace internal

class TRIVET_EXPORT ShardNode {
 public:
  // Keeps a shard from moving while you write to it. While a Pass exists, this
  // node does not call ShardHost::Open, Send or Drop for the shard. A Pass may
  // outlive the node. A moved-from Pass may only be assigned or destroyed.
  class TRIVET_EXPORT Pass {
   public:
    Pass(Pass&&) noexcept = default;
    Pass& operator=(Pass&& other) noexcept;
    ~Pass();

    // Returns the shard that this pass keeps from moving.
    ShardId shard() const;

    // Returns the nodes, besides this node, that must have the write before you
    // answer the client. After a node has died, the list is shorter until that
    // node's copy is rebuilt. The order can differ between passes: a node whose
    // write has just failed comes last.
    const std::vector<std::string>& others() const;

    // Returns a new stamp for one write. Send a shard's writes in the order of
    // their stamps.
    // REQUIRES: the Pass came from Write.
    ShardStamp NextStamp() const;

   private:
    friend class ShardNode;
    explicit Pass(std::shared_ptr<internal::ShardGate> gate);
    std::shared_ptr<internal::ShardGate> gate_;
    const std::vector<std::string>* others_;  // Owned by the gate.
  };

  // Keeps a shard's data on this node while you read it. While a ReadPass
  // exists, the shard can still move to another node, but this node neither
  // calls ShardHost::Drop for the shard, nor lets a later move replace the
  // data. Writes go on meanwhile. A ReadPass may outlive the node.
  class TRIVET_EXPORT ReadPass {
   public:
    ReadPass(ReadPass&&) noexcept = default;
    ReadPass& operator=(ReadPass&& other) noexcept;
    ~ReadPass();

   private:
    friend class ShardNode;
    explicit ReadPass(std::shared_ptr<internal::ShardGate> gate);
    std::shared_ptr<internal::ShardGate> gate_;
  };

  // A pass or an error. Store it in a variable, which may also be a plain
  // absl::StatusOr. `Write(key, seen).ok()` does not compile, because the pass
  // would end before the data is used.
  template <typename T>
  class [[nodiscard]] PassOr : public absl::StatusOr<T> {
   public:
    using absl::StatusOr<T>::StatusOr;
    // Returns whether there is a pass.
    bool ok() const& { return absl::StatusOr<T>::ok(); }
    bool ok() && = delete;
  };

  // Starts a node, which joins the cluster in the background. Health shows its
  // progress. `host` may be called before Join returns. The pointers must
  // outlive the node. The table assigns shards to the id `self.id`, so a node
  // must keep its id across restarts to keep its shards. `self.zone` may be
  // empty; see ShardOptions::spread_over_zones. Fails with kInvalidArgument if:
  //   * an option is invalid, the id is empty, or the id or the zone exceeds
  //     255 bytes;
  //   * the data is on disk (ShardOptions::kept_data), and `local` is null,
  //     unless there is only one replica and `begin_anew` is set;
  //   * both `local` and `create_table` are set.
  // The last two rules do not apply in a testing::Simulation.
  static absl::StatusOr<std::unique_ptr<ShardNode>> Join(
      Executor* executor, VersionedStore* store, LockBackend* locks,
      ShardHost* host, RingNode self, const ShardOptions& options);

  // Stops serving, releases the node's leases, and waits for host methods that
  // are running on other threads. Unless HasLeft is true, the cluster treats
  // the destruction as the node's death.
  ~ShardNode();
  ShardNode(const ShardNode&) = delete;
  ShardNode& operator=(const ShardNode&) = delete;

  // Returns the shard to which `key` belongs.
  ShardId ShardOf(std::string_view key) const;

  // Returns the shards that this node leads, in ascending order. Empty while
  // the node is not a member. The list can be outdated as soon as it is
  // returned, so each request still needs Write or Read. May be called from the
  // host's methods.
  std::vector<ShardId> LedShards() const;

  // Checks whether this node may serve a client's write of `key`. `seen` is the
  // client's ShardRouter::Route::seen, or 0. Errors:
  //   kUnavailable         Retry. The shard is not ready, is moving, has too
  //                        few copies for a write, or waits for the dead nodes
  //                        that the message names.
  //   kFailedPrecondition  Another node leads the shard; refresh the route.
  PassOr<Pass> Write(std::string_view key, uint64_t seen);

  // Like Write, but for a read. Hold the ReadPass until you have read the data.
  PassOr<ReadPass> Read(std::string_view key, uint64_t seen);

  // Checks whether this node may store data that another node has sent with
  // `stamp`. Hold the returned Pass while you store the data. Apply a shard's
  // data in the order in which it was admitted. The latest stamp can be
  // admitted more than once, so that a Send may consist of several messages.
  //   kUnavailable         This node is not ready for the data.
  //   kFailedPrecondition  The stamp is stale.
  //   kInvalidArgument     There is no such shard.
  PassOr<Pass> Admit(const ShardStamp& stamp);

  // Tells this node whether a write under `pass` has succeeded on the copy that
  // `node` holds. `node` may be this node itself. Report a write that took too
  // long as failed. Send the write to every node in Pass::others() and report
  // each result, even after one write has failed. This node needs all results
  // to tell a fault of its own from a fault of another node.
  //
  // A node is *evicted* if more than a quarter of the writes to it keep failing
  // for `ttl` + `give_up_after` + 2 * `patience` (see ShardOptions). An evicted
  // node loses its copies of the shards that this node leads, provided that
  // each shard keeps `min_copies` copies. If a shard has only `min_copies`
  // copies, the failing copy is not removed, but moves to a node that has no
  // copy of the shard. HostErrors and `trivet shards status` name the failing
  // node before it is evicted. A node that two leaders have evicted also gives
  // up the shards that it leads.
  void NoteWrite(const Pass& pass, std::string_view node,
                 const absl::Status& result);

  // Sets the node's share of the shards. To leave the cluster, set the weight
  // to 0 and wait until HasLeft is true. A node can leave only if the cluster
  // has at least `replicas` other nodes, unless ShardOptions::stateless is set.
  //
  // With ShardOptions::local, a weight of 0 lasts across restarts, until you
  // set another weight or run `trivet shards undrain`. A node with
  // ShardOptions::local also drops no data during the first 3 * `ttl` after it
  // has joined, which can delay HasLeft.
  void SetWeight(uint32_t weight);

  // Returns whether the node has left the cluster after SetWeight(0). A
  // stateless node with the weight 0 has also left once it loses its lease, for
  // example because the store is down.
  bool HasLeft() const;

  // For a restart, call PrepareStop, and destroy the node once IsReadyToStop is
  // true, which takes about `ttl` at most. The other copies then take over at
  // once, and not after `give_up_after`. This process serves no more shards.
  // After the restart, the node's shards are sent to it again. The takeover is
  // quick only with ShardHost::Tell.
  //
  // If one of the node's shards lacks a copy, or has only `min_copies` copies,
  // the node keeps serving instead. Its data may therefore still be needed, so
  // do not discard its disk.
  void PrepareStop();

  // Returns whether you may destroy the node after PrepareStop.
  bool IsReadyToStop() const;

  // Makes the node read the table soon, if `version` is newer than the version
  // of the table that the node has read last. See ShardHost::Tell.
  void Heard(uint64_t version);

  // Returns OK while the node is a member. Otherwise the error says what the
  // node waits for. The node keeps trying after kUnavailable, after kNotFound
  // (there is no table), and after errors of the shared stores. The following
  // errors stop the node, which then drops no data:
  //   kDataLoss            The table is damaged, deleted or rolled back. With
  //                        ShardOptions::local, the node resumes after `trivet
  //                        shards recover`, unless `local` itself has failed.
  //   kUnimplemented       A newer version of trivet wrote the table.
  //   kFailedPrecondition  The settings stored in the table differ from this
  //                        node's options, or the disk belongs to another node,
  //                        table or store.
  //   kResourceExhausted   The table has no room for this node, or the disk of
  //                        ShardOptions::local is full.
  //   kAborted             Another process has joined with this id.
  absl::Status Health() const;

  // Returns whether the node has stopped permanently. If it has, the process
  // should exit and be restarted. Returns false while the cluster waits for an
  // operator to rebuild the table with ShardRouter::Recover, because that call
  // needs running nodes.
  bool HasStopped() const;

  // Returns a warning for each setting that can lose data, such as a
  // ShardOptions::min_copies of 1 with several replicas, and if the program
  // never sends its writes to Pass::others. Also warns if the node
  // cannot publish its status in the shared store, or cannot publish or read
  // the nodes' zones there. A mere outage of the store is no warning; Health
  // reports it.
  std::vector<std::string> SafetyWarnings() const;

  // Returns the calls of the ShardHost that fail or hang, the latest first. The
  // list has at most one call for each shard. These errors do not affect
  // Health. An error is removed when its call succeeds, or when the node has
  // had no reason to retry the call for about twice ShardOptions::avoid_for.
  std::vector<ShardHostError> HostErrors() const;
  // The status of the first entry of HostErrors, or OK if there is none.
  absl::Status LastHostError() const;

  // Returns the node's counters, from the table that it read last. Does no I/O.
  ShardCounters Counters() const;

  // Describes the cluster, from the table that the node read last. Does no I/O.
  // The report has a note while the node's status or the zones cannot be
  // written.
  ShardReport Report() const;

 private:
  class Impl;
  explicit ShardNode(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_SHARDS_SHARD_NODE_H_
