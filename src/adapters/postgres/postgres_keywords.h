// SPDX-License-Identifier: Apache-2.0
// Lets the URL parser ask about libpq's parameters without including libpq's
// headers.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_KEYWORDS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_KEYWORDS_H_

#include <string>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether the installed libpq has the connection parameter `word`.
TRIVET_EXPORT bool IsPostgresKeyword(const std::string& word);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_KEYWORDS_H_
