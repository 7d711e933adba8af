// SPDX-License-Identifier: Apache-2.0

#include "src/lock/cas/cas_watch.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/lock/backend_checks.h"
#include "src/lock/cas/cas_observation.h"
#include "src/lock/cas/cas_register.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kWatchesMax = 16'384;

constexpr std::string_view kWatchNoteHead = "TRVW\x01";
constexpr size_t kClocksMax = 32;

// A note is the largest value that locks store. Each clock takes 10 bytes
// besides its name, and the other fields less than 32.
static_assert(kClocksMax * (CasWatchNote::kClockNameMax + 10) + kLeaseIdMax +
                  32 <=
              VersionedValue::kLockValueBytesMax);

}  // namespace

absl::Duration CasWatch::Observe(uint64_t number, const CasObservation& seen,
                                 MonotonicTime now) {
  if (number < read) return absl::ZeroDuration();
  read = number;
  const absl::Duration reported = seen.age.value_or(absl::ZeroDuration());
  // A lower version is a change too: the store went back to a backup.
  if (seen.version != version || seen.lease.lease_id != lease_id) {
    version = seen.version;
    lease_id = seen.lease.lease_id;
    since = now;
    // The store's clock is trusted only if this process has not read the
    // register for a ttl, because a process that polls can measure the time
    // itself. An age above `gap` must be wrong, because the previous read saw
    // other content.
    const absl::Duration gap = now - read_at;
    age = gap >= seen.lease.ttl && reported <= gap ? reported
                                                   : absl::ZeroDuration();
  }
  read_at = now;
  ttl = seen.lease.ttl;
  token = seen.lease.token;
  const absl::Duration watched = now - since;
  return std::max(watched, std::min(reported, age + watched));
}

CasWatch& CasWatches::Use(const std::string& key) {
  const auto [at, is_new] = by_key_.try_emplace(key);
  if (is_new) {
    at->second = recent_.emplace(recent_.begin(), key, CasWatch());
  } else {
    recent_.splice(recent_.begin(), recent_, at->second);
  }
  if (recent_.size() > kWatchesMax) {
    by_key_.erase(recent_.back().first);
    recent_.pop_back();
  }
  return recent_.front().second;
}

CasWatch* CasWatches::Find(const std::string& key) {
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? nullptr : &found->second->second;
}

// The prefix is as long as kLockRegisterPrefix, so a store that accepts the
// lock's key also accepts the note's key.
std::string CasWatchNote::KeyOf(std::string_view lock_key) {
  lock_key.remove_prefix(std::string_view(kLockRegisterPrefix).size());
  return std::string("trivet/seen/").append(lock_key);
}

std::optional<CasWatchNote> CasWatchNote::Decode(
    const VersionedValue& content) {
  CasWatchNote note;
  if (content.version == 0) return note;
  ByteReader reader(content.value);
  reader.Raw(kWatchNoteHead.size());
  note.version = reader.Varint();
  note.lease_id = reader.Bytes(kLeaseIdMax);
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    std::string clock(reader.Bytes(kClockNameMax));
    const auto nanos = static_cast<int64_t>(reader.U64());
    note.Add(std::move(clock),
             MonotonicTime::FromOrigin(absl::Nanoseconds(nanos)));
  }
  // The comparison checks the head, the sizes and the checksum.
  if (note.Encode() != content.value) return std::nullopt;
  return note;
}

std::string CasWatchNote::Encode() const {
  std::string bytes(kWatchNoteHead);
  ByteWriter writer(&bytes);
  writer.Varint(version);
  writer.Bytes(lease_id);
  writer.Varint(starts.size());
  for (const auto& [clock, start] : starts) {
    writer.Bytes(clock);
    writer.U64(static_cast<uint64_t>(
        absl::ToInt64Nanoseconds(start - MonotonicTime())));
  }
  writer.U32(Crc32c(bytes));
  return bytes;
}

std::optional<MonotonicTime> CasWatchNote::StartOn(
    const std::string& clock) const {
  for (const auto& [name, start] : starts) {
    if (name == clock) return start;
  }
  return std::nullopt;
}

void CasWatchNote::Add(std::string clock, MonotonicTime start) {
  if (starts.size() == kClocksMax) starts.erase(starts.begin());
  starts.emplace_back(std::move(clock), start);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
