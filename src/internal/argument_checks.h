// SPDX-License-Identifier: Apache-2.0
//
// Range checks for arguments and options. Each returns kInvalidArgument with
// the name, the value and the limits, in one form:
//
//   ShardOptions.replicas is 0; it must be 1 to 3

#ifndef TRIVET_SRC_INTERNAL_ARGUMENT_CHECKS_H_
#define TRIVET_SRC_INTERNAL_ARGUMENT_CHECKS_H_

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The error for a rule that none of the checks below covers.
inline absl::Status InvalidValue(const char* name, const absl::AlphaNum& value,
                                 const std::string& allowed) {
  return absl::InvalidArgumentError(
      absl::StrCat(name, " is ", value, "; it must be ", allowed));
}

inline absl::Status CheckSize(const char* name, std::string_view bytes,
                              size_t min, size_t max) {
  if (bytes.size() >= min && bytes.size() <= max) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      name, " has ", bytes.size(), " bytes; it must have ", min, " to ", max));
}

// `value` is an integer of any type. REQUIRES: max <= INT64_MAX, if `Integer`
// is signed.
template <typename Integer>
absl::Status CheckLimit(const char* name, Integer value, uint64_t min,
                        uint64_t max) {
  // A negative value becomes larger than any `max`.
  const auto number = static_cast<uint64_t>(value);
  if (number >= min && number <= max) return absl::OkStatus();
  return InvalidValue(name, value, absl::StrCat(min, " to ", max));
}

inline absl::Status CheckDuration(const char* name, absl::Duration value,
                                  absl::Duration min, absl::Duration max) {
  if (value >= min && value <= max) return absl::OkStatus();
  return InvalidValue(
      name, absl::FormatDuration(value),
      absl::FormatDuration(min) + " to " + absl::FormatDuration(max));
}

inline absl::Status CheckPositive(const char* name, absl::Duration value) {
  if (value > absl::ZeroDuration() && value < absl::InfiniteDuration())
    return absl::OkStatus();
  return InvalidValue(name, absl::FormatDuration(value), "positive and finite");
}

// Checks the shortest and the longest pause between retries.
inline absl::Status CheckBackoff(const char* min_name, absl::Duration min,
                                 const char* max_name, absl::Duration max) {
  absl::Status status = CheckPositive(min_name, min);
  status.Update(CheckPositive(max_name, max));
  if (!status.ok() || min <= max) return status;
  return InvalidValue(
      min_name, absl::FormatDuration(min),
      absl::StrCat("at most ", max_name, ", ", absl::FormatDuration(max)));
}

// Returns the first error in `fields`, with `owner` and a dot before the name
// of the field.
inline absl::Status CheckFields(const char* owner,
                                std::initializer_list<absl::Status> fields) {
  for (const absl::Status& field : fields) {
    if (!field.ok())
      return absl::InvalidArgumentError(
          absl::StrCat(owner, ".", field.message()));
  }
  return absl::OkStatus();
}

// Checks a request against the limits of `Store`, a VersionedStore.
template <typename Store>
absl::Status CheckRegister(std::string_view key, std::string_view value = {}) {
  absl::Status status = CheckSize("the key", key, 0, Store::kKeySizeMax);
  status.Update(CheckSize("the value", value, 0, Store::kValueSizeMax));
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_ARGUMENT_CHECKS_H_
