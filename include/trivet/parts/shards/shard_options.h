// SPDX-License-Identifier: Apache-2.0
//
// ShardOptions: the layout and timing of a sharded service.

#ifndef TRIVET_PARTS_SHARDS_SHARD_OPTIONS_H_
#define TRIVET_PARTS_SHARDS_SHARD_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class EventLog;  // In trivet/host/event_log.h.

// Begin with Durable or Stateless. For data in memory, see `kept_data`.
struct TRIVET_EXPORT ShardOptions {
  // Returns the options for data on disk. A shard accepts writes only while a
  // majority of its `replicas` copies is live. A dead node has a minute to
  // reboot before its copies are rebuilt elsewhere, and each node sends up to
  // eight shards at a time. See `local` and `rebuild_after`. Create the table
  // once, with `trivet shards create`.
  static ShardOptions Durable(VersionedStore* local, uint32_t replicas);

  // Advanced: the usual way to divide work is Partitions. Use this beyond its
  // limits.
  //
  // Returns the options for shards that have work to do but no data, such as
  // shards of devices to poll. Shards are balanced within seconds, and nodes
  // may have a new id at each start. Start a shard's work in ShardHost::Open,
  // and end it in `on_lost`. See `stateless`.
  static ShardOptions Stateless();

  // The table's key in the store, and the prefix of the cluster's other keys
  // and locks. 1 to 128 bytes.
  std::string table = "shards";

  // Whether a node creates the table if the store has no trace of the cluster.
  // This suits data in memory. ShardNode::Join refuses it together with
  // `local`, because a new node would serve empty shards after a loss of the
  // store. For data on disk, use `trivet shards create`.
  bool create_table = false;

  // `shards`, `replicas` and `begin_anew` are stored in the table when it is
  // created. `trivet shards set-copies` can later change the table's number of
  // copies, to a value that is at least every node's `min_copies`, and at most
  // every node's `replicas`.
  uint32_t shards = 4096;  // 1 to 65,536.
  uint32_t replicas = 1;   // Copies of each shard, 1 to 3.
  // If true, a shard whose copies are all on dead nodes restarts empty on other
  // nodes. If false, the shard waits for one of the dead nodes to return. If no
  // data has to move, use Stateless instead of setting this option yourself.
  bool begin_anew = false;

  // Whether the node still has the data that it had before its restart. For
  // data on disk, leave it true, and set `local`. For data in memory, set it to
  // false, and set `begin_anew` and `create_table`.
  bool kept_data = true;

  // `ttl` is the duration of a node's lease. Once a node's lease has expired,
  // the cluster waits for `give_up_after`, and then declares the node dead.
  absl::Duration ttl = absl::Seconds(5);
  absl::Duration give_up_after = absl::Seconds(2);

  // A node gets shards once it has been up for this long. Each restart or lost
  // lease doubles the wait, up to 16 times this value. If a `stateless` node is
  // drained by setting its weight to 0, its wait returns to this value. During
  // the wait, a node can still get a shard that restarts empty because of
  // `begin_anew`. It can also get a copy that must be rebuilt, if no other node
  // can take that copy.
  //
  // With `begin_anew`, a node with a new id waits at least 2 * `ttl` if another
  // node was declared dead within the last `avoid_for`. Until the first death
  // is declared, a crash loop under new ids looks like a scale-out, and each id
  // can get shards.
  absl::Duration steady = absl::Seconds(10);

  // How often an idle node reads the table, reports its status, and increments
  // its disk mark (see `local`).
  absl::Duration poll = absl::Seconds(5);

  // How long the move of a shard waits for the shard's ShardNode::Pass objects
  // to be destroyed. If the receiving node is to become the shard's leader, the
  // move also waits this long, plus `poll`, for that node to take over.
  absl::Duration patience = absl::Seconds(1);

  // If a shard has failed to move from one node to another, that move is not
  // retried for this long. If a second shard fails to move between the same two
  // nodes, all moves between those nodes pause. A shard with fewer than
  // `min_copies` copies retries after `poll` instead, if no other node can
  // receive it.
  //
  // This time has a second use: a node that has given up its shards because its
  // disk or network fails stays out of the cluster for this long. The node
  // returns earlier if the other nodes cannot take over its shards.
  absl::Duration avoid_for = absl::Seconds(60);

  // `moves` limits how many shards move at a time in the whole cluster.
  // `moves_per_node` limits how many shards move at a time from or to one node.
  // Each limit is 1 to 4,096.
  uint32_t moves = 16;
  uint32_t moves_per_node = 1;

  // The size of the largest value that the store accepts, in bytes. A node
  // refuses to join if the table could become larger than this limit.
  size_t table_size_max = size_t{256} << 10;

  // A store on this node's own disk, such as a FileVersionedStore in the folder
  // of the shards' data. Data on disk requires it. Place it so that it is
  // always lost, copied and restored together with the data. Not owned; must
  // outlive the node.
  //
  // The node keeps the latest table and its mark in `local`. From them, the
  // node notices if its disk is empty, is outdated or belongs to another node.
  // It also notices if the shared store is the wrong one, was lost or was
  // restored.
  VersionedStore* local = nullptr;

  // Puts the copies of each shard into different zones, as far as there are
  // enough zones. Pass each node's zone to ShardNode::Join. A node without a
  // zone counts as a zone of its own. To ignore the zones, clear this option on
  // all nodes.
  bool spread_over_zones = true;

  // A shard refuses writes while it has fewer live copies than this. The value
  // is at most `replicas`. 0 stands for a majority of `replicas` if `local` is
  // set, and for 1 otherwise.
  uint32_t min_copies = 0;

  // How long a shard that lacks one copy waits for the dead node to return,
  // before the copy is rebuilt on another node. Writes go on meanwhile. Set the
  // same value on all nodes.
  //
  // A shard with fewer than `min_copies` live copies is normally rebuilt
  // without this wait. Such a shard waits in only three cases, and may then
  // refuse reads as well as writes:
  // * Another node of the shard has restarted, and the missing node was dead at
  //   the time of that restart or soon after.
  // * The cluster has fewer than `min_copies` live nodes, and `replicas`
  //   exceeds `min_copies`.
  // * The shard's remaining node seems unable to reach the other live nodes.
  //
  // If `rebuild_after` is above zero, a dead node that returns keeps its
  // outdated copy until the shard is sent to it again. The host can then skip
  // the transfer of a shard that has not changed.
  absl::Duration rebuild_after = absl::ZeroDuration();

  // Receives the changes of the node's Health, SafetyWarnings and HostErrors.
  // Null stands for ProcessLog(), which writes to stderr. Not owned; must
  // outlive the node.
  const EventLog* event_log = nullptr;

  // Called once when this node stops leading a shard for which it has called
  // ShardHost::Open as the leader. The call comes even if that Open has not
  // finished. The node leads the shard again only after another Open.
  //
  // `on_lost` runs on the executor or in the node's destructor, and must not
  // block. It is called before another node opens the shard as its leader,
  // unless this process or its executor stalls for longer than the lease lasts.
  // Because such a stall is possible, any data that the nodes share needs its
  // own check that refuses a former leader's writes, as with fencing tokens.
  std::function<void(ShardId)> on_lost = nullptr;

  // Whether the shards have no data at all. If true, the nodes recover by
  // themselves from a lost or restored table. They pause for `ttl`, and then
  // start over. Each shard's epoch (see ShardStamp) then continues above all
  // epochs that the nodes have seen. Also, even the last node can leave the
  // cluster. The option requires that `replicas` is 1, `begin_anew` and
  // `create_table` are true, `kept_data` is false, and `local` is null.
  bool stateless = false;

  // Returns OK, or a kInvalidArgument that names the first invalid field.
  // ShardNode::Join also checks `local` and `create_table`.
  absl::Status Validate() const;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_SHARDS_SHARD_OPTIONS_H_
