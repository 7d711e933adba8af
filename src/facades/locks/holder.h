// SPDX-License-Identifier: Apache-2.0
//
// Names the holder of a lock, for Locks and for the tool.

#ifndef TRIVET_SRC_FACADES_LOCKS_HOLDER_H_
#define TRIVET_SRC_FACADES_LOCKS_HOLDER_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns "HOST:PID".
TRIVET_EXPORT std::string DefaultOwner();

// If `error` is kDeadlineExceeded, appends the current holders of `lock` to its
// message. Blocks for at most a second, and appends nothing without an answer.
TRIVET_EXPORT absl::Status WithHolder(const absl::Status& error,
                                      std::string_view lock,
                                      LockBackend* backend,
                                      const Executor& executor);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_FACADES_LOCKS_HOLDER_H_
