// SPDX-License-Identifier: Apache-2.0
//
// KubernetesServer: an API server and its etcd on free ports of loopback. They
// end with the test, however that ends.
//
// The users "admin", "app" and "nobody" each have a token. In the namespace
// "default", "app" has the verbs that the manual names, and "nobody" has none.

#ifndef TRIVET_TESTS_SERVERS_KUBERNETES_SERVER_H_
#define TRIVET_TESTS_SERVERS_KUBERNETES_SERVER_H_

#include <memory>
#include <string>

#include "tests/servers/curl_tool.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/shared_server.h"
#include "tests/support/certificates.h"

namespace trivet {

inline constexpr char kLeasesPath[] =
    "/apis/coordination.k8s.io/v1/namespaces/default/leases";

class KubernetesServer {
 public:
  KubernetesServer();

  int port() const { return port_; }
  const Certificates& files() const { return files_; }  // Also USER.token.
  std::string Url(int port = 0, const std::string& user = "app") const;

  // The path of "leases", "configmaps", "roles" or "rolebindings".
  std::string Path(const std::string& resource) const;

  // Creates a namespace in which "app" has the same verbs. Url, Path, Grant and
  // AwaitAccess refer to it from then on.
  void UseNewNamespace(const std::string& name);

  void Start();  // Returns when it is ready.
  void Kill() { process_->Kill(); }
  void Pause() { process_->Pause(); }
  void Continue() { process_->Continue(); }
  EtcdServer& etcd() { return etcd_; }

  // As the administrator. The body is YAML or JSON, and for PATCH a merge
  // patch.
  CurlReply Call(const std::string& method, const std::string& path,
                 const std::string& body = "") const;

  // Lets `user` use `verbs`, a list in YAML. Returns when that is in effect.
  void Grant(const std::string& user, const std::string& verbs,
             const std::string& more_of_the_rule = "") const;

  // Returns when `user` may get the Lease `name`.
  void AwaitAccess(const std::string& user, const std::string& name) const;

 private:
  const Certificates files_{
      {{"server", "DNS:server.test,IP:127.0.0.1"}, {"client", "DNS:client"}}};
  EtcdServer etcd_;
  const int port_ = FreePort();
  std::string namespace_ = "default";
  std::unique_ptr<ServerProcess> process_;
};

// A new namespace on the server that the cases of this process share.
struct OwnNamespace : SharedServer<KubernetesServer> {
  OwnNamespace() { server().UseNewNamespace(name()); }
  std::string Url() const { return server().Url(); }
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SERVERS_KUBERNETES_SERVER_H_
