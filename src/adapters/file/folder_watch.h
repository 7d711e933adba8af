// SPDX-License-Identifier: Apache-2.0
//
// FolderWatch: notices that an open store's folder has been replaced. The
// store's open files would otherwise go on working, as if nothing had happened
// to the volume.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_FILE_FOLDER_WATCH_H_
#define TRIVET_SRC_ADAPTERS_FILE_FOLDER_WATCH_H_

#include <dirent.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class FolderWatch {
 public:
  // REQUIRES: the folder has a locked log.
  explicit FolderWatch(const std::string& folder);

  // Whether the path still leads to the same lock file. One system call.
  absl::Status CheckPath() const;
  // Like CheckPath, but also fails if a segment was replaced since the previous
  // call.
  absl::Status CheckFiles();

 private:
  absl::Status Error() const;

  std::string path_;
  std::string lock_path_;
  struct stat lock_ = {};
  std::unique_ptr<DIR, int (*)(DIR*)> directory_{nullptr, closedir};
  Mutex mu_;
  std::map<std::string, ino_t> files_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_FILE_FOLDER_WATCH_H_
