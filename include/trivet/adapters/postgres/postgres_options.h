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
  // the primary is used. All addresses of a name are tried.
  //
  // The server's certificate and host name are verified (sslmode=verify-full),
  // unless it is at a loopback address or a Unix socket, or this string sets
  // another sslmode. PGSSLMODE cannot weaken that.
  std::string connection;

  // The schema of trivet's tables. Clients exclude each other only if they use
  // the same schema. 1 to 63 characters from a-z, 0-9 and '_', not starting
  // with a digit.
  std::string schema = "public";

  // If PostgreSQL is silent this long while a request is pending, the
  // connection is closed and the requests sent on it fail with kUnavailable. 10
  // ms to 1 min. A renewal waits for at most an eighth of its ttl, or 250 ms if
  // that is longer.
  absl::Duration answer_timeout = absl::Seconds(5);

  // Alternatives to a password in `connection`, used again for each new
  // connection. The file holds one line. The function may block. It runs on
  // background threads, possibly several at once, and the destructor waits for
  // it. Its errors become those of the requests.
  std::string password_file = {};
  std::function<absl::StatusOr<std::string>()> password_function = nullptr;

  // Optional. Receives reconnects, fail-overs and skipped servers.
  ConnectionLog log = nullptr;

  // For locks. Without `listen`, waiters are woken over the one connection.
  // Without `create_lease_table`, requests fail with kNotFound if it is
  // missing.
  bool listen = true;
  bool create_lease_table = true;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_POSTGRES_POSTGRES_OPTIONS_H_
