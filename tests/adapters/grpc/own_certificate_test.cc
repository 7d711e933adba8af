// SPDX-License-Identifier: Apache-2.0
//
// A transport checks its own certificate.

#include <filesystem>
#include <fstream>
#include <string>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/grpc/grpc_side.h"
#include "tests/support/certificates.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/grpc/grpc_transport.h"

namespace trivet {
namespace own_certificate_test {
namespace {

using ::testing::HasSubstr;

struct OwnCertificateTest : ::testing::Test {
  std::string ErrorOfCreate() const {
    GrpcTransportOptions options = OnLoopback(&files, "a");
    options.peers["b"] = b.address();
    return GrpcTransport::Create(b.executor.get(), options).status().ToString();
  }

  // The peer is new to `a`, so reaching it takes a new handshake.
  void ExpectKeepsTheOldOne(const std::string& fault) {
    const absl::Status status = a.net->ReloadCertificates();
    EXPECT_TRUE(absl::IsInvalidArgument(status));
    EXPECT_THAT(status.ToString(), HasSubstr(fault));
    a.net->SetPeer("b", "");
    a.net->SetPeer("b", b.address());
    EXPECT_TRUE(a.Reach(b, fault));
  }

  void ExpectRefused(const std::string& fault) {
    EXPECT_THAT(ErrorOfCreate(), HasSubstr(fault));
    ExpectKeepsTheOldOne(fault);
  }

  const Certificates files{{{"a", "DNS:A"}, {"b", "DNS:b"}}};
  GrpcSide a{"a", OnLoopback(&files, "a")};
  GrpcSide b{"b", OnLoopback(&files, "b")};
};

TEST_F(OwnCertificateTest, RefusesUnfitFilesAndKeepsTheOldOnes) {
  files.Expire("a");
  ExpectRefused("a.pem\" expired at 2");
  files.Reissue("a", "DNS:a", "serverAuth");
  ExpectRefused("does not allow clientAuth");
  files.Reissue("a", "DNS:a", "clientAuth");
  ExpectRefused("does not allow serverAuth");
  std::ofstream(files.File("a.pem"))
      << "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
  ExpectRefused("is damaged");
  files.Reissue("a", "DNS:a", "serverAuth,clientAuth");
  files.Expire("ca");
  ExpectRefused("has an issuer that expired");
  ExpectRefused("That is the authority \"/O=ca\"");
  std::filesystem::rename(files.File("b.key"), files.File("a.key"));
  ExpectRefused("the key matches");
}

TEST_F(OwnCertificateTest, AReplacementMustKeepItsRolesAndItsAuthority) {
  files.Reissue("a", "DNS:a.shop.svc");
  ExpectKeepsTheOldOne(R"("a.shop.svc"; issue one with "a")");
  const Certificates foreign{{{"a", "DNS:a"}, {"b", "DNS:b"}}};
  for (const char* const name : {"a.pem", "a.key"})
    std::filesystem::rename(foreign.File(name), files.File(name));
  ExpectKeepsTheOldOne("is not signed by");
  // Its peers may trust an authority that it does not.
  EXPECT_EQ(ErrorOfCreate(), "OK");
}

TEST_F(OwnCertificateTest, ARoleWithoutItsNameHasNoRoute) {
  a.net->SetPeer("b", b.address());
  EXPECT_EQ(a.net->CheckRoute("a", "b", 0), absl::OkStatus());
  EXPECT_THAT(a.net->CheckRoute("c", "b", 0).ToString(),
              HasSubstr(R"(for the role "c")"));
}

TEST_F(OwnCertificateTest, ReportsItsExpiry) {
  const absl::Duration left =
      a.net->Diagnose().certificate_expiry - absl::Now();
  EXPECT_GT(left, absl::Hours(47));
  EXPECT_LE(left, absl::Hours(48));
  EXPECT_FALSE(a.net->Diagnose().certificate_has_expired);
  EXPECT_EQ(GrpcSide("c").net->Diagnose().certificate_expiry,
            absl::InfiniteFuture());
}

TEST_F(OwnCertificateTest, ChangedFilesAreUsedOrReportedWithoutACall) {
  const TlsFiles own = OnLoopback(&files, "a").tls.value_or(TlsFiles());
  const TlsFiles other = OnLoopback(&files, "b").tls.value_or(TlsFiles());
  const auto replace = [](const std::string& from, const std::string& to) {
    std::filesystem::copy_file(
        from, to, std::filesystem::copy_options::overwrite_existing);
  };
  a.net->Unregister("a");
  replace(other.key, own.key);
  Eventually([&] { return !a.net->Diagnose().certificate_error.ok(); });
  EXPECT_EQ(a.net->CheckCertificate("a"), absl::OkStatus());
  replace(other.certificate, own.certificate);
  Eventually([&] {
    return a.net->CheckCertificate("b").ok() &&
           a.net->Diagnose().certificate_error.ok();
  });
}

}  // namespace
}  // namespace own_certificate_test
}  // namespace trivet
