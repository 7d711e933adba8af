// SPDX-License-Identifier: Apache-2.0
// Explains why a database's location is unusable or unsafe. These functions
// open no file, because closing it would drop the process's POSIX locks on it.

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

// Checks that this user can write the database and its side files, or create
// them in the folder. Returns the first error.
absl::Status CheckDatabaseAccess(const std::string& database);

// Returns an identifier that stays the same when the file is renamed or
// written, and differs for a copy. It consists of the inode and, if the file
// system records it, the birth time.
absl::StatusOr<std::string> FileIdentity(const std::string& path);

// All processes that open a database must share its side files, such as the
// -wal, or each would see only its own writes. Returns kInvalidArgument if
// `database` is mounted alone, has a second hard link, or is on a network file
// system. Call it before each open.
absl::Status CheckSharedSideFiles(const std::string& database);

// Returns a warning if CheckSharedSideFiles cannot tell whether `database` is
// safe.
std::optional<std::string> SideFilesWarning(const std::string& database);

// Returns a warning if the modes of `database` and of its folders let every
// user read it.
std::optional<std::string> ReadableByAllWarning(const std::string& database);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_FILE_CHECKS_H_
