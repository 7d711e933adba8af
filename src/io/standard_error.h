// SPDX-License-Identifier: Apache-2.0
// Writes to stderr safely, even if it has been closed or is blocked.

#ifndef TRIVET_SRC_IO_STANDARD_ERROR_H_
#define TRIVET_SRC_IO_STANDARD_ERROR_H_

#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// May block for ever, but holds no lock of stdio meanwhile. Writes nothing if
// stderr was closed. REQUIRES: this thread blocks SIGPIPE.
void WriteToStandardError(std::string_view text);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_STANDARD_ERROR_H_
