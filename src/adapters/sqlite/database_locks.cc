// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/database_locks.h"

#include <fcntl.h>
#include <sqlite3.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <utility>

#include "src/adapters/sqlite/lock_descriptor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr off_t kPendingByte = 0x40000000;
constexpr off_t kReservedByte = kPendingByte + 1;
constexpr off_t kSharedFirst = kPendingByte + 2;
constexpr off_t kSharedSize = 510;
constexpr off_t kShmLockFirst = 120;
constexpr off_t kShmInUseByte = kShmLockFirst + SQLITE_SHM_NLOCK;

int TryLock(const LockDescriptor& file, int type, off_t offset, off_t size) {
  switch (file.SetLock(type, offset, size)) {
    case 0:
      return SQLITE_OK;
    case EACCES:
    case EAGAIN:
    case EINTR:
    case ENOLCK:
      return SQLITE_BUSY;
    default:
      return type == F_UNLCK ? SQLITE_IOERR_UNLOCK : SQLITE_IOERR_LOCK;
  }
}

// Grows the file by writing to each new block. A sparse file would raise SIGBUS
// when it is written through the mapping on a full disk.
bool Grow(int fd, off_t from, off_t to) {
  constexpr off_t kBlock = 4096;
  for (off_t end = (from / kBlock + 1) * kBlock; end <= to; end += kBlock) {
    if (pwrite(fd, "", 1, end - 1) != 1) return false;
  }
  return true;
}

}  // namespace

int DatabaseLocks::Open() {
  file_ = LockDescriptor::Open(path_);
  if (file_ == nullptr) return SQLITE_CANTOPEN;
  const bool unsupported =
      file_->LockOfOthers(kReservedByte) < 0 && errno == EINVAL;
  return unsupported ? SQLITE_NOLFS : SQLITE_OK;
}

int DatabaseLocks::Lock(int level) {
  if (level <= level_) return SQLITE_OK;
  int code = SQLITE_OK;
  if (level == SQLITE_LOCK_SHARED) {
    // A reader briefly locks the pending byte, so that a pending writer keeps
    // new readers out.
    code = TryLock(*file_, F_RDLCK, kPendingByte, 1);
    if (code != SQLITE_OK) return code;
    code = TryLock(*file_, F_RDLCK, kSharedFirst, kSharedSize);
    const int unlocked = TryLock(*file_, F_UNLCK, kPendingByte, 1);
    if (code == SQLITE_OK) code = unlocked;
  } else if (level == SQLITE_LOCK_RESERVED) {
    code = TryLock(*file_, F_WRLCK, kReservedByte, 1);
  } else {
    code = TryLock(*file_, F_WRLCK, kPendingByte, 1);
    if (code != SQLITE_OK) return code;
    level_ = SQLITE_LOCK_PENDING;
    code = TryLock(*file_, F_WRLCK, kSharedFirst, kSharedSize);
  }
  if (code == SQLITE_OK) level_ = level;
  return code;
}

int DatabaseLocks::Unlock(int level) {
  if (level >= level_) return SQLITE_OK;
  const bool keep_shared = level == SQLITE_LOCK_SHARED;
  if (keep_shared &&
      TryLock(*file_, F_RDLCK, kSharedFirst, kSharedSize) != SQLITE_OK) {
    return SQLITE_IOERR_RDLOCK;
  }
  const int code =
      TryLock(*file_, F_UNLCK, kPendingByte, keep_shared ? 2 : 2 + kSharedSize);
  if (code == SQLITE_OK) level_ = level;
  return code;
}

int DatabaseLocks::CheckReservedLock(int* reserved) {
  const int other = file_->LockOfOthers(kReservedByte);
  *reserved = level_ >= SQLITE_LOCK_RESERVED || other != F_UNLCK ? 1 : 0;
  return other < 0 ? SQLITE_IOERR_CHECKRESERVEDLOCK : SQLITE_OK;
}

// The first connection empties NAME-shm, because its contents may be left over
// from before a power loss.
int DatabaseLocks::OpenShm() {
  auto shm = LockDescriptor::OpenSideFile(path_, "-shm");
  if (shm == nullptr) return SQLITE_CANTOPEN;
  const int other = shm->LockOfOthers(kShmInUseByte);
  if (other < 0) return SQLITE_IOERR_LOCK;
  if (other == F_WRLCK) return SQLITE_BUSY;
  if (other == F_UNLCK) {
    const int code = TryLock(*shm, F_WRLCK, kShmInUseByte, 1);
    if (code != SQLITE_OK) return code;
    if (ftruncate(shm->fd(), 0) != 0) return SQLITE_IOERR_SHMOPEN;
  }
  const int code = TryLock(*shm, F_RDLCK, kShmInUseByte, 1);
  if (code == SQLITE_OK) shm_ = std::move(shm);
  return code;
}

int DatabaseLocks::ShmMap(int region, int size, int extend,
                          void volatile** address) {
  *address = nullptr;
  const int code = shm_ == nullptr ? OpenShm() : SQLITE_OK;
  if (code != SQLITE_OK) return code;
  map_size_ = static_cast<size_t>(std::max(size, getpagesize()));
  const size_t offset = static_cast<size_t>(region) * static_cast<size_t>(size);
  while (maps_.size() <= offset / map_size_) {
    const auto begin = static_cast<off_t>(maps_.size() * map_size_);
    const off_t end = begin + static_cast<off_t>(map_size_);
    struct stat file {};
    if (fstat(shm_->fd(), &file) != 0) return SQLITE_IOERR_SHMSIZE;
    if (file.st_size < end && extend == 0) return SQLITE_OK;
    if (!Grow(shm_->fd(), file.st_size, end)) return SQLITE_IOERR_SHMSIZE;
    auto* const map = shm_->Map(begin, map_size_);
    if (map == nullptr) return SQLITE_IOERR_SHMMAP;
    maps_.push_back(map);
  }
  *address = maps_[offset / map_size_] + offset % map_size_;
  return SQLITE_OK;
}

int DatabaseLocks::ShmLock(int first, int count, int flags) {
  if (shm_ == nullptr) return SQLITE_IOERR_SHMLOCK;
  int type = (flags & SQLITE_SHM_SHARED) != 0 ? F_RDLCK : F_WRLCK;
  if ((flags & SQLITE_SHM_UNLOCK) != 0) type = F_UNLCK;
  return TryLock(*shm_, type, kShmLockFirst + first, count);
}

// This never removes NAME-shm, for the reason given in ~SqliteConnection.
int DatabaseLocks::ShmUnmap(int /*remove*/) {
  for (char* const map : maps_) munmap(map, map_size_);
  maps_.clear();
  shm_.reset();
  return SQLITE_OK;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
