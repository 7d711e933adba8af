// SPDX-License-Identifier: Apache-2.0
//
// MysqlOptions: servers, credentials and database for MySQL and MariaDB.

#ifndef TRIVET_ADAPTERS_MYSQL_MYSQL_OPTIONS_H_
#define TRIVET_ADAPTERS_MYSQL_MYSQL_OPTIONS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct MysqlOptions {
  // A primary and its replicas, as "HOST:PORT" or "[ADDRESS]:PORT"; or the
  // absolute path of a Unix socket. The client uses the server that accepts
  // writes, so set read_only on all other servers.
  std::vector<std::string> endpoints = {"127.0.0.1:3306"};

  // The database for trivet's tables. It must exist. Its name has 1 to 64
  // letters, digits, '_', '$' and '-'.
  std::string database;

  // If `username` is empty, the client logs in with the name of the operating
  // system user that runs the process.
  std::string username;
  std::string password;

  // Alternatives to `password`. For each new connection, trivet reads
  // `password_file`, which holds one line, or calls `password_function`. The
  // function may block. It runs on background threads, possibly on several at
  // once, and the client's destructor waits for it. If the function fails, the
  // requests fail with its error.
  std::string password_file;
  std::function<absl::StatusOr<std::string>()> password_function = nullptr;

  // Enables TLS. The server's certificate must match its endpoint's HOST and be
  // signed by an authority in `ca_file`, or by one that the system trusts if
  // `ca_file` is empty. `cert_file` and `key_file` add a client certificate.
  // All three are paths of PEM files, read again for each new connection.
  bool tls = false;
  std::string ca_file;
  std::string cert_file;
  std::string key_file;

  // How long a statement may take, from 1 ms to 1 min. After that it fails with
  // kUnavailable and its connection is closed. A request that renews a lease
  // also times out after max(250 ms, ttl / 8), so that it can be retried before
  // the lease expires.
  absl::Duration answer_timeout = absl::Seconds(5);

  // Says what a call that waits for a lock does if the servers' ports are
  // closed or their host names are unknown. If true, the call keeps retrying.
  // If false, the call fails at once, unless the client has reached a server
  // before.
  bool wait_for_server = false;

  // Optional. Receives an event when the client reconnects, switches servers
  // after a failover, or skips a server that it cannot use.
  ConnectionLog log = nullptr;

  // If false, the client accepts any certificate that the authority in
  // `ca_file` has signed, whatever its host name. Set it to false for the
  // certificate that MySQL generates for itself. The value false requires
  // `tls` and `ca_file`.
  //
  // libmariadb 3.4 or later should use the same OpenSSL as trivet, as on
  // Debian. Otherwise Open fails with kUnimplemented for the value false, and
  // for `tls` without `ca_file`. The host name is then not checked on loopback.
  bool verify_host_name = true;

  // If false, the client does not create the table trivet_lease, and requests
  // for locks fail with kNotFound while the table is missing. If false, the
  // client also writes nothing to the table trivet_primary, in which clients
  // record which server is the primary.
  bool create_lease_table = true;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_MYSQL_MYSQL_OPTIONS_H_
