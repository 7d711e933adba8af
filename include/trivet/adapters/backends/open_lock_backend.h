// SPDX-License-Identifier: Apache-2.0
//
// OpenLockBackend: leases on the store that a URL names, so that whoever runs
// your program chooses it.
//
//   const absl::StatusOr<std::unique_ptr<LockBackend>> backend =
//       OpenLockBackend("redis://redis.internal", &executor);
//
//   sqlite:///var/lib/locks.db          for the processes of one machine
//   redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE][?layout=plain]
//   redis+unix:///run/redis.sock[?database=N][&layout=plain]
//   etcd://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][?prefix=P]
//   etcds://...[?ca=FILE][&cert=FILE&key=FILE]    by TLS
//   postgres://[USER[:PASSWORD]@][HOST][:PORT]/DATABASE[?schema=S][&host=FOLDER]
//     [&sslmode=M][&sslrootcert=FILE]
//   zk://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][/BASE][?session_timeout=30s]
//   memory:                             for this process alone
//
// sqlite and both forms of redis also take strict=true; redis also takes
// fence_retention=1h.
//
// Bytes that mean something in a URL stand in it as %XX (RFC 3986). What each
// option means, and what a store promises, say the headers of its adapter and
// the backend's Traits(). Whether a server is there is told by what is asked of
// it, not by opening.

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

// kInvalidArgument: `url` is no URL, names no known store, or has a part that
// this store's have not. kUnimplemented: this trivet was built without that
// store's adapter. Others as the backend's Open. No error shows what stands
// before an '@'. Does not own `executor`, which must outlive the backend; only
// "memory:" uses it.
//
// Thread safety: thread-safe.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<LockBackend>> OpenLockBackend(
    std::string_view url, Executor* executor);

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_OPEN_LOCK_BACKEND_H_
