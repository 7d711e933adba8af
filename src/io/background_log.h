// SPDX-License-Identifier: Apache-2.0
//
// Keeps the user's ConnectionLog off a store's I/O thread.

#ifndef TRIVET_SRC_IO_BACKGROUND_LOG_H_
#define TRIVET_SRC_IO_BACKGROUND_LOG_H_

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Replaces `*log`, unless it is null, by a thread-safe function that only
// queues the event. Destroying its last copy waits until the queue is empty.
// Returns kResourceExhausted if no thread can be started.
TRIVET_EXPORT absl::Status MoveToBackground(ConnectionLog* log);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_BACKGROUND_LOG_H_
