// SPDX-License-Identifier: Apache-2.0
//
// Conventions for errors: their context, and whether a retry can cure them.

#ifndef TRIVET_SRC_INTERNAL_STATUS_H_
#define TRIVET_SRC_INTERNAL_STATUS_H_

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline constexpr char kPermanentPayload[] = "trivet/permanent";

// Makes `error` end a wait although its code is one that is normally retried.
inline absl::Status Permanent(absl::Status error) {
  error.SetPayload(kPermanentPayload, absl::Cord());
  return error;
}

// Returns whether repeating the request cannot cure `error`.
inline bool IsPermanent(const absl::Status& error) {
  switch (error.code()) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kUnauthenticated:
    case absl::StatusCode::kUnimplemented:
    case absl::StatusCode::kDataLoss:
      return true;
    default:
      return error.GetPayload(kPermanentPayload).has_value();
  }
}

// Returns `error` with `context` and a colon before its message.
inline absl::Status WithContext(const std::string& context,
                                const absl::Status& error) {
  absl::Status named(error.code(),
                     absl::StrCat(context, ": ", error.message()));
  if (!error.GetPayload(kPermanentPayload).has_value()) return named;
  return Permanent(std::move(named));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_STATUS_H_
