// SPDX-License-Identifier: Apache-2.0
//
// The stored format of ReplicatedRows; see DESIGN.md, under "Layout".

#ifndef TRIVET_SRC_PARTS_REPLICAS_ENTRIES_H_
#define TRIVET_SRC_PARTS_REPLICAS_ENTRIES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {

// These limits are not configurable, because every replica must be able to
// store whatever its leader has accepted.
inline constexpr size_t kStoreKeyBytesMin = 511;
inline constexpr size_t kRowKeyBytesMax = 480;
inline constexpr size_t kRequestBytesMax = size_t{1} << 20;

// Each key within an Area (see below) starts with one of these letters, which
// says what the entry holds. The exception is kAreaEnd, which is only an upper
// bound: it sorts after all keys of the Area.
inline constexpr char kLog[] = "b";
inline constexpr char kExpiry[] = "e";
inline constexpr char kReceipt[] = "q";
inline constexpr char kRow[] = "r";
inline constexpr char kAreaEnd[] = "s";

// A Position identifies the last batch of writes that a replica has applied.
// Two replicas at the same position have the same data.
struct Position {
  bool operator==(const Position& other) const {
    return number == other.number && epoch == other.epoch && hash == other.hash;
  }
  bool operator!=(const Position& other) const { return !(*this == other); }
  bool operator<(const Position& other) const {
    return std::tie(epoch, number) < std::tie(other.epoch, other.number);
  }

  uint64_t epoch = 0;
  uint64_t number = 0;
  // The hash of the batch. If the shard table is restored from a backup, an
  // epoch can occur a second time. Two different batches can then have the same
  // epoch and number, and only the hash tells them apart.
  uint64_t hash = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.epoch, self.number, self.hash);
  }
};

// A Batch holds the writes of several requests, and is replicated as a whole.
struct Batch {
  Position before;
  uint64_t epoch = 0;
  // The shard's clock: the total number of milliseconds for which the shard has
  // had a leader. This clock measures the age of each Receipt (see below).
  uint64_t clock = 0;
  KeyValueStore::Writes writes;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.before, self.epoch, self.clock, self.writes);
  }
};

// An Area is a range of keys in the store that holds one version of a shard:
// the rows, the stored outcomes of requests, and a log of the most recent
// batches.
struct Area {
  uint32_t id = 0;
  Position at;
  uint64_t clock = 0;
  uint64_t log_first = 1;
  uint64_t log_bytes = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.id, self.at, self.clock, self.log_first, self.log_bytes);
  }
};

// The Head of a shard says which of the shard's areas is *live*. The live area
// holds the replica that this node uses. The other areas are still being
// filled, or are obsolete.
struct Head {
  Area live;
  uint32_t last_area = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.live, self.last_area);
  }
};

// A Receipt stores the outcome of a request under its idempotency key.
struct Receipt {
  uint64_t work_hash = 0;
  bool is_refusal = false;
  std::string text;
  // The code with which the handler has refused the request. It is kOk after a
  // commit, and in the receipts of release 0.13.
  absl::StatusCode refusal_code = absl::StatusCode::kOk;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.work_hash, self.is_refusal, self.text);
    visit.Appended(self.refusal_code);
  }
};

// A LocalRegister is one entry of ShardOptions::local, the VersionedStore in
// which the ShardNode keeps its own state on this node's disk.
struct LocalRegister {
  std::string value;
  uint64_t version = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.value, self.version);
  }
};

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_REPLICAS_ENTRIES_H_
