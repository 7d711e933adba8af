// SPDX-License-Identifier: Apache-2.0

#include "src/io/name_lookup.h"

#include <netdb.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <system_error>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/io/background_call.h"
#include "src/io/endpoint.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

absl::Status LookupError(int code) {
  return absl::Status(
      code == EAI_NONAME ? absl::StatusCode::kNotFound
                         : absl::StatusCode::kUnavailable,
      absl::StrCat("cannot look up its name: ",
                   code == EAI_SYSTEM ? std::generic_category().message(errno)
                                      : gai_strerror(code)));
}

NameLookup::Result Resolve(const Endpoint& endpoint) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* list = nullptr;
  const int code =
      getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(),
                  &hints, &list);
  if (code != 0) return LookupError(code);
  std::vector<SocketAddress> addresses;
  for (const addrinfo* at = list; at != nullptr; at = at->ai_next) {
    char text[NI_MAXHOST] = "";
    getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof text, nullptr, 0,
                NI_NUMERICHOST);
    addresses.push_back({text, {}, at->ai_addrlen});
    std::memcpy(&addresses.back().storage, at->ai_addr, at->ai_addrlen);
  }
  freeaddrinfo(list);
  return addresses;
}

}  // namespace

NameLookup::NameLookup(const Endpoint& endpoint)
    : BackgroundCall("cannot look up its name", OnDestroy::kAbandon,
                     [endpoint] { return Resolve(endpoint); }) {}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
