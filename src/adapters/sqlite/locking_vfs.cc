// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/locking_vfs.h"

#include <fcntl.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <string>

#include "src/adapters/sqlite/database_locks.h"
#include "src/adapters/sqlite/lock_descriptor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// A main database file. The default VFS's file follows it in memory.
struct LockedFile {
  sqlite3_file header;
  DatabaseLocks* locks;
};

LockedFile* Outer(sqlite3_file* file) {
  return reinterpret_cast<LockedFile*>(file);
}
sqlite3_file* Inner(sqlite3_file* file) {
  return reinterpret_cast<sqlite3_file*>(Outer(file) + 1);
}

template <auto Method, typename... Arguments>
int ToFile(sqlite3_file* file, Arguments... arguments) {
  return (Inner(file)->pMethods->*Method)(Inner(file), arguments...);
}

template <auto Method, typename... Arguments>
int ToLocks(sqlite3_file* file, Arguments... arguments) {
  return (Outer(file)->locks->*Method)(arguments...);
}

template <auto Method, typename... Arguments>
int ToVfs(sqlite3_vfs* vfs, Arguments... arguments) {
  auto* const base = static_cast<sqlite3_vfs*>(vfs->pAppData);
  return (base->*Method)(base, arguments...);
}

int CloseLockedFile(sqlite3_file* file) {
  delete Outer(file)->locks;
  return ToFile<&sqlite3_io_methods::xClose>(file);
}

constexpr sqlite3_io_methods kLockedFileMethods = {
    /*iVersion=*/2,
    CloseLockedFile,
    ToFile<&sqlite3_io_methods::xRead>,
    ToFile<&sqlite3_io_methods::xWrite>,
    ToFile<&sqlite3_io_methods::xTruncate>,
    ToFile<&sqlite3_io_methods::xSync>,
    ToFile<&sqlite3_io_methods::xFileSize>,
    ToLocks<&DatabaseLocks::Lock>,
    ToLocks<&DatabaseLocks::Unlock>,
    ToLocks<&DatabaseLocks::CheckReservedLock>,
    ToFile<&sqlite3_io_methods::xFileControl>,
    ToFile<&sqlite3_io_methods::xSectorSize>,
    ToFile<&sqlite3_io_methods::xDeviceCharacteristics>,
    ToLocks<&DatabaseLocks::ShmMap>,
    ToLocks<&DatabaseLocks::ShmLock>,
    [](sqlite3_file*) { std::atomic_thread_fence(std::memory_order_seq_cst); },
    ToLocks<&DatabaseLocks::ShmUnmap>,
    /*xFetch=*/nullptr,
    /*xUnfetch=*/nullptr,
};

// The default VFS opens the write-ahead log with O_CREAT. A folder with the
// sticky bit refuses that flag for an existing file of another user, so it is
// removed in that case.
int OpenLog(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
            int* out_flags) {
  struct stat log {};
  if (stat(path, &log) == 0 && log.st_uid != geteuid()) {
    flags &= ~SQLITE_OPEN_CREATE;
  }
  const int code =
      ToVfs<&sqlite3_vfs::xOpen>(vfs, path, file, flags, out_flags);
  if (code != SQLITE_OK) return code;
  // Opening and closing the log here is safe, because the log has no locks for
  // close() to drop.
  if (const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW); fd >= 0) {
    CopyPermissions(sqlite3_filename_database(path), fd);
    close(fd);
  }
  return code;
}

int OpenFile(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
             int* out_flags) {
  if ((flags & SQLITE_OPEN_WAL) != 0) {
    return OpenLog(vfs, path, file, flags, out_flags);
  }
  if ((flags & SQLITE_OPEN_MAIN_DB) == 0) {
    return ToVfs<&sqlite3_vfs::xOpen>(vfs, path, file, flags, out_flags);
  }
  file->pMethods = nullptr;
  int code =
      ToVfs<&sqlite3_vfs::xOpen>(vfs, path, Inner(file), flags, out_flags);
  if (code != SQLITE_OK) return code;
  Outer(file)->locks = new DatabaseLocks(path);
  code = Outer(file)->locks->Open();
  if (code == SQLITE_OK) {
    file->pMethods = &kLockedFileMethods;
  } else {
    const int error = errno;
    CloseLockedFile(file);
    errno = error;
  }
  return code;
}

}  // namespace

LockingVfs::LockingVfs()
    : name_("trivet-" + std::to_string(reinterpret_cast<uintptr_t>(this))) {
  auto* const base = sqlite3_vfs_find(nullptr);
  // Without a default VFS, the later attempt to open the connection fails.
  if (base == nullptr) return;
  vfs_.iVersion = 1;
  vfs_.szOsFile = base->szOsFile + static_cast<int>(sizeof(LockedFile));
  vfs_.mxPathname = base->mxPathname;
  vfs_.zName = name_.c_str();
  vfs_.pAppData = base;
  vfs_.xOpen = OpenFile;
  vfs_.xDelete = ToVfs<&sqlite3_vfs::xDelete>;
  vfs_.xAccess = ToVfs<&sqlite3_vfs::xAccess>;
  vfs_.xFullPathname = ToVfs<&sqlite3_vfs::xFullPathname>;
  vfs_.xRandomness = ToVfs<&sqlite3_vfs::xRandomness>;
  vfs_.xSleep = ToVfs<&sqlite3_vfs::xSleep>;
  vfs_.xCurrentTime = ToVfs<&sqlite3_vfs::xCurrentTime>;
  vfs_.xGetLastError = ToVfs<&sqlite3_vfs::xGetLastError>;
  sqlite3_vfs_register(&vfs_, /*makeDflt=*/0);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
