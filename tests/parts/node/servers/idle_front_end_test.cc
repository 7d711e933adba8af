// SPDX-License-Identifier: Apache-2.0
//
// A front end behind a NAT that silently forgets idle connections.

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/adapters/grpc/grpc_caller.h"
#include "tests/adapters/grpc/grpc_side.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/grpc/grpc_transport.h"

namespace trivet {
namespace idle_front_end_test {
namespace {

struct IdleFrontEndTest : ::testing::Test {
  IdleFrontEndTest() {
    bank.net->RouteCalls("bank", [](const auto&, const auto&, auto done) {
      std::move(done)("");
    });
    GrpcTransportOptions options;
    options.peers["bank"] = LoopbackAt(nat.port());
    options.allow_plaintext = true;
    options.dead_after = absl::Hours(1);  // No ping may rescue a call.
    caller = internal::GrpcCaller::Create(options, "web").value();
  }

  absl::Status Call() const {
    const std::string to_bank =
        "\x0a\x04"
        "bank";  // Call.coordinator.
    Awaiter<absl::StatusOr<std::string>> reply;
    caller->Call(LoopbackAt(nat.port()), to_bank, kPatience / 2, reply.Done());
    return reply.Wait().status();
  }

  int ConnectionsOfTheBank() const {
    int count = 0;
    for (const auto& file :
         std::filesystem::directory_iterator("/proc/self/fd")) {
      const int fd = std::stoi(file.path().filename());
      sockaddr_in6 address{};  // IPv4 has its port at the same offset.
      auto* const at = reinterpret_cast<sockaddr*>(&address);
      socklen_t size = sizeof address;
      if (getsockname(fd, at, &size) == 0 && address.sin6_family != AF_UNIX &&
          ntohs(address.sin6_port) == bank.net->port() &&
          getpeername(fd, at, &size) == 0)
        ++count;
    }
    return count;
  }

  const GrpcSide bank{"bank"};
  TcpProxy nat{bank.net->port()};
  std::shared_ptr<internal::GrpcCaller> caller;
};

TEST_F(IdleFrontEndTest, ReplacesItsChannelOnlyAfterAQuietSpell) {
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(Call(), absl::OkStatus());
    LetTimePass(absl::Milliseconds(300));
  }
  nat.Forget(/*idle_only=*/false);
  EXPECT_EQ(ConnectionsOfTheBank(), 1);
  LetTimePass(absl::Seconds(10));
  EXPECT_EQ(Call(), absl::OkStatus());
}

TEST_F(IdleFrontEndTest, TheCoordinatorClosesAForgottenConnection) {
  ASSERT_EQ(Call(), absl::OkStatus());
  nat.Forget(/*idle_only=*/false);
  ASSERT_EQ(ConnectionsOfTheBank(), 1);
  LetTimePass(absl::Seconds(30));
  Eventually([&] { return ConnectionsOfTheBank() == 0; });
}

}  // namespace
}  // namespace idle_front_end_test
}  // namespace trivet
