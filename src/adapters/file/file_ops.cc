// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/file/file_ops.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "src/internal/mutex.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// O_NONBLOCK: so that a pipe under a segment's name cannot hang the open.
constexpr int kFlagsAlways = O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;

// Tracks the descriptors that hold a lock, and closes them in a forked child.
// The child would otherwise keep the locks after its parent has died.
class LockedFiles {
 public:
  LockedFiles() {
    pthread_atfork([]() ABSL_NO_THREAD_SAFETY_ANALYSIS { Get().mu_.Lock(); },
                   []() ABSL_NO_THREAD_SAFETY_ANALYSIS { Get().mu_.Unlock(); },
                   []() ABSL_NO_THREAD_SAFETY_ANALYSIS {
                     for (const int file : Get().files_) close(file);
                     Get().files_.clear();
                     Get().mu_.Unlock();
                   });
  }

  static LockedFiles& Get() {
    static auto* const locked = new LockedFiles;
    return *locked;
  }

  // Holds mu_ throughout, so that a fork cannot copy an untracked descriptor.
  int Open(int directory, const char* name, int flags) {
    const MutexLock lock(&mu_);
    const int file = openat(directory, name, flags, 0600);
    if (file < 0) return -errno;
    if (flock(file, LOCK_EX | LOCK_NB) != 0) {
      const int error = errno;
      close(file);
      return -error;
    }
    files_.push_back(file);
    return file;
  }

  // Closes any file, locked or not. Holds mu_ throughout, because a fork
  // between erase and close would leave the lock with the child.
  int Close(int file) {
    const MutexLock lock(&mu_);
    files_.erase(std::remove(files_.begin(), files_.end(), file), files_.end());
    return close(file) == 0 ? 0 : -errno;
  }

 private:
  Mutex mu_;
  std::vector<int> files_;
};

template <typename Call>
auto Retry(Call call) -> decltype(call()) {
  while (true) {
    const auto result = call();
    if (result >= 0) return result;
    if (errno != EINTR) return -errno;
  }
}

class PosixFileOps : public FileOps {
 public:
  int OpenDirectory(const std::string& path) override {
    return Retry(
        [&] { return open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
  }

  int MakeDirectory(const std::string& path) override {
    return Retry([&] { return mkdir(path.c_str(), 0700); });
  }

  int List(int directory, std::vector<std::string>* names) override {
    const int own = Retry([&] {
      return openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    });
    if (own < 0) return own;
    DIR* const stream = fdopendir(own);
    if (stream == nullptr) {
      const int error = errno;
      close(own);
      return -error;
    }
    errno = 0;
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this call's own.
    while (const dirent* const entry = readdir(stream)) {
      names->emplace_back(entry->d_name);
    }
    const int error = errno;
    closedir(stream);
    return -error;
  }

  int Rename(int directory, const std::string& from,
             const std::string& to) override {
    return Retry([&] {
      // NOLINTNEXTLINE(misc-include-cleaner): declared in stdio.h.
      return renameat(directory, from.c_str(), directory, to.c_str());
    });
  }

  int Unlink(int directory, const std::string& name) override {
    return Retry([&] { return unlinkat(directory, name.c_str(), 0); });
  }

  int OpenToRead(int directory, const std::string& name) override {
    return Retry([&] {
      return openat(directory, name.c_str(), O_RDONLY | kFlagsAlways);
    });
  }

  int CreateNew(int directory, const std::string& name) override {
    return Retry([&] {
      return openat(directory, name.c_str(),
                    O_RDWR | O_CREAT | O_EXCL | kFlagsAlways, 0600);
    });
  }

  int64_t Size(int file) override {
    struct stat found;
    if (fstat(file, &found) != 0) return -errno;
    return S_ISREG(found.st_mode) ? found.st_size : -ENODEV;
  }

  int64_t Links(int file) override {
    struct stat found = {};
    return fstat(file, &found) == 0 ? static_cast<int64_t>(found.st_nlink)
                                    : -errno;
  }

  int64_t Read(int file, char* to, size_t size, uint64_t offset) override {
    return Retry(
        [&] { return pread(file, to, size, static_cast<off_t>(offset)); });
  }

  int64_t Write(int file, const char* from, size_t size,
                uint64_t offset) override {
    return Retry(
        [&] { return pwrite(file, from, size, static_cast<off_t>(offset)); });
  }

  // Not retried, whatever the reason: after a failed sync the kernel counts
  // the pages as clean, and the next sync would report success.
  int SyncData(int file) override { return fdatasync(file) == 0 ? 0 : -errno; }
  int Sync(int file) override { return fsync(file) == 0 ? 0 : -errno; }

  int Close(int file) override { return LockedFiles::Get().Close(file); }

  int OpenLocked(int directory, const std::string& name, bool create) override {
    return LockedFiles::Get().Open(
        directory, name.c_str(),
        O_RDWR | (create ? O_CREAT : 0) | kFlagsAlways);
  }
};

}  // namespace

FileOps* FileOps::Posix() {
  static auto* const ops = new PosixFileOps;
  return ops;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
