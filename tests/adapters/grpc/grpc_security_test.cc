// SPDX-License-Identifier: Apache-2.0
//
// Certificates, and the options that GrpcTransport refuses.

#include <filesystem>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/grpc/grpc_side.h"
#include "tests/adapters/grpc/host_server.h"
#include "tests/support/certificates.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/grpc/grpc_transport.h"

namespace trivet {
namespace grpc_security_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct GrpcSecurityTest : ::testing::Test {
  const Certificates ours{
      {{"a", "DNS:a,DNS:a2"}, {"b", "DNS:b"}, {"nameless", "IP:127.0.0.1"}}};
  GrpcSide b{"b", OnLoopback(&ours, "b")};

  std::string ErrorOfSending(const GrpcTransportOptions& options,
                             const char* to = "b") {
    const GrpcSide a("a", options);
    a.net->SetPeer(to, b.address());
    a.net->Send({"a", to, "x"});
    std::string error = a.AwaitError();
    EXPECT_EQ(b.net->Counters().received + b.net->Counters().unserved, 0U);
    return error;
  }
};

TEST_F(GrpcSecurityTest, ASenderSpeaksOnlyForTheRolesOfItsCertificate) {
  const GrpcSide a("a", OnLoopback(&ours, "a"));
  a.net->SetPeer("b", b.address());
  for (const char* const from : {"bank", "A", "", "a2", "a"})
    a.net->Send({from, "b", from});
  b.Await("a");
  EXPECT_THAT(b.Inbox(), ElementsAre("a", "a2"));
  EXPECT_EQ(b.net->Counters().forged, 3U);
}

TEST_F(GrpcSecurityTest, AddressOfFindsARoleThatPeersLacks) {
  GrpcTransportOptions options = OnLoopback(&ours, "a");
  options.address_of = [this](const std::string& role) {
    return role == "b" ? b.address() : "";
  };
  const GrpcSide a("a", options);
  EXPECT_TRUE(a.net->CheckRoute("a", "b", 1).ok());
  EXPECT_FALSE(a.net->CheckRoute("a", "c", 1).ok());
  a.net->Send({"a", "b", "x"});
  b.Await("x");
}

TEST_F(GrpcSecurityTest, WrongCertificatesCarryNothing) {
  EXPECT_THAT(ErrorOfSending(OnLoopback(&ours, "a"), "c"),
              HasSubstr("UNAVAILABLE"));
  EXPECT_THAT(ErrorOfSending(OnLoopback(&ours, "a"), "B"),
              HasSubstr("lower-case DNS name"));
  EXPECT_THAT(ErrorOfSending(OnLoopback(&ours, "nameless")),
              HasSubstr("roles as DNS names"));
  EXPECT_THAT(ErrorOfSending(OnLoopback()), HasSubstr("UNAVAILABLE"));
  const Certificates foreign(
      std::map<std::string, std::string>{{"a", "DNS:a"}});
  GrpcTransportOptions options;
  options.tls = {ours.File("ca.pem"), foreign.File("a.pem"),
                 foreign.File("a.key")};
  EXPECT_THAT(ErrorOfSending(options), HasSubstr("UNAVAILABLE"));
  options.tls = {foreign.File("ca.pem"), ours.File("a.pem"),
                 ours.File("a.key")};
  EXPECT_THAT(ErrorOfSending(options), HasSubstr("UNAVAILABLE"));
}

TEST_F(GrpcSecurityTest, TheHostsServerCannotWaiveTheClientCertificate) {
  const HostServer server(b.net.get());
  const GrpcSide a("a");
  a.net->SetPeer("b", LoopbackAt(server.port()));
  a.net->Send({"a", "b", "x"});
  EXPECT_THAT(a.AwaitError(), HasSubstr("UNAUTHENTICATED"));
  EXPECT_TRUE(b.Inbox().empty());
}

TEST_F(GrpcSecurityTest, ReloadsCertificatesAndKeepsThemAfterABadFile) {
  const GrpcSide a("a", OnLoopback(&ours, "a"));
  a.net->SetPeer("b", b.address());
  EXPECT_TRUE(a.Reach(b, "old"));
  ours.Rotate();
  EXPECT_EQ(b.net->ReloadCertificates(), absl::OkStatus());
  const GrpcSide fresh("a", OnLoopback(&ours, "a"));
  fresh.net->SetPeer("b", b.address());
  EXPECT_TRUE(fresh.Reach(b, "fresh"));
  EXPECT_EQ(a.net->ReloadCertificates(), absl::OkStatus());
  EXPECT_TRUE(a.Reach(b, "new"));
  std::filesystem::rename(ours.File("nameless.key"), ours.File("b.key"));
  EXPECT_THAT(b.net->ReloadCertificates().ToString(),
              HasSubstr("the key matches"));
  EXPECT_TRUE(a.Reach(b, "kept"));
}

TEST(GrpcPlaintextTest, TheHostsServerAdmitsOnlyUnixSocketsByDefault) {
  const GrpcSide a("a");
  const GrpcSide b("b", {});
  const HostServer on_loopback(b.net.get());
  a.net->SetPeer("b", LoopbackAt(on_loopback.port()));
  a.net->Send({"a", "b", "x"});
  EXPECT_THAT(a.AwaitError(), HasSubstr("refuses TCP without TLS"));
  EXPECT_EQ(b.net->Counters().received, 0U);

  const TempDir folder;
  GrpcSide c("c", {});
  const HostServer on_socket(c.net.get(), "unix:" + folder.Sub("c"));
  a.net->SetPeer("c", "unix:" + folder.Sub("c"));
  EXPECT_TRUE(a.Reach(c, "x"));
}

TEST(GrpcPlaintextTest, ALaterAddressOnLoopbackIsNotDialledByDefault) {
  const GrpcSide b("b");
  GrpcTransportOptions asking;
  asking.address_of = [&](const std::string&) { return b.address(); };
  const GrpcSide asks("a", asking);
  const GrpcSide is_told("a", {});
  is_told.net->SetPeer("b", b.address());
  for (const GrpcSide* const a : {&asks, &is_told}) {
    a->net->Send({"a", "b", "x"});
    EXPECT_EQ(a->peer().dropped, 1U);
    EXPECT_THAT(a->net->CheckRoute("a", "b", 1).ToString(),
                HasSubstr("TCP without TLS"));
  }
}

// These are only validated: a peer is not contacted before its first envelope.
TEST(GrpcOptionsTest, NamesWhatIsWrong) {
  const auto error = [](const GrpcTransportOptions& options) {
    return GrpcTransport::Create(nullptr, options).status().ToString();
  };
  GrpcTransportOptions options;
  for (const char* const address :
       {"127.0.0.1:1", "localhost:1", "[::1]:1", "127.invalid:1",
        "[2001:db8::1]:1", "192.0.2.1:1"}) {
    options.peers["b"] = address;
    EXPECT_THAT(error(options), HasSubstr("TCP without TLS; use unix:PATH"));
  }
  options.allow_plaintext = true;
  EXPECT_EQ(error(options), "OK");
  for (const char* const address :
       {"host", "host:0", "host:65536", "http://host:1",
        "unix:", "unix-abstract:b"}) {
    options.peers["b"] = address;
    EXPECT_THAT(error(options), HasSubstr("must be HOST:PORT"));
  }
  options = {};
  options.tls.emplace();
  EXPECT_THAT(error(options), HasSubstr("ca, certificate and key"));
  options = {};
  options.listen = "127.0.0.1:0";
  EXPECT_THAT(error(options), HasSubstr("TCP without TLS; use unix:PATH"));
  options.queue_size_max = 1;
  EXPECT_THAT(error(options), HasSubstr("queue_size_max is 1"));
}

}  // namespace
}  // namespace grpc_security_test
}  // namespace trivet
