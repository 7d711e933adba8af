// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperOptions: servers, base path, credentials and session timeout.

#ifndef TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_OPTIONS_H_
#define TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_OPTIONS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// How a lock's name becomes a path. Processes with different layouts do not
// exclude each other.
enum class ZooKeeperLayout {
  // Accepts any name, and escapes characters such as '/' and '%'.
  kTrivet,
  // Keeps the name, to share locks with Curator and kazoo: their lock on
  // "/trivet/account/7" is "account/7" here. A name that is no valid path, or
  // that looks like a queue entry, gets kInvalidArgument.
  kPlain,
};

struct ZooKeeperOptions {
  // Servers as "host:port", where host is a name or an address, as in
  // "[::1]:2181". A subset of the ensemble is enough.
  std::vector<std::string> servers = {"127.0.0.1:2181"};

  // The parent of all lock nodes.
  std::string base = "/trivet";

  // Credentials for digest authentication. With them, a new lock's node is
  // accessible only to this login and to those in the ACL of `base`, unless
  // that ACL names only the world. Without them, it is accessible to every
  // client.
  std::string username;
  std::string password;

  // ZooKeeper ends all leases of this backend after this long without a
  // heartbeat. A ttl may be at most half of it; the adapter's DESIGN.md says
  // why. Must be in 100 ms..1 h, and should be at least four server ticks. The
  // server clamps it to its own range, 4 s..40 s by default.
  absl::Duration session_timeout = absl::Seconds(30);

  bool tls = false;   // Never falls back to plain text.
  bool sasl = false;  // Not supported: Open fails with kUnimplemented.

  // With `tls`, the server's certificate must be signed by an authority in
  // `ca_file`, or by one that the system trusts if that is empty. It must match
  // the host, or `server_name` if that is set. `cert_file` and `key_file` add a
  // client certificate. The files are PEM, and are read again for each new
  // connection.
  std::string ca_file = {};
  std::string cert_file = {};
  std::string key_file = {};
  std::string server_name = {};

  // Alternatives to `password`, used again for each new connection. The file
  // holds one line. The function may block. It runs on background threads,
  // possibly several at once, and the destructor waits for it. Its errors
  // become those of the requests.
  std::string password_file = {};
  std::function<absl::StatusOr<std::string>()> password_function = nullptr;

  // Optional. Receives reconnects, fail-overs and skipped servers.
  ConnectionLog log = nullptr;

  ZooKeeperLayout layout = ZooKeeperLayout::kTrivet;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ZOOKEEPER_ZOOKEEPER_OPTIONS_H_
