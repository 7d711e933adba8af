// SPDX-License-Identifier: Apache-2.0
//
// PostgresOptions: the connection, schema and timeout for a PostgreSQL server.

#ifndef TRIVET_ADAPTERS_POSTGRES_POSTGRES_OPTIONS_H_
#define TRIVET_ADAPTERS_POSTGRES_POSTGRES_OPTIONS_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct PostgresOptions {
  // A libpq connection string, "host=db.internal dbname=shop user=locks", or a
  // URI, "postgresql://locks@db.internal/shop". libpq takes missing parameters
  // from PGHOST, PGPASSWORD, ~/.pgpass and so on. If several hosts are listed,
  // the primary is used. If a host name has several addresses, all of them are
  // tried.
  //
  // The server's certificate and host name are verified (sslmode=verify-full),
  // unless the server is at a loopback address or a Unix socket, or this string
  // sets another sslmode. Neither PGSSLMODE nor a service file can weaken the
  // verification. As in JDBC, ssl=true means sslmode=verify-full.
  //
  // An attempt to connect is limited by connect_timeout, or else by
  // `answer_timeout`. Errors omit libpq's messages about an invalid string,
  // because those can quote the password.
  std::string connection;

  // The schema of trivet's tables. All clients of a lock must use the same
  // schema, or two of them can hold the lock at once. The name has 1 to 63
  // characters from a-z, 0-9 and '_', not starting with a digit.
  std::string schema = "public";

  // If PostgreSQL is silent this long while a request is pending, the
  // connection is closed and the requests sent on it fail with kUnavailable.
  // The value is 10 ms to 1 min. A request that renews a lease also times out
  // after max(250 ms, ttl / 8), so that it can be retried before the lease
  // expires.
  absl::Duration answer_timeout = absl::Seconds(5);

  // Alternatives to a password in `connection`. For each new connection, trivet
  // reads `password_file`, which holds one line, or calls `password_function`.
  // The function may block. It runs on background threads, possibly on several
  // at once, and the client's destructor waits for it. If the function fails,
  // the requests fail with its error.
  std::string password_file = {};
  std::function<absl::StatusOr<std::string>()> password_function = nullptr;

  // Optional. Receives an event when the client reconnects, switches servers
  // after a failover, or skips a server that it cannot use.
  ConnectionLog log = nullptr;

  // These two options affect only locks. By default, the lock backend opens a
  // second connection, on which it learns that a lock was released. If `listen`
  // is false, the backend uses its main connection for that purpose. If
  // `create_lease_table` is false, the backend does not create the table
  // trivet_lease, and requests fail with kNotFound while the table is missing.
  bool listen = true;
  bool create_lease_table = true;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_OPTIONS_H_
