// SPDX-License-Identifier: Apache-2.0
//
// Keep-alive replaces connections that fail without a reset.

#include <sys/wait.h>

#include <csignal>
#include <cstddef>
#include <string>
#include <thread>

#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/grpc/grpc_side.h"
#include "tests/servers/foreign_client.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/grpc/grpc_transport.h"

namespace trivet {
namespace silent_peer_test {
namespace {

GrpcTransportOptions Impatient() {
  GrpcTransportOptions options = OnLoopback();
  options.dead_after = absl::Seconds(1);
  return options;
}

TEST(SilentPeerTest, AConnectionThatDropsEverythingIsReplaced) {
  GrpcSide b("b");
  TcpProxy proxy(b.net->port());
  const GrpcSide a("a", Impatient());
  a.net->SetPeer("b", LoopbackAt(proxy.port()));
  EXPECT_TRUE(a.Reach(b, "before"));
  // Nothing must happen in this time. By default, a server ends the stream
  // after three pings.
  LetTimePass(absl::Seconds(4));
  EXPECT_THAT(a.peer().last_error,
              ::testing::Not(::testing::HasSubstr("pings")));
  proxy.Forget(/*idle_only=*/false);
  EXPECT_TRUE(a.Reach(b, "after"));
}

// Another process, which listens on a Unix socket, and a transport that sends
// to it.
struct ProcessOnUnixSocket {
  explicit ProcessOnUnixSocket(const GrpcTransportOptions& options)
      : a("a", options) {
    // The two sides spell the path differently.
    a.net->SetPeer("bank", "unix:" + folder.Sub("./bank.1"));
  }

  void Stop() const {
    kill(bank.pid(), SIGSTOP);
    EXPECT_EQ(waitpid(bank.pid(), nullptr, WUNTRACED), bank.pid());
  }

  bool SendUntilConnected(bool connected, size_t bytes = 0) const {
    return Eventually([&] {
      a.net->Send({"a", "bank", std::string(bytes, 'x')});
      return a.peer().connected == connected;
    });
  }

  const TempDir folder;
  const ForeignClient bank{{TRIVET_BANK, folder.path(), "create"}};
  GrpcSide a;
};

// More than a Unix socket holds. gRPC cannot send its ping behind this.
constexpr size_t kFillsTheSocket = 500'000;

TEST(SilentPeerTest, AStoppedProcessIsNoticed) {
  const ProcessOnUnixSocket peer(Impatient());
  for (const size_t bytes : {size_t{0}, kFillsTheSocket}) {
    SCOPED_TRACE(bytes);
    ASSERT_TRUE(peer.SendUntilConnected(true));
    peer.Stop();
    EXPECT_TRUE(peer.SendUntilConnected(false, bytes));
    kill(peer.bank.pid(), SIGCONT);
  }
  EXPECT_TRUE(peer.SendUntilConnected(true));
}

TEST(SilentPeerTest, StopReturnsWhileTheSocketIsFull) {
  GrpcTransportOptions options = OnLoopback();
  options.dead_after = absl::Hours(1);
  const ProcessOnUnixSocket peer(options);
  ASSERT_TRUE(peer.SendUntilConnected(true));
  Eventually([&] { return peer.a.peer().queued == 0; });
  peer.Stop();
  peer.a.net->Send({"a", "bank", std::string(kFillsTheSocket, 'x')});
  Eventually([&] { return peer.a.peer().queued == 0; });
  Event stopped;
  std::thread stopper([&] {
    peer.a.net->Stop();
    stopped.Notify();
  });
  EXPECT_TRUE(stopped.Wait());
  kill(peer.bank.pid(), SIGCONT);
  stopper.join();
}

TEST(SilentPeerTest, ABusyReceiverKeepsItsUnixConnection) {
  const TempDir folder;
  GrpcTransportOptions options = OnLoopback();
  options.listen = "unix:" + folder.Sub("b");
  GrpcSide b("b", options);
  GrpcTransportOptions sender = OnLoopback();
  sender.dead_after = absl::Seconds(4);
  const GrpcSide a("a", sender);
  a.net->SetPeer("b", options.listen);
  ASSERT_TRUE(a.Reach(b, "before"));
  const std::string error_before = a.peer().last_error;
  Event proceed;
  b.executor->Post([&] { proceed.Wait(); });
  Eventually([&] {  // Until flow control holds the writes back.
    a.net->Send({"a", "b", std::string(kFillsTheSocket, 'x')});
    return a.peer().dropped > 0;
  });
  LetTimePass(1.5 * sender.dead_after);
  proceed.Notify();
  EXPECT_TRUE(a.Reach(b, "after"));
  EXPECT_EQ(a.peer().last_error, error_before);
}

}  // namespace
}  // namespace silent_peer_test
}  // namespace trivet
