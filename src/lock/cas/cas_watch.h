// SPDX-License-Identifier: Apache-2.0
//
// A *watch* records since when a lock's register has had the same content. A
// lease that stays unchanged for its whole ttl has expired.
//
// CasWatches are the watches of one process. CasWatchNote is the register in
// which a process leaves the start of its watch, so that a later process with
// the same clock can continue it. It is encoded as:
//
//   "TRVW" | u8 format = 1 | varint version | bytes lease_id | varint count |
//   count * (bytes clock name | u64 time, ns) | u32 CRC-32C of the preceding

#ifndef TRIVET_SRC_LOCK_CAS_CAS_WATCH_H_
#define TRIVET_SRC_LOCK_CAS_CAS_WATCH_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/lock/cas/cas_observation.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct CasWatch {
  // Records that read number `number` returned `seen` at `now`. Returns how
  // long that content has certainly existed, or zero if a later read has
  // overtaken this one.
  absl::Duration Observe(uint64_t number, const CasObservation& seen,
                         MonotonicTime now);

  uint64_t version = 0;
  std::string lease_id;  // After a restore, another lease can reuse a version.
  MonotonicTime since;
  // The age that the store reported at `since`, or zero if that is not trusted.
  absl::Duration age;
  MonotonicTime read_at = MonotonicTime::InfinitePast();

  // The ttl and the token of the lease that was seen at `read_at`. They are
  // kept because that lease may outlive a deleted register.
  absl::Duration ttl;
  uint64_t token = 0;

  uint64_t read = 0;  // The number of the latest read.
  bool has_read_note = false;
};

// An LRU cache. Eviction is safe: it only restarts the wait for a takeover.
// Thread-compatible.
class CasWatches {
 public:
  // Returns the watch of `key`, which may be new, and makes it the most recent.
  CasWatch& Use(const std::string& key);

  // Returns null if the register was never seen, or has been evicted.
  CasWatch* Find(const std::string& key);

 private:
  using Recent = std::list<std::pair<std::string, CasWatch>>;

  Recent recent_;  // Most recently observed first.
  std::unordered_map<std::string, Recent::iterator> by_key_;
};

struct TRIVET_EXPORT CasWatchNote {
  static constexpr size_t kClockNameMax = 256;

  // Returns the key of the note about the register `lock_key`.
  static std::string KeyOf(std::string_view lock_key);

  // Returns nullopt for a value that is damaged, foreign or of a newer format.
  static std::optional<CasWatchNote> Decode(const VersionedValue& content);
  std::string Encode() const;

  // Returns when the watch on `clock` began, if there is one.
  std::optional<MonotonicTime> StartOn(const std::string& clock) const;

  // Adds a watch. Drops the oldest one if the note is full.
  void Add(std::string clock, MonotonicTime start);

  // The content of the lock's register that the watches are about.
  uint64_t version = 0;
  std::string lease_id;

  std::vector<std::pair<std::string, MonotonicTime>> starts = {};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_CAS_CAS_WATCH_H_
