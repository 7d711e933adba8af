// SPDX-License-Identifier: Apache-2.0
//
// KubernetesOptions: the API server, the credentials and the namespace. In a
// pod, the defaults are right.

#ifndef TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_OPTIONS_H_
#define TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_OPTIONS_H_

#include <string>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/connection_log.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct KubernetesOptions {
  // "https://HOST:PORT", or "http://HOST:PORT" for `kubectl proxy`. If empty,
  // the process must be in a pod. `name_space`, `ca_file` and `token_file` then
  // default to the files in `service_account_dir`, and proxy variables such as
  // https_proxy are ignored.
  std::string server;
  std::string name_space;
  std::string service_account_dir =
      "/var/run/secrets/kubernetes.io/serviceaccount";

  // A bearer token, read again for each request. It needs https.
  std::string token_file;

  // PEM files, read again for each new connection. Without `ca_file`, the
  // system's authorities are trusted. The other two are a client certificate.
  std::string ca_file;
  std::string cert_file;
  std::string key_file;

  // Starts the name of each object. At most 128 bytes.
  std::string prefix;

  // How long a request may take, in 1 ms..1 min. A renewal waits for at most an
  // eighth of its ttl, or 250 ms if that is longer.
  absl::Duration answer_timeout = absl::Seconds(2);

  // How far the API servers' clocks may differ or jump. A lease that was not
  // renewed for its ttl, this long and a second is taken over at the first try.
  // If infinite, a contender must watch a lease for its ttl.
  absl::Duration clock_skew = absl::Minutes(1);

  // Until the server has been reached once, a closed port or an unknown name
  // ends a wait at once. Set this to retry instead. A pod always retries.
  bool wait_for_server = false;

  // Optional. Receives lost connections and reconnects.
  ConnectionLog log = nullptr;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_OPTIONS_H_
