// SPDX-License-Identifier: Apache-2.0
//
// Carries a SQLSTATE code at the end of an error's text. A participant's vote
// carries only text, and this code is the only part of that text that may be
// logged.

#ifndef TRIVET_SRC_INTERNAL_SQL_STATE_H_
#define TRIVET_SRC_INTERNAL_SQL_STATE_H_

#include <cstddef>
#include <string>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline std::string WithSqlState(const std::string& text,
                                const std::string& state) {
  return text + " (SQLSTATE " + state + ")";
}

// Returns "SQLSTATE 42703 " for a result of WithSqlState, or else "".
inline std::string SqlStateIn(const std::string& text) {
  constexpr size_t kSize = sizeof("SQLSTATE 42703") - 1;
  const size_t start = text.rfind("(SQLSTATE ");
  if (start == std::string::npos || text.size() - start != kSize + 2) return "";
  return text.substr(start + 1, kSize) + " ";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_SQL_STATE_H_
