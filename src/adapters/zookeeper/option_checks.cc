// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/option_checks.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"
#include "src/io/credentials.h"
#include "src/io/endpoint.h"
#include "src/io/tls.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Accepts one "host:port". Rejects the comma-separated lists and chroot
// suffixes that other clients accept. Unlike Endpoint::IsValid, it accepts an
// IPv6 address without brackets.
bool IsServer(std::string_view text) {
  const size_t colon = text.rfind(':');
  int port = 0;
  return colon != text.npos && colon > 0 &&
         text.find_first_of(",/ \t\n") == text.npos &&
         absl::ascii_isdigit(static_cast<unsigned char>(
             text.substr(colon).size() > 1 ? text[colon + 1] : ' ')) &&
         absl::SimpleAtoi(Sv(text.substr(colon + 1)), &port) && port >= 1 &&
         port <= 65535;
}

}  // namespace

bool IsZooKeeperPath(const std::string& path) {
  if (path == "/") return true;
  const std::vector<std::string> names = absl::StrSplit(path, '/');
  if (names.size() < 2 || !names[0].empty()) return false;
  for (size_t i = 1; i < names.size(); ++i) {
    const std::string& name = names[i];
    if (name.empty() || name == "." || name == "..") return false;
    if (i == 1 && name == "zookeeper") return false;
    for (const char byte : name) {
      if (!absl::ascii_isprint(static_cast<unsigned char>(byte))) return false;
    }
  }
  return true;
}

absl::Status CheckZooKeeperOptions(const ZooKeeperOptions& options) {
  if (options.sasl) {
    return absl::UnimplementedError(
        "ZooKeeperOptions.sasl is not supported; use a password or a client "
        "certificate");
  }
  absl::Status status = CheckCredentialsWithTls("ZooKeeperOptions", options);
  if (!status.ok()) return status;
  if (options.servers.empty()) {
    return absl::InvalidArgumentError("ZooKeeperOptions.servers is empty");
  }
  for (const std::string& server : options.servers) {
    if (IsServer(server)) continue;
    return InvalidValue(
        "ZooKeeperOptions.servers", Quoted(WithoutCredentials(server)),
        "one HOST:PORT for each entry, with a port of 1 to 65535");
  }
  if (!IsZooKeeperPath(options.base)) {
    return InvalidValue("ZooKeeperOptions.base", Quoted(options.base),
                        "\"/\", or a printable ASCII path like "
                        "\"/a/b\" outside \"/zookeeper\"");
  }
  if (options.username.empty() ==
      CredentialSource::Of(options).has_password()) {
    return absl::InvalidArgumentError(
        "ZooKeeperOptions has only one of username and password; set both or "
        "neither");
  }
  if (absl::StrContains(options.username, ':')) {
    return absl::InvalidArgumentError(
        "ZooKeeperOptions.username has a ':', which ZooKeeper reads as the "
        "start of the password");
  }
  return CheckDuration("ZooKeeperOptions.session_timeout",
                       options.session_timeout, absl::Milliseconds(100),
                       absl::Hours(1));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
