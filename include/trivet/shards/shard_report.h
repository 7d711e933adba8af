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
  // A node, and the number of shards that it has and leads.
  struct Member {
    std::string id;
    uint32_t weight = 0;
    bool is_live = false;
    size_t copies = 0;
    size_t leads = 0;
    std::string zone = {};  // Empty if it has published none.
  };
  // A shard that is moving between two nodes.
  struct Move {
    ShardId shard = 0;
    std::string from;
    std::string to;
  };
  // A fact about a node that an operator should know. `kind` is one of these,
  // and later releases may add more:
  //   no_local      It keeps data without ShardOptions::local.
  //   no_rights     It may not read the registers that protect the table.
  //   other_locks   Another node has its leases in another store.
  //   one_copy      It acknowledges writes on one of several copies.
  //   fewer_copies  The table has fewer copies than its ShardOptions::replicas.
  //   no_status     Its status is missing or unreadable.
  //   not_joined    It waits or has stopped. The process may be gone by now.
  //   duplicate_id  A second process has its id.
  //   host_error    A call of its host fails or hangs.
  //   no_shards     It is a member, and waits for its first shards.
  //   read_only     It leads shards with fewer than ShardOptions::min_copies.
  //   awaits        It lets shards wait for a dead node; see rebuild_after.
  //   no_zone       Others have a zone and it has none, or it cannot read them.
  //   zone_typo     Its zone differs from another only in case or punctuation.
  //   few_zones     It shares a zone, and there are fewer zones than copies.
  //   best_copy     It has the newest copy that is left of lost shards.
  //   absent        It has left the table, and may have copies of lost shards.
  //   drain         Its weight is 0. Says what the remaining copies wait for.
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
  std::map<ShardId, size_t> short_of_copies;  // With their live copies.
  // For each set of dead nodes, the number of shards that have no other copy.
  std::map<std::vector<std::string>, size_t> waiting_for = {};
  std::vector<Note> notes = {};  // Only from ShardRouter::Diagnose.
  // The shards with several copies in one zone, although another zone has room.
  // This and the nodes' zones are missing from ShardRouter::Report.
  std::vector<ShardId> crowded = {};
  // Empty unless the cluster has stopped and waits for ShardRouter::Recover.
  // Then it says why, and the table above may be wrong or missing.
  std::string alarm = {};
  std::vector<std::string> answered = {};  // The nodes that are ready for that.
  std::string cluster = {};  // Its id. Empty if no node has had `local`.
  // The shards of `waiting_for` start empty on any live node, and need no disk.
  bool begin_anew = false;
};

// A call of the host that failed, or has taken longer than ShardOptions::ttl.
struct ShardHostError {
  ShardId shard = 0;
  // "Open", "SendAhead", "Send" or "Drop". "Pass" if a ShardNode::Pass is held
  // for so long that it blocks those calls. "Write" after ShardNode::NoteWrite.
  std::string call;
  std::vector<std::string> peers;  // The receiver, or the other copies.
  absl::Duration age;              // Since the first failure in a row.
  // The host's error. Its message also gives the fields above.
  absl::Status status;
};

// A node's shards and its calls of the host, for monitoring.
struct ShardCounters {
  // The node's copies in the table, and those of them that it leads.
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
  // Of `leads`, those with fewer live copies than ShardOptions::min_copies.
  size_t read_only = 0;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SHARDS_SHARD_REPORT_H_
