// SPDX-License-Identifier: Apache-2.0
//
// OpenLockBackend: opens a lock backend from a URL, so that the store can be
// chosen at run time.
//
//   const absl::StatusOr<std::unique_ptr<LockBackend>> backend =
//       OpenLockBackend("redis://redis.internal", &executor);
//
//   sqlite:///var/lib/locks.db          for the processes of one machine
//   redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE][?layout=plain]
//   redis+unix:///run/redis.sock[?database=N][&layout=plain]
//   etcd://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][?prefix=P]
//   etcds://...[?ca=FILE][&cert=FILE&key=FILE]    etcd with TLS
//   postgres://[USER[:PASSWORD]@][HOST][:PORT]/DATABASE[?schema=S][&host=FOLDER]
//     [&sslmode=M][&sslrootcert=FILE]
//   zk://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][/BASE][?session_timeout=30s]
//   memory:                             for this process alone
//
// sqlite and both forms of redis also take strict=true; redis also takes
// fence_retention=1h.
//
// Write reserved characters as %XX (RFC 3986). Each adapter's headers explain
// its options and guarantees; see also the backend's Traits(). Opening does not
// wait for a server. The first request reports connection errors.

#ifndef TRIVET_ADAPTERS_BACKENDS_OPEN_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_BACKENDS_OPEN_LOCK_BACKEND_H_

#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
inline namespace v0_1 {

// Opens the backend that `url` names. Does not own `executor`, which must
// outlive the backend; only "memory:" uses it. Errors:
//   kInvalidArgument  `url` is malformed, names an unknown store, or has a part
//                     that the store does not support.
//   kUnimplemented    trivet was built without the store's adapter.
// Other errors come from the backend's Open. No error message shows the
// credentials before an '@'.
//
// Thread safety: thread-safe.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<LockBackend>> OpenLockBackend(
    std::string_view url, Executor* executor);

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_OPEN_LOCK_BACKEND_H_
