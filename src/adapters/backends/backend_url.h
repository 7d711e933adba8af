// SPDX-License-Identifier: Apache-2.0
//
// Parses the URL of a store. The syntax is the same for all stores.

#ifndef TRIVET_SRC_ADAPTERS_BACKENDS_BACKEND_URL_H_
#define TRIVET_SRC_ADAPTERS_BACKENDS_BACKEND_URL_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether `text` can be a scheme, such as "redis+unix".
bool IsScheme(std::string_view text);

// Splits the URL `text` into its parts. Fails with kInvalidArgument if `text`
// is malformed.
TRIVET_EXPORT absl::StatusOr<StoreUrl> ParseBackendUrl(std::string_view text);

// Returns the text "the option NAME" for an error message. If `url` has an
// option with a password, `name` may be the rest of that password after an
// unescaped '&'. The returned text then omits the name.
std::string OptionForMessage(const StoreUrl& url, const std::string& name);

// Returns kInvalidArgument with the message "the backend's URL " + `what`.
absl::Status UrlError(std::string_view what);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_BACKENDS_BACKEND_URL_H_
