// SPDX-License-Identifier: Apache-2.0
//
// The values that let a cluster outlive its table. All are version 1
// (tests/golden/shard_cluster_v1.txt).
//
//   head    "TVH1" | u64 cluster | u64 era | u64 alarm | cause
//                  | answered | marked | crc
//   floor   "TVF1" | clock | count, pairs of u64 run and clock | crc
//   record  "TVR1" | body | u64 run | crc
//   body    u64 cluster | table, or "" | count, one code for each shard
//   code    0 for no copy, else 1 + (its epoch XOR that of the table's row)
//   date    "TVT1" | u64 seconds since 1970 | crc
//
//   answer  "TVA1" | u64 process | replicas | min_copies | has_local
//                  | is_behind | u64 alarm | u64 loss | mark | body
//                  | u64 date | crc
//
// Numbers are varints unless marked, and a string follows its size. `table` and
// `mark` are strings in the formats of table_format.h and node_format.h.
// `answered` and `marked` are each a count and the ids in ascending order.

#ifndef TRIVET_SRC_SHARDS_TABLE_CLUSTER_FORMAT_H_
#define TRIVET_SRC_SHARDS_TABLE_CLUSTER_FORMAT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/shards/table/node_format.h"
#include "src/shards/table/shard_table.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Stored in TABLE/head.
struct ClusterHead {
  uint64_t cluster = 0;  // Random. 0: there is no head.
  uint64_t era = 0;      // Equals `cluster` until the first recovery.
  uint64_t alarm = 0;    // Random. Unless it is 0, all nodes stop.
  std::string cause = {};
  std::set<std::string> answered = {};  // The nodes that answered the alarm.
  // The members that have had a mark. It outlasts a node's own registers.
  std::set<std::string> marked = {};
};

// Stored in TABLE/floor/ERA/ID. See record_machine.h.
struct NodeFloor {
  // A process that has saved records, from the table with this clock on.
  struct Run {
    uint64_t id = 0;
    uint64_t first_clock = 0;
  };

  uint64_t clock = 0;
  std::vector<Run> runs = {};  // The latest ones, oldest first.
};

// Stored on a node's disk. See record_machine.h.
struct NodeRecord {
  // For each copy on the disk, the epoch last opened; 0 if it was only
  // received.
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
  ShardTable table = {};  // The latest that the node has acted on.
  Held held = {};
  uint64_t run = 0;  // The process that saved it. An answer leaves it out.
};

// Stored in TABLE/answer/ID. See answer_machine.h.
struct NodeAnswer {
  uint64_t process = 0;   // As in NodeStatus.
  uint32_t replicas = 0;  // These three are the node's options.
  uint32_t min_copies = 0;
  bool has_local = false;
  bool is_behind = false;  // It waits with an empty disk or a backup.
  uint64_t alarm = 0;      // The one that it answers.
  uint64_t loss = 0;       // The LossDigest of its table.
  DiskCounter mark = {};   // From its disk, with `alarm` or `is_behind`.
  NodeRecord record = {};  // With `alarm`. Otherwise at most `held`.
  uint64_t date = 0;       // With `mark`. 0: unknown.
};

inline constexpr char kLocalRecordKey[] = "shard-record";
// When the node last raised its mark, by its own clock. It tells a backup from
// a later disk.
inline constexpr char kLocalDateKey[] = "shard-date";
TRIVET_EXPORT std::string HeadKey(const std::string& table);
TRIVET_EXPORT std::string FloorKey(const std::string& table, uint64_t era,
                                   const std::string& id);
TRIVET_EXPORT std::string AnswerKey(const std::string& table,
                                    const std::string& id);

// 16 hexadecimal digits.
TRIVET_EXPORT std::string ClusterText(uint64_t cluster);

TRIVET_EXPORT std::string EncodeHead(const ClusterHead& head);
TRIVET_EXPORT std::string EncodeFloor(const NodeFloor& floor);
TRIVET_EXPORT std::string EncodeRecord(const NodeRecord& record);
TRIVET_EXPORT std::string EncodeDate(uint64_t seconds);
TRIVET_EXPORT std::string EncodeAnswer(const NodeAnswer& answer);

// These work like DecodeDiskCounter.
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

#endif  // TRIVET_SRC_SHARDS_TABLE_CLUSTER_FORMAT_H_
