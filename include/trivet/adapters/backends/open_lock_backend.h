// SPDX-License-Identifier: Apache-2.0
//
// OpenLockBackend: opens a lock backend from a URL, so that the store can be
// chosen at run time.
//
//   const absl::StatusOr<std::unique_ptr<LockBackend>> backend =
//       OpenLockBackend("redis://redis.internal", &executor);
//
// src/manual/reference/urls.md lists every form of URL, and every option with
// its default. Opening does not wait for a server. The first request reports
// connection errors. RegisterStore in register_store.h adds a scheme of your
// own.

#ifndef TRIVET_ADAPTERS_BACKENDS_OPEN_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_BACKENDS_OPEN_LOCK_BACKEND_H_

#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Opens the backend that `url` names. Does not own `executor`, which must
// outlive the backend. Only the memory, Kubernetes and S3 backends and the
// stores added with RegisterStore use the executor. If `log` is set, it is told
// of the store's reconnects and failovers. Errors:
//   kInvalidArgument  `url` is malformed, names an unknown store, or has a part
//                     that the store does not support.
//   kUnimplemented    trivet was built without the store's adapter.
// Other errors come from the backend's Open. No error message shows a password
// that stands before the '@' or after "password=".
//
// Thread safety: thread-safe.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<LockBackend>> OpenLockBackend(
    std::string_view url, Executor* executor, ConnectionLog log = nullptr);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_OPEN_LOCK_BACKEND_H_
