// SPDX-License-Identifier: Apache-2.0
//
// The one method of Locks that needs every store.

#include <memory>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "trivet/adapters/backends/locks.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/executor.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

absl::StatusOr<std::unique_ptr<Locks>> Locks::Open(std::string_view url,
                                                   LocksOptions options) {
  ConnectionLog log = std::exchange(options.log, nullptr);
  return OpenWith(std::move(options), [&](Executor* executor) {
    return OpenLockBackendWithLog(url, executor, std::move(log));
  });
}

TRIVET_NAMESPACE_END
}  // namespace trivet
