// SPDX-License-Identifier: Apache-2.0
//
// BackendUrl: the parsed URL of a lock backend.

#ifndef TRIVET_SRC_FACADES_BACKENDS_BACKEND_URL_H_
#define TRIVET_SRC_FACADES_BACKENDS_BACKEND_URL_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The percent-decoded parts of a URL (RFC 3986). A missing part is empty.
struct BackendUrl {
  std::string scheme;
  std::string user;
  std::string password;
  std::string host;
  std::string port;
  std::string servers;  // All hosts and ports, not decoded.
  std::string path;     // Includes the leading '/'.
  std::map<std::string, std::string> options;

  bool is_postgres() const {
    return scheme == "postgres" || scheme == "postgresql";
  }
  bool is_etcd() const {
    return scheme == "etcd" || scheme == "etcds" || scheme == "http" ||
           scheme == "https";
  }
  std::string Option(const std::string& name) const {  // Or empty.
    const auto found = options.find(name);
    return found == options.end() ? "" : found->second;
  }
};

// kInvalidArgument: `text` is malformed.
TRIVET_EXPORT absl::StatusOr<BackendUrl> ParseBackendUrl(std::string_view text);

// The syntax of every store's URL, for --help.
TRIVET_EXPORT std::string BackendUrlHelp();

// Returns kInvalidArgument with the message "the backend's URL " + `what`.
absl::Status UrlError(std::string_view what);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_BACKENDS_BACKEND_URL_H_
