// SPDX-License-Identifier: Apache-2.0
//
// Endpoint: a server as the user names it. SocketAddress: one way to reach it.

#ifndef TRIVET_SRC_IO_ENDPOINT_H_
#define TRIVET_SRC_IO_ENDPOINT_H_

#include <sys/socket.h>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Endpoint {
  // Splits "HOST:PORT" or "[ADDRESS]:PORT". REQUIRES: the port is a number.
  static Endpoint Parse(const std::string& text);

  // Whether `text` has one of these forms, with a port in 1..65535.
  static bool IsValid(const std::string& text);

  // Returns the text after the host's colon; nullopt if there is no such colon.
  static std::optional<std::string> PortTextOf(const std::string& text) {
    const size_t colon = text.find(':', text[0] == '[' ? text.find(']') : 0);
    if (colon == std::string::npos) return std::nullopt;
    return text.substr(colon + 1);
  }

  // Whether `text` is a number in 1..65535.
  static bool IsPort(const std::string& text) {
    int number = 0;
    return text.find_first_not_of("0123456789") == std::string::npos &&
           absl::SimpleAtoi(text, &number) && number >= 1 && number <= 65535;
  }

  // Returns the text that Parse accepts, or the path of a Unix socket.
  std::string ToString() const;

  friend bool operator==(const Endpoint& a, const Endpoint& b) {
    return a.host == b.host && a.port == b.port && a.is_path == b.is_path;
  }

  std::string host;
  int port = 0;
  bool is_path = false;  // `host` is the path of a Unix socket.
};

// Parses each of `servers`, starting at a random one so that clients spread
// over a cluster. REQUIRES: not empty.
std::vector<Endpoint> ClusterEndpoints(const std::vector<std::string>& servers);

// Returns `server` for use in a message. Hides the text before an '@', in case
// a URL with a password was given as a host.
std::string WithoutCredentials(const std::string& server);

struct SocketAddress {
  // Returns the address of a path or of a numeric host; nullopt for a name. The
  // address of a path that is too long has size 0.
  static std::optional<SocketAddress> OfLiteral(const Endpoint& endpoint);

  std::string text;  // The numeric host; empty for a path.
  sockaddr_storage storage{};
  socklen_t size = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_ENDPOINT_H_
