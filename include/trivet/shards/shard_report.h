// SPDX-License-Identifier: Apache-2.0
//
// The state of a sharded service, for operators and monitoring.

#ifndef TRIVET_SHARDS_SHARD_REPORT_H_
#define TRIVET_SHARDS_SHARD_REPORT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// A summary of the table.
struct ShardReport {
  // A node, with the number of its copies and of the shards that it leads.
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
  //   no_local      It keeps data without ShardOptions::local.
  //   no_rights     It may not read the registers that protect the table.
  //   other_locks   It and another node use different lock stores.
  //   one_copy      It acknowledges writes that only one of several copies has.
  //   fewer_copies  The table has fewer copies than its ShardOptions::replicas.
  //   no_status     Its status is missing or unreadable.
  //   not_joined    It waits to join, or has stopped. Its process may be gone.
  //   duplicate_id  A second process has its id.
  //   host_error    A call of its host fails or hangs.
  //   no_shards     It is a member, and waits for its first shards.
  //   read_only     It leads shards with fewer live copies than `min_copies`.
  //   awaits        It lets shards wait for a dead node; see `rebuild_after`.
  //   no_zone       It has no zone while others do, or cannot read the zones.
  //   zone_typo     Its zone differs from another only in case or punctuation.
  //   few_zones     It shares a zone, and there are fewer zones than copies.
  //   best_copy     It has the newest remaining copy of lost shards.
  //   absent        It has left the table, and may have copies of lost shards.
  //   drain         Its weight is 0. The text gives the state of the drain.
  struct Note {
    std::string node;
    std::string kind;
    std::string text;
  };

  uint64_t version = 0;  // 0: no table has been read.
  size_t shards = 0;
  size_t replicas = 0;
  std::vector<Member> nodes;
  std::vector<Move> moves;
  // The shards that lack copies, each with its number of live copies.
  std::map<ShardId, size_t> short_of_copies;
  // For each set of dead nodes, the number of shards whose copies are all on
  // exactly those nodes.
  std::map<std::vector<std::string>, size_t> waiting_for = {};
  std::vector<Note> notes = {};  // Filled in only by ShardRouter::Diagnose.
  // The shards with several copies in one zone, although another zone has room.
  // ShardRouter::Report leaves this list and the nodes' zones empty.
  std::vector<ShardId> crowded = {};
  // Empty unless the cluster has stopped and waits for ShardRouter::Recover. It
  // then gives the cause, and the fields above may be wrong or empty.
  std::string alarm = {};
  // The nodes that have answered the alarm, and are ready for the recovery.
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
  // "Open", "SendAhead", "Send" or "Drop". It is "Pass" if a ShardNode::Pass is
  // held for so long that it blocks those calls, and "Write" for failures that
  // were reported with ShardNode::NoteWrite.
  std::string call;
  std::vector<std::string> peers;  // The receiver, or the other copies.
  absl::Duration age;              // How long the call has failed or hung.
  // The host's error. Its message also repeats the fields above.
  absl::Status status;
};

// A node's shards and its calls of the host, for monitoring.
struct ShardCounters {
  // The number of copies that the table lists on the node, and the number of
  // shards that the node leads.
  size_t copies = 0;
  size_t leads = 0;
  // Finished calls of the host since Join, and the failures among them.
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

#endif  // TRIVET_SHARDS_SHARD_REPORT_H_
