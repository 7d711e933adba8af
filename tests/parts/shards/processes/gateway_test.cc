// SPDX-License-Identifier: Apache-2.0
//
// Example 11 as a template: another application, errors, and the exit status.

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "examples/11_iot_gateways/client.h"
#include "examples/11_iot_gateways/cluster.h"
#include "examples/11_iot_gateways/row.h"
#include "examples/11_iot_gateways/rpc.h"
#include "examples/11_iot_gateways/shard_file.h"
#include "examples/11_iot_gateways/socket.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/parts/shards/processes/gateways.h"
#include "tests/parts/shards/processes/notes/application.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"
#include "trivet/host/completion.h"
#include "trivet/parts/shards/shard_options.h"

namespace trivet {
namespace gateway_test {
namespace {

using ::testing::HasSubstr;

struct GatewayTest : ::testing::Test, Gateways {
  // Sends the request until its error contains `part`.
  void AwaitError(const std::string& id, const std::string& request,
                  const std::string& part) const {
    std::string error;
    EXPECT_TRUE(Eventually([&] {
      error = Rpc(folder + id, request).status().ToString();
      return absl::StrContains(error, part);
    })) << error;
  }
};

TEST_F(GatewayTest, AnotherApplicationSurvivesTheLossOfAZone) {
  const auto forgets_all = [](const auto&...) { return ""; };
  ASSERT_TRUE(absl::IsDataLoss(RunRound(forgets_all, 1)));
  Process demo(Process::InThisSession(),
               {"/bin/sh", "examples/11_iot_gateways/run.sh",
                TRIVET_PROGRAMS "/iot_notes"});
  EXPECT_EQ(demo.Status(), 0) << demo.said();
  EXPECT_THAT(demo.said(), HasSubstr("gateways a1 a2 c1 c2 have every write"));
}

// Returns HOST:PORT. That port and the next stay bound until the process ends,
// so that the kernel gives them to no other test.
std::string AddressOfTwoPorts() {
  const auto address = [](int port) {
    return absl::StrCat("127.0.0.1:", port);
  };
  for (int tries = 0; tries < 100; ++tries) {
    sockaddr_in bound{};
    socklen_t size = sizeof(bound);
    getsockname(OpenSocket(address(0), bind).value(),
                reinterpret_cast<sockaddr*>(&bound), &size);
    const int port = ntohs(bound.sin_port);
    if (OpenSocket(address(port + 1), bind).ok()) return address(port);
  }
  ADD_FAILURE() << "found no two free ports in a row";
  return "";
}

TEST_F(GatewayTest, ADeploymentOverTcpMovesLargeValuesScansAndStops) {
  ClusterClient client(Cluster{url});
  ShardOptions layout = ShardOptions::Durable(nullptr, 3);
  layout.shards = 2;
  ASSERT_EQ(client.router().Create(layout, kFuture).get(), absl::OkStatus());
  const std::string program = TRIVET_PROGRAMS "/iot_notes";
  const auto start = [&](const std::string& zone) {
    running.try_emplace(
        zone, Process::InThisSession(),
        Words{program, "serve", url, DiskOf(zone), AddressOfTwoPorts(), zone,
              "3", "2", "--allow-plaintext"});
  };
  const auto missing_copies = [&] {
    client.router().Refresh(kFuture).wait();
    return client.router().Report().short_of_copies.size();
  };
  start("a");
  start("b");
  const std::string large(Row::kValueSizeMax, ' ');
  ASSERT_EQ(client.Ask("write", "large", large).status(), absl::OkStatus());
  start("c");
  Eventually([&] { return missing_copies() == 0; });
  const std::string shard = absl::StrCat(
      DiskOf("c"), "/", client.router().ShardOf("large").value_or(0));
  EXPECT_TRUE(ShardFile(shard).Get("large") == large);

  running.at("a").Send(SIGTERM);
  EXPECT_EQ(running.at("a").Status(), 0);
  EXPECT_EQ(missing_copies(), 2U);
  EXPECT_TRUE(client.Ask("read", "large", "").value_or("") == large);

  Process ask({program, "ask", url, "write", "large", "expired"});
  ASSERT_EQ(ask.Status(), 0) << ask.said();
  Eventually([&] { return client.Ask("read", "large", "").value().empty(); });
}

TEST_F(GatewayTest, ACancelledClientDoesNotRetry) {
  ClusterClient client(Cluster{url});
  client.Cancel();
  EXPECT_THAT(client.Ask("get", "k", "").status().ToString(),
              HasSubstr("the key has no leader"));
}

TEST_F(GatewayTest, AnAddressNeedsAPort) {
  const std::string program = TRIVET_PROGRAMS "/iot";
  Process gateway({program, "serve", url, DiskOf("a"), "localhost", "a",
                   "--allow-plaintext"});
  EXPECT_EQ(gateway.Status(), 1);
  EXPECT_THAT(gateway.said(), HasSubstr("use HOST:PORT"));
}

TEST_F(GatewayTest, TcpNeedsConsentAndASocketIsPrivate) {
  const std::string program = TRIVET_PROGRAMS "/iot";
  Process gateway(
      {program, "serve", url, DiskOf("a"), AddressOfTwoPorts(), "a"});
  EXPECT_EQ(gateway.Status(), 1);
  EXPECT_THAT(gateway.said(), HasSubstr("add --allow-plaintext"));

  const RpcServer server(folder + "a", 1, [](const auto&) { return ""; });
  using std::filesystem::perms;
  EXPECT_EQ(std::filesystem::status(folder + "a").permissions(),
            perms::owner_read | perms::owner_write);
}

TEST_F(GatewayTest, BadRequestsGetAReason) {
  Start("a", "iot_notes");
  Start("b", "iot_notes");
  Settle();
  AwaitError("a", "read", "INVALID_ARGUMENT: expected VERB VERSION KEY");
  AwaitError("a", "read 0 " + std::string(257, 'k'),
             "257 bytes; use at most 256");
  AwaitError("a", std::string(kMessageSizeMax, 'k'),
             "INVALID_ARGUMENT: the request has");
  AwaitError("a.peers", "last 32 1 1", "a shard below 32");
  Eventually([&] {
    router.Refresh(kFuture).wait();
    return Rpc(folder + router.Find("k").node,
               "write 0 k " + std::string(1048577, 'v'))
               .status() ==
           absl::InvalidArgumentError(
               "the value has 1048577 bytes; use at most 1048576");
  });
}

TEST_F(GatewayTest, APeersErrorReachesTheClientAndTheStatus) {
  for (const char* const id : {"a", "b"}) Start(id);
  Settle();
  WriteAll();
  const auto refuse = [](const std::string&) {
    return absl::ResourceExhaustedError("over quota");
  };
  const RpcServer in_place_of_b(folder + "b.peers", 1, refuse);
  const std::string reason = "failed on b: RESOURCE_EXHAUSTED: over quota";
  int key = 0;
  bool has_told_client = false;
  Eventually([&] {
    const absl::Status status =
        Rpc(folder + "a", "put 0 " + std::to_string(++key) + " 9").status();
    has_told_client |= status == absl::UnavailableError("\"write\" " + reason);
    for (const auto& note : Report().notes) {
      if (absl::StrContains(note.text, reason)) return has_told_client;
    }
    return false;
  });
}

TEST_F(GatewayTest, AMessageThatIsNoRequestGetsNoReply) {
  const RpcServer server(folder + "a", 1,
                         [](const std::string&) { return "stored"; });
  const int fd = OpenSocket(folder + "a", connect).value();
  ASSERT_EQ(WriteMessage(folder + "a", fd, "write"), absl::OkStatus());
  char byte = 0;
  Eventually([&] { return recv(fd, &byte, 1, 0) >= 0; });
  EXPECT_EQ(byte, 0);
  close(fd);
}

TEST_F(GatewayTest, ExitsWhenItsNodeHasStopped) {
  Start("a");
  AwaitHealthy("a");
  running.erase("a");
  CopyDisk("a", "b");
  Start("b");
  Process& gateway = running.at("b");
  ASSERT_TRUE(Eventually([&] { return gateway.HasEnded(); }));
  EXPECT_EQ(gateway.Status(), 1);
  EXPECT_THAT(gateway.said(), HasSubstr("shards.stopped"));
}

}  // namespace
}  // namespace gateway_test
}  // namespace trivet
