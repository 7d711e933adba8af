// SPDX-License-Identifier: Apache-2.0
//
// EtcdOptions: endpoints, credentials, key prefix and timeout for etcd.

#ifndef TRIVET_ADAPTERS_ETCD_ETCD_OPTIONS_H_
#define TRIVET_ADAPTERS_ETCD_ETCD_OPTIONS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// How a lock's name becomes a key in etcd. All processes must use the same
// layout, or two of them can hold the same lock at once.
enum class EtcdLayout {
  // Accepts any name, and escapes '/' and '%'.
  kTrivet,
  // Uses the name unchanged, to share locks with `etcdctl lock` and the Go
  // client's concurrency.Mutex. Requests for the lock "/trivet", or for a name
  // that starts with "/trivet/", fail with kInvalidArgument.
  kPlain,
};

struct EtcdOptions {
  // Members of one cluster, as "HOST:PORT" or "[ADDRESS]:PORT". The client uses
  // any one of them, and fails over to another if that one does not respond.
  // URLs work too: "https://HOST:PORT" enables TLS, and "http://HOST:PORT" must
  // not be combined with TLS.
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};

  // Leave these empty to connect without a login. A client with a login also
  // works while etcd's authentication is off, and logs in as soon as
  // authentication is switched on.
  std::string username;
  std::string password;

  // Enables TLS. The server's certificate must match its endpoint's HOST and be
  // signed by an authority in `ca_file`, or by one that the system trusts if
  // `ca_file` is empty. `cert_file` and `key_file` add a client certificate.
  // All three are paths of PEM files, read again for each new connection.
  bool tls = false;
  std::string ca_file;
  std::string cert_file;
  std::string key_file;

  // The prefix of all keys that trivet writes, at most 512 bytes. If you use
  // several prefixes in one cluster, start each with '/' and let none be a
  // prefix of another.
  std::string prefix;

  // How long a request may take, from 1 ms to 1 min. After that it fails with
  // kUnavailable and the client moves to the next endpoint. A request that
  // renews a lease also times out after max(250 ms, ttl / 8), so that it can be
  // retried before the lease expires.
  absl::Duration answer_timeout = absl::Seconds(2);

  // Alternatives to `password`. For each new connection, trivet reads
  // `password_file`, which holds one line, or calls `password_function`. The
  // function may block. It runs on background threads, possibly on several at
  // once, and the client's destructor waits for it. If the function fails, the
  // requests fail with its error.
  std::string password_file = {};
  std::function<absl::StatusOr<std::string>()> password_function = nullptr;

  // Optional. Receives an event when the client reconnects, switches servers
  // after a failover, or skips a server that it cannot use.
  ConnectionLog log = nullptr;

  // How a lock's name becomes a key. Only EtcdLockBackend uses this option.
  EtcdLayout layout = EtcdLayout::kTrivet;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ETCD_ETCD_OPTIONS_H_
