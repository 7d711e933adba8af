// SPDX-License-Identifier: Apache-2.0
//
// LiveRecords: tracks which log records are still needed, and decides when to
// compact and how far to trim.
//
//        trim_before                                    last appended
//             v                                               v
//   . . . . . L d d L d d d d d d d d d d d d d d L d d d L d d | i i
//   trimmed     retained: L live, d dead                        | in flight
//
// Only a prefix can be trimmed, so one live record retains all later ones. When
// the oldest falls far behind the end, in records or in bytes, the machine
// compacts: it rewrites all live records in one forced append. The originals
// stay live until the last copy is durable.
//
// A `Tag` is attached to each write and returned when the write completes.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_LIVE_RECORDS_H_
#define TRIVET_SRC_TXN_LIVE_RECORDS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "src/txn/log_lag.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename Tag>
class LiveRecords {
 public:
  // A live record found by replay. Adopt stores its new ticket in `*ticket`.
  struct Found {
    LogIndex index;
    uint64_t* ticket;
    size_t payload = 0;
  };

  // Registers recovered records, in any order. `last` is the log's last index.
  void Adopt(std::vector<Found> found, LogIndex last) {
    std::sort(found.begin(), found.end(),
              [](const Found& a, const Found& b) { return a.index < b.index; });
    for (const Found& record : found) {
      *record.ticket = Issue(Tag{}, record.payload);
      entries_.back().index = record.index;
    }
    unappended_ = next_;
    last_index_ = last;
  }

  // Returns the ticket for a new write. Tickets count from 1. `payload` is the
  // number of the application's bytes in the record.
  uint64_t Issue(Tag tag, size_t payload = 0) {
    entries_.push_back(Entry{0, payload, true, true, std::move(tag)});
    retained_bytes_ += payload;
    copied_bytes_ += payload;
    ++live_;
    return next_++;
  }

  // Marks the record as dead and zeroes `*ticket`. Ignores ticket 0.
  void Retire(uint64_t* ticket) {
    const uint64_t retired = std::exchange(*ticket, 0);
    if (retired >= first_) MarkDead(retired);
    DropDead();
  }

  // Notes that a compaction would not copy the record's payload. Ignores
  // ticket 0.
  void MarkSpent(uint64_t ticket) {
    if (ticket < first_) return;
    Entry& entry = entries_[ticket - first_];
    if (std::exchange(entry.is_copied, false)) copied_bytes_ -= entry.payload;
  }

  // Stores the index of a completed write and returns its tag. Returns nullopt
  // unless `ticket` is the oldest write in flight.
  std::optional<Tag> TakeAppended(uint64_t ticket, LogIndex index) {
    if (ticket != unappended_ || ticket >= next_) return std::nullopt;
    Entry& entry = entries_[ticket - first_];
    entry.index = index;
    last_index_ = std::max(last_index_, index);
    std::optional<Tag> tag = std::move(entry.tag);
    ++unappended_;
    if (ticket == copies_last_) EndCompaction();
    DropDead();
    return tag;
  }

  // Returns the index before which no record is needed.
  LogIndex TrimBefore() const {
    const bool oldest_is_in_flight = entries_.empty() || first_ == unappended_;
    if (oldest_is_in_flight) return last_index_ + 1;
    return entries_.front().index;
  }

  // Returns whether the oldest live record lags by more than both the minimum
  // in `lag_` and kFactor times the number of live records. `piggyback` means
  // that the machine's current step already forces a write. The copies then
  // cost no extra sync, so a lower minimum applies. A compaction is also due if
  // most of the retained bytes are payloads that it would drop.
  bool CompactionIsDue(bool piggyback) const {
    if (copies_last_ != 0 || first_ >= unappended_) return false;
    const uint64_t needed_bytes = copied_bytes_ + kRecordBytes * live_;
    return last_index_ - entries_.front().index >
               std::max(piggyback ? lag_.min_riding : lag_.min,
                        LogLag::kFactor * live_) ||
           retained_bytes_ >
               std::max(kRetainedBytesMin, LogLag::kFactor * needed_bytes);
  }

  // Between these calls the machine must issue a copy of every live record,
  // including those in flight, and keep the new tickets. There is always at
  // least one: LogIdentity or LogOwner.
  void BeginCopies() { copies_first_ = next_; }
  void EndCopies() { copies_last_ = next_ - 1; }

  size_t live() const { return live_; }
  bool has_writes_in_flight() const { return unappended_ < next_; }

 private:
  static constexpr uint64_t kRecordBytes = 64;  // Roughly, without a payload.
  static constexpr uint64_t kRetainedBytesMin = uint64_t{32} << 20;

  struct Entry {
    LogIndex index;  // 0 while the write is in flight.
    size_t payload;
    bool is_copied;  // Whether a compaction would copy the payload.
    bool live;
    Tag tag;
  };

  void MarkDead(uint64_t ticket) {
    MarkSpent(ticket);
    Entry& entry = entries_[ticket - first_];
    if (std::exchange(entry.live, false)) --live_;
  }

  // The copies are durable, so all earlier records are dead.
  void EndCompaction() {
    for (uint64_t t = first_; t < copies_first_; ++t) MarkDead(t);
    copies_last_ = 0;
  }

  void DropDead() {
    while (first_ < unappended_ && !entries_.front().live) {
      retained_bytes_ -= entries_.front().payload;
      entries_.pop_front();
      ++first_;
    }
  }

  const LogLag lag_ = LogLag::Current();
  std::deque<Entry> entries_;  // For tickets in [first_, next_).
  uint64_t first_ = 1;
  uint64_t unappended_ = 1;  // The oldest ticket without an index.
  uint64_t next_ = 1;
  uint64_t live_ = 0;
  uint64_t retained_bytes_ = 0;  // The payloads of all entries.
  uint64_t copied_bytes_ = 0;    // Those that a compaction would copy.
  uint64_t copies_first_ = 0;
  // The ticket of the running compaction's last copy, or 0 if none is running.
  uint64_t copies_last_ = 0;
  LogIndex last_index_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_LIVE_RECORDS_H_
