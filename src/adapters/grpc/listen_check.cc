// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/grpc/listen_check.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "src/io/endpoint.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// An address of another machine, or of a disabled protocol, is not in use.
bool IsPortInUse(const addrinfo& address) {
  const int fd = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const bool in_use =
      bind(fd, address.ai_addr, address.ai_addrlen) != 0 && errno == EADDRINUSE;
  close(fd);
  return in_use;
}

}  // namespace

absl::Status CheckEveryAddressIsFree(const std::string& listen) {
  if (absl::StartsWith(listen, "unix:")) return absl::OkStatus();
  const Endpoint endpoint = Endpoint::Parse(listen);
  if (endpoint.port == 0 || SocketAddress::OfLiteral(endpoint).has_value()) {
    return absl::OkStatus();
  }
  // For a null host, getaddrinfo returns both loopback addresses. gRPC uses
  // both for "localhost", whatever /etc/hosts says.
  const char* const host =
      endpoint.host == "localhost" ? nullptr : endpoint.host.c_str();
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* all = nullptr;
  if (getaddrinfo(host, absl::StrCat(endpoint.port).c_str(), &hints, &all) !=
      0) {
    return absl::OkStatus();  // gRPC fails for a name without addresses.
  }
  absl::Status status;
  for (const addrinfo* one = all; one != nullptr; one = one->ai_next) {
    if (!IsPortInUse(*one)) continue;
    char text[NI_MAXHOST] = "";
    getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, nullptr, 0,
                NI_NUMERICHOST);
    status = absl::UnavailableError(absl::StrCat(
        "cannot listen on ", Quoted(listen), ": the port is in use at ", text,
        "; choose a port that is free at all addresses of that name"));
  }
  freeaddrinfo(all);
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
