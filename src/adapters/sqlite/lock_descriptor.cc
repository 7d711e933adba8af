// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/lock_descriptor.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <iterator>
#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

struct flock ByteRange(int type, off_t offset, off_t size) {
  struct flock range {};
  range.l_type = static_cast<int16_t>(type);
  range.l_whence = SEEK_SET;
  range.l_start = offset;
  range.l_len = size;
  return range;
}

int SetRangeLock(int fd, int type, off_t offset, off_t size) {
  struct flock range = ByteRange(type, offset, size);
  return fcntl(fd, F_OFD_SETLK, &range) == 0 ? 0 : errno;
}

// All lock descriptors of this process.
class DescriptorPool {
 public:
  static DescriptorPool& Get() {
    static DescriptorPool* const pool = new DescriptorPool;
    return *pool;
  }

  int Take(const std::string& path, int flags, mode_t mode) {
    const MutexLock lock(&mu_);
    struct stat file {};
    if (lstat(path.c_str(), &file) == 0) {
      for (auto& [fd, entry] : entries_) {
        if (entry.in_use || !entry.Is(file) || !entry.IsOpenAs(fd)) continue;
        entry.in_use = true;
        return fd;
      }
    }
    const int fd =
        open(path.c_str(), flags | O_RDWR | O_CLOEXEC | O_NOFOLLOW, mode);
    if (fd < 0) return -1;
    fstat(fd, &file);
    entries_[fd] = {file.st_dev, file.st_ino, true};
    return fd;
  }

  void Return(int fd) {
    const MutexLock lock(&mu_);
    SetRangeLock(fd, F_UNLCK, 0, 0);
    entries_[fd].in_use = false;
    for (auto at = entries_.begin(); at != entries_.end();) {
      const auto& [idle, entry] = *at;
      const bool gone =
          !entry.in_use && (!entry.IsOpenAs(idle) || CloseIfUnlocked(idle));
      at = gone ? entries_.erase(at) : std::next(at);
    }
  }

  // A fork waits while this mutex is held.
  Mutex* fork_mutex() { return &mu_; }

 private:
  struct Entry {
    bool Is(const struct stat& file) const {
      return device == file.st_dev && inode == file.st_ino;
    }
    // Checks that `fd` still refers to this file, because a daemon may close
    // all descriptors and reuse their numbers.
    bool IsOpenAs(int fd) const {
      struct stat file {};
      return fstat(fd, &file) == 0 && Is(file);
    }

    dev_t device;
    ino_t inode;
    bool in_use;
  };

  DescriptorPool() {
    const int error = pthread_atfork(
        []() ABSL_NO_THREAD_SAFETY_ANALYSIS { Get().mu_.Lock(); },
        []() ABSL_NO_THREAD_SAFETY_ANALYSIS { Get().mu_.Unlock(); },
        [] { Get().CloseInChild(); });
    TRIVET_INVARIANT(error == 0, "pthread_atfork(3) succeeds");
  }

  // Closes `fd` only if it can write-lock all of SQLite's lock bytes. That
  // proves that there is no POSIX lock for close() to drop.
  static bool CloseIfUnlocked(int fd) {
    constexpr off_t kSqliteLockBytes = INT32_MAX;
    if (SetRangeLock(fd, F_WRLCK, 0, kSqliteLockBytes) != 0) return false;
    close(fd);
    return true;
  }

  // A forked child closes its copies of the descriptors, because they would
  // keep the locks of a killed parent alive.
  void CloseInChild() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    for (const auto& [fd, entry] : entries_) {
      if (entry.IsOpenAs(fd)) close(fd);
    }
    entries_.clear();
    mu_.Unlock();
  }

  Mutex mu_;
  std::map<int, Entry> entries_;
};

}  // namespace

void CopyPermissions(const std::string& database, int fd) {
  struct stat model {};
  struct stat file {};
  if (stat(database.c_str(), &model) != 0 || fstat(fd, &file) != 0 ||
      file.st_nlink != 1) {
    return;
  }
  const uid_t owner = geteuid() == 0 ? model.st_uid : file.st_uid;
  if (file.st_uid != owner || file.st_gid != model.st_gid) {
    [[maybe_unused]] const int ignored = fchown(fd, owner, model.st_gid);
  }
  if (file.st_mode != model.st_mode) fchmod(fd, model.st_mode & 0777);
}

std::unique_ptr<LockDescriptor> LockDescriptor::Open(const std::string& path) {
  const int fd = DescriptorPool::Get().Take(path, 0, 0);
  return std::unique_ptr<LockDescriptor>(fd < 0 ? nullptr
                                                : new LockDescriptor(fd));
}

std::unique_ptr<LockDescriptor> LockDescriptor::OpenSideFile(
    const std::string& database, const char* suffix) {
  struct stat model {};
  if (stat(database.c_str(), &model) != 0) return nullptr;
  // The first try omits O_CREAT, because a folder with the sticky bit refuses
  // that flag for an existing file of another user.
  int fd = DescriptorPool::Get().Take(database + suffix, 0, 0);
  if (fd < 0 && errno == ENOENT) {
    fd = DescriptorPool::Get().Take(database + suffix, O_CREAT,
                                    model.st_mode & 0777);
  }
  if (fd < 0) return nullptr;
  CopyPermissions(database, fd);
  return std::unique_ptr<LockDescriptor>(new LockDescriptor(fd));
}

LockDescriptor::~LockDescriptor() {
  // errno is preserved, because the caller may still report it.
  const int error = errno;
  DescriptorPool::Get().Return(fd_);
  errno = error;
}

int LockDescriptor::SetLock(int type, off_t offset, off_t size) const {
  return SetRangeLock(fd_, type, offset, size);
}

int LockDescriptor::LockOfOthers(off_t offset) const {
  struct flock range = ByteRange(F_WRLCK, offset, 1);
  return fcntl(fd_, F_OFD_GETLK, &range) == 0 ? range.l_type : -1;
}

char* LockDescriptor::Map(off_t offset, size_t size) const {
  const MutexLock no_fork(DescriptorPool::Get().fork_mutex());
  void* const map =
      mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd_, offset);
  if (map == MAP_FAILED) return nullptr;
  madvise(map, size, MADV_DONTFORK);
  return static_cast<char*>(map);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
