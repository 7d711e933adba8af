// SPDX-License-Identifier: Apache-2.0
//
// Every call that SQLite makes to a file, and that can fail, does so, one after
// the other. Whoever asks then hears of an error, once, and nothing that was
// told is taken back.

#include <sqlite3.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/adapters/sqlite/locks/sqlite_factory.h"
#include "src/internal/mutex.h"
#include "tests/adapters/sqlite/sqlite_fixture.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/sqlite/sqlite_fence.h"
#include "trivet/adapters/sqlite/sqlite_versioned_store.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace sqlite_fault_test {
namespace {

// SQLite's own way to files, whose call number `nth` fails. SQLite calls
// functions without an object: there is one.
class FailingFiles {
 public:
  explicit FailingFiles(int nth) : left_(nth) {
    files = this;
    system_ = sqlite3_vfs_find(nullptr);
    vfs_ = *system_;
    vfs_.zName = "failing_files";
    vfs_.xOpen = Open;
    vfs_.xDelete = Call<&sqlite3_vfs::xDelete, SQLITE_IOERR_DELETE>;
    vfs_.xAccess = Call<&sqlite3_vfs::xAccess, SQLITE_IOERR_ACCESS>;
    vfs_.xFullPathname = Call<&sqlite3_vfs::xFullPathname, SQLITE_CANTOPEN>;
    EXPECT_EQ(sqlite3_vfs_register(&vfs_, /*makeDflt=*/1), SQLITE_OK);
  }
  ~FailingFiles() {
    sqlite3_vfs_unregister(&vfs_);
    sqlite3_vfs_register(system_, /*makeDflt=*/1);
    files = nullptr;
  }
  FailingFiles(const FailingFiles&) = delete;
  FailingFiles& operator=(const FailingFiles&) = delete;

  bool has_failed() const { return left_ <= 0; }

  // Whether `status` is OK. Where it is not it tells of the call that failed,
  // and is the only one that does.
  bool Passes(const absl::Status& status) {
    if (status.ok()) return true;
    EXPECT_TRUE(absl::IsUnavailable(status) ||
                absl::IsResourceExhausted(status))
        << status;
    EXPECT_TRUE(has_failed()) << status;
    EXPECT_FALSE(was_heard_) << status;
    was_heard_ = true;
    return false;
  }

 private:
  using Io = sqlite3_io_methods;
  struct Methods {
    Io ours;  // First: a file points to it.
    const Io* system;
  };

  static int Open(sqlite3_vfs*, sqlite3_filename name, sqlite3_file* file,
                  int flags, int* out_flags) {
    file->pMethods = nullptr;  // Not to be closed.
    if (Fails()) return SQLITE_CANTOPEN;
    sqlite3_vfs* const system = files->system_;
    const int code = system->xOpen(system, name, file, flags, out_flags);
    if (code != SQLITE_OK) return code;
    const internal::MutexLock lock(&files->mu_);
    Methods& methods = files->methods_[file->pMethods];
    methods = {*file->pMethods, file->pMethods};
    Io& ours = methods.ours;  // All that are called here and can fail:
    ours.xRead = Call<&Io::xRead, SQLITE_IOERR_READ>;
    ours.xWrite = Call<&Io::xWrite, SQLITE_FULL>;
    ours.xTruncate = Call<&Io::xTruncate, SQLITE_IOERR_TRUNCATE>;
    ours.xSync = Call<&Io::xSync, SQLITE_IOERR_FSYNC>;
    ours.xFileSize = Call<&Io::xFileSize, SQLITE_IOERR_FSTAT>;
    ours.xLock = Call<&Io::xLock, SQLITE_IOERR_LOCK>;
    ours.xUnlock = Call<&Io::xUnlock, SQLITE_IOERR_UNLOCK>;
    ours.xFileControl = Call<&Io::xFileControl, SQLITE_IOERR>;
    ours.xShmMap = Call<&Io::xShmMap, SQLITE_IOERR_SHMMAP>;
    ours.xShmLock = ShmLock;
    file->pMethods = &ours;
    return code;
  }

  static bool Fails() { return --files->left_ == 0; }
  static const Io& Of(const sqlite3_file* file) {
    return *reinterpret_cast<const Methods*>(file->pMethods)->system;
  }

  // What stands in for `method`, of a file and of the system.
  template <auto method, int error, typename... Arguments>
  static int Call(sqlite3_file* file, Arguments... arguments) {
    return Fails() ? error : (Of(file).*method)(file, arguments...);
  }
  template <auto method, int error, typename... Arguments>
  static int Call(sqlite3_vfs*, Arguments... arguments) {
    sqlite3_vfs* const system = files->system_;
    return Fails() ? error : (system->*method)(system, arguments...);
  }

  // Not where it unlocks: SQLite takes for granted that it can, and does not
  // look at the answer.
  static int ShmLock(sqlite3_file* file, int first, int count, int flags) {
    const bool unlocks = (flags & SQLITE_SHM_UNLOCK) != 0;
    return unlocks ? Of(file).xShmLock(file, first, count, flags)
                   : Call<&Io::xShmLock, SQLITE_IOERR_SHMLOCK>(file, first,
                                                               count, flags);
  }

  static FailingFiles* files;

  std::atomic<int> left_;
  bool was_heard_ = false;
  sqlite3_vfs* system_;
  sqlite3_vfs vfs_;
  internal::Mutex mu_;
  // By those that they stand for: files are of several kinds.
  std::map<const Io*, Methods> methods_ ABSL_GUARDED_BY(mu_);
};

FailingFiles* FailingFiles::files = nullptr;

// Gives `use` a new file for each call that can fail, and at last one where
// none does; and each then to `check`, when all is well again.
void ForEachFault(
    absl::FunctionRef<void(const std::string& path, FailingFiles* files)> use,
    absl::FunctionRef<void(const std::string& path)> check) {
  int nth = 1;
  for (bool has_failed = true; has_failed && !testing::Test::HasFailure();
       ++nth) {
    SCOPED_TRACE(nth);
    const TempDir folder(WhereSyncsAreCheap());
    const std::string path = folder.Sub("file.db");
    {
      FailingFiles files(nth);
      use(path, &files);
      has_failed = files.has_failed();
    }
    check(path);
  }
  EXPECT_GT(nth, 80);
}

constexpr absl::Duration kTtl = absl::Seconds(10);

TEST(SqliteFaults, NoneTakesATokenBack) {
  Machine machine;
  uint64_t told = 0;
  ForEachFault(
      [&](const std::string& path, FailingFiles* files) {
        told = 0;
        const auto backend = internal::SqliteFactory::Open(
            path, {}, std::make_unique<MachinesClock>(&machine, "boot 1"));
        if (!files->Passes(backend.status())) return;
        for (int i = 0; i < 4; ++i) {
          const LeaseKey key = {"job", "lease " + std::to_string(i), ""};
          const Granted granted = Acquire(backend->get(), key, kTtl);
          if (files->Passes(granted.status())) {
            EXPECT_GT(TokenOf(granted), told);
            told = TokenOf(granted);
          }
          files->Passes(Renew(backend->get(), key, kTtl).status());
          files->Passes(Release(backend->get(), key).status());
          machine.AdvanceBy(kTtl);  // Whatever became of it.
        }
        EXPECT_TRUE(files->has_failed() || told == 4);
      },
      [&](const std::string& path) {
        const auto again = OpenOn(machine, path);
        const LeaseKey key = {"job", "last", ""};
        EXPECT_GT(TokenOf(Acquire(again.get(), key, kTtl)), told);
      });
}

// Writes the next version of a register, whose value is its number.
absl::StatusOr<uint64_t> WriteNext(VersionedStore* store) {
  Awaiter<absl::StatusOr<VersionedValue>> read;
  store->Get("x", read.Done());
  const auto held = read.Wait();
  if (!held.ok()) return held.status();
  const uint64_t version = held->version;
  EXPECT_EQ(held->value, version == 0 ? "" : std::to_string(version));
  Awaiter<absl::StatusOr<uint64_t>> written;
  store->CompareAndSet("x", version, std::to_string(version + 1),
                       written.Done());
  return written.Wait();
}

TEST(SqliteFaults, NoneTakesAVersionBack) {
  uint64_t told = 0;
  ForEachFault(
      [&](const std::string& path, FailingFiles* files) {
        told = 0;
        const auto store = SqliteVersionedStore::Open(path);
        if (!files->Passes(store.status())) return;
        for (int i = 0; i < 4; ++i) {
          const auto version = WriteNext(store->get());
          if (!files->Passes(version.status())) continue;
          EXPECT_GT(*version, told);
          told = *version;
        }
        EXPECT_TRUE(files->has_failed() || told == 4);
      },
      [&](const std::string& path) {
        const auto again = *SqliteVersionedStore::Open(path);
        EXPECT_GT(*WriteNext(again.get()), told);
      });
}

TEST(SqliteFaults, NoneLetsAStaleWriterIn) {
  uint64_t told = 0;
  ForEachFault(
      [&](const std::string& path, FailingFiles* files) {
        told = 0;
        sqlite3* db = nullptr;
        const auto run = [&](const char* sql) {
          return sqlite3_exec(db, sql, nullptr, nullptr, nullptr) == SQLITE_OK;
        };
        if (sqlite3_open(path.c_str(), &db) == SQLITE_OK) {
          for (uint64_t token = 1; token <= 4; ++token) {
            if (run("BEGIN IMMEDIATE") &&
                files->Passes(AdmitInSqlite(db, "report", {0, token})) &&
                run("COMMIT")) {
              told = token;
            } else {
              run("ROLLBACK");
            }
          }
        }
        sqlite3_close(db);
        EXPECT_TRUE(files->has_failed() || told == 4);
      },
      [&](const std::string& path) {
        Connection db(path);
        EXPECT_EQ(db.Run("BEGIN IMMEDIATE"), SQLITE_OK);
        if (told > 1) {
          EXPECT_TRUE(absl::IsFailedPrecondition(
              AdmitInSqlite(db.get(), "report", {0, told - 1})));
        }
        EXPECT_TRUE(AdmitInSqlite(db.get(), "report", {0, 4}).ok());
        EXPECT_EQ(db.Run("COMMIT"), SQLITE_OK);
      });
}

}  // namespace
}  // namespace sqlite_fault_test
}  // namespace trivet
