// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/kubernetes_server.h"

#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/servers/curl_tool.h"
#include "tests/servers/server_process.h"
#include "tests/support/real_time.h"

namespace trivet {
namespace {

constexpr char kManualsVerbs[] = "[get, create, update, list]";

}  // namespace

KubernetesServer::KubernetesServer() {
  std::ofstream tokens(files_.File("tokens.csv"));
  for (const std::string user : {"admin", "app", "nobody"}) {
    std::ofstream(files_.File(user + ".token")) << user << "-secret";
    tokens << user << "-secret," << user << "," << user
           << (user == "admin" ? ",system:masters\n" : "\n");
  }
  tokens.close();
  process_ = std::make_unique<ServerProcess>(std::vector<std::string>{
      ServersFolder() + "/conda/bin/kube-apiserver",
      absl::StrCat("--etcd-servers=http://127.0.0.1:", etcd_.ports()[0]),
      "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
      absl::StrCat("--secure-port=", port_), "--endpoint-reconciler-type=none",
      "--tls-cert-file=" + files_.File("server.pem"),
      "--tls-private-key-file=" + files_.File("server.key"),
      "--client-ca-file=" + files_.File("ca.pem"), "--anonymous-auth=false",
      "--token-auth-file=" + files_.File("tokens.csv"),
      "--authorization-mode=RBAC", "--profiling=false",
      "--service-account-key-file=" + files_.File("server.pem"),
      "--service-account-signing-key-file=" + files_.File("server.key"),
      "--service-account-issuer=https://127.0.0.1",
      "--service-cluster-ip-range=10.0.0.0/24"});
  Start();
  Eventually(
      [&] { return Call("GET", "/api/v1/namespaces/default").status == 200; });
  Grant("app", kManualsVerbs);
}

std::string KubernetesServer::Url(int port, const std::string& user) const {
  return absl::StrCat("kubernetes://127.0.0.1:", port == 0 ? port_ : port, "/",
                      namespace_, "?ca=", files_.File("ca.pem"),
                      "&token_file=", files_.File(user + ".token"));
}

std::string KubernetesServer::Path(const std::string& resource) const {
  const char* group = "/apis/rbac.authorization.k8s.io";
  if (resource == "leases") group = "/apis/coordination.k8s.io";
  if (resource == "configmaps") group = "/api";
  return absl::StrCat(group, "/v1/namespaces/", namespace_, "/", resource);
}

void KubernetesServer::UseNewNamespace(const std::string& name) {
  const CurlReply reply =
      Call("POST", "/api/v1/namespaces", "metadata: {name: " + name + "}");
  EXPECT_EQ(reply.status, 201) << reply.body;
  namespace_ = name;
  Grant("app", kManualsVerbs);
}

void KubernetesServer::Start() {
  ASSERT_TRUE(process_->Start("Serving securely")) << process_->said();
  Eventually([&] { return Call("GET", "/readyz").status == 200; });
}

CurlReply KubernetesServer::Call(const std::string& method,
                                 const std::string& path,
                                 const std::string& body) const {
  return Curl({"-X", method, "--data-binary", body, "--cacert",
               files_.File("ca.pem"), "-H",
               "Authorization: Bearer admin-secret", "-H",
               method == "PATCH" ? "Content-Type: application/merge-patch+json"
                                 : "Content-Type: application/yaml",
               absl::StrCat("https://127.0.0.1:", port_, path)});
}

void KubernetesServer::Grant(const std::string& user, const std::string& verbs,
                             const std::string& more_of_the_rule) const {
  const auto create = [&](const char* resource, const std::string& yaml) {
    const CurlReply reply =
        Call("POST", Path(resource),
             absl::StrCat("metadata: {name: ", user, "}\n", yaml));
    EXPECT_EQ(reply.status, 201) << reply.body;
  };
  create("roles", absl::StrCat("rules: [{apiGroups: [coordination.k8s.io, ''], "
                               "resources: [leases, configmaps], verbs: ",
                               verbs, more_of_the_rule, "}]"));
  create("rolebindings",
         absl::StrCat("roleRef: {kind: Role, name: ", user,
                      "}\nsubjects: [{kind: User, name: ", user, "}]"));
  AwaitAccess(user, "job");
}

void KubernetesServer::AwaitAccess(const std::string& user,
                                   const std::string& name) const {
  const std::string review = absl::StrCat(
      "spec: {user: '", user, "', resourceAttributes: {namespace: ", namespace_,
      ", verb: get, group: coordination.k8s.io, resource: leases, name: ", name,
      "}}");
  Eventually([&] {
    return absl::StrContains(
        Call("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews",
             review)
            .body,
        "\"allowed\": true");
  });
}

}  // namespace trivet
