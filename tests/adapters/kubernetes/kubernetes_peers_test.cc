// SPDX-License-Identifier: Apache-2.0
//
// Leader election beside client-go, and in the pods of examples/13.

#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/servers/curl_tool.h"
#include "tests/servers/kubernetes_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/store_at_url.h"
#include "tests/support/lease_calls.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace kubernetes_peers_test {
namespace {

// Returns the first string in `text` that follows `before`.
std::string Between(const std::string& text, const std::string& before,
                    char end = '"') {
  const size_t at = text.find(before);
  if (at == std::string::npos) return "";
  const std::string rest = text.substr(at + before.size());
  return rest.substr(0, rest.find(end));
}

// kube-scheduler runs client-go's leader election, here on the Lease "job".
struct ClientGoTest : ::testing::Test {
  std::unique_ptr<ServerProcess> StartScheduler() {
    std::ofstream(folder.Sub("config"))
        << "current-context: c\ncontexts: [{name: c, context: {cluster: c, "
           "user: c}}]\nusers: [{name: c, user: {token: admin-secret}}]\n"
           "clusters: [{name: c, cluster: {server: 'https://127.0.0.1:"
        << server.port() << "', certificate-authority: '"
        << server.files().File("ca.pem") << "'}}]\n";
    auto scheduler = std::make_unique<ServerProcess>(Words{
        ServersFolder() + "/conda/bin/kube-scheduler", "--secure-port=0",
        "-v=2", "--kubeconfig=" + folder.Sub("config"),
        "--leader-elect-resource-namespace=default",
        "--leader-elect-resource-name=job", "--leader-elect-lease-duration=8s",
        "--leader-elect-renew-deadline=7s",
        "--leader-elect-retry-period=100ms"});
    EXPECT_TRUE(scheduler->Start("ttempting to acquire")) << scheduler->said();
    return scheduler;
  }

  absl::Time LeaseTime(const std::string& field) const {
    const CurlReply lease =
        server.Call("GET", absl::StrCat(kLeasesPath, "/job"));
    absl::Time time;
    EXPECT_TRUE(absl::ParseTime(absl::RFC3339_full,
                                Between(lease.body, "\"" + field + "\": \""),
                                &time, nullptr))
        << lease.body;
    return time;
  }

  static constexpr char kLeads[] = "uccessfully acquired";
  const TempDir folder;
  KubernetesServer server;
  StoreClient client{server.Url() + "&clock_skew=0"};
};

// The last two renewals are in one second, which client-go cannot tell apart.
TEST_F(ClientGoTest, WaitsUntilTrivetsLeaseHasEnded) {
  const auto scheduler = StartScheduler();
  ASSERT_TRUE(scheduler->Await(kLeads));
  scheduler->Stop(SIGTERM);  // It releases the Lease.
  constexpr absl::Duration kTtl = absl::Seconds(5);
  Eventually([&] { return TokenOf(client.Take("job", kTtl)) > 0; });
  // A slow scheduler would wait long enough even without the extra second.
  EXPECT_EQ(Between(server.Call("GET", absl::StrCat(kLeasesPath, "/job")).body,
                    "\"leaseDurationSeconds\": ", ','),
            "6");
  auto renewals = std::async(std::launch::async, [&] {
    const absl::Time end = absl::Now() + 3 * kTtl;
    absl::Time sent;
    do {
      LetTimePass(absl::Milliseconds(100));
      sent = absl::Now();
      EXPECT_GT(TokenOf(client.KeepWhenUp("job", kTtl)), 0U);
    } while (sent < end || absl::ToUnixMillis(sent) % 1000 < 750);
    return sent;
  });
  const auto next = StartScheduler();
  const absl::Time last_renewal = renewals.get();
  ASSERT_TRUE(next->Await(kLeads));
  EXPECT_GE(LeaseTime("acquireTime"), last_renewal + kTtl);
  EXPECT_EQ(TokenOf(client.KeepWhenUp("job", kTtl)), 0U);
}

TEST_F(ClientGoTest, TrivetWaitsUntilItsLeaseHasEnded) {
  const uint64_t first = TokenOf(client.Take("job"));
  const auto scheduler = StartScheduler();
  ASSERT_TRUE(client.Free("job").ok());
  ASSERT_TRUE(scheduler->Await(kLeads));
  const absl::Time end = absl::Now() + absl::Seconds(12);
  Eventually([&] {
    EXPECT_EQ(TokenOf(client.Take("job", absl::Seconds(1))), 0U);
    return absl::Now() > end;
  });
  scheduler->Pause();
  const absl::Time last_renewal = LeaseTime("renewTime");
  Eventually([&] { return TokenOf(client.Take("job")) > first; });
  EXPECT_GE(absl::Now(), last_renewal + absl::Seconds(8));
  // The deposed leader wakes, and gives up.
  scheduler->Continue();
  scheduler->Finish();
  EXPECT_EQ(TokenOf(StoreClient(server.Url()).Take("job")), 0U);
  EXPECT_GT(TokenOf(client.Keep("job")), first);
}

struct KubernetesExampleTest : ::testing::Test {
  void ApplyManifest() const {
    std::stringstream manifest;
    manifest
        << std::ifstream("examples/13_kubernetes_leader/manifest.yaml").rdbuf();
    const std::vector<std::string> objects =
        absl::StrSplit(manifest.str(), "\n---\n");
    for (const std::string& object : objects) {
      const std::string version = Between(object, "apiVersion: ", '\n');
      const CurlReply reply = server.Call(
          "POST",
          absl::StrCat(version == "v1" ? "/api/" : "/apis/", version,
                       "/namespaces/default/",
                       absl::AsciiStrToLower(Between(object, "\nkind: ", '\n')),
                       "s?fieldValidation=Strict"),
          object);
      EXPECT_EQ(reply.status, 201) << reply.body;
    }
    server.AwaitAccess("system:serviceaccount:default:leader", "leader");
  }

  // As the kubelet does. Deleting the Secret `name` revokes the token.
  std::string IssueToken(const std::string& name) const {
    server.Call("POST", core + "/secrets", "metadata: {name: " + name + "}");
    std::string token = Between(
        server
            .Call(
                "POST", core + "/serviceaccounts/leader/token",
                "spec: {boundObjectRef: {kind: Secret, apiVersion: v1, name: " +
                    name + "}}")
            .body,
        "\"token\": \"");
    std::ofstream(pod.Sub("new")) << token;
    std::filesystem::rename(pod.Sub("new"), pod.Sub("token"));
    return token;
  }

  // The proxy is the server's etcd, which would answer nothing useful.
  Words Pod() {
    return {"/usr/bin/env",
            "-u",
            "no_proxy",
            "KUBERNETES_SERVICE_HOST=127.0.0.1",
            absl::StrCat("KUBERNETES_SERVICE_PORT=", server.port()),
            absl::StrCat("https_proxy=127.0.0.1:", server.etcd().ports()[0]),
            TRIVET_LEADER,
            "kubernetes:?service_account_dir=" + pod.path()};
  }

  const std::string core = "/api/v1/namespaces/default";
  const TempDir pod;
  KubernetesServer server;
};

TEST_F(KubernetesExampleTest, OnePodLeadsThroughATokenRotation) {
  ApplyManifest();
  std::filesystem::copy(server.files().File("ca.pem"), pod.Sub("ca.crt"));
  std::ofstream(pod.Sub("namespace")) << "default";
  std::ofstream(server.files().File("old.token")) << IssueToken("old");
  ServerProcess first(Pod());
  ASSERT_TRUE(first.Start("leading in term")) << first.said();
  ServerProcess second(Pod());
  ASSERT_TRUE(second.Start(""));

  IssueToken("new");
  ASSERT_EQ(server.Call("DELETE", core + "/secrets/old").status, 200);
  Eventually([&] {
    return absl::IsUnauthenticated(
        StoreClient(server.Url(0, "old")).Take("leader").status());
  });
  const auto renewed = [&] {
    return Between(
        server.Call("GET", absl::StrCat(kLeasesPath, "/leader")).body,
        "\"renewTime\": \"");
  };
  Eventually([&, before = renewed()] { return renewed() != before; });
  EXPECT_FALSE(absl::StrContains(first.said(), "stepping down"));
  EXPECT_EQ(second.said(), "");

  first.Stop(SIGTERM);
  EXPECT_TRUE(absl::EndsWith(first.said(), "stepping down\n"));
  ASSERT_TRUE(second.Await("leading in term"));
  ServerProcess third(Pod());
  second.Kill();
  EXPECT_TRUE(third.Start("leading in term"));
}

}  // namespace
}  // namespace kubernetes_peers_test
}  // namespace trivet
