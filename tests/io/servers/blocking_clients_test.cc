// SPDX-License-Identifier: Apache-2.0
//
// MySQL, S3 and Kubernetes have no thread that tends an idle connection. They
// still follow the rule for connections in src/io/DESIGN.md.

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/kubernetes_server.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/s3_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/store_at_url.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/lease_calls.h"

namespace trivet {
namespace blocking_clients_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

void SetVariable(const char* name, const std::string& value) {
  setenv(name, value.c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
}

std::string WithTestHost(const std::string& url) {
  return absl::StrReplaceAll(url, {{"127.0.0.1", kTestHost}});
}

int OptionOf(int fd, int level, int name) {
  int value = 0;
  socklen_t size = sizeof value;
  EXPECT_EQ(getsockopt(fd, level, name, &value, &size), 0);
  return value;
}

// Returns the sockets of this process that lead to `port`.
std::vector<int> SocketsTo(int port) {
  std::vector<int> sockets;
  for (const auto& file :
       std::filesystem::directory_iterator("/proc/self/fd")) {
    const int fd = std::stoi(file.path().filename());
    sockaddr_in peer{};
    socklen_t size = sizeof peer;
    if (getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) == 0 &&
        peer.sin_family == AF_INET && ntohs(peer.sin_port) == port)
      sockets.push_back(fd);
  }
  return sockets;
}

void ExpectKeepAlives(int port) {
  const std::vector<int> sockets = SocketsTo(port);
  EXPECT_FALSE(sockets.empty());
  for (const int fd : sockets) {
    EXPECT_EQ(OptionOf(fd, SOL_SOCKET, SO_KEEPALIVE), 1);
    EXPECT_EQ(OptionOf(fd, IPPROTO_TCP, TCP_KEEPIDLE), 5);
    EXPECT_EQ(OptionOf(fd, IPPROTO_TCP, TCP_KEEPINTVL), 5);
  }
}

class BlockingClientTest : public ::testing::Test {
 protected:
  BlockingClientTest() { SetVariable("no_proxy", kTestHost); }
  ~BlockingClientTest() override { MoveTestHost(/*is_away=*/false); }

  // Returns a client whose last request has found the name at a dead address.
  static std::unique_ptr<StoreClient> ClientAfterAMove(const std::string& url) {
    auto client = std::make_unique<StoreClient>(
        WithTestHost(url) + "answer_timeout=30s&wait_for_server=true");
    MoveTestHost(/*is_away=*/true);
    EXPECT_TRUE(absl::IsUnavailable(client->Take("job").status()));
    MoveTestHost(/*is_away=*/false);
    return client;
  }

  template <typename Server>
  static void ExpectTheRuleOverHttp(const Server& server) {
    const TcpProxy proxy(server.port());  // It listens at one address only.
    const auto client = ClientAfterAMove(server.Url(proxy.port()) + "&");
    EXPECT_NE(TokenOf(client->Take("job")), 0U);
    ExpectKeepAlives(proxy.port());
  }
};

TEST_F(BlockingClientTest, S3FollowsAMovedNameAndSendsKeepAlives) {
  ExpectTheRuleOverHttp(S3Server());
}

TEST_F(BlockingClientTest, KubernetesFollowsAMovedNameAndSendsKeepAlives) {
  ExpectTheRuleOverHttp(KubernetesServer());
}

TEST_F(BlockingClientTest, MariaDbFollowsAMovedNameAndSendsKeepAlives) {
  const MysqlServer server;
  const TcpProxy proxy(server.port());
  const auto client = ClientAfterAMove(server.Url(proxy.port()) + "?");
  EXPECT_NE(TokenOf(WhenUp([&] { return client->Take("job"); })), 0U);
  ExpectKeepAlives(proxy.port());
}

// Both ports are reserved, and refuse connections.
TEST_F(BlockingClientTest, AnHttpErrorNamesTheProxyOnlyIfItWasUsed) {
  const std::string url =
      absl::StrCat("s3://key:secret@locks/app?endpoint=", "http://", kTestHost,
                   ":", FreePort());
  const auto error = [&] {
    return StoreClient(url).Take("job").status().ToString();
  };
  SetVariable("http_proxy", absl::StrCat("me:secret@127.0.0.1:", FreePort()));
  EXPECT_THAT(error(), Not(HasSubstr("proxy")));
  SetVariable("no_proxy", "other.test");
  EXPECT_THAT(error(), HasSubstr("used the proxy in http_proxy"));
  EXPECT_THAT(error(), Not(HasSubstr("secret")));
  SetVariable("http_proxy", "");
}

}  // namespace
}  // namespace blocking_clients_test
}  // namespace trivet
