// SPDX-License-Identifier: Apache-2.0
//
// FailedReads: remembers the reads of a store that have failed, and retries
// them until they succeed. The retries show when the fault has ended. The
// user's requests cannot show that, because an unhealthy node may get no
// requests, and a damaged row may be read only rarely. FailedReads also polls
// for damage that the store has found in reads of its own.
//
// Thread safety: only the store's thread may use it.

#ifndef TRIVET_SRC_PARTS_EMBED_JOURNAL_FAILED_READS_H_
#define TRIVET_SRC_PARTS_EMBED_JOURNAL_FAILED_READS_H_

#include <cstddef>
#include <deque>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/internal/problem_log.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT FailedReads {
 public:
  // At most this many failed reads are remembered. Further ones are ignored
  // until there is room.
  static constexpr size_t kReadsMax = 256;

  void NoteGet(const std::string& key);
  void NoteScan(const std::string& first, const std::string& end, size_t limit);
  // Notes an entry whose value cannot be decoded. The entry counts as
  // unreadable until its value changes.
  void NoteDamaged(const std::string& key, const std::string& value);

  // If a retry is due, retries the failed reads in order, and stops at the
  // first that fails again. Returns whether a retry was due. Call this method
  // after each batch of the journal's jobs, and at due_at().
  bool RepeatIfDue(KeyValueStore& store,
                   absl::FunctionRef<MonotonicTime()> now);
  MonotonicTime due_at() const { return due_at_; }

  // Returns OK until the retry of a failed read fails too. From then on,
  // returns an error until all remembered reads have succeeded. The error's
  // code is kDataLoss for a damaged entry, and kUnavailable otherwise. Also
  // fails while KeyValueStore::CheckKnownDamage does.
  absl::Status Health() const;

  // Returns the same error as Health, worded for the log, or nullopt if Health
  // is OK. The text omits the key, which may contain the user's data.
  std::optional<internal::Problem> ToProblem() const;

 private:
  struct Read {
    enum Kind { kGet, kScan, kDamaged };

    Kind kind = kGet;
    std::string key;
    std::string end = {};   // Only a scan has an end.
    size_t limit = 0;       // Only a scan has a limit.
    size_t value_hash = 0;  // Only a damaged entry has a hash.
  };

  void Note(Read read);
  static absl::Status Repeat(const Read& read, KeyValueStore& store);

  std::deque<Read> reads_;
  MonotonicTime due_at_ = MonotonicTime::InfiniteFuture();
  absl::Status error_;   // The result of the latest retry.
  std::string place_;    // Names the key of the latest failed retry.
  absl::Status damage_;  // The latest result of CheckKnownDamage.
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_JOURNAL_FAILED_READS_H_
