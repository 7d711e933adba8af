// SPDX-License-Identifier: Apache-2.0
//
// MysqlLockBackend: leases in MySQL 8 or MariaDB 10.5.2, or newer.
//
//   MysqlOptions options;
//   options.endpoints = {"db.internal:3306"};
//   options.database = "shop";
//   absl::StatusOr<std::unique_ptr<MysqlLockBackend>> backend =
//       MysqlLockBackend::Open(options);
//   if (!backend.ok()) return backend.status();
//
// Each lock is a row in the table trivet_lease, which is created if it is
// missing. A grant, a renewal and a release take one round trip each, and
// concurrent requests can share a round trip. Waiters poll, and are served in
// no particular order. A ttl is 1 ms to 1 year.
//
// Fencing tokens increase with each new holder (FenceStrength::kMonotonic). A
// failover to a lagging replica can lose a grant, so the new primary grants no
// free lock until the caller's ttl has passed. Tokens are derived from the
// server's clock. The tokens still increase after such a failover, provided
// that the two servers' clocks differ by less than the duration of the
// failover. Leases also expire by the server's clock, so do not set that clock
// forward while leases are held. See src/manual/stores/mysql.md.
//
// Errors:
//   kInvalidArgument     A name or ttl is out of range.
//   kDeadlineExceeded    The lock is free, but the ttl has not yet passed since
//                        a failover. A LockClient treats the lock as held.
//   kUnavailable         The server is unreachable, did not reply, is
//                        read-only, or may not be the current primary.
//   kUnauthenticated     The server rejects the user or the password.
//   kPermissionDenied    The user lacks a privilege; the message names it.
//   kNotFound            The database does not exist.
//   kResourceExhausted   The server's disk is full.
//   kDataLoss            A reply has more than 16 MiB.
//   kUnimplemented       The server is too old, or the table has another engine
//                        or definition.
//   kFailedPrecondition  The call was made in a forked child.
//
// Thread safety: thread-safe. Callbacks run on one of the backend's threads or
// inside the call. They must not block or destroy the backend.

#ifndef TRIVET_ADAPTERS_MYSQL_MYSQL_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_MYSQL_MYSQL_LOCK_BACKEND_H_

#include <memory>

#include "absl/status/statusor.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT MysqlLockBackend : public LockBackend {
 public:
  // Creates a backend without connecting. The first request reports connection
  // errors. The backend's destructor waits for the requests in flight, and
  // fails the queued requests with kUnavailable. Open fails with:
  //   kInvalidArgument  An option or one of its files is invalid.
  static absl::StatusOr<std::unique_ptr<MysqlLockBackend>> Open(
      const MysqlOptions& options);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_MYSQL_MYSQL_LOCK_BACKEND_H_
