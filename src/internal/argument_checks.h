// SPDX-License-Identifier: Apache-2.0
//
// Range checks that all stores share. Each returns kInvalidArgument with the
// argument's name, its value and the limits.

#ifndef TRIVET_SRC_INTERNAL_ARGUMENT_CHECKS_H_
#define TRIVET_SRC_INTERNAL_ARGUMENT_CHECKS_H_

#include <cstddef>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline absl::Status CheckSize(const char* name, std::string_view bytes,
                              size_t min, size_t max) {
  if (bytes.size() >= min && bytes.size() <= max) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      name, " has ", bytes.size(), " bytes",
      min == 0 ? "; the limit is " : absl::StrCat(", must have ", min, " to "),
      max));
}

inline absl::Status CheckLimit(const char* name, size_t value, size_t min,
                               size_t max) {
  if (value >= min && value <= max) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(name, " is ", value, "; it must be in ", min, "..", max));
}

inline absl::Status CheckDuration(const char* name, absl::Duration value,
                                  absl::Duration min, absl::Duration max) {
  if (value >= min && value <= max) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      name, " is ", absl::FormatDuration(value), "; it must be in ",
      absl::FormatDuration(min), "..", absl::FormatDuration(max)));
}

// Checks a request against the limits of `Store`, a VersionedStore.
template <typename Store>
absl::Status CheckRegister(std::string_view key, std::string_view value = {}) {
  const auto too_long = [](const char* part, size_t size, size_t max) {
    return absl::InvalidArgumentError(
        absl::StrCat("a ", part, " of ", size, " bytes; the limit is ", max));
  };
  if (key.size() > Store::kKeySizeMax) {
    return too_long("key", key.size(), Store::kKeySizeMax);
  }
  if (value.size() > Store::kValueSizeMax) {
    return too_long("value", value.size(), Store::kValueSizeMax);
  }
  return absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_ARGUMENT_CHECKS_H_
