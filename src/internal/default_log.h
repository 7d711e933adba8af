// SPDX-License-Identifier: Apache-2.0
//
// Supplies the default event log for the classes that log by default.

#ifndef TRIVET_SRC_INTERNAL_DEFAULT_LOG_H_
#define TRIVET_SRC_INTERNAL_DEFAULT_LOG_H_

#include "trivet/config.h"
#include "trivet/host/process_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns `options`, with ProcessLog() if they name no log.
template <typename Options>
Options WithDefaultLog(Options options) {
  if (options.event_log == nullptr) options.event_log = ProcessLog();
  return options;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_DEFAULT_LOG_H_
