// SPDX-License-Identifier: Apache-2.0
//
// The stored formats of three values: a node's mark, which reveals an outdated
// disk; a node's status, which operators read; and the zones of all nodes. All
// are version 1 (shard_node_v1.txt and shard_zones_v1.txt in tests/golden).
//
//   mark    "TVM1" | table | id | u64 series | count | table_version
//                  | is_accepted | must_yield | crc
//   status  "TVN1" | drain | twin_beats | u64 process | short_runs
//                  | count, notes | crc
//   note    kind | shard + 1, or 0 | text
//   zones   "TVZ1" | count, pairs of id and zone in the order of the ids | crc
//
// Numbers are varints, except those preceded by `u64`. Each string is preceded
// by its size. See frame.h for `crc`.

#ifndef TRIVET_SRC_PARTS_SHARDS_TABLE_NODE_FORMAT_H_
#define TRIVET_SRC_PARTS_SHARDS_TABLE_NODE_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A node's mark: a counter that the node keeps both on its disk and in the
// shared register TABLE/disk/ID. The node regularly increments both. A disk
// with a lower count than the register is therefore outdated. See
// counter_machine.h.
struct DiskCounter {
  std::string table;
  std::string id;
  // A random id that tells this mark from those of other clusters.
  uint64_t series = 0;
  uint64_t count = 0;
  // Always written as 0, because a node saves the whole table on its disk, in a
  // NodeRecord. A mark of release 0.13 or older can instead hold the latest
  // version of the table that its node had seen. That node kept no NodeRecord,
  // so any table that is saved on its disk is outdated.
  uint64_t table_version = 0;
  // Whether an operator has allowed the node to join with its outdated disk.
  bool is_accepted = false;
  // Whether the node must give up its copy of each shard that has a live copy
  // on another node, before it joins (S18). Set when the node is allowed to use
  // an outdated disk, by `trivet shards accept` or by ShardOptions::begin_anew.
  bool must_yield = false;
};

// Whether `session` belongs to `process`. A process is identified by its first
// session, and its later sessions count up from that number.
inline bool IsSessionOf(uint64_t process, uint64_t session) {
  return process != 0 && session - process <= UINT32_MAX;
}

// A node's warnings for operators, and whether the node is to be drained of its
// shards. Stored in TABLE/status/ID. See status_machine.h.
struct NodeStatus {
  enum class Drain { kNone, kUntilRestart, kLasting };
  // The subject of a note. Only the notes that affect an operator's command
  // have a topic other than kOther.
  enum class Topic {
    kOther,
    kOpenFails,  // ShardHost::Open fails or hangs.
  };
  struct Note {
    std::string kind;  // As in ShardReport::Note.
    std::string text;
    std::optional<ShardId> shard = std::nullopt;
    Topic topic = Topic::kOther;  // Not stored; DecodeStatus derives it.
  };

  // Whether the process that has this session wrote the status.
  bool IsOf(uint64_t session) const { return IsSessionOf(process, session); }

  Drain drain = Drain::kNone;
  // A heartbeat count. It is incremented by a second process that was started
  // with this node's id, and that waits for the node's lease.
  uint64_t twin_beats = 0;
  // The first session of the process that wrote this status.
  uint64_t process = 0;
  // How many of the node's latest processes in a row ran only briefly.
  uint64_t short_runs = 0;
  std::vector<Note> notes = {};
};

// Stored in TABLE/zones: the zone of each id. See zone_machine.h.
using NodeZones = std::map<std::string, std::string>;
inline constexpr size_t kZoneSizeMax = 255;

TRIVET_EXPORT std::string DiskCounterKey(const std::string& table,
                                         const std::string& id);
TRIVET_EXPORT std::string StatusKey(const std::string& table,
                                    const std::string& id);
TRIVET_EXPORT std::string ZonesKey(const std::string& table);

TRIVET_EXPORT std::string EncodeDiskCounter(const DiskCounter& mark);
TRIVET_EXPORT std::string EncodeStatus(const NodeStatus& status);
TRIVET_EXPORT std::string EncodeZones(const NodeZones& zones);

// These functions return a default value if the register was never written.
//   kDataLoss       The value is damaged.
//   kUnimplemented  A newer version of trivet wrote it.
TRIVET_EXPORT absl::StatusOr<DiskCounter> DecodeDiskCounter(
    const VersionedValue& stored);
TRIVET_EXPORT absl::StatusOr<NodeStatus> DecodeStatus(
    const VersionedValue& stored);
TRIVET_EXPORT absl::StatusOr<NodeZones> DecodeZones(
    const VersionedValue& stored);

// Adds the register's key to an error.
absl::Status OfRegister(const std::string& key, const absl::Status& status);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_TABLE_NODE_FORMAT_H_
