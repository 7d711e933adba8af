// SPDX-License-Identifier: Apache-2.0
//
// RocksDbFolder: holds a store's folder open and locked.
//
// RocksDB finds its files by path, and deletes the files there that it does not
// know. If a volume were mounted on that path later, RocksDB would delete the
// volume's data. RocksDB therefore gets the path /proc/self/fd/N, which always
// leads to the folder that was opened.
//
// Thread safety: the const methods are thread-safe.

#ifndef TRIVET_INTERNAL_ROCKSDB_FOLDER_H_
#define TRIVET_INTERNAL_ROCKSDB_FOLDER_H_

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class RocksDbFolder {
 public:
  explicit RocksDbFolder(std::string name) : name_(std::move(name)) {}
  RocksDbFolder(const RocksDbFolder&) = delete;
  RocksDbFolder& operator=(const RocksDbFolder&) = delete;

  ~RocksDbFolder() {
    if (fd_ < 0) return;
    flock(fd_, LOCK_UN);  // A forked child would keep the lock otherwise.
    close(fd_);
  }

  // Opens and locks the folder. Call it once, before any other method.
  absl::Status Open(bool create) {
    std::error_code error;
    const std::filesystem::path absolute =
        std::filesystem::absolute(name_, error);
    if (error) return SystemError("cannot resolve the path", error.value());
    name_ = absolute.string();  // The process may change its directory.

    if (create && mkdir(name_.c_str(), 0700) != 0 && errno != EEXIST) {
      if (errno == ENOENT) return NoParentError();
      return SystemError("cannot create the folder", errno);
    }
    fd_ = open(name_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd_ < 0 && errno == ENOENT) return NoDatabaseError();
    if (fd_ < 0 || fstat(fd_, &identity_) != 0) {
      return SystemError("cannot open the folder", errno);
    }
    pinned_path_ = absl::StrCat("/proc/self/fd/", fd_);
    if (!IsReachedBy(pinned_path_)) {
      return Error(absl::StatusCode::kUnavailable,
                   "RocksDbStore needs /proc/self/fd; mount /proc");
    }
    return Lock();
  }

  int fd() const { return fd_; }
  const std::string& pinned_path() const { return pinned_path_; }

  // Fails if the folder's name now leads somewhere else.
  absl::Status CheckIsInPlace() const {
    if (IsReachedBy(name_)) return absl::OkStatus();
    return Error(absl::StatusCode::kUnavailable,
                 "the path no longer leads to the folder that was opened; "
                 "check its volume, and restart the process. If a volume was "
                 "mounted there, it now hides this process's data; see \"After "
                 "a late mount\" in the manual's page on RocksDB");
  }

  struct Contents {
    bool has_database = false;
    std::vector<std::filesystem::path> logs;  // The write-ahead logs.
    std::set<std::string> data_files;  // Logs, table files and blob files.
    std::set<std::string> manifests;
  };

  // Fails if the folder has only the remains of a database, because a new
  // database would delete them.
  absl::StatusOr<Contents> List() const {
    Contents contents;
    std::string data_file;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(pinned_path_, error), end;
         !error && entry != end; entry.increment(error)) {
      const std::filesystem::path file = entry->path().filename();
      if (file == "CURRENT") contents.has_database = true;
      if (absl::StartsWith(file.string(), "MANIFEST-"))
        contents.manifests.insert(file.string());
      if (!IsDataFile(file)) continue;
      data_file = file.string();
      contents.data_files.insert(data_file);
      if (file.extension() == ".log") contents.logs.push_back(file);
    }
    if (error) return SystemError("cannot list the folder", error.value());
    if (contents.has_database || data_file.empty()) return contents;
    return Error(absl::StatusCode::kDataLoss,
                 absl::StrCat("the folder has ", data_file,
                              ", but the file CURRENT is missing; treat the "
                              "disk as lost"));
  }

  // Makes the folder's own entry durable, which RocksDB does not do.
  absl::Status SyncParent() const {
    const int parent = openat(fd_, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    // A service may be unable to read the parent of its folder.
    const int result = parent >= 0 ? fsync(parent) : syncfs(fd_);
    const int error = errno;
    if (parent >= 0) close(parent);
    if (result != 0) return SystemError("cannot sync the parent folder", error);
    return absl::OkStatus();
  }

  // Returns `text` as a message that names the folder as its user does.
  std::string Describe(const std::string& text) const {
    return absl::StrCat("RocksDB in ", name_, ": ",
                        absl::StrReplaceAll(text, {{pinned_path_, name_}}));
  }

  absl::Status Error(absl::StatusCode code, const std::string& text) const {
    return absl::Status(code, Describe(text));
  }

  absl::Status SystemError(const char* what, int number) const {
    return Error(
        number == ENOSPC ? absl::StatusCode::kResourceExhausted
                         : absl::StatusCode::kUnavailable,
        absl::StrCat(what, ": ", std::generic_category().message(number)));
  }

  absl::Status NoDatabaseError() const {
    return Error(absl::StatusCode::kNotFound,
                 "there is no database; mount its volume, or set "
                 "RocksDbOptions::create if the node is new. If the node has "
                 "run before, also look beneath the volume's mount point");
  }

 private:
  absl::Status NoParentError() const {
    return Error(absl::StatusCode::kNotFound,
                 "the folder's parent does not exist; mount its volume, or "
                 "create the parent on that volume if the node is new");
  }

  static bool IsDataFile(const std::filesystem::path& file) {
    const bool is_numbered = file.stem().string().find_first_not_of(
                                 "0123456789") == std::string::npos;
    const std::filesystem::path kind = file.extension();
    return is_numbered && (kind == ".sst" || kind == ".blob" || kind == ".log");
  }

  bool IsReachedBy(const std::string& path) const {
    struct stat found = {};
    return stat(path.c_str(), &found) == 0 &&
           found.st_dev == identity_.st_dev && found.st_ino == identity_.st_ino;
  }

  // RocksDB's own lock is not enough. It is free while the store reopens the
  // database, and within one process it compares only paths.
  absl::Status Lock() const {
    const bool is_locked = flock(fd_, LOCK_EX | LOCK_NB) == 0;
    if (!is_locked && errno != EWOULDBLOCK) {
      return SystemError("cannot lock the folder", errno);
    }
    if (is_locked && !IsOpenInPlainRocksDb()) return absl::OkStatus();
    return Error(absl::StatusCode::kFailedPrecondition,
                 "the database is already open; stop its other user first");
  }

  bool IsOpenInPlainRocksDb() const {
    const int file = openat(fd_, "LOCK", O_RDONLY | O_CLOEXEC);
    if (file < 0) return false;
    struct flock lock = {};
    lock.l_type = F_WRLCK;
    const bool is_held =
        fcntl(file, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    // Closing any descriptor of a file ends the process's POSIX locks on that
    // file, so the descriptor stays open if this process is the holder.
    if (!is_held || lock.l_pid != getpid()) close(file);
    return is_held;
  }

  std::string name_;
  std::string pinned_path_;
  int fd_ = -1;
  struct stat identity_ = {};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_INTERNAL_ROCKSDB_FOLDER_H_
