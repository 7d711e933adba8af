// SPDX-License-Identifier: Apache-2.0
//
// Sockets that carry whole messages. An address is HOST:PORT for TCP, or the
// path of a Unix socket. Each call of the system has a timeout of one second.

#ifndef TRIVET_EXAMPLES_11_IOT_GATEWAYS_SOCKET_H_
#define TRIVET_EXAMPLES_11_IOT_GATEWAYS_SOCKET_H_

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

inline constexpr size_t kMessageSizeMax = size_t{8} << 20;
inline constexpr size_t kPacketSizeMax = 65536;

inline bool IsPath(const std::string& address) {
  return absl::StrContains(address, '/');
}

inline absl::Status SocketError(const std::string& address, int error) {
  if (error == EAGAIN || error == EINPROGRESS) error = ETIMEDOUT;
  return absl::UnavailableError(
      absl::StrCat(address, ": ", std::generic_category().message(error)));
}

using Attach = int (*)(int, const sockaddr*, socklen_t);  // bind or connect.

inline absl::StatusOr<int> AttachSocket(const std::string& name,
                                        const sockaddr* address, socklen_t size,
                                        Attach attach) {
  const int fd = socket(address->sa_family,
                        IsPath(name) ? SOCK_SEQPACKET : SOCK_STREAM, 0);
  if (fd < 0) return SocketError(name, errno);
  const timeval timeout = {1, 0};
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
    setsockopt(fd, SOL_SOCKET, option, &timeout, sizeof(timeout));
  if (const int on = 1; !IsPath(name)) {
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  }
  if (attach(fd, address, size) == 0) return fd;
  const int error = errno;
  close(fd);
  return SocketError(name, error);
}

inline absl::StatusOr<int> OpenSocket(const std::string& address,
                                      Attach attach) {
  if (IsPath(address)) {
    sockaddr_un local = {AF_UNIX, {}};
    if (address.size() >= sizeof(local.sun_path))
      return SocketError(address, ENAMETOOLONG);
    address.copy(local.sun_path, address.size());
    return AttachSocket(address, reinterpret_cast<sockaddr*>(&local),
                        sizeof(local), attach);
  }
  const size_t colon = address.rfind(':');
  addrinfo* found = nullptr;
  const int error =
      getaddrinfo(address.substr(0, colon).c_str(),
                  address.substr(colon + 1).c_str(), nullptr, &found);
  if (error != 0)
    return absl::UnavailableError(address + ": " + gai_strerror(error));
  const absl::Cleanup free_list = [&] { freeaddrinfo(found); };
  return AttachSocket(address, found->ai_addr, found->ai_addrlen, attach);
}

// A message is preceded by "#" and its size in eight digits, unless it is a
// single packet of a Unix socket. The message itself must not begin with "#".
inline absl::Status WriteMessage(const std::string& address, int fd,
                                 std::string message) {
  if (!IsPath(address) || message.size() > kPacketSizeMax)
    message =
        absl::StrCat("#", absl::Dec(message.size(), absl::kZeroPad8), message);
  for (std::string_view rest = message; !rest.empty();) {
    const ssize_t sent = send(
        fd, rest.data(), std::min(rest.size(), kPacketSizeMax), MSG_NOSIGNAL);
    if (sent < 0) return SocketError(address, errno);
    rest.remove_prefix(static_cast<size_t>(sent));
  }
  return absl::OkStatus();
}

inline absl::StatusOr<std::string> ReadMessage(const std::string& address,
                                               int fd) {
  constexpr size_t kHeadSize = 9;
  std::string text;
  for (size_t size = 0; text.size() < kHeadSize + size;) {
    char bytes[kPacketSizeMax];
    // NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): 1 s at most.
    const ssize_t got = recv(fd, bytes, sizeof(bytes), 0);
    if (got < 0) return SocketError(address, errno);
    if (got == 0)
      return absl::UnavailableError(address + ": closed without a message");
    text.append(bytes, static_cast<size_t>(got));
    if (text[0] != '#' && IsPath(address)) return text;
    if (text.size() < kHeadSize) continue;
    if (text[0] != '#' ||
        !absl::SimpleAtoi(text.substr(1, kHeadSize - 1), &size) ||
        size > kMessageSizeMax)
      return SocketError(address, EBADMSG);
  }
  return text.substr(kHeadSize);
}

#endif  // TRIVET_EXAMPLES_11_IOT_GATEWAYS_SOCKET_H_
