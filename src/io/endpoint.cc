// SPDX-License-Identifier: Apache-2.0

#include "src/io/endpoint.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/internal/random.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

Endpoint Endpoint::Parse(const std::string& text) {
  const size_t colon = text.rfind(':');
  Endpoint endpoint;
  endpoint.host =
      text[0] == '[' ? text.substr(1, colon - 2) : text.substr(0, colon);
  if (!absl::SimpleAtoi(text.substr(colon + 1), &endpoint.port)) {
    endpoint.port = 0;
  }
  return endpoint;
}

bool Endpoint::IsValid(const std::string& text) {
  const size_t colon = text.rfind(':');
  const bool has_host = colon != std::string::npos && colon > 0 &&
                        (text[0] == '[' || text.find(':') == colon);
  return has_host && text.find_first_of("/@ ") == std::string::npos &&
         IsPort(text.substr(colon + 1));
}

std::string Endpoint::ToString() const {
  if (is_path) return host;
  return absl::StrContains(host, ':') ? absl::StrCat("[", host, "]:", port)
                                      : absl::StrCat(host, ":", port);
}

std::vector<Endpoint> ClusterEndpoints(
    const std::vector<std::string>& servers) {
  const size_t first = RandomSeed() % servers.size();
  std::vector<Endpoint> endpoints;
  endpoints.reserve(servers.size());
  for (size_t i = 0; i < servers.size(); ++i) {
    endpoints.push_back(Endpoint::Parse(servers[(first + i) % servers.size()]));
  }
  return endpoints;
}

std::string WithoutCredentials(const std::string& server) {
  const size_t at = server.rfind('@');
  return at == server.npos ? server : "..." + server.substr(at);
}

std::optional<SocketAddress> SocketAddress::OfLiteral(
    const Endpoint& endpoint) {
  const auto with = [&](const auto& raw) {
    SocketAddress address{
        endpoint.is_path ? "" : endpoint.host, {}, sizeof raw};
    std::memcpy(&address.storage, &raw, sizeof raw);
    return address;
  };
  if (endpoint.is_path) {
    sockaddr_un path{AF_UNIX, {}};
    if (endpoint.host.size() >= sizeof path.sun_path) return SocketAddress();
    endpoint.host.copy(path.sun_path, sizeof path.sun_path);
    return with(path);
  }
  const char* const host = endpoint.host.c_str();
  const uint16_t port = htons(static_cast<uint16_t>(endpoint.port));
  sockaddr_in v4{AF_INET, port, {}, {}};
  if (inet_pton(AF_INET, host, &v4.sin_addr) == 1) return with(v4);
  sockaddr_in6 v6{AF_INET6, port, 0, {}, 0};
  if (inet_pton(AF_INET6, host, &v6.sin6_addr) == 1) return with(v6);
  return std::nullopt;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
