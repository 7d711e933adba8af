// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/file/file_versioned_store.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/file/file_log_factory.h"
#include "src/adapters/file/file_ops.h"
#include "src/adapters/file/folder_watch.h"
#include "src/adapters/file/log_files.h"
#include "src/adapters/file/register_record.h"
#include "src/internal/argument_checks.h"
#include "src/internal/mutex.h"
#include "src/internal/shard_mark_key.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/host/log_store.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::EncodeRegister;

// Rewriting a smaller log would gain nothing.
constexpr size_t kCompactAbove = size_t{1} << 20;

FileLogOptions LogOptions() {
  FileLogOptions options;
  options.segment_size = size_t{2} << 20;
  options.record_size_max = size_t{1} << 20;  // A register is much smaller.
  return options;
}

// Converts a log error. Callers would read kAborted as a version mismatch.
absl::Status StoreError(const absl::Status& error) {
  const absl::StatusCode code =
      absl::IsAborted(error) ? absl::StatusCode::kUnavailable : error.code();
  return absl::Status(code, error.message());
}

// Fails if a backup was unpacked over a shard node's folder. The backup
// replaces the node's other files, but this store's newest segment survives.
// The node's mark, which is the register kLocalMarkKey, would then make the old
// data look current. A store without a mark can safely continue from the newest
// segment.
absl::Status CheckNoBackupUnderMark(const std::string& directory) {
  internal::FileOps* const ops = internal::FileOps::Posix();
  const std::string old = internal::LogFiles::FindReturned(ops, directory);
  if (old.empty()) return absl::OkStatus();
  bool has_mark = false;
  internal::LogFiles::Read(
      ops, directory,
      [&](LogIndex, std::string_view record) {
        const auto found = internal::DecodeRegister(record);
        has_mark = has_mark ||
                   (found.has_value() && found->key == internal::kLocalMarkKey);
        return absl::OkStatus();
      })
      .IgnoreError();  // Open reports it.
  if (!has_mark) return absl::OkStatus();
  return absl::DataLossError(
      "'" + old +
      "' is from a backup that was unpacked over a shard node's "
      "later files, so the node's data may be older than its mark; empty the "
      "node's folder, and restore the backup again. If the backup itself has "
      "this file beside a later one, delete the file");
}

}  // namespace

// Each operation is applied in memory at once, as if all earlier writes were
// durable. Its result then waits for an append: the record for a write, an
// empty append otherwise. The log completes appends in order and fails all that
// follow a failure. A result is therefore delivered only if the writes it
// depends on are durable.
class FileVersionedStore::Impl {
 public:
  absl::Status Start(std::unique_ptr<FileLogStore> log);
  void Watch(const std::string& directory) { watch_.emplace(directory); }
  absl::Status CheckMedium() const {
    return watch_.has_value() ? watch_->CheckPath() : absl::OkStatus();
  }
  void Get(std::string_view key, Done<VersionedValue> done);
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done);

 private:
  absl::Status Replay(LogIndex index, std::string_view record);
  absl::Status CheckFolder() {
    return watch_.has_value() ? watch_->CheckFiles() : absl::OkStatus();
  }

  // Calls `done` with `result` once everything issued so far is durable.
  template <typename T>
  void CompleteWhenDurable(absl::StatusOr<T> result,
                           std::vector<std::string> records, Done<T> done)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Compact() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  // Held while appending, so that the log's order matches the order in memory.
  // The log never calls back inside Append.
  internal::Mutex mu_;
  std::map<std::string, VersionedValue, std::less<>> registers_
      ABSL_GUARDED_BY(mu_);
  size_t live_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  size_t logged_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // Since the last Compact.
  Epoch epoch_ = 0;
  std::optional<internal::FolderWatch> watch_;

  // Declared last to be destroyed first, because its destructor runs the
  // pending callbacks.
  std::unique_ptr<FileLogStore> log_;
};

absl::Status FileVersionedStore::Impl::Start(
    std::unique_ptr<FileLogStore> log) {
  log_ = std::move(log);
  const absl::StatusOr<Epoch> epoch =
      log_->Claim(0, [this](LogIndex index, std::string_view record) {
        return Replay(index, record);
      });
  if (!epoch.ok()) return epoch.status();
  epoch_ = *epoch;
  const internal::MutexLock lock(&mu_);
  for (const auto& [key, value] : registers_) {
    live_bytes_ += EncodeRegister(key, value).size();
  }
  return absl::OkStatus();
}

absl::Status FileVersionedStore::Impl::Replay(LogIndex index,
                                              std::string_view record) {
  std::optional<internal::RegisterRecord> found =
      internal::DecodeRegister(record);
  if (!found.has_value()) {
    return absl::DataLossError("record " + std::to_string(index) +
                               " of the log is not a versioned register");
  }
  const internal::MutexLock lock(&mu_);
  VersionedValue& held = registers_[std::move(found->key)];
  // An equal version is valid: Compact writes copies.
  if (found->value.version < held.version) {
    return absl::DataLossError("record " + std::to_string(index) +
                               " of the log decreases a register's version");
  }
  held = std::move(found->value);
  logged_bytes_ += record.size();
  return absl::OkStatus();
}

template <typename T>
void FileVersionedStore::Impl::CompleteWhenDurable(
    absl::StatusOr<T> result, std::vector<std::string> records, Done<T> done) {
  const Durability durability =
      records.empty() ? Durability::kLazy : Durability::kForced;
  log_->Append(epoch_, std::move(records), durability,
               [result = std::move(result), done = std::move(done)](
                   const absl::StatusOr<LogIndex>& last) mutable {
                 if (!last.ok()) result = StoreError(last.status());
                 std::move(done)(std::move(result));
               });
}

void FileVersionedStore::Impl::Get(std::string_view key,
                                   Done<VersionedValue> done) {
  if (absl::Status there = CheckFolder(); !there.ok())
    return std::move(done)(std::move(there));
  const internal::MutexLock lock(&mu_);
  const auto found = registers_.find(key);
  VersionedValue value;
  if (found != registers_.end()) value = found->second;
  CompleteWhenDurable<VersionedValue>(std::move(value), {}, std::move(done));
}

void FileVersionedStore::Impl::CompareAndSet(std::string key,
                                             uint64_t expected_version,
                                             std::string value,
                                             Done<uint64_t> done) {
  if (absl::Status there = CheckFolder(); !there.ok())
    return std::move(done)(std::move(there));
  const internal::MutexLock lock(&mu_);
  const auto found = registers_.find(key);
  const uint64_t version =
      found != registers_.end() ? found->second.version : 0;
  if (version != expected_version) {
    return CompleteWhenDurable<uint64_t>(
        absl::AbortedError("version " + std::to_string(expected_version) +
                           " is expected, the register is at " +
                           std::to_string(version)),
        {}, std::move(done));
  }
  if (version == UINT64_MAX) {
    return CompleteWhenDurable<uint64_t>(
        absl::ResourceExhaustedError(
            "the register has reached the maximum version, 2^64 - 1"),
        {}, std::move(done));
  }
  if (found != registers_.end()) {
    live_bytes_ -= EncodeRegister(key, found->second).size();
  }
  VersionedValue next{std::move(value), version + 1};
  std::string record = EncodeRegister(key, next);
  live_bytes_ += record.size();
  logged_bytes_ += record.size();
  registers_.insert_or_assign(std::move(key), std::move(next));
  CompleteWhenDurable<uint64_t>(version + 1, {std::move(record)},
                                std::move(done));
  if (logged_bytes_ > kCompactAbove + 2 * live_bytes_) Compact();
}

// Appends all registers again and trims the older records. The append is
// forced, because a log may drop trimmed records immediately.
void FileVersionedStore::Impl::Compact() {
  std::vector<std::string> records;
  records.reserve(registers_.size());
  for (const auto& [key, value] : registers_) {
    records.push_back(EncodeRegister(key, value));
  }
  logged_bytes_ = live_bytes_;
  const size_t count = records.size();
  // Captures the log, because this object may be partly destroyed by then.
  log_->Append(epoch_, std::move(records), Durability::kForced,
               [log = log_.get(), epoch = epoch_,
                count](const absl::StatusOr<LogIndex>& last) {
                 if (last.ok()) log->Trim(epoch, *last - count + 1);
               });
}

absl::StatusOr<std::unique_ptr<FileVersionedStore>>
internal::FileVersionedFactory::Create(FileOps* ops, std::string directory) {
  return Start(FileLogFactory::Create(ops, std::move(directory), LogOptions()));
}

absl::StatusOr<std::unique_ptr<FileVersionedStore>>
internal::FileVersionedFactory::Open(FileOps* ops, std::string directory) {
  return Start(FileLogFactory::Open(ops, std::move(directory), LogOptions()));
}

absl::StatusOr<std::unique_ptr<FileVersionedStore>>
internal::FileVersionedFactory::Start(
    absl::StatusOr<std::unique_ptr<FileLogStore>> log) {
  if (!log.ok()) return log.status();
  auto impl = std::make_unique<FileVersionedStore::Impl>();
  absl::Status started = impl->Start(*std::move(log));
  if (!started.ok()) return started;
  return std::unique_ptr<FileVersionedStore>(
      new FileVersionedStore(std::move(impl)));
}

absl::StatusOr<std::unique_ptr<FileVersionedStore>> FileVersionedStore::Create(
    std::string directory) {  // NOLINT(performance-unnecessary-value-param)
  auto store = internal::FileVersionedFactory::Create(
      internal::FileOps::Posix(), directory);
  if (store.ok()) (*store)->impl_->Watch(directory);
  return store;
}

absl::StatusOr<std::unique_ptr<FileVersionedStore>> FileVersionedStore::Open(
    std::string directory) {  // NOLINT(performance-unnecessary-value-param)
  if (absl::Status mixed = CheckNoBackupUnderMark(directory); !mixed.ok())
    return mixed;
  auto store = internal::FileVersionedFactory::Open(internal::FileOps::Posix(),
                                                    directory);
  if (store.ok()) (*store)->impl_->Watch(directory);
  return store;
}

absl::StatusOr<std::unique_ptr<FileVersionedStore>>
FileVersionedStore::OpenOrCreate(std::string directory) {
  auto store = Open(directory);
  if (!absl::IsNotFound(store.status())) return store;
  return Create(std::move(directory));
}

FileVersionedStore::FileVersionedStore(std::unique_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

FileVersionedStore::~FileVersionedStore() = default;

absl::Status FileVersionedStore::CheckMedium() const {
  return impl_->CheckMedium();
}

void FileVersionedStore::Get(std::string key, Done<VersionedValue> done) {
  absl::Status checked = internal::CheckRegister<FileVersionedStore>(key);
  if (!checked.ok()) return std::move(done)(std::move(checked));
  impl_->Get(key, std::move(done));
}

void FileVersionedStore::CompareAndSet(std::string key,
                                       uint64_t expected_version,
                                       std::string value, Done<uint64_t> done) {
  absl::Status checked =
      internal::CheckRegister<FileVersionedStore>(key, value);
  if (!checked.ok()) return std::move(done)(std::move(checked));
  impl_->CompareAndSet(std::move(key), expected_version, std::move(value),
                       std::move(done));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
