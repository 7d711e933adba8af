// SPDX-License-Identifier: Apache-2.0
//
// Converts std::string_view to absl::string_view. They are distinct types in
// some abseil builds, including Debian's.

#ifndef TRIVET_SRC_INTERNAL_STRINGS_H_
#define TRIVET_SRC_INTERNAL_STRINGS_H_

#include <string_view>

#include "absl/strings/string_view.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline absl::string_view Sv(std::string_view text) {
  return absl::string_view(text.data(), text.size());
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_STRINGS_H_
