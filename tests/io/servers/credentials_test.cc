// SPDX-License-Identifier: Apache-2.0
//
// Certificates and passwords that are wrong or that change, on real servers.

#include <stdlib.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/adapters/redis/servers/redis_test_support.h"
#include "tests/servers/etcd_server.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/foreign_client.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/redis_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/tls_servers.h"
#include "tests/servers/zookeeper_servers.h"
#include "tests/support/certificates.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/locks/locks.h"

namespace trivet {
namespace credentials_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr absl::Duration kTtl = absl::Seconds(30);

// Returns only if the lock is free or an error ends the wait.
std::string ResultAt(const std::string& url) {
  const auto locks = Locks::Open(url);
  if (!locks.ok()) return locks.status().ToString();
  return (*locks)->Lock("job", absl::Hours(1)).status().ToString();
}

// Holds the lock "held" across `change`.
void ExpectLeaseSurvives(LockBackend* backend,
                         absl::FunctionRef<void()> change) {
  const LeaseKey key = {"held", "lease", ""};
  Granted granted;
  Eventually([&] { return (granted = Acquire(backend, key, kTtl)).ok(); });
  const uint64_t token = TokenOf(granted);
  ASSERT_NE(token, 0U);
  change();
  Eventually([&] { return (granted = Renew(backend, key, kTtl)).ok(); });
  EXPECT_EQ(TokenOf(granted), token);
}

template <typename Server>
std::string UrlOf(const Server& server, const char* host,
                  const Certificates* ca, const Certificates* client) {
  constexpr bool kIsZooKeeper = std::is_same_v<Server, TlsZooKeeper>;
  const char* const other =
      std::is_same_v<Server, TlsRedis> ? "rediss" : "https";
  std::string options = kIsZooKeeper ? "&session_timeout=1m" : "";
  if (ca != nullptr) options += "&ca=" + ca->File("ca.pem");
  if (client != nullptr) {
    options += "&cert=" + client->File("client.pem") +
               "&key=" + client->File("client.key");
  }
  return absl::StrCat(kIsZooKeeper ? "zks" : other, "://", host, ":",
                      server.port, "?", options.substr(1));
}

template <typename Server>
struct TlsTest : ::testing::Test {};
using Servers = ::testing::Types<TlsRedis, TlsZooKeeper, TlsEtcd>;
TYPED_TEST_SUITE(TlsTest, Servers);

TYPED_TEST(TlsTest, AWrongCaOrHostNameEndsTheWait) {
  const TypeParam server;
  const Certificates* const own = &server.files;
  const Certificates foreign;
  EXPECT_EQ(ResultAt(UrlOf(server, kTestHost, own, own)), "OK");
  EXPECT_THAT(ResultAt(UrlOf(server, kTestHost, &foreign, own)),
              HasSubstr(foreign.File("ca.pem")));
  EXPECT_THAT(ResultAt(UrlOf(server, kTestHost, nullptr, own)),
              HasSubstr("ca_file"));
  EXPECT_THAT(ResultAt(UrlOf(server, kTwoAddressHost, own, own)),
              AllOf(HasSubstr("host name"), HasSubstr(kTwoAddressHost)));
}

TYPED_TEST(TlsTest, ALeaseSurvivesNewCertificates) {
  TypeParam server;
  const auto locks =
      Locks::Open(UrlOf(server, kTestHost, &server.files, &server.files))
          .value();
  ExpectLeaseSurvives(locks->backend(), [&] {
    server.files.Rotate();
    server.Kill();
    server.Start();
  });
}

TYPED_TEST(TlsTest, AnIntermediateCaIsEnough) {
  const TypeParam server;
  server.files.MakeCaIntermediate();  // The server has loaded its files.
  EXPECT_EQ(ResultAt(UrlOf(server, kTestHost, &server.files, &server.files)),
            "OK");
}

TYPED_TEST(TlsTest, AStaticLocksSurvivesExitWhileItReconnects) {
  TypeParam server;
  ServerProcess program(
      {TRIVET_STATIC_LOCKS,
       UrlOf(server, kTestHost, &server.files, &server.files)});
  ASSERT_TRUE(program.Start("working")) << program.said();
  server.Kill();
  program.Stop(SIGTERM);
  EXPECT_THAT(program.said(), HasSubstr("destroyed everything"));
}

TEST(RedisTlsTest, ChecksBothSidesAndNeverFallsBack) {
  TlsRedis redis;
  const Certificates* const own = &redis.files;
  const Certificates foreign;
  EXPECT_THAT(ResultAt(UrlOf(redis, kTestHost, own, nullptr)),
              HasSubstr("client certificate"));
  EXPECT_THAT(ResultAt(UrlOf(redis, kTestHost, own, &foreign)),
              HasSubstr("client certificate"));
  const std::string by_address = UrlOf(redis, "127.0.0.1", own, own);
  EXPECT_THAT(ResultAt(by_address), HasSubstr("host name \"127.0.0.1\""));
  EXPECT_EQ(ResultAt(by_address + "&server_name=server.test"), "OK");

  const auto first_error = [](const std::string& url) {
    return Release(Locks::Open(url).value()->backend(), {"job", "lease", ""})
        .status()
        .ToString();
  };
  EXPECT_THAT(first_error(absl::StrCat("redis://127.0.0.1:", redis.port)),
              HasSubstr("require TLS"));
  redis.port = redis.server.port();
  EXPECT_THAT(first_error(UrlOf(redis, kTestHost, own, own)),
              HasSubstr("serve TLS"));
}

TEST(RedisTlsTest, UsesTheSystemsAuthorities) {
  const TlsRedis redis;
  // NOLINTBEGIN(concurrency-mt-unsafe): no other thread reads the environment.
  setenv("SSL_CERT_FILE", redis.files.File("ca.pem").c_str(), 1);
  EXPECT_EQ(ResultAt(UrlOf(redis, kTestHost, nullptr, &redis.files)), "OK");
  unsetenv("SSL_CERT_FILE");
  // NOLINTEND(concurrency-mt-unsafe)
}

struct PasswordTest : ::testing::Test {
  // As an editor on Windows saves it.
  void Save(const char* password) const {
    std::ofstream(file) << "\xEF\xBB\xBF" << password << "\r\n";
  }

  TempDir folder;
  std::string file = folder.Sub("password");
};

TEST_F(PasswordTest, RedisCallsTheFunctionForEachConnection) {
  const std::string socket = folder.Sub("socket");
  const RedisServer server({"--requirepass", "token1", "--unixsocket", socket});
  EXPECT_EQ(ResultAt("redis+unix://:token1@" + socket), "OK");
  EXPECT_THAT(ResultAt("redis+unix://" + socket + "?password=s3cret"),
              AllOf(HasSubstr("password"), Not(HasSubstr("s3cret"))));
  std::atomic<int> current{1};
  RedisOptions options = At(server);
  options.password_function = [&] {
    return absl::StrCat("token", current.load());
  };
  ExpectLeaseSurvives(Open(options).get(), [&] {
    Connection admin(server.port());
    admin.Run({"AUTH", "token1"});
    admin.Run({"CONFIG", "SET", "requirepass", "token2"});
    current = 2;
    EXPECT_NE(admin.Run({"CLIENT", "KILL", "TYPE", "normal"}), "0");
  });
}

TEST_F(PasswordTest, RedisRenewsWhileTheFunctionBlocks) {
  const RedisServer server({"--requirepass", "token"});
  Event blocked;
  Event proceed;
  std::atomic<bool> blocks{false};
  RedisOptions options = At(server);
  options.password_function = [&] {
    if (blocks) {
      blocked.Notify();
      proceed.Wait();
    }
    return "token";
  };
  const auto backend = Open(options);
  ExpectLeaseSurvives(backend.get(), [&] {
    blocks = true;
    backend->AwaitRelease({"other", "lease", ""}, [] {});  // Connects again.
    blocked.Wait();
  });
  proceed.Notify();
}

TEST_F(PasswordTest, EtcdMaySwitchAuthenticationOnAndChangeThePassword) {
  const EtcdServer server;
  server.Run({"user", "add", "root:first"});
  server.Run({"user", "grant-role", "root", "root"});
  Save("first");
  const auto locks =
      Locks::Open(absl::StrCat("http://root@127.0.0.1:", server.ports()[0],
                               "?password_file=", file))
          .value();
  ExpectLeaseSurvives(locks->backend(), [&] {
    EXPECT_EQ(server.Run({"auth", "enable"}), "Authentication Enabled");
  });
  ExpectLeaseSurvives(locks->backend(), [&] {
    std::vector<std::string> words =
        server.Command({"--user", "root:first", "user", "passwd", "root",
                        "--interactive=false"});
    EXPECT_EQ(ForeignClient(std::move(words)).Ask("second"),
              "Password updated");
    Save("second");
    EXPECT_EQ(locks->Lock("job", kPatience).status(), absl::OkStatus());
  });
}

TEST_F(PasswordTest, ZooKeeperReadsTheFile) {
  const ZooKeeperServers server;
  const std::string at = absl::StrCat("@127.0.0.1:", server.port());
  EXPECT_EQ(ResultAt("zk://me:first" + at), "OK");
  Save("s3cret");
  EXPECT_THAT(ResultAt("zk://me" + at + "?password_file=" + file),
              AllOf(HasSubstr("login"), Not(HasSubstr("s3cret"))));
  Save("first");
  EXPECT_EQ(ResultAt("zk://me" + at + "?password_file=" + file), "OK");
}

TEST_F(PasswordTest, PostgresTakesLibpqUrlsAndAChangingPassword) {
  PostgresServer server;
  Session(server).Run("CREATE ROLE me LOGIN SUPERUSER PASSWORD 'first'");
  server.SetAccess(
      "host all postgres 127.0.0.1/32 trust\nhost all me 127.0.0.1/32 "
      "scram-sha-256\n");
  server.Kill();
  server.Start();
  const std::string url = absl::StrCat(
      "postgresql://me@127.0.0.1:", FreePort(), ",127.0.0.1:", server.port(),
      "/postgres?target_session_attrs=read-write&connect_timeout=30");

  std::ofstream(file) << "*:*:*:me:first\n";
  std::filesystem::permissions(file, std::filesystem::perms::owner_all);
  EXPECT_EQ(ResultAt(url + "&schema=jobs&passfile=" + file), "OK");
  // Destroying Locks has waited for the release.
  EXPECT_TRUE(Eventually([&] {
    return Session(server).Run(
               "SELECT count(*) FROM jobs.trivet_lease "
               "WHERE lock <> '' AND lease_id = ''") == "1";
  }));
  // The listed server that is down may come back, so these end no wait.
  const auto first_error = [&](const char* option) {
    return Locks::Open(url + option)
        .value()
        ->TryLock("job")
        .status()
        .ToString();
  };
  EXPECT_THAT(first_error("&password=s3cret"),
              AllOf(HasSubstr("UNAVAILABLE"), HasSubstr("password"),
                    Not(HasSubstr("s3cret"))));
  EXPECT_THAT(first_error("&sslmode=require"),
              HasSubstr("does not support SSL"));

  Save("first");
  const auto locks = Locks::Open(url + "&password_file=" + file).value();
  ExpectLeaseSurvives(locks->backend(), [&] {
    Session(server).Run("ALTER ROLE me PASSWORD 'second'");
    Save("second");
    server.Kill();
    server.Start();
  });
}

TEST_F(PasswordTest, PostgresVerifiesCertificatesByDefaultAlsoForAService) {
  const Certificates files;
  const Certificates foreign;
  PostgresServer server;
  for (const auto& [from, to] : {std::pair("server.pem", "server.crt"),
                                 {"server.key", "server.key"},
                                 {"ca.pem", "ca.pem"}}) {
    // The server creates the file, because it must own it.
    Session(server).Run(
        absl::StrCat("COPY (SELECT WHERE false) TO PROGRAM 'touch ", to, "'"));
    std::ofstream(server.folder() + "/data/" + to)
        << std::ifstream(files.File(from)).rdbuf();
  }
  Session(server).Run("ALTER SYSTEM SET ssl = on");
  Session(server).Run("ALTER SYSTEM SET ssl_ca_file = 'ca.pem'");
  server.SetAccess("hostssl all all 127.0.0.1/32 trust clientcert=verify-ca\n");
  server.Kill();
  server.Start();
  std::ofstream(file) << "[shop]\nhost=" << kTestHost
                      << "\nport=" << server.port() << "\nuser=postgres\n";
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread reads it yet.
  setenv("PGSERVICEFILE", file.c_str(), 1);
  const std::string url = absl::StrCat(
      "postgres://?service=shop&sslcert=", files.File("client.pem"),
      "&sslkey=", files.File("client.key"), "&sslrootcert=");
  EXPECT_EQ(ResultAt(url + files.File("ca.pem")), "OK");
  EXPECT_THAT(ResultAt(url + foreign.File("ca.pem")),
              HasSubstr("certificate verify failed"));
  EXPECT_THAT(ResultAt(url + files.File("ca.pem") + "&host=127.0.0.1"),
              HasSubstr("host name \"127.0.0.1\""));
}

}  // namespace
}  // namespace credentials_test
}  // namespace trivet
