// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/grpc/full_sockets.h"

#include <sys/poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "src/io/endpoint.h"
#include "src/io/socket.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// The path that the server has bound, or "" if `fd` is not connected to one.
std::string ServerPathOf(int fd) {
  sockaddr_un name = {};
  socklen_t size = sizeof(name);
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&name), &size) != 0 ||
      name.sun_family != AF_UNIX)
    return "";
  const std::string padded(name.sun_path, sizeof(name.sun_path));
  return padded.substr(0, padded.find('\0'));
}

// The server may know `path` by another name, through a link or a mount. A new
// connection shows that name, even while the server is stopped.
std::string ServerPathOf(const std::string& path) {
  const auto address = SocketAddress::OfLiteral({path, 0, /*is_path=*/true});
  if (!address.has_value()) return path;
  const absl::StatusOr<Socket> probe = Socket::Dial(*address);
  const std::string name = probe.ok() ? ServerPathOf(probe->fd()) : "";
  return name.empty() ? path : name;
}

// Uses each descriptor in place. Closing a duplicate of a file's descriptor
// would release the process's locks on that file.
std::vector<int> FullSocketsTo(const std::string& path) {
  const std::string server = ServerPathOf(path);
  std::vector<int> full;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end;
       !error && entry != end; entry.increment(error)) {
    pollfd writable = {-1, POLLOUT, 0};
    if (absl::SimpleAtoi(entry->path().filename().string(), &writable.fd) &&
        ServerPathOf(writable.fd) == server && poll(&writable, 1, 0) == 0)
      full.push_back(writable.fd);
  }
  return full;
}

}  // namespace

bool HasFullSocketTo(const std::string& path) {
  return !FullSocketsTo(path).empty();
}

void ShutDownFullSocketsTo(const std::string& path) {
  for (const int fd : FullSocketsTo(path)) shutdown(fd, SHUT_RDWR);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
