// SPDX-License-Identifier: Apache-2.0
//
// OpenLockBackend: opens a lock backend from a URL, so that the store can be
// chosen at run time.
//
//   const absl::StatusOr<std::unique_ptr<LockBackend>> backend =
//       OpenLockBackend("redis://redis.internal", &executor);
//
// LOGIN stands for [USER:PASSWORD@], and SERVERS for HOST[:PORT],...
//
//   sqlite:///var/lib/locks.db       for the processes of one machine
//   redis://LOGIN HOST[:PORT][/DATABASE]
//   redis+unix://LOGIN /run/redis.sock[?database=N]
//   redis+sentinel://LOGIN SERVERS/MASTER[/DATABASE]
//   redis+cluster://LOGIN SERVERS
//   etcd://LOGIN SERVERS
//   https://HOST:PORT,https://...    etcd's own endpoints, also with http
//   postgres://LOGIN SERVERS/DATABASE
//   mysql://LOGIN SERVERS/DATABASE   also for MariaDB
//   zk://LOGIN SERVERS[/BASE]
//   kubernetes:[///NAMESPACE]        in a pod
//   kubernetes://HOST:PORT/NAMESPACE with TLS; kubernetes+http without
//   s3://[KEY:SECRET@]BUCKET[/PREFIX]
//   memory:                          for this process alone
//
// For TLS, write rediss, rediss+sentinel, rediss+cluster, etcds, mysqls or zks.
// Options follow as ?NAME=VALUE&NAME=VALUE:
//
//   with a LOGIN    password_file
//   TLS             ca, cert and key (files); for redis and zk, server_name
//   sqlite          strict=true
//   redis           strict=true, layout=plain, fence_retention=1h,
//                   answer_timeout=5s, min_replicas=1
//   redis+sentinel  sentinel_username, sentinel_password,
//                   sentinel_password_file
//   etcd            prefix, answer_timeout=2s
//   postgres        schema, answer_timeout=5s, and every connection
//                   parameter of libpq
//   mysql           socket, answer_timeout=5s, wait_for_server=true
//   zk              session_timeout=30s
//   kubernetes      token_file, prefix, service_account_dir
//   s3              region, endpoint, credentials_file, profile, ca
//   both of these   answer_timeout=2s, clock_skew=1m, wait_for_server=true
//
// Write reserved characters as %XX (RFC 3986). A URL with a line end, or with a
// blank at either end, is refused, because it would name another store. Each
// adapter's headers explain its options and guarantees; see also the backend's
// Traits(). Opening does not wait for a server. The first request reports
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
// outlive the backend; memory, kubernetes, s3 and registered stores use it.
// Errors:
//   kInvalidArgument  `url` is malformed, names an unknown store, or has a part
//                     that the store does not support.
//   kUnimplemented    trivet was built without the store's adapter.
// Other errors come from the backend's Open. No error message shows a password
// that stands before the '@' or after "password=".
//
// Thread safety: thread-safe.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<LockBackend>> OpenLockBackend(
    std::string_view url, Executor* executor);

// The same, and reports the store's reconnects and fail-overs to `log`.
TRIVET_EXPORT absl::StatusOr<std::unique_ptr<LockBackend>>
OpenLockBackendWithLog(std::string_view url, Executor* executor,
                       ConnectionLog log);

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_BACKENDS_OPEN_LOCK_BACKEND_H_
