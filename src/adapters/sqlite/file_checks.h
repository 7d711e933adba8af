// SPDX-License-Identifier: Apache-2.0
//
// Explains why a database's location is unusable or unsafe. Opens no file,
// since closing one would drop the process's POSIX locks on it.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_FILE_CHECKS_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_FILE_CHECKS_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns "cannot use PATH: CAUSE", with the status code for the errno `error`.
absl::Status FileError(const std::string& path, int error);

// Returns the error for the first of the database, its side files and its
// folder that this user cannot write, or OK.
absl::Status CheckDatabaseAccess(const std::string& database);

// Returns a word that stays the same while `path` is renamed or written, and
// differs for a copy: its inode and, where the file system has it, birth time.
absl::StatusOr<std::string> FileIdentity(const std::string& path);

// Returns a warning if `database` is on a network file system.
std::optional<std::string> NetworkFileSystemWarning(
    const std::string& database);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_FILE_CHECKS_H_
