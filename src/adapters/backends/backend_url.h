// SPDX-License-Identifier: Apache-2.0
//
// The URL of a lock backend, taken apart.

#ifndef TRIVET_SRC_ADAPTERS_BACKENDS_BACKEND_URL_H_
#define TRIVET_SRC_ADAPTERS_BACKENDS_BACKEND_URL_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// The parts of a URL, decoded; what is not there is empty. RFC 3986.
struct BackendUrl {
  std::string scheme;
  std::string user;
  std::string password;
  std::string host;
  std::string port;
  std::string servers;  // Both as they stand there: it may be several.
  std::string path;     // With its first '/'.
  std::map<std::string, std::string> options;

  std::string Option(const std::string& name) const {  // Or empty.
    const auto found = options.find(name);
    return found == options.end() ? "" : found->second;
  }
};

// kInvalidArgument: it is no URL.
TRIVET_EXPORT absl::StatusOr<BackendUrl> ParseBackendUrl(std::string_view text);

// The syntax of every store's URL, for --help.
TRIVET_EXPORT std::string BackendUrlHelp();

// "the backend's URL ..."
absl::Status WrongUrl(std::string_view what);

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_BACKENDS_BACKEND_URL_H_
