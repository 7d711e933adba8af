// SPDX-License-Identifier: Apache-2.0
//
// The stored values with which a cluster detects a lost or restored table, and
// rebuilds it.
//
// DESIGN.md has the details under "Marks and recovery". All formats are version
// 1 (tests/golden/shard_cluster_v1.txt).
//
//   head    "TVH1" | u64 cluster | u64 era | u64 alarm | cause
//                  | answered | marked | crc
//   floor   "TVF1" | clock | count, pairs of u64 run and clock | crc
//   record  "TVR1" | body | u64 run | crc
//   body    u64 cluster | table, or "" | count, one code for each shard
//   code    0 for no copy, else 1 + (the copy's epoch XOR its row's epoch)
//   date    "TVT1" | u64 seconds since 1970 | crc
//
//   answer  "TVA1" | u64 process | replicas | min_copies | has_local
//                  | is_behind | u64 alarm | u64 loss | mark | body
//                  | u64 date | crc
//
// Numbers are varints, except those preceded by `u64`. Each string is preceded
// by its size. `table` and `mark` are strings in the formats of table_format.h
// and node_format.h. `answered` and `marked` are each a count, followed by the
// ids in ascending order.

#ifndef TRIVET_SRC_PARTS_SHARDS_TABLE_CLUSTER_FORMAT_H_
#define TRIVET_SRC_PARTS_SHARDS_TABLE_CLUSTER_FORMAT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/parts/shards/table/node_format.h"
#include "src/parts/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The head: the id and the state of the whole cluster. Stored in TABLE/head.
struct ClusterHead {
  uint64_t cluster = 0;  // A random id. 0 means that there is no head.
  // A random id that each recovery replaces. It starts equal to `cluster`.
  uint64_t era = 0;
  uint64_t alarm = 0;  // 0, or the random id of an alarm that stops all nodes.
  std::string cause = {};
  // The nodes that have published their answer to the current alarm.
  std::set<std::string> answered = {};
  // The nodes that have stored a disk mark (see DiskCounter). If a listed node
  // starts on a disk without a mark, it has lost its disk. The list reveals
  // that loss even if the node's own registers were deleted too (S53).
  std::set<std::string> marked = {};
};

// A node's floor: the clock of the latest table that the node has saved on its
// disk. A stored table with a lower clock is outdated. Stored in
// TABLE/floor/ERA/ID. See record_machine.h.
struct NodeFloor {
  // A process of this node that has saved tables on the disk. `first_clock` is
  // the clock of the first table that it saved.
  struct Run {
    uint64_t id = 0;
    uint64_t first_clock = 0;
  };

  uint64_t clock = 0;
  std::vector<Run> runs = {};  // The latest processes, oldest first.
};

// A node's record: its latest table, and the list of its copies. Stored on the
// node's disk. See record_machine.h.
struct NodeRecord {
  // For each shard that has a copy on the disk, the epoch in which the node
  // last opened that copy. 0 means that the copy was received and never opened.
  using Held = std::vector<std::optional<uint64_t>>;

  bool has_table() const { return !table.rows.empty(); }
  bool HoldsAny() const {
    return std::any_of(held.begin(), held.end(),
                       [](const auto& epoch) { return epoch.has_value(); });
  }
  std::optional<uint64_t> HeldEpoch(size_t shard) const {
    return shard < held.size() ? held[shard] : std::nullopt;
  }

  uint64_t cluster = 0;
  ShardTable table = {};  // The latest table that the node has acted on.
  Held held = {};
  // The NodeFloor::Run::id of the process that saved the record. This field is
  // omitted when the record is stored within a NodeAnswer.
  uint64_t run = 0;
};

// A node's answer: the facts that only this node knows, and that the operator's
// commands need. Stored in TABLE/answer/ID. See answer_machine.h.
struct NodeAnswer {
  // The process that wrote the answer, identified by its first
  // ShardMember::session.
  uint64_t process = 0;
  // These three are copied from the ShardOptions of the node.
  uint32_t replicas = 0;
  uint32_t min_copies = 0;
  bool has_local = false;
  // Whether the node cannot join because its disk is empty or a backup.
  bool is_behind = false;
  // The id of the alarm that the node is answering, or 0.
  uint64_t alarm = 0;
  // ShardTable::LossDigest of the node's table. It shows for which set of lost
  // shards the node has reported its copies.
  uint64_t loss = 0;
  // The mark on the node's disk. Set only if `alarm` or `is_behind` is set.
  DiskCounter mark = {};
  // The node's record. It is complete if `alarm` is set. Otherwise all its
  // fields except `held` are empty.
  NodeRecord record = {};
  // When the node last incremented `mark`, in seconds since 1970. 0 if unknown.
  uint64_t date = 0;
};

inline constexpr char kLocalRecordKey[] = "shard-record";
// The key, in the node's local store, of the time of day at which the node last
// incremented its disk mark. That time distinguishes a backup from a newer
// disk.
inline constexpr char kLocalDateKey[] = "shard-date";
TRIVET_EXPORT std::string HeadKey(const std::string& table);
TRIVET_EXPORT std::string FloorKey(const std::string& table, uint64_t era,
                                   const std::string& id);
TRIVET_EXPORT std::string AnswerKey(const std::string& table,
                                    const std::string& id);

// Returns the cluster id as 16 hexadecimal digits.
TRIVET_EXPORT std::string ClusterText(uint64_t cluster);

TRIVET_EXPORT std::string EncodeHead(const ClusterHead& head);
TRIVET_EXPORT std::string EncodeFloor(const NodeFloor& floor);
TRIVET_EXPORT std::string EncodeRecord(const NodeRecord& record);
TRIVET_EXPORT std::string EncodeDate(uint64_t seconds);
TRIVET_EXPORT std::string EncodeAnswer(const NodeAnswer& answer);

// These functions return a default value if the register was never written.
//
//   kDataLoss       The value is damaged.
//   kUnimplemented  A newer version of trivet wrote it.
TRIVET_EXPORT absl::StatusOr<ClusterHead> DecodeHead(
    const VersionedValue& stored);
TRIVET_EXPORT absl::StatusOr<NodeFloor> DecodeFloor(
    const VersionedValue& stored);
TRIVET_EXPORT absl::StatusOr<NodeRecord> DecodeRecord(
    const VersionedValue& stored);
TRIVET_EXPORT absl::StatusOr<uint64_t> DecodeDate(const VersionedValue& stored);
TRIVET_EXPORT absl::StatusOr<NodeAnswer> DecodeAnswer(
    const VersionedValue& stored);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_SHARDS_TABLE_CLUSTER_FORMAT_H_
