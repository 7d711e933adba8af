// SPDX-License-Identifier: Apache-2.0
//
// Recognizes connection strings in the syntax of other clients. If such a
// string were parsed as a URL, its password would become a host, a path or an
// option's value, and error messages would then reveal the password.

#ifndef TRIVET_SRC_ADAPTERS_BACKENDS_MISPLACED_PASSWORD_H_
#define TRIVET_SRC_ADAPTERS_BACKENDS_MISPLACED_PASSWORD_H_

#include <string>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether `url` contains "password=", "pass=" or "pwd=" anywhere except as the
// name of an option.
bool HasMisplacedPassword(std::string_view url);

// Returns advice on how to write `text` as a URL, with an example. The advice
// quotes no part of `text`.
std::string AdviceOnUrl(std::string_view text);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_BACKENDS_MISPLACED_PASSWORD_H_
