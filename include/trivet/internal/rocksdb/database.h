// SPDX-License-Identifier: Apache-2.0
//
// RocksDbDatabase: keeps a store's database open, and reopens it after a failed
// write.
//
// RocksDB refuses all writes after one has failed. Its Resume cannot clear a
// failed sync, and aborts RocksDB 7.8 on a full disk. Reopening works in each
// case, because recovery copies the write-ahead log into a new, synced file.
// While reopening fails, a read-only session serves the reads. That session is
// never lent, because RocksDB 9 reports success for a checkpoint of it, and
// leaves out the write-ahead log.
//
// Thread safety: thread-safe once Open has returned.

#ifndef TRIVET_INTERNAL_ROCKSDB_DATABASE_H_
#define TRIVET_INTERNAL_ROCKSDB_DATABASE_H_

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>
#include <rocksdb/status.h>
#include <rocksdb/write_batch.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "trivet/adapters/rocksdb/rocksdb_options.h"
#include "trivet/config.h"
#include "trivet/host/event_log.h"
#include "trivet/host/process_log.h"
#include "trivet/internal/rocksdb/damage.h"
#include "trivet/internal/rocksdb/folder.h"
#include "trivet/internal/rocksdb/hooks.h"
#include "trivet/internal/rocksdb/loans.h"
#include "trivet/internal/rocksdb/log_gaps.h"
#include "trivet/internal/rocksdb/session.h"
#include "trivet/internal/rocksdb/space.h"
#include "trivet/internal/rocksdb/synced_file.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RocksDbDatabase {
 public:
  using Work = absl::FunctionRef<rocksdb::Status(
      rocksdb::DB&, const RocksDbSession::Families&)>;

  RocksDbDatabase(std::string folder, RocksDbOptions options)
      : folder_(std::move(folder)),
        synced_(&folder_),
        damage_(&folder_),
        options_(std::move(options)),
        space_(&options_.tuning) {
    rocksdb::Options& tuning = options_.tuning;
    // Later listeners then hear of no recovery that will not happen.
    tuning.listeners.insert(
        tuning.listeners.begin(),
        std::make_shared<RocksDbErrorListener>(&loans_, &damage_));
    if (tuning.info_log != nullptr) return;
    const EventLog* const log =
        options_.event_log != nullptr ? options_.event_log : ProcessLog();
    tuning.info_log = std::make_shared<RocksDbLogger>(&folder_, log);
  }

  ~RocksDbDatabase() {
    if (!reclaimer_.joinable()) return;
    {
      const std::scoped_lock lock(mu_);
      is_closing_ = true;
    }
    closing_.notify_one();
    reclaimer_.join();
  }

  // Call it once. After an error, call no other method.
  absl::Status Open() {
    absl::Status status = folder_.Open(options_.create);
    if (status.ok()) status = synced_.Load();
    if (!status.ok()) return status;
    const absl::StatusOr<RocksDbFolder::Contents> contents = folder_.List();
    if (!contents.ok()) return contents.status();

    status = contents->has_database ? OpenForWriting() : Create();
    // An earlier process may have died before it synced the new folder.
    if (status.ok()) status = folder_.SyncParent();
    if (status.ok()) status = synced_.Create();
    if (!status.ok()) return status;
    space_.Load(session_->db());
    reclaimer_ = std::thread([this] { ReclaimUntilClosed(); });
    return status;
  }

  const RocksDbFolder& folder() const { return folder_; }
  const RocksDbDamage& damage() const { return damage_; }
  const RocksDbOptions& options() const { return options_; }

  // Returns the sequence number of the last acknowledged write.
  uint64_t LastSynced() {
    const std::scoped_lock lock(mu_);
    return synced_.sequence();
  }

  // Calls `read` with a database that may be open only for reading.
  absl::Status Read(absl::FunctionRef<rocksdb::Status(rocksdb::DB&)> read) {
    const std::scoped_lock lock(mu_);
    if (session_ == nullptr) {
      absl::Status status = Reopen();
      if (session_ == nullptr) return status;
    }
    const rocksdb::Status result = read(session_->db());
    damage_.NoteRead(result);
    return FromRocksDb(folder_, result);
  }

  // Applies and syncs `writes`. An error that another thread has met fails one
  // write too, so that the node hears of it. A failed compaction is the
  // exception, because a node with a damaged file could otherwise never start.
  absl::Status Write(const RocksDbSpace::Writes& writes) {
    rocksdb::WriteBatch batch;
    for (const auto& [key, value] : writes) {
      const rocksdb::Status added =
          value.has_value() ? batch.Put(key, *value) : batch.Delete(key);
      if (!added.ok()) return FromRocksDb(folder_, added);
    }
    const std::scoped_lock lock(mu_);
    absl::Status status = TryWrite(writes, &batch);
    while (!status.ok() && damage_.TakeFailedCompaction())
      status = TryWrite(writes, &batch);
    return status;
  }

  absl::Status Lend(Work work) {
    // A checkpoint of a hidden store could replace a backup of the real one.
    absl::Status status = folder_.CheckIsInPlace();
    if (status.ok()) status = BeginLoan();
    if (!status.ok()) return status;
    const absl::Cleanup end_loan = [this] { loans_.End(); };
    return FromRocksDb(folder_, work(session_->db(), session_->families()));
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Mode = RocksDbSession::Mode;

  enum class State {
    kClosed,    // There is no session.
    kReadOnly,  // A read-only session has found all acknowledged writes.
    kWritable,
    kFailed,  // A write of the session has failed. Reads still work.
  };

  // Needs the lock. `batch` has the contents of `writes`.
  absl::Status TryWrite(const RocksDbSpace::Writes& writes,
                        rocksdb::WriteBatch* batch) {
    absl::Status status = folder_.CheckIsInPlace();
    if (status.ok() && state_ != State::kWritable) status = Reopen();
    if (!status.ok()) return status;

    rocksdb::DB& db = session_->db();
    const uint64_t deleted = space_.EstimateDeleted(db, writes);
    // After the write, the latest number could belong to an unsynced write of a
    // borrower. So could this one, if the batch is empty.
    const uint64_t sequence = db.GetLatestSequenceNumber() + batch->Count();
    rocksdb::WriteOptions options;
    options.sync = true;
    status = FromRocksDb(folder_, db.Write(options, batch));
    if (!status.ok()) {
      state_ = State::kFailed;
      loans_.Suspend();
    } else if (batch->Count() > 0) {
      synced_.Record(sequence);
      space_.NoteWritten(writes, deleted);
    }
    return status;
  }

  // This work has a thread of its own, because no write may follow the last
  // deletion. TryBegin keeps the thread away from a database that has failed.
  void ReclaimUntilClosed() {
    std::unique_lock lock(mu_);
    while (!closing_.wait_for(lock, std::chrono::seconds(1),
                              [this] { return is_closing_; })) {
      if (!space_.MayReclaim() || !damage_.Check().ok() ||
          !folder_.CheckIsInPlace().ok() || !loans_.TryBegin())
        continue;
      space_.Reclaim(session_->db());
      loans_.End();
    }
  }

  // Reopens a failed database, because an idle node makes no write that would.
  absl::Status BeginLoan() {
    if (loans_.TryBegin()) return absl::OkStatus();
    std::string cause;
    // This wait precedes the lock, so that it delays no read.
    if (loans_.AwaitEnd()) {
      const std::scoped_lock lock(mu_);
      // Another thread may have reopened the database meanwhile.
      if (loans_.TryBegin()) return absl::OkStatus();
      const absl::Status status = Reopen();
      if (loans_.TryBegin()) return absl::OkStatus();
      if (!status.ok()) cause = absl::StrCat(" (", status.message(), ")");
    }
    return folder_.Error(
        absl::StatusCode::kUnavailable,
        absl::StrCat("the database is being reopened after a failed "
                     "write; try again when writes succeed",
                     cause));
  }

  absl::Status Create() {
    absl::Status status = synced_.CheckNothingIsLost(0);
    if (!status.ok()) return status;
    if (!options_.create) return folder_.NoDatabaseError();
    return StartSession(Mode::kCreate);
  }

  // Opens for reading first, because a writable recovery would delete a damaged
  // log before the loss was noticed. If only the writable recovery fails, this
  // leaves a read-only session.
  absl::Status OpenForWriting() {
    if (state_ != State::kReadOnly) {
      absl::Status status = StartSession(Mode::kRead);
      if (!status.ok()) return status;
    }
    const absl::StatusOr<RocksDbFolder::Contents> before = folder_.List();
    if (!before.ok()) return before.status();
    absl::Status status = StartSession(Mode::kWrite);
    if (!status.ok() && StartSession(Mode::kRead).ok()) {
      DeleteUnusedDataFiles(before->data_files);
      DeleteUnusedManifests();
    }
    return status;
  }

  // A failed recovery leaves behind the table files into which it has copied
  // the log, and a new log without writes. On a full disk, each attempt would
  // take the space that has just been freed. The `older` files stay, because a
  // power cut could bring back an earlier manifest.
  void DeleteUnusedDataFiles(const std::set<std::string>& older) {
    rocksdb::DB& db = session_->db();
    std::vector<std::string> live;
    uint64_t manifest_size = 0;
    absl::StatusOr<RocksDbFolder::Contents> contents = folder_.List();
    if (!contents.ok() ||
        !db.GetLiveFiles(live, &manifest_size, /*flush_memtable=*/false).ok())
      return;
    for (const std::string& path : live)
      contents->data_files.erase(std::filesystem::path(path).filename());
    for (const std::string& file : contents->data_files) {
      if (older.count(file) == 0) Delete(file);
    }
  }

  // Each failed recovery also leaves a manifest. The folder is synced first, so
  // that no power cut brings back a CURRENT that names a deleted manifest.
  void DeleteUnusedManifests() {
    rocksdb::Env* const env = session_->db().GetEnv();
    const std::string& path = folder_.pinned_path();
    std::unique_ptr<rocksdb::Directory> directory;
    std::string current;
    absl::StatusOr<RocksDbFolder::Contents> contents = folder_.List();
    if (!contents.ok() || !env->NewDirectory(path, &directory).ok() ||
        !directory->Fsync().ok() ||
        !rocksdb::ReadFileToString(env, path + "/CURRENT", &current).ok())
      return;
    absl::StripTrailingAsciiWhitespace(&current);
    if (contents->manifests.erase(current) == 0) return;
    for (const std::string& manifest : contents->manifests) Delete(manifest);
  }

  void Delete(const std::string& file) {
    rocksdb::Env* const env = session_->db().GetEnv();
    env->DeleteFile(folder_.pinned_path() + "/" + file).PermitUncheckedError();
  }

  // Needs the lock, and loans must be suspended.
  absl::Status Reopen() {
    if (Clock::now() < next_reopening_at_) return reopening_error_;
    if (!loans_.AwaitEnd()) {
      return folder_.Error(absl::StatusCode::kUnavailable,
                           "a write has failed, and the database cannot be "
                           "reopened until each call of Use has returned");
    }
    const Clock::time_point began = Clock::now();
    reopening_error_ = OpenForWriting();
    if (reopening_error_.ok()) {
      loans_.Resume();
      return absl::OkStatus();
    }
    // An attempt replays the whole log, and no read runs meanwhile. This pause
    // leaves four fifths of the time to the reads.
    next_reopening_at_ = began + 5 * (Clock::now() - began);
    return reopening_error_;
  }

  // Without compactions, RocksDB also stops delaying writes for their sake.
  RocksDbOptions SessionOptions() const {
    RocksDbOptions options = options_;
    if (damage_.Check().ok()) return options;
    options.tuning.disable_auto_compactions = true;
    for (rocksdb::ColumnFamilyDescriptor& family : options.families)
      family.options.disable_auto_compactions = true;
    return options;
  }

  // Closes the current session first, so that no two share the files.
  absl::Status StartSession(Mode mode) {
    session_ = nullptr;
    state_ = State::kClosed;
    loans_.ForgetFailure();
    auto session = RocksDbSession::Open(folder_, SessionOptions(), mode);
    if (!session.ok()) return session.status();
    absl::Status status =
        synced_.CheckNothingIsLost((*session)->db().GetLatestSequenceNumber());
    if (status.ok() && mode == Mode::kRead)
      status = CheckRocksDbLogsHaveNoGap(folder_, synced_.sequence());
    if (!status.ok()) return status;
    session_ = *std::move(session);
    state_ = mode == Mode::kRead ? State::kReadOnly : State::kWritable;
    return absl::OkStatus();
  }

  RocksDbFolder folder_;
  RocksDbSyncedFile synced_;
  RocksDbDamage damage_;
  RocksDbOptions options_;
  RocksDbLoans loans_;
  std::thread reclaimer_;

  // Guards `synced_` and the members below. A loan runs without this lock.
  std::mutex mu_;
  RocksDbSpace space_;
  std::condition_variable closing_;
  bool is_closing_ = false;
  State state_ = State::kClosed;
  absl::Status reopening_error_;
  Clock::time_point next_reopening_at_;

  // It changes only while loans are suspended. It is the last member, because
  // closing the database uses the folder and the logger.
  std::unique_ptr<RocksDbSession> session_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_DATABASE_H_
