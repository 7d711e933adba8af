// SPDX-License-Identifier: Apache-2.0
//
// Recognizes connection strings in the syntax of other clients. Parsed as a
// URL, their password would become a host, a path or a value, which errors
// show.

#ifndef TRIVET_SRC_FACADES_URLS_MISPLACED_PASSWORD_H_
#define TRIVET_SRC_FACADES_URLS_MISPLACED_PASSWORD_H_

#include <string>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether `url` has "password=", or a word like it, anywhere but as the name of
// an option.
bool HasMisplacedPassword(std::string_view url);

// Returns advice with an example of the URL that `text` should be. Quotes no
// part of `text`.
std::string AdviceOnUrl(std::string_view text);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_URLS_MISPLACED_PASSWORD_H_
