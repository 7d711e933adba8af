// SPDX-License-Identifier: Apache-2.0
//
// Quoted: formats a name for an error message.

#ifndef TRIVET_SRC_INTERNAL_QUOTED_H_
#define TRIVET_SRC_INTERNAL_QUOTED_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/internal/strings.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Truncates `name` to `size_max` bytes, escapes it and adds quotes.
inline std::string Quoted(std::string_view name, size_t size_max = 64) {
  return absl::StrCat("\"", absl::CHexEscape(Sv(name.substr(0, size_max))),
                      name.size() > size_max ? "\"..." : "\"");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_QUOTED_H_
