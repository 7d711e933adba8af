// SPDX-License-Identifier: Apache-2.0
//
// The objects that RocksDB calls back: a logger and a listener.
//
// Thread safety: thread-safe.

#ifndef TRIVET_INTERNAL_ROCKSDB_HOOKS_H_
#define TRIVET_INTERNAL_ROCKSDB_HOOKS_H_

#include <rocksdb/env.h>
#include <rocksdb/listener.h>
#include <rocksdb/status.h>

#include <array>
#include <chrono>
#include <cstdarg>
#include <cstdio>
#include <mutex>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/internal/rocksdb/damage.h"
#include "trivet/internal/rocksdb/folder.h"
#include "trivet/internal/rocksdb/loans.h"

// The type information of a subclass refers to that of its base class, which a
// RocksDB built without RTTI lacks. Weak references link all the same. Only a
// dynamic_cast would follow them, and such a RocksDB contains none.
__asm__(
    ".weak _ZTIN7rocksdb6LoggerE\n"
    ".weak _ZTIN7rocksdb12CustomizableE\n");

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Forwards RocksDB's warnings and errors to an EventLog. It also replaces the
// file LOG, whose writer aborts RocksDB 7.8 when the disk is full.
class RocksDbLogger final : public rocksdb::Logger {
 public:
  RocksDbLogger(const RocksDbFolder* folder, const EventLog* log)
      : rocksdb::Logger(rocksdb::WARN_LEVEL), folder_(folder), log_(log) {}

  // Lines without a level are information.
  void Logv(const char* /*format*/, va_list /*arguments*/) override {}

  __attribute__((format(printf, 3, 0))) void Logv(rocksdb::InfoLogLevel level,
                                                  const char* format,
                                                  va_list arguments) override {
    if (level < rocksdb::WARN_LEVEL || level > rocksdb::FATAL_LEVEL) return;
    LogEvent event;
    event.part = "embed";
    event.name = "rocksdb_warning";
    if (level == rocksdb::FATAL_LEVEL) event.level = LogEvent::Level::kError;
    if (!log_->Accepts(event.level)) return;
    // RocksDB warns of these steps, which every checkpoint takes.
    if (absl::StrContains(format, "] File Deletions ")) return;
    const int count = CountLine();
    if (count > kLinesPerMinute) return;

    std::array<char, 2000> line = {};
    std::vsnprintf(line.data(), line.size(), format, arguments);
    event.message = folder_->Describe(line.data());
    absl::StripTrailingAsciiWhitespace(&event.message);
    if (count == kLinesPerMinute) {
      absl::StrAppend(&event.message,
                      " (further warnings are omitted for up to a minute)");
    }
    log_->Write(std::move(event));
  }

 private:
  using Clock = std::chrono::steady_clock;

  // While a disk is full, each attempt to reopen repeats the same warnings.
  static constexpr int kLinesPerMinute = 10;

  // Returns the number of lines in the current minute, including this line.
  int CountLine() {
    const std::scoped_lock lock(mu_);
    const Clock::time_point now = Clock::now();
    if (now >= minute_ends_at_) {
      minute_ends_at_ = now + std::chrono::minutes(1);
      lines_ = 0;
    }
    return ++lines_;
  }

  const RocksDbFolder* const folder_;
  const EventLog* const log_;
  std::mutex mu_;
  Clock::time_point minute_ends_at_;
  int lines_ = 0;
};

// Retires a database after an error that blocks writes, whichever thread has
// met the error. The database is not lent again, and may not resume by itself,
// because RocksDB 7.8 aborts at the next use of a log file whose write has
// failed. The store reopens the database instead.
class RocksDbErrorListener final : public rocksdb::EventListener {
 public:
  RocksDbErrorListener(RocksDbLoans* loans, RocksDbDamage* damage)
      : loans_(loans), damage_(damage) {}

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                         rocksdb::Status* error) override {
    if (error->severity() < rocksdb::Status::kHardError) return;
    if (reason == rocksdb::BackgroundErrorReason::kCompaction &&
        !error->IsNoSpace())
      damage_->NoteFailedCompaction(*error);
    loans_->Suspend();
  }

  void OnCompactionCompleted(rocksdb::DB* /*db*/,
                             const rocksdb::CompactionJobInfo& job) override {
    if (job.status.ok()) damage_->NoteFinishedCompaction();
  }

  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/,
                            rocksdb::Status error,
                            bool* auto_recovery) override {
    if (error.severity() >= rocksdb::Status::kHardError) *auto_recovery = false;
  }

 private:
  RocksDbLoans* const loans_;
  RocksDbDamage* const damage_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_HOOKS_H_
