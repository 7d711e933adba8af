// SPDX-License-Identifier: Apache-2.0
//
// The keys and values that trivet keeps in a KeyValueStore. This is a stored
// format; DESIGN.md describes it, under "Layout".

#ifndef TRIVET_SRC_PARTS_EMBED_JOURNAL_LAYOUT_H_
#define TRIVET_SRC_PARTS_EMBED_JOURNAL_LAYOUT_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

inline constexpr char kLayoutVersion[] = "1";
inline constexpr char kClusterLayoutVersion[] = "2";
inline constexpr char kReplicasLayoutVersion[] = "3";

enum class Table : char {
  kBranch = 'b',
  kClock = 'c',
  kCounter = 'd',
  kKeyByAge = 'e',
  kFormat = 'f',
  kHost = 'h',
  kRequestKey = 'k',
  kLogHead = 'l',
  kMarkers = 'm',
  kName = 'n',
  kProbe = 'p',
  kRecord = 'r',
  kTerm = 's',
  kTally = 't',
  kRegister = 'v',
  kFloor = 'w',
  kRetired = 'x',

  // Only a Cluster writes these; see src/parts/cluster/DESIGN.md.
  kReceiptByAge = 'a',
  kNodes = 'g',
  kMark = 'o',
  kReceipt = 'q',
  kProgress = 'u',
  // Only ReplicatedRows writes these; see src/parts/replicas/DESIGN.md.
  kGroupRule = 'G',
  kLocalRegister = 'M',
  kShard = 'S',
};

// Keys contain this id instead of the name of a coordinator or participant, so
// that they stay short.
using NameId = uint32_t;

// Builds a key from the reserved prefix, the table's letter and `numbers`. The
// numbers are big-endian, so that keys sort in numeric order.
template <typename... Numbers>
std::string KeyOf(Table table, Numbers... numbers) {
  constexpr std::string_view kPrefix = KeyValueStore::kReservedPrefix;
  std::array<char, kPrefix.size() + 1 + (sizeof(Numbers) + ... + 0)> key = {};
  size_t size = kPrefix.copy(key.data(), kPrefix.size());
  const auto append = [&](uint64_t number, size_t bytes) {
    while (bytes-- > 0) key[size++] = static_cast<char>(number >> (8 * bytes));
  };
  append(static_cast<uint8_t>(table), 1);
  (append(numbers, sizeof(numbers)), ...);
  return {key.data(), size};
}

// Returns the first key after all keys that start with `prefix`. The prefix
// must be one of trivet's own keys.
inline std::string EndOf(std::string prefix) {
  while (prefix.back() == '\xFF') prefix.pop_back();
  prefix.back() = static_cast<char>(static_cast<uint8_t>(prefix.back()) + 1);
  return prefix;
}

inline std::string KeyOfRetired(const std::string& node) {
  return KeyOf(Table::kRetired) + node;
}

inline bool IsOwnKey(std::string_view key) {
  constexpr std::string_view kPrefix = KeyValueStore::kReservedPrefix;
  return key.substr(0, kPrefix.size()) == kPrefix;
}

// Returns whether `key` is the key of a *node-local row*. Such a row holds the
// user's data, and stays on its node. Its key sorts after all of trivet's
// tables. IsOwnKey is also true for the key, because kLocalPrefix starts with
// kReservedPrefix.
inline bool HasLocalPrefix(std::string_view key) {
  constexpr std::string_view kPrefix = KeyValueStore::kLocalPrefix;
  return key.substr(0, kPrefix.size()) == kPrefix;
}

// Returns whether the Journal caches the entry with this key. The tables below
// are cached because nearly every operation reads them. All of them are small
// except kMarkers, so the Journal evicts the entries of kMarkers from time to
// time.
inline bool IsCached(std::string_view key) {
  constexpr size_t kAt = KeyValueStore::kReservedPrefix.size();
  if (key.size() <= kAt || !IsOwnKey(key)) return false;
  const auto table = static_cast<Table>(key[kAt]);
  return table == Table::kName || table == Table::kLogHead ||
         table == Table::kTerm || table == Table::kTally ||
         table == Table::kProgress || table == Table::kMarkers;
}

// This entry holds a name (of a node, coordinator or participant), or one
// record of a log.
struct BytesEntry {
  std::string bytes;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.bytes);
  }
};

// The store's clock counts the microseconds for which the store has been open.
// All stored times are on this clock.
struct ClockEntry {
  uint64_t time = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.time);
  }
};

struct LogHeadEntry {
  Epoch epoch = 0;
  LogIndex first = 1;
  LogIndex last = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.epoch, self.first, self.last);
  }
};

// This entry holds a resource's id and its current epoch. The epoch fences off
// old instances of the resource's participant: the resource rejects their
// calls, which have an earlier epoch.
struct TermEntry {
  std::string id;
  Epoch epoch = 0;
  bool has_markers = false;
  std::optional<std::string> database;  // See Resource::JoinDatabases.

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.id, self.epoch, self.has_markers, self.database);
  }
};

// The rows that a transaction has read or written, by key. The value is the
// pending write, or nullopt if the row was only read.
using TouchedRows = std::map<std::string, std::optional<KeyValueStore::Value>>;

struct BranchEntry {
  TxnId id;
  std::string key;
  std::string work;
  std::string result;
  TouchedRows rows;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.id.coordinator, self.id.number, self.key, self.work, self.result,
          self.rows);
  }
};

struct RequestEntry {
  std::string work;
  std::string result;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.work, self.result);
  }
};

// The handler has refused `work` with this code and message. RequestKeys says
// under which key this entry is stored.
struct RefusalEntry {
  std::string work;
  absl::StatusCode code = absl::StatusCode::kFailedPrecondition;
  std::string reason;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.work, self.code, self.reason);
  }
};

// A bitmap for 64 consecutive transaction numbers. Each set bit is a *marker*,
// which records that the transaction has committed in this store.
struct MarkersEntry {
  static constexpr uint64_t kNumbers = 64;
  TxnNumber first;
  uint64_t marked = 0;
  // A subset of `marked`: the commits that this store has lost. A bit is set
  // here when an operator accepts the loss of that commit.
  uint64_t lost = 0;
  uint64_t time = 0;  // The latest marker was set at this time.

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.first, self.marked, self.lost, self.time);
  }
};

// The stored form of a Tally, which counts one coordinator's commits; see
// src/txn/audit/tally.h.
struct TallyEntry {
  std::string coordinator;
  TxnNumber horizon;
  std::optional<uint64_t> count;  // A negative count is in two's complement.
  TxnNumber origin;
  std::string finding;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.coordinator, self.horizon, self.count, self.origin,
          self.finding);
  }
};

// Each lock is stored in a versioned register (a RegisterEntry), which is
// deleted once the lock has been free for a while. This entry holds the highest
// version of any deleted register. A lock without a register continues from
// this version.
struct FloorEntry {
  uint64_t version = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.version);
  }
};

struct RegisterEntry {
  std::string key;
  std::string value;
  uint64_t version = 0;
  uint64_t time = 0;
  // The id of the RegisterRequest that made the latest write to this register,
  // or 0 if the write did not come from a RegisterRequest.
  uint64_t request = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.key, self.value, self.version, self.time, self.request);
  }
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_JOURNAL_LAYOUT_H_
