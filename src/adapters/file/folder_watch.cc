// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/file/folder_watch.h"

#include <dirent.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <cerrno>
#include <filesystem>
#include <map>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "src/internal/mutex.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

FolderWatch::FolderWatch(const std::string& folder) {
  std::error_code unknown;
  path_ = std::filesystem::absolute(folder, unknown).string();
  lock_path_ = path_ + "/lock";
  if (!unknown && stat(lock_path_.c_str(), &lock_) == 0)
    directory_.reset(opendir(path_.c_str()));
}

absl::Status FolderWatch::CheckPath() const {
  if (directory_ == nullptr) return absl::OkStatus();
  struct stat now = {};
  const bool is_gone =
      stat(lock_path_.c_str(), &now) == 0
          ? now.st_dev != lock_.st_dev || now.st_ino != lock_.st_ino
          : errno == ENOENT;
  return is_gone ? Error() : absl::OkStatus();
}

// The log never reuses a segment's name, so a new inode under a known name
// means that the file was replaced.
absl::Status FolderWatch::CheckFiles() {
  if (absl::Status path = CheckPath(); !path.ok() || directory_ == nullptr)
    return path;
  const MutexLock lock(&mu_);
  std::map<std::string, ino_t> files;
  rewinddir(directory_.get());
  // NOLINTNEXTLINE(concurrency-mt-unsafe): `mu_` guards this stream.
  while (const dirent* const entry = readdir(directory_.get())) {
    if (!absl::EndsWith(entry->d_name, ".log")) continue;
    struct stat info = {};
    if (fstatat(dirfd(directory_.get()), entry->d_name, &info, 0) != 0)
      continue;
    const auto before = files_.find(entry->d_name);
    if (before != files_.end() && before->second != info.st_ino) return Error();
    files[entry->d_name] = info.st_ino;
  }
  files_ = std::move(files);
  return absl::OkStatus();
}

absl::Status FolderWatch::Error() const {
  return absl::DataLossError(
      "the store's folder was deleted, moved, restored or mounted over: " +
      path_);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
