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
  // absolute path of a Unix socket. The client uses the one that accepts
  // writes, so set read_only on all others.
  std::vector<std::string> endpoints = {"127.0.0.1:3306"};

  // Holds trivet's tables, and must exist. 1 to 64 letters, digits, '_', '$'
  // and '-'.
  std::string database;

  // An empty user name means that of the process.
  std::string username;
  std::string password;

  // Alternatives to `password`, used again for each new connection. The file
  // holds one line. The function may block. It runs on background threads,
  // possibly several at once, and the destructor waits for it. Its errors
  // become those of the requests.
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

  // How long a statement may take, in 1 ms..1 min. After that it fails with
  // kUnavailable and its connection is closed. A renewal waits for at most an
  // eighth of its ttl, or 250 ms if that is longer.
  absl::Duration answer_timeout = absl::Seconds(5);

  // Until a server has been reached once, closed ports or unknown names end a
  // wait for a lock at once. Set this to retry instead.
  bool wait_for_server = false;

  // Optional. Receives reconnects, fail-overs and skipped servers.
  ConnectionLog log = nullptr;

  // With `tls` and `ca_file`, clear this to accept any certificate of that
  // authority, such as the one that MySQL makes for itself. It needs
  // libmariadb 3.3, and fails with kUnimplemented on a later one.
  bool verify_host_name = true;

  // If false, requests for locks fail with kNotFound while their table is
  // missing, and the client records nothing in trivet_primary.
  bool create_lease_table = true;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_MYSQL_MYSQL_OPTIONS_H_
