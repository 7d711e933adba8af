// SPDX-License-Identifier: Apache-2.0
//
// Guarded: calls the user's code and turns an exception into an error. On one
// of trivet's threads, an uncaught exception would end the process.

#ifndef TRIVET_SRC_INTERNAL_GUARDED_H_
#define TRIVET_SRC_INTERNAL_GUARDED_H_

#include <exception>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the Status or StatusOr of `call`, or kInternal if it throws.
template <typename Call>
auto Guarded(Call call) -> decltype(call()) {
#if defined(__cpp_exceptions)
  try {
    return call();
  } catch (const std::exception& error) {
    return absl::InternalError(
        absl::StrCat("the callback threw an exception: ", error.what()));
  } catch (...) {
    return absl::InternalError("the callback threw an exception");
  }
#else
  return call();
#endif
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_GUARDED_H_
