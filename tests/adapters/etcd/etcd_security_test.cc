// SPDX-License-Identifier: Apache-2.0
//
// Users, passwords and certificates, on real servers.

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/etcd/etcd_test_support.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/server_process.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
namespace etcd_security_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr absl::Duration kTtl = absl::Seconds(30);
const LeaseKey kJob = {"job", "lease", "host"};

class EtcdUsersTest : public ::testing::Test {
 protected:
  explicit EtcdUsersTest(int members = 1) : server_(members) {
    server_.Run({"user", "add", "root:r00t"});
    server_.Run({"user", "grant-role", "root", "root"});
    server_.Run({"user", "add", "me:s3cret"});
    server_.Run({"role", "add", "locks"});
    server_.Run({"user", "grant-role", "me", "locks"});
    // As the adapter's README has it.
    server_.Run(
        {"role", "grant-permission", "locks", "readwrite", "--prefix", "job/"});
    EXPECT_EQ(server_.Run({"auth", "enable"}), "Authentication Enabled");
    options_.username = "me";
    options_.password = "s3cret";
  }

  std::string AsRoot(std::vector<std::string> words) {
    words.insert(words.begin(), {"--user", "root:r00t"});
    return server_.Run(words);
  }

  EtcdServer server_;
  EtcdOptions options_ = At(server_);
};

TEST_F(EtcdUsersTest, AUserNeedsNoMoreRightsThanSaid) {
  const auto backend = Open(options_);
  const LeaseKey other = {"job", "other", "host"};
  EXPECT_NE(TokenOf(Acquire(backend.get(), kJob, kTtl)), 0U);
  EXPECT_NE(TokenOf(Renew(backend.get(), kJob, kTtl)), 0U);
  EXPECT_EQ(TokenOf(Acquire(backend.get(), other, kTtl)), 0U);
  Event hint;
  backend->AwaitRelease(other, [&] { hint.Notify(); });
  EXPECT_TRUE(*Release(backend.get(), kJob));
  EXPECT_TRUE(hint.Wait());
  const absl::Status status =
      Acquire(backend.get(), {"payroll", "lease", ""}, kTtl).status();
  EXPECT_TRUE(absl::IsPermissionDenied(status)) << status;
}

TEST_F(EtcdUsersTest, WhoIsNobodyIsToldSo) {
  absl::Status status = Acquire(Open(At(server_)).get(), kJob, kTtl).status();
  EXPECT_TRUE(absl::IsUnauthenticated(status)) << status;
  options_.password = "wr0ng";
  status = Acquire(Open(options_).get(), kJob, kTtl).status();
  EXPECT_TRUE(absl::IsUnauthenticated(status)) << status;
  EXPECT_THAT(std::string(status.message()), Not(HasSubstr("wr0ng")));
}

class EtcdClusterUsersTest : public EtcdUsersTest {
 protected:
  EtcdClusterUsersTest() : EtcdUsersTest(3) {}
};

TEST_F(EtcdClusterUsersTest, ALoginCausesNoWarning) {
  const auto backend = Open(options_);
  EXPECT_NE(TokenOf(AcquireWhenUp(backend.get(), kJob, kTtl)), 0U);
  EXPECT_THAT(backend->SafetyWarnings(), ::testing::IsEmpty());
  options_.password = "wr0ng";
  const absl::Status status =
      Acquire(Open(options_).get(), kJob, kTtl).status();
  EXPECT_TRUE(absl::IsUnauthenticated(status)) << status;
}

// It forgets its tokens when it ends, and takes none from before a change of
// rights.
TEST_F(EtcdUsersTest, ATokenThatIsForgottenIsAskedForAnew) {
  const auto backend = Open(options_);
  const uint64_t token = TokenOf(Acquire(backend.get(), kJob, kTtl));
  EXPECT_NE(token, 0U);
  AsRoot({"role", "grant-permission", "locks", "readwrite", "--prefix", "x/"});
  EXPECT_EQ(TokenOf(Renew(backend.get(), kJob, kTtl)), token);
  server_.Kill();
  server_.Start();
  Granted renewed = Renew(backend.get(), kJob, kTtl);
  if (absl::IsUnavailable(renewed.status())) {  // Of the cut connection.
    renewed = Renew(backend.get(), kJob, kTtl);
  }
  EXPECT_EQ(TokenOf(renewed), token);
  AsRoot({"user", "delete", "me"});
  const absl::Status status = Renew(backend.get(), kJob, kTtl).status();
  EXPECT_TRUE(absl::IsUnauthenticated(status)) << status;
}

class EtcdTlsTest : public ::testing::Test {
 protected:
  // A certificate that vouches for itself.
  void Certify(const std::string& name, const std::string& subject) {
    ServerProcess openssl(
        {"/usr/bin/openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
         "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj",
         "/CN=" + name, "-addext", "subjectAltName=" + subject, "-keyout",
         folder_.Sub(name + ".key"), "-out", folder_.Sub(name + ".pem")});
    EXPECT_TRUE(openssl.Start(""));
    openssl.Finish();
  }

  absl::Status Error(const EtcdOptions& options) {
    return Acquire(Open(options).get(), kJob, kTtl).status();
  }

  TempDir folder_;
};

TEST_F(EtcdTlsTest, BothSidesShowWhoTheyAre) {
  Certify("server", "IP:127.0.0.1");
  Certify("client", "DNS:client");
  const EtcdServer server(
      1, {"--cert-file", folder_.Sub("server.pem"), "--key-file",
          folder_.Sub("server.key"), "--client-cert-auth", "--trusted-ca-file",
          folder_.Sub("client.pem")});
  EtcdOptions options = At(server);
  EXPECT_TRUE(absl::IsUnavailable(Error(options)));  // Not in plain text.
  options.tls = true;
  options.cert_file = folder_.Sub("client.pem");
  options.key_file = folder_.Sub("client.key");
  // Nobody whom the system trusts vouches for it.
  EXPECT_TRUE(absl::IsUnavailable(Error(options)));
  options.ca_file = folder_.Sub("server.key");
  EXPECT_TRUE(absl::IsInvalidArgument(EtcdLockBackend::Open(options).status()));
  options.ca_file = folder_.Sub("server.pem");
  EXPECT_EQ(Error(options), absl::OkStatus());
  options.cert_file = options.key_file = "";
  EXPECT_TRUE(absl::IsUnavailable(Error(options)));
}

TEST_F(EtcdTlsTest, ACertificateOfAnotherHostIsRefused) {
  Certify("server", "IP:127.0.0.2");
  const EtcdServer server(1, {"--cert-file", folder_.Sub("server.pem"),
                              "--key-file", folder_.Sub("server.key")});
  EtcdOptions options = At(server);
  options.tls = true;
  options.ca_file = folder_.Sub("server.pem");
  EXPECT_TRUE(absl::IsUnavailable(Error(options)));
}

}  // namespace
}  // namespace etcd_security_test
}  // namespace trivet
