// SPDX-License-Identifier: Apache-2.0
//
// KubernetesOptions: the API server, the credentials and the namespace. In a
// pod, you need not change the defaults.

#ifndef TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_OPTIONS_H_
#define TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_OPTIONS_H_

#include <string>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct KubernetesOptions {
  // The URL of the API server: "https://HOST:PORT", or "http://HOST:PORT" for
  // `kubectl proxy`. If empty, the process must be in a pod. `name_space`,
  // `ca_file` and `token_file` then get their defaults from the pod's files in
  // `service_account_dir`. In that case, proxy variables such as https_proxy
  // are ignored.
  std::string server;
  std::string name_space;
  std::string service_account_dir =
      "/var/run/secrets/kubernetes.io/serviceaccount";

  // A file with a bearer token, read again for each request. It requires an
  // https server.
  std::string token_file;

  // PEM files, read again for each new connection. Without `ca_file`, the
  // system's certificate authorities are trusted. `cert_file` and `key_file`
  // add a client certificate.
  std::string ca_file;
  std::string cert_file;
  std::string key_file;

  // The prefix for the name of each Lease or ConfigMap that trivet uses. At
  // most 128 bytes.
  std::string prefix;

  // How long a request may take, from 1 ms to 1 min. A request that renews a
  // lease also times out after max(250 ms, ttl / 8), so that it can be retried
  // before the lease expires.
  absl::Duration answer_timeout = absl::Seconds(2);

  // How far the API servers' clocks may differ or jump. This margin applies
  // when a client takes a lock over from a dead holder. Normally, the client
  // must first see the lease stay unchanged for a whole ttl. The client's first
  // attempt skips that wait if the lease's last renewal is old enough by the
  // server's clock. The required age is ttl + `clock_skew` + 1 s. If
  // `clock_skew` is infinite, the server's clock never shortens the wait.
  absl::Duration clock_skew = absl::Minutes(1);

  // Says what a call that waits for a lock does if the server's port is closed
  // or its host name is unknown. If true, the call keeps retrying. If false,
  // the call fails at once, unless the client has reached the server before. If
  // `server` is empty, as in a pod, the call always retries.
  bool wait_for_server = false;

  // Optional. Receives an event when the client loses its connection or
  // reconnects.
  ConnectionLog log = nullptr;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_OPTIONS_H_
