// SPDX-License-Identifier: Apache-2.0
//
// Keep-alive replaces connections that fail without a reset.

#include <csignal>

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

TEST(SilentPeerTest, AStoppedProcessIsNoticed) {
  const TempDir folder;
  const ForeignClient bank({TRIVET_BANK, folder.path(), "create"});
  const GrpcSide a("a", Impatient());
  a.net->SetPeer("bank", "unix:" + folder.Sub("bank.1"));
  for (const int signal : {SIGCONT, SIGSTOP, SIGCONT}) {
    kill(bank.pid(), signal);
    EXPECT_TRUE(Eventually([&] {
      a.net->Send({"a", "bank", ""});
      return a.peer().connected == (signal == SIGCONT);
    }));
  }
}

}  // namespace
}  // namespace silent_peer_test
}  // namespace trivet
