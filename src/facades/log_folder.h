// SPDX-License-Identifier: Apache-2.0
//
// Opens the file log of a role, in a folder that has one log for each role.

#ifndef TRIVET_SRC_FACADES_LOG_FOLDER_H_
#define TRIVET_SRC_FACADES_LOG_FOLDER_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "src/adapters/file/directory.h"
#include "src/adapters/file/file_ops.h"
#include "trivet/adapters/file/file_log_store.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Opens the log `folder`/`name`. With `create`, it creates a missing log and
// `folder`, but not the folder's parents. Without `create`, the error for a
// missing log tells the user to set `create_option`.
inline absl::StatusOr<std::unique_ptr<FileLogStore>> OpenLogInFolder(
    const std::string& folder, const std::string& name, bool create,
    const char* create_option, const FileLogOptions& options) {
  if (name.empty() || name.size() > 255 || name.front() == '.' ||
      absl::StrContains(name, '/') || absl::StrContains(name, '\0')) {
    return absl::InvalidArgumentError(
        "the name is also that of its log's directory, so it must have 1 to "
        "255 bytes, no '/' or NUL, and no leading '.'");
  }
  const std::string path = folder + "/" + name;
  auto log = FileLogStore::Open(path, options);
  if (!absl::IsNotFound(log.status())) return log;
  if (!create) {
    return absl::NotFoundError("there is no log in '" + path +
                               "'; check that its disk is mounted, or set " +
                               create_option + " for the first start");
  }
  const auto parent = Directory::OpenOrMake(FileOps::Posix(), folder);
  if (!parent.ok()) return parent.status();
  return FileLogStore::Create(path, options);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_LOG_FOLDER_H_
