// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/journal/failed_reads.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/guarded.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/parts/embed/journal/edit.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

void FailedReads::NoteGet(const std::string& key) { Note({Read::kGet, key}); }

void FailedReads::NoteScan(const std::string& first, const std::string& end,
                           size_t limit) {
  Note({Read::kScan, first, end, limit});
}

void FailedReads::NoteDamaged(const std::string& key,
                              const std::string& value) {
  Note({Read::kDamaged, key, "", 0, std::hash<std::string>()(value)});
}

void FailedReads::Note(Read read) {
  const auto is_same = [&](const Read& known) {
    return known.kind == read.kind && known.key == read.key;
  };
  if (reads_.size() < kReadsMax &&
      std::none_of(reads_.begin(), reads_.end(), is_same))
    reads_.push_back(std::move(read));
}

absl::Status FailedReads::Repeat(const Read& read, KeyValueStore& store) {
  if (read.kind == Read::kScan) {
    return StoreError(
        "Scan", internal::Guarded([&] {
          return store.Scan(read.key, read.end, read.limit).status();
        }));
  }
  const absl::StatusOr<KeyValueStore::Value> found =
      internal::Guarded([&] { return store.Get(read.key); });
  if (!found.ok()) return StoreError("Get", found.status());
  const KeyValueStore::Value& value = *found;
  if (read.kind == Read::kDamaged && value.has_value() &&
      std::hash<std::string>()(*value) == read.value_hash)
    return absl::DataLossError("trivet's entry is damaged");
  return absl::OkStatus();
}

bool FailedReads::RepeatIfDue(KeyValueStore& store,
                              absl::FunctionRef<MonotonicTime()> now) {
  constexpr absl::Duration kPause = absl::Seconds(1);
  const auto check_damage = [&] { return store.CheckKnownDamage(); };
  const bool is_scheduled = due_at_ != MonotonicTime::InfiniteFuture();
  if (!is_scheduled && reads_.empty() && internal::Guarded(check_damage).ok())
    return false;
  const MonotonicTime start = now();
  if (!is_scheduled) due_at_ = start + kPause;
  if (start < due_at_) return false;
  damage_ = internal::Guarded(check_damage);
  while (!reads_.empty()) {
    Read read = std::move(reads_.front());
    reads_.pop_front();
    error_ = Repeat(read, store);
    if (error_.ok()) continue;
    place_ = absl::StrCat(
        read.kind == Read::kScan ? "the entries from " : "the entry ",
        internal::Quoted(read.key));
    // Move the failed read to the back, so that the other reads are repeated
    // too.
    reads_.push_back(std::move(read));
    // A read of a bad sector can take many seconds to fail. So the longer these
    // retries took, the longer the pause before the next retry. Most of the
    // thread's time then remains for the rows that can be read.
    const MonotonicTime end = now();
    due_at_ = end + std::max(kPause, 10 * (end - start));
    return true;
  }
  due_at_ = damage_.ok() ? MonotonicTime::InfiniteFuture() : start + kPause;
  return true;
}

absl::Status FailedReads::Health() const {
  if (!error_.ok()) {
    return {error_.code(), internal::WithRunbookLast(absl::StrCat(
                               "the store cannot read ", place_, ": ",
                               error_.message(), "; check its disk"))};
  }
  if (damage_.ok()) return damage_;
  return absl::UnavailableError(
      absl::StrCat("the store reports damage: ", damage_.message()));
}

std::optional<internal::Problem> FailedReads::ToProblem() const {
  if (error_.ok() && damage_.ok()) return std::nullopt;
  if (error_.ok())
    return internal::Problem{"store_unreadable",
                             std::string(Health().message())};
  return internal::Problem{
      "store_unreadable",
      absl::StrCat("requests fail if they need an entry that the store cannot "
                   "read; Health() names the entry; check the disk: ",
                   error_.message())};
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
