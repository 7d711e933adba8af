// SPDX-License-Identifier: Apache-2.0
//
// Conventions for errors: their context, and whether a retry can cure them.

#ifndef TRIVET_SRC_INTERNAL_STATUS_H_
#define TRIVET_SRC_INTERNAL_STATUS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The payload with which a store tells LockClient that an error is permanent. A
// program that calls the store directly can see the payload, so its value is a
// readable sentence.
inline constexpr char kPermanentPayload[] = "trivet/note";

// Marks `error` as permanent, so that it is not retried even if errors with its
// code normally are.
inline absl::Status Permanent(absl::Status error) {
  error.SetPayload(kPermanentPayload, absl::Cord("a retry will not help"));
  return error;
}

inline constexpr char kMissingTablePayload[] = "trivet/missing";

// The error of a store whose database exists, but lacks trivet's table.
inline absl::Status MissingTableError(const std::string& message) {
  absl::Status error = Permanent(absl::NotFoundError(message));
  error.SetPayload(kMissingTablePayload, absl::Cord("a table"));
  return error;
}
inline bool IsMissingTable(const absl::Status& error) {
  return error.GetPayload(kMissingTablePayload).has_value();
}

// Removes the marks of Permanent and MissingTableError. Call it wherever a
// store's error leaves trivet.
inline absl::Status Unmarked(absl::Status status) {
  status.ErasePayload(kPermanentPayload);
  status.ErasePayload(kMissingTablePayload);
  return status;
}
template <typename T>
absl::StatusOr<T> Unmarked(absl::StatusOr<T> result) {
  if (result.ok()) return result;
  return Unmarked(result.status());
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

// Returns whether trivet runs a user's handler again after the handler has
// returned `error`. Any other error rejects the request. The contracts of
// SqlWork and RowWork promise exactly these codes.
inline bool IsRetriedHandlerError(const absl::Status& error) {
  return absl::IsUnavailable(error) || absl::IsAborted(error) ||
         absl::IsDeadlineExceeded(error) || absl::IsResourceExhausted(error) ||
         absl::IsInternal(error);
}

// The error for the requests that are still unfinished when a store is
// destroyed.
inline absl::Status BackendDestroyedError() {
  return absl::UnavailableError("the backend is being destroyed");
}

// Returns `error` with another message, and the same code and payloads.
inline absl::Status WithMessage(const absl::Status& error,
                                const std::string& message) {
  absl::Status changed(error.code(), message);
  error.ForEachPayload([&](auto url, const absl::Cord& payload) {
    changed.SetPayload(url, payload);
  });
  return changed;
}

// Returns `status` with `context` and a colon before its message. OK stays OK.
inline absl::Status WithContext(const std::string& context,
                                const absl::Status& status) {
  if (status.ok()) return status;
  return WithMessage(status, absl::StrCat(context, ": ", status.message()));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_STATUS_H_
