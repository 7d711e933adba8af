// SPDX-License-Identifier: Apache-2.0
//
// The state of a sharded service, for operators and monitoring.

#ifndef TRIVET_PARTS_SHARDS_SHARD_REPORT_H_
#define TRIVET_PARTS_SHARDS_SHARD_REPORT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A summary of the table.
struct ShardReport {
  // A node that the table lists. `copies` is the number of shards of which it
  // has a copy, and `leads` is the number of shards that it leads.
  struct Member {
    std::string id;
    uint32_t weight = 0;
    bool is_live = false;
    size_t copies = 0;
    size_t leads = 0;
    std::string zone = {};  // Empty if the node has published no zone.
  };
  // A shard that is moving between two nodes.
  struct Move {
    ShardId shard = 0;
    std::string from;
    std::string to;
  };
  // A fact about a node that an operator should know. `kind` is one of the
  // following, in which "it" is the node. Later releases may add more kinds.
  //   other_locks   It and another node use different lock stores.
  //   one_copy      It acknowledges a write when only one of a shard's several
  //                 copies has the write.
  //   fewer_copies  The table specifies fewer copies of each shard than the
  //                 node's ShardOptions::replicas.
  //   no_status     The status that it should publish in the store is missing
  //                 or unreadable.
  //   not_joined    It waits to join, or has stopped. Its process may be gone.
  //   duplicate_id  A second process has its id.
  //   host_error    A call of its host fails or hangs.
  //   no_shards     It is a member, and waits for its first shards.
  //   read_only     It leads shards with fewer live copies than `min_copies`.
  //   awaits        It delays the rebuilding of a dead node's copies; see
  //                 ShardOptions::rebuild_after.
  //   no_zone       It has no zone although other nodes have zones, or it
  //                 cannot read the zones.
  //   zone_typo     Its zone's name differs from another zone's name only in
  //                 case or punctuation.
  //   few_zones     It shares its zone with another node, and the cluster has
  //                 fewer zones than a shard has copies.
  //   best_copy     It has the newest remaining copy of some *lost* shards,
  //                 which are shards without a live copy.
  //   absent        It is no longer in the table, and may have copies of lost
  //                 shards.
  //   drain         Its weight is 0, so that its shards move away. The text
  //                 gives the progress of those moves.
  struct Note {
    std::string node;
    std::string kind;
    std::string text;
  };

  uint64_t version = 0;  // The table's version, or 0 if no table has been read.
  size_t shards = 0;
  size_t replicas = 0;
  std::vector<Member> nodes;
  std::vector<Move> moves;
  // The shards that lack copies, each with its number of live copies.
  std::map<ShardId, size_t> short_of_copies;
  // Counts the shards whose copies are all on dead nodes. Each key is a set of
  // dead nodes, and its value is the number of shards that have their copies on
  // exactly those nodes.
  std::map<std::vector<std::string>, size_t> waiting_for = {};
  std::vector<Note> notes = {};  // Filled in only by ShardRouter::Diagnose.
  // The shards with several copies in one zone, although another zone has room.
  // ShardRouter::Report leaves this list and the nodes' zones empty.
  std::vector<ShardId> crowded = {};
  // The cause of the alarm, or empty if there is none. During an alarm, the
  // cluster waits for ShardRouter::Recover, and the fields above may be wrong
  // or empty.
  std::string alarm = {};
  // The nodes that have reacted to the alarm by reporting what their disks
  // hold. These nodes are ready for the recovery.
  std::vector<std::string> answered = {};
  // The cluster's id. Empty if no node has had ShardOptions::local.
  std::string cluster = {};
  // The table's ShardOptions::begin_anew. If true, the shards in `waiting_for`
  // restart empty on live nodes, without waiting for the dead ones.
  bool begin_anew = false;
};

// A call of the host that failed, or has taken longer than ShardOptions::ttl.
struct ShardHostError {
  ShardId shard = 0;
  // The name of the method: "Open", "SendAhead", "Send" or "Drop". Two more
  // values name no method of the host. "Pass" means that a ShardNode::Pass is
  // held for so long that it blocks those methods. "Write" stands for failures
  // that were reported with ShardNode::NoteWrite.
  std::string call;
  // The other nodes that the call involves: the receiver of the data, or the
  // nodes with the shard's other copies.
  std::vector<std::string> peers;
  absl::Duration age;  // How long the call has failed or hung.
  // The host's error. Its message also repeats the fields above.
  absl::Status status;
};

// A node's shards and its calls of the host, for monitoring.
struct ShardCounters {
  // The number of copies that the table lists on the node, and the number of
  // shards that the node leads.
  size_t copies = 0;
  size_t leads = 0;
  // The numbers of the ShardHost calls that have finished since Join, and of
  // the calls among them that have failed.
  uint64_t opens = 0;
  uint64_t sends = 0;
  uint64_t drops = 0;
  uint64_t failed_opens = 0;
  uint64_t failed_sends = 0;
  uint64_t failed_drops = 0;
  uint64_t pieces = 0;  // Calls of SendAhead.
  uint64_t failed_pieces = 0;
  // The number of shards that the node leads and that have fewer live copies
  // than ShardOptions::min_copies.
  size_t read_only = 0;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_SHARDS_SHARD_REPORT_H_
