// SPDX-License-Identifier: Apache-2.0
//
// Reads %XX escapes, in URLs and in the names that the stores have escaped.

#ifndef TRIVET_SRC_INTERNAL_PERCENT_H_
#define TRIVET_SRC_INTERNAL_PERCENT_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/numbers.h"
#include "src/internal/strings.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Whether two hexadecimal digits follow each '%'.
inline bool HasValidEscapes(std::string_view text) {
  for (size_t at = text.find('%'); at != text.npos;
       at = text.find('%', at + 1)) {
    const std::string_view digits = text.substr(at + 1, 2);
    if (digits.size() < 2 ||
        digits.find_first_not_of("0123456789abcdefABCDEF") != digits.npos)
      return false;
  }
  return true;
}

// Replaces each %XX by its byte, and keeps all else. To know that the result is
// the original name, escape it again and compare.
inline std::string PercentDecoded(std::string_view escaped) {
  std::string text;
  for (size_t i = 0; i < escaped.size(); ++i) {
    int byte = 0;
    const bool is_escape =
        escaped[i] == '%' &&
        absl::SimpleHexAtoi(Sv(escaped.substr(i + 1, 2)), &byte);
    text.push_back(is_escape ? static_cast<char>(byte) : escaped[i]);
    if (is_escape) i += 2;
  }
  return text;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_PERCENT_H_
