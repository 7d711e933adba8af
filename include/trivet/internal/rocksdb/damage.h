// SPDX-License-Identifier: Apache-2.0
//
// RocksDbDamage: remembers that a read or a compaction has met a damaged file.
//
// RocksDB refuses all writes after a compaction has failed, and starts the same
// compaction again when it is reopened. So once damage is known, the store
// reopens the database with compactions turned off.
//
// Thread safety: thread-safe.

#ifndef TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_DAMAGE_H_
#define TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_DAMAGE_H_

#include <rocksdb/status.h>

#include <mutex>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"
#include "trivet/internal/rocksdb/folder.h"
#include "trivet/internal/rocksdb/session.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RocksDbDamage {
 public:
  explicit RocksDbDamage(const RocksDbFolder* folder) : folder_(folder) {}

  void NoteRead(const rocksdb::Status& result) {
    if (!result.IsCorruption()) return;
    const std::scoped_lock lock(mu_);
    Record("a file is damaged", result);
  }

  void NoteFinishedCompaction() {
    const std::scoped_lock lock(mu_);
    failures_in_a_row_ = 0;
  }

  // A bad sector causes the same kind of error as a brief outage of the disk.
  // But the database is reopened after each failure, which takes a working
  // disk. So an error that keeps returning is not caused by an outage.
  void NoteFailedCompaction(const rocksdb::Status& error) {
    constexpr int kFailuresMax = 3;
    const std::scoped_lock lock(mu_);
    has_new_failure_ = true;
    if (error.IsCorruption()) {
      Record("a file is damaged", error);
    } else if (++failures_in_a_row_ >= kFailuresMax) {
      Record("compactions keep failing", error);
    }
  }

  // Returns whether a compaction has failed since the previous call.
  bool TakeFailedCompaction() {
    const std::scoped_lock lock(mu_);
    return std::exchange(has_new_failure_, false);
  }

  // Returns the first damage that was found, or OK.
  absl::Status Check() const {
    const std::scoped_lock lock(mu_);
    return damage_;
  }

 private:
  void Record(const char* what, const rocksdb::Status& cause) {
    damage_.Update(folder_->Error(
        absl::StatusCode::kDataLoss,
        absl::StrCat(what, ", so the store may only grow from now on: ",
                     cause.ToString(), kRocksDbDamageRunbook)));
  }

  const RocksDbFolder* const folder_;
  mutable std::mutex mu_;
  absl::Status damage_;
  int failures_in_a_row_ = 0;
  bool has_new_failure_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INCLUDE_TRIVET_INTERNAL_ROCKSDB_DAMAGE_H_
