// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/grpc/socket_file.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <string>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "src/internal/quoted.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

absl::Status CannotListen(const std::string& path, absl::string_view why) {
  return absl::UnavailableError(absl::StrCat(
      "cannot listen on ", Quoted("unix:" + path, 512), ": ", why));
}

absl::Status CannotCreate(const std::string& path) {
  return CannotListen(path, std::generic_category().message(errno) +
                                "; choose a folder that this user can write");
}

// Only a refused connection shows that the socket was left by a crash. The
// socket of another user may deny the attempt while that user's process runs.
absl::Status CheckPathIsFree(const std::string& path) {
  struct stat file = {};
  if (lstat(path.c_str(), &file) != 0) return absl::OkStatus();
  if (!S_ISSOCK(file.st_mode))
    return CannotListen(path, "that file is not a socket; choose another path");
  sockaddr_un name = {AF_UNIX, {}};
  path.copy(name.sun_path, sizeof name.sun_path - 1);
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return CannotListen(path, std::generic_category().message(errno));
  const absl::Cleanup closer = [fd] { close(fd); };
  if (connect(fd, reinterpret_cast<sockaddr*>(&name), sizeof name) != 0 &&
      (errno == ECONNREFUSED || errno == ENOENT))
    return absl::OkStatus();
  return CannotListen(path,
                      "the socket is in use, or belongs to another user; stop "
                      "its process and remove it, or choose another path");
}

// The lock keeps two processes from both finding the path free. Its holder
// removes the lock file, so a lock on a file without links does not count.
absl::Status MoveIntoPlace(const std::string& draft, const std::string& path) {
  const std::string lock = path + ".trivet-lock";
  const int fd =
      open(lock.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (fd < 0) return CannotCreate(path);
  const absl::Cleanup closer = [fd] { close(fd); };
  struct stat file = {};
  if (flock(fd, LOCK_EX | LOCK_NB) != 0 || fstat(fd, &file) != 0 ||
      file.st_nlink == 0) {
    return CannotListen(
        path, "another process is starting there; choose another path");
  }
  absl::Status status = CheckPathIsFree(path);
  if (status.ok() && std::rename(draft.c_str(), path.c_str()) != 0)
    status = CannotCreate(path);
  unlink(lock.c_str());
  return status;
}

}  // namespace

absl::Status SocketFile::Create(
    const std::string& path, mode_t mode,
    absl::FunctionRef<absl::Status(const std::string& address)> listen) {
  const std::string parent = path.substr(0, path.rfind('/') + 1);
  std::string folder = parent + ".XXXXXX";
  if ((folder + "/s").size() >= sizeof(sockaddr_un::sun_path)) {
    return absl::InvalidArgumentError(
        absl::StrCat("listen is in the folder ", Quoted(parent, 512),
                     "; the path of that folder must have at most 97 bytes"));
  }
  if (mkdtemp(folder.data()) == nullptr) return CannotCreate(path);
  const std::string draft = folder + "/s";
  const absl::Cleanup remover = [&] {
    unlink(draft.c_str());
    rmdir(folder.c_str());
  };
  // A umask such as 0177 leaves a folder that even its owner cannot enter.
  struct stat made = {};
  if (stat(folder.c_str(), &made) == 0 && (made.st_mode & 0700) != 0700)
    chmod(folder.c_str(), made.st_mode | 0700);

  absl::Status status = listen("unix:" + draft);
  if (!status.ok()) return status;
  if (chmod(draft.c_str(), mode) != 0 || stat(draft.c_str(), &created_) != 0)
    return CannotCreate(path);
  status = MoveIntoPlace(draft, path);
  if (status.ok()) path_ = path;
  return status;
}

void SocketFile::Remove() {
  struct stat file = {};
  if (lstat(path_.c_str(), &file) == 0 && file.st_dev == created_.st_dev &&
      file.st_ino == created_.st_ino)
    unlink(path_.c_str());
  path_.clear();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
