// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/file_checks.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "src/internal/quoted.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The f_type that statfs reports for a file system, and its name.
using FileSystem = std::pair<uint32_t, const char*>;

constexpr FileSystem kNetworkFileSystems[] = {
    {0x00006969, "NFS"},   {0x0000517B, "SMB"},    {0xFF534D42, "SMB"},
    {0xFE534D42, "SMB"},   {0x5346414F, "AFS"},    {0x6B414653, "AFS"},
    {0x73757245, "Coda"},  {0x00C36400, "CephFS"}, {0x7461636F, "OCFS2"},
    {0x01161970, "GFS2"},  {0x0BD00BD0, "Lustre"}, {0x47504653, "GPFS"},
    {0x19830326, "BeeGFS"}};

// These serve both local and remote disks. virtiofs reports itself as FUSE.
constexpr FileSystem kDoubtfulFileSystems[] = {{0x65735546, "FUSE"},
                                               {0x01021997, "9P"}};

absl::StatusCode CodeOfErrno(int error) {
  switch (error) {
    case ENOENT:
    case ENOTDIR:
      return absl::StatusCode::kNotFound;
    case EACCES:
    case EPERM:
    case EROFS:
      return absl::StatusCode::kPermissionDenied;
    case EISDIR:
    case ELOOP:
    case ENAMETOOLONG:
      return absl::StatusCode::kInvalidArgument;
    case EMFILE:
    case ENFILE:
    case ENOSPC:
    case EDQUOT:
      return absl::StatusCode::kResourceExhausted;
    default:
      return absl::StatusCode::kUnavailable;
  }
}

std::string FolderOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  if (slash == path.npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

int AccessError(const std::string& path, int mode) {
  return faccessat(AT_FDCWD, path.c_str(), mode, AT_EACCESS) == 0 ? 0 : errno;
}

// Returns the name of the file system of `database`, or of its folder if the
// file is missing. Returns null unless that file system is among `known`.
const char* FileSystemAmong(absl::Span<const FileSystem> known,
                            const std::string& database) {
  struct statfs system {};
  if (statfs(database.c_str(), &system) != 0 &&
      statfs(FolderOf(database).c_str(), &system) != 0) {
    return nullptr;
  }
  for (const auto& [type, name] : known) {
    if (type == static_cast<uint32_t>(system.f_type)) return name;
  }
  return nullptr;
}

// Returns nullopt if there is no regular file. Opening the path then creates
// the file, or reports what is wrong.
std::optional<struct statx> RegularFileAt(const std::string& path) {
  struct statx file {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_TYPE | STATX_NLINK, &file) != 0 ||
      !S_ISREG(file.stx_mode)) {
    return std::nullopt;
  }
  return file;
}

std::string DatabaseName(const std::string& database) {
  return "database " + Quoted(database, PATH_MAX);
}

}  // namespace

absl::Status FileError(const std::string& path, int error) {
  return absl::Status(CodeOfErrno(error),
                      absl::StrCat("cannot use ", Quoted(path, PATH_MAX), ": ",
                                   std::generic_category().message(error)));
}

absl::Status CheckDatabaseAccess(const std::string& database) {
  const std::string folder = FolderOf(database);
  for (const char* const suffix : {"", "-wal", "-shm"}) {
    const std::string path = database + suffix;
    struct stat file {};
    if (stat(path.c_str(), &file) == 0 && S_ISDIR(file.st_mode)) {
      return FileError(path, EISDIR);
    }
    int error = AccessError(path, R_OK | W_OK);
    // A missing file can be created, unless it is a dangling link.
    const bool missing = error == ENOENT && lstat(path.c_str(), &file) != 0;
    if (missing) error = AccessError(folder, W_OK | X_OK);
    if (error != 0) return FileError(missing ? folder : path, error);
  }
  return absl::OkStatus();
}

// The device number is left out, because it can change at a reboot.
absl::StatusOr<std::string> FileIdentity(const std::string& path) {
  struct statx info {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &info) != 0)
    return FileError(path, errno);
  if ((info.stx_mask & STATX_BTIME) == 0) info.stx_btime = {};
  return absl::StrCat(absl::Hex(info.stx_ino), ".",
                      absl::Hex(info.stx_btime.tv_sec), ".",
                      absl::Hex(info.stx_btime.tv_nsec));
}

absl::Status CheckSharedSideFiles(const std::string& database) {
  const auto unsafe = [&](const std::string& fact, const char* remedy) {
    return absl::InvalidArgumentError(absl::StrCat(
        DatabaseName(database), " ", fact,
        ", so two processes could hold the same lock or corrupt the file; ",
        remedy));
  };
  if (const char* const name = FileSystemAmong(kNetworkFileSystems, database)) {
    return unsafe(
        absl::StrCat("is on ", name),
        "name a file on a local disk, as in "
        "sqlite:///var/lib/app/locks.db, or use a store with a server");
  }
  const std::optional<struct statx> file = RegularFileAt(database);
  if (!file.has_value()) return absl::OkStatus();
  if ((file->stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
    return unsafe("is mounted without its -wal", "mount its whole folder");
  if (file->stx_nlink > 1) {
    return unsafe(absl::StrCat("has ", file->stx_nlink,
                               " hard links, each with its own -wal"),
                  "stop the processes that use the other names, and remove "
                  "those names, which `find FOLDER -samefile FILE` lists");
  }
  return absl::OkStatus();
}

std::optional<std::string> SideFilesWarning(const std::string& database) {
  if (const char* const name =
          FileSystemAmong(kDoubtfulFileSystems, database)) {
    return absl::StrCat(
        "cannot check that ", DatabaseName(database), " is local (it is on ",
        name,
        "), so two machines could hold the same lock or corrupt the file; use "
        "a local disk, or a container's named volume");
  }
  const std::optional<struct statx> file = RegularFileAt(database);
  if (!file.has_value() ||
      (file->stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0) {
    return std::nullopt;
  }
  return absl::StrCat(
      "cannot check whether ", DatabaseName(database),
      " is mounted without its -wal (that needs Linux 5.8), in which case two "
      "containers could hold the same lock; always mount its whole folder");
}

std::optional<std::string> ReadableByAllWarning(const std::string& database) {
  namespace fs = std::filesystem;
  std::error_code error;
  const auto has = [&](const fs::path& path, fs::perms right) {
    return (fs::status(path, error).permissions() & right) == right && !error;
  };
  fs::path path = fs::canonical(database, error);
  if (error || !has(path, fs::perms::others_read)) return std::nullopt;
  while (path.has_relative_path()) {
    path = path.parent_path();
    if (!has(path, fs::perms::others_exec)) return std::nullopt;
  }
  return absl::StrCat(
      "every user of this machine can read ", DatabaseName(database),
      "; run `chmod o-rwx` on that file, its -wal and its -shm");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
