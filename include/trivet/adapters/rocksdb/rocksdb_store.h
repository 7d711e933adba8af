// SPDX-License-Identifier: Apache-2.0
//
// RocksDbStore: a ready KeyValueStore for Host, Cluster and ReplicatedRows. It
// keeps a node's data in one folder, with RocksDB 7.8 or later, on Linux.
//
//   RocksDbOptions options;
//   options.create = true;
//   const auto store = RocksDbStore::Open("/mnt/data/bank/store", options);
//   if (!store.ok()) return store.status();
//
// The store recovers by itself from a full disk or a failed sync, and refuses
// to open a database if it finds that acknowledged writes are lost. A volume
// that is mounted on the folder later is never touched. After many deletions,
// as when rows have moved away, the store compacts its files in the background.
// src/manual/data/rocksdb.md covers backups, tuning and limits.
//
// Link trivet::rocksdb. It consists of headers, so it uses your own RocksDB.
//
// Thread safety: thread-safe. So while a ReplicatedRows node runs, you can
// still read and write its node-local rows. Calls of Get, Scan and WriteAndSync
// run one at a time, and so delay the node's own calls. In a forked child,
// each call fails with kFailedPrecondition, and the destructor does nothing.

#ifndef TRIVET_ADAPTERS_ROCKSDB_ROCKSDB_STORE_H_
#define TRIVET_ADAPTERS_ROCKSDB_ROCKSDB_STORE_H_

#include <rocksdb/db.h>
#include <rocksdb/iterator.h>
#include <rocksdb/options.h>
#include <rocksdb/slice.h>
#include <rocksdb/status.h>
#include <sys/types.h>
#include <unistd.h>

#include <cstddef>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/rocksdb/rocksdb_options.h"  // IWYU pragma: export
#include "trivet/config.h"
#include "trivet/internal/rocksdb/backup.h"
#include "trivet/internal/rocksdb/backup_mark.h"
#include "trivet/internal/rocksdb/database.h"
#include "trivet/internal/rocksdb/option_checks.h"
#include "trivet/internal/rocksdb/verify.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class RocksDbStore final : public embed::KeyValueStore {
 public:
  // The handles of RocksDbOptions::families, in the same order.
  using Families = std::vector<rocksdb::ColumnFamilyHandle*>;

  // Opens the database in `folder`, which may also be a backup or a
  // database that plain RocksDB has written. Blocks while RocksDB replays its
  // write-ahead log. The store must outlive the node that uses it. Fails with:
  //
  //   kNotFound            There is no database, and `create` is false or the
  //                        folder's parent is missing.
  //   kInvalidArgument     An option is unsafe, or does not fit the database.
  //   kFailedPrecondition  The database is already open, here or elsewhere.
  //   kDataLoss            The database is damaged. Its files are unchanged.
  //   kResourceExhausted   The disk is full.
  //   kUnavailable         Any other error.
  static absl::StatusOr<std::unique_ptr<RocksDbStore>> Open(
      std::string folder, RocksDbOptions options = {}) {
    if (folder.empty()) return EmptyPathError();
    absl::Status status = internal::CheckRocksDbOptions(options);
    if (!status.ok()) return status;
    std::unique_ptr<RocksDbStore> store(
        new RocksDbStore(std::move(folder), std::move(options)));
    status = store->database_->Open();
    if (status.ok())
      status = internal::MoveRocksDbBackupMarkToEntry(store->database_.get());
    if (!status.ok()) return status;
    return store;
  }

  // A forked child leaks the database. Closing it would wait for the parent's
  // threads, write to the parent's files, and unlock the parent's folder.
  ~RocksDbStore() override {
    if (IsForked()) std::ignore = database_.release();
  }

  // Makes a backup in the new folder `target`, and verifies it. The backup has
  // all column families, and every write that was acknowledged before the call.
  // On the store's file system, the backup shares its table files with the
  // store. The call blocks until it has read the whole backup, and the node
  // keeps running meanwhile. Do not call it from a callback of the node.
  //
  // The backup is marked, so that no node mistakes it for its current store;
  // see kBackupKey. Open accepts a backup, and keeps its mark.
  //
  // `target` gets mode 0700, and appears only once the backup is verified. A
  // crash can leave a folder TARGET.partial-XXXXXX, which you should delete.
  // Fails with:
  //
  //   kAlreadyExists      `target` exists.
  //   kNotFound           The parent of `target` is missing.
  //   kInvalidArgument    `target` is empty.
  //   kDataLoss           A file of the store, or its copy, is damaged.
  //   kResourceExhausted  A disk is full.
  //   kUnavailable        Any other error, including those of Use.
  absl::Status BackUp(const std::string& target) {
    if (IsForked()) return ForkedError();
    if (target.empty()) return EmptyPathError();
    return internal::RocksDbBackup(database_.get(), target).Make();
  }

  // Reads every file of a backup or of a stopped store, and checks the
  // checksums. Changes no file, so the folder may be read-only. Pass `options`
  // only if RocksDB needs them to read the database, as with a family that has
  // its own comparator or merge operator. Fails like Open: with kDataLoss if a
  // file is damaged or missing, and with kNotFound if the folder has no
  // database.
  static absl::Status VerifyBackup(std::string folder,
                                   RocksDbOptions options = {}) {
    if (folder.empty()) return EmptyPathError();
    absl::Status status = internal::CheckRocksDbOptions(options);
    if (!status.ok()) return status;
    return internal::VerifyRocksDbBackup(std::move(folder), std::move(options));
  }

  // Lends the database to `work`, on the calling thread: for statistics, direct
  // reads and your own column families. All calls must return before the store
  // is destroyed, and none may come from a listener or a log of the store. The
  // store cannot check these rules for `work`:
  //
  // * Return as soon as a write, flush or checkpoint has failed.
  // * Set WriteOptions::sync instead of calling SyncWAL, FlushWAL or LockWAL.
  //   In Debian 12's RocksDB, those calls can abort the process if a write has
  //   just failed, even on another thread.
  // * Do not write to the default family.
  // * Make no invalid write, such as a DeleteRange whose end precedes its
  //   start. RocksDB can then refuse all writes, including the node's.
  // * Do not close, pause or resume the database, or change its options or its
  //   set of families.
  // * Keep no pointer, iterator, snapshot or copy of the database's options.
  //
  // Returns the status of `work`. RocksDB's NotFound, InvalidArgument,
  // Corruption and NoSpace become kNotFound, kInvalidArgument, kDataLoss and
  // kResourceExhausted, and any other error becomes kUnavailable.
  //
  // After a failed write, whether trivet's or yours, Use first reopens the
  // database. While it cannot, as when the disk is still full or another `work`
  // is running, Use fails with kUnavailable and does not call `work`. Use fails
  // in the same way while CheckStoreMedium does.
  absl::Status Use(
      absl::FunctionRef<rocksdb::Status(rocksdb::DB&, const Families&)> work) {
    if (IsForked()) return ForkedError();
    return database_->Lend(work);
  }

  absl::StatusOr<Value> Get(const std::string& key) override {
    if (IsForked()) return ForkedError();
    std::string value;
    bool is_missing = false;
    absl::Status status = database_->Read([&](rocksdb::DB& db) {
      const rocksdb::Status found = db.Get({}, key, &value);
      is_missing = found.IsNotFound();
      return is_missing ? rocksdb::Status::OK() : found;
    });
    if (!status.ok()) return status;
    if (is_missing) return Value();
    return Value(std::move(value));
  }

  absl::StatusOr<Entries> Scan(const std::string& first, const std::string& end,
                               size_t limit) override {
    if (IsForked()) return ForkedError();
    Entries entries;
    if (first >= end || limit == 0) return entries;

    const rocksdb::Slice bound = end;
    rocksdb::ReadOptions options;
    options.iterate_upper_bound = &bound;
    options.total_order_seek = true;  // A prefix_extractor would hide rows.
    absl::Status status = database_->Read([&](rocksdb::DB& db) {
      const std::unique_ptr<rocksdb::Iterator> row(db.NewIterator(options));
      for (row->Seek(first); row->Valid(); row->Next()) {
        entries.emplace_back(row->key().ToString(), row->value().ToString());
        if (entries.size() == limit) break;
      }
      return row->status();
    });
    if (!status.ok()) return status;
    return entries;
  }

  // Fails with kResourceExhausted while the disk is full, and reads keep
  // working meanwhile. After any error, a later call reopens the database and
  // then writes. Writes nothing while CheckStoreMedium fails. Blocks while
  // RocksDB stalls writes, as when compactions lack room.
  absl::Status WriteAndSync(const Writes& writes) override {
    if (IsForked()) return ForkedError();
    return database_->Write(writes);
  }

  size_t KeySizeMax() const override { return 65536; }

  // Fails with kUnavailable while the store's path does not lead to the folder
  // that was opened, as after a mount, an unmount or a rename.
  absl::Status CheckStoreMedium() const override {
    if (IsForked()) return ForkedError();
    return database_->folder().CheckIsInPlace();
  }

  // Fails with kDataLoss once a read or a compaction has met a damaged file, or
  // three compactions in a row have failed on a disk that has room. The error
  // lasts until the store is destroyed. Intact rows can still be read and
  // written, but the store may stop compacting, and then only grows.
  absl::Status CheckKnownDamage() const override {
    if (IsForked()) return ForkedError();
    return database_->damage().Check();
  }

 private:
  RocksDbStore(std::string folder, RocksDbOptions options)
      : database_(std::make_unique<internal::RocksDbDatabase>(
            std::move(folder), std::move(options))) {}

  // A child shares the open files with its parent, so each would overwrite the
  // other's writes. Check this before any mutex, which another thread of the
  // parent may have held during the fork.
  bool IsForked() const { return getpid() != process_; }

  absl::Status ForkedError() const {
    return database_->folder().Error(
        absl::StatusCode::kFailedPrecondition,
        "the store was opened by this process's parent; fork before you open "
        "the store");
  }

  static absl::Status EmptyPathError() {
    return absl::InvalidArgumentError(
        "RocksDbStore: the path is empty; name a folder");
  }

  const pid_t process_ = getpid();
  std::unique_ptr<internal::RocksDbDatabase> database_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ROCKSDB_ROCKSDB_STORE_H_
