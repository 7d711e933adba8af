// SPDX-License-Identifier: Apache-2.0
//
// Whom PostgresLockBackend connects to, as whom, and how surely.

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/postgres_server.h"
#include "tests/servers/server_process.h"
#include "tests/support/lease_calls.h"
#include "tests/support/manual_sql.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/postgres/postgres_versioned_store.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace postgres_access_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr absl::Duration kTtl = absl::Seconds(30);
const LeaseKey kKey = {"job", "lease", "host"};

absl::Status ErrorOf(const PostgresOptions& options) {
  return Acquire(Open(options).get(), kKey, kTtl).status();
}

TEST(PostgresAccessTest, APasswordIsAskedForAndNeverShown) {
  PostgresServer server;
  EXPECT_EQ(Session(server).Run("CREATE ROLE locks LOGIN SUPERUSER PASSWORD "
                                "'s3cret'"),
            "");
  server.Kill();
  server.SetAccess("host all all all scram-sha-256");
  server.Start();
  PostgresOptions options;
  const std::string to = absl::StrCat(
      "host=127.0.0.1 dbname=postgres user=locks port=", server.port());
  options.connection = to;
  EXPECT_TRUE(absl::IsUnauthenticated(ErrorOf(options))) << ErrorOf(options);
  options.connection = to + " password=wr0ng";
  const absl::Status status = ErrorOf(options);
  EXPECT_TRUE(absl::IsUnauthenticated(status)) << status;
  EXPECT_THAT(std::string(status.message()), Not(HasSubstr("wr0ng")));
  options.connection = to + " password=s3cret";
  EXPECT_TRUE(ErrorOf(options).ok()) << ErrorOf(options);
  options.connection = absl::StrCat(
      "postgresql://locks:s3cret@127.0.0.1:", server.port(), "/nowhere");
  EXPECT_TRUE(absl::IsNotFound(ErrorOf(options))) << ErrorOf(options);
}

TEST(PostgresAccessTest, AUserNeedsNoMoreRightsThanSaid) {
  PostgresServer server;
  Session other(server);
  EXPECT_EQ(other.Run("CREATE ROLE locks LOGIN"), "");
  PostgresOptions options;
  options.connection = absl::StrCat(
      "host=127.0.0.1 dbname=postgres user=locks port=", server.port());
  EXPECT_TRUE(absl::IsPermissionDenied(ErrorOf(options))) << ErrorOf(options);
  const std::string tables =
      TextOfSource("src/manual/stores/postgres_lock_tables.sql");
  EXPECT_EQ(other.Run(tables), "");
  const auto backend = Open(options);
  const uint64_t token = TokenOf(Acquire(backend.get(), kKey, kTtl));
  EXPECT_NE(token, 0U);
  EXPECT_EQ(TokenOf(Acquire(backend.get(), kKey, 2 * kTtl)), token);
  EXPECT_EQ(TokenOf(Renew(backend.get(), kKey, 3 * kTtl)), token);
  Event hint;
  backend->AwaitRelease({"job", "other", "host"}, [&] { hint.Notify(); });
  EXPECT_TRUE(*Release(backend.get(), kKey));
  EXPECT_TRUE(hint.Wait());
  const auto store = *PostgresVersionedStore::Open(options);
  Awaiter<absl::StatusOr<uint64_t>> written;
  store->CompareAndSet("key", 0, "value", written.Done());
  EXPECT_TRUE(written.Wait().ok());
}

TEST(PostgresAccessTest, SchemasDoNotDisturbEachOther) {
  PostgresServer server;
  PostgresOptions options = At(server);
  EXPECT_TRUE(ErrorOf(options).ok());
  options.schema = "select";  // Is made, though its name is a word of SQL's.
  const auto backend = Open(options);
  EXPECT_NE(TokenOf(Acquire(backend.get(), {"job", "another", ""}, kTtl)), 0U);
}

TEST(PostgresAccessTest, AUnixSocketWillDo) {
  PostgresServer server;
  PostgresOptions options;
  options.connection =
      absl::StrCat("postgresql://postgres@/postgres?host=", server.folder(),
                   "&port=", server.port());
  EXPECT_TRUE(ErrorOf(options).ok()) << ErrorOf(options);
}

// Linux takes 0.0.0.0 for this machine; for trivet it is one like any other.
TEST(PostgresAccessTest, AServerElsewhereHasToProveWhoItIs) {
  PostgresServer server;
  const std::string to =
      absl::StrCat("host=0.0.0.0 user=postgres port=", server.port());
  PostgresOptions options;
  options.connection = to + " sslmode=disable";
  EXPECT_TRUE(ErrorOf(options).ok()) << ErrorOf(options);
  const std::string root =
      absl::StrCat(" sslrootcert=", server.folder(), "/data/server.crt");
  Session other(server);
  other.Run("ALTER SYSTEM SET ssl = on");
  for (const char* const name : {"0.0.0.0", "10.9.8.7"}) {
    EXPECT_EQ(other.Run(absl::StrCat(
                  "COPY (SELECT) TO PROGRAM 'openssl req -x509 -nodes -newkey "
                  "ec -pkeyopt ec_paramgen_curve:prime256v1 -subj /CN=test "
                  "-addext subjectAltName=IP:",
                  name, " -keyout server.key -out server.crt 2>&1'")),
              "");
    options.connection = to + root;
    // Not even where there is no TLS at all.
    const absl::Status before = ErrorOf(options);
    EXPECT_TRUE(absl::IsUnavailable(before)) << before;
    EXPECT_EQ(other.Run("SELECT pg_reload_conf()"), "t");
    absl::Status status = ErrorOf(options);
    const MonotonicTime end = internal::PollLoop::Now() + absl::Seconds(5);
    while (!status.ok() && internal::PollLoop::Now() < end) {
      status = ErrorOf(options);
    }
    EXPECT_EQ(status.ok(), std::string(name) == "0.0.0.0") << status;
  }
}

// Each with a standby that was a server of its own before.
class PostgresStandbyTest : public ::testing::Test {
 protected:
  PostgresStandbyTest() {
    standby_.Kill();
    std::ofstream(standby_.folder() + "/data/standby.signal").flush();
    standby_.Start();
    options_.connection =
        absl::StrCat("host=127.0.0.1,127.0.0.1 port=", standby_.port(), ",",
                     primary_.port(), " user=postgres");
  }

  PostgresServer standby_;
  PostgresServer primary_;
  PostgresOptions options_;
};

TEST_F(PostgresStandbyTest, AStandbyIsPassedOver) {
  EXPECT_TRUE(ErrorOf(options_).ok()) << ErrorOf(options_);
  EXPECT_EQ(Session(primary_).Run(
                "SELECT count(*) FROM trivet_lease WHERE lock <> ''"),
            "1");
}

TEST_F(PostgresStandbyTest, AHostThatSaysNothingIsPassedOver) {
  standby_.Pause();
  options_.answer_timeout = absl::Seconds(1);
  const auto backend = Open(options_);
  Granted granted = Acquire(backend.get(), kKey, kTtl);
  const MonotonicTime end = internal::PollLoop::Now() + kPatience;
  while (!granted.ok() && internal::PollLoop::Now() < end) {
    granted = Acquire(backend.get(), kKey, kTtl);
  }
  EXPECT_NE(TokenOf(granted), 0U);
  standby_.Continue();
}

TEST_F(PostgresStandbyTest, AStandbyAloneIsNoServerUntilItIsPromoted) {
  const auto backend = Open(At(standby_));
  absl::Status status = Acquire(backend.get(), kKey, kTtl).status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("standby"));
  EXPECT_EQ(Session(standby_).Run("SELECT pg_promote()"), "t");
  const MonotonicTime end = internal::PollLoop::Now() + kPatience;
  while (!status.ok() && internal::PollLoop::Now() < end) {
    status = Acquire(backend.get(), kKey, kTtl).status();
  }
  EXPECT_TRUE(status.ok()) << status;
}

// --- Without a server --------------------------------------------------------

std::string SslModeOf(const std::string& connection) {
  PostgresOptions options;
  options.connection = connection;
  const auto target = internal::PostgresTargetOf(options);
  if (!target.ok()) return std::string(target.status().message());
  const auto found = target->parameters.find("sslmode");
  return found == target->parameters.end() ? "as libpq has it" : found->second;
}

TEST(PostgresTargetTest, OnlyOnThisMachineNobodyHasToProveAnything) {
  for (const char* const local :
       {"", "host=/run/postgresql", "host=localhost", "host=127.0.0.1",
        "host=127.1.2.3", "host=::1", "postgresql://me@[::1]/db",
        "host=db.internal hostaddr=127.0.0.1", "host=localhost,/run"}) {
    EXPECT_EQ(SslModeOf(local), "as libpq has it") << local;
  }
  for (const char* const remote :
       {"host=db.internal", "host=127.0.0.1.evil.example", "host=10.0.0.1",
        "host=localhost hostaddr=10.0.0.1", "host=localhost,db.internal",
        "host=::2", "service=locks", "postgresql://me@db.internal/db",
        "host=db.internal sslmode=''"}) {
    EXPECT_EQ(SslModeOf(remote), "verify-full") << remote;
  }
  EXPECT_EQ(SslModeOf("host=db.internal sslmode=require"), "require");
}

// What the environment says of the host counts, of TLS it does not.
TEST(PostgresTargetTest, TheEnvironmentWeakensNothing) {
  setenv("PGSSLMODE", "disable", 1);
  EXPECT_EQ(SslModeOf("host=db.internal"), "verify-full");
  setenv("PGHOST", "db.internal", 1);
  EXPECT_EQ(SslModeOf(""), "verify-full");
  setenv("PGHOSTADDR", "10.0.0.1", 1);
  EXPECT_EQ(SslModeOf("host=localhost"), "verify-full");
  unsetenv("PGHOSTADDR");
  unsetenv("PGHOST");
  unsetenv("PGSSLMODE");
}

TEST(PostgresTargetTest, EachAttemptBeginsWithAnotherHost) {
  PostgresOptions options;
  options.connection = "host=a,b,c port=1,2,3";
  const auto target = *internal::PostgresTargetOf(options);
  const std::vector<internal::Endpoint> hosts = {{"a", 1}, {"b", 2}, {"c", 3}};
  EXPECT_EQ(target.ListHosts().endpoints, hosts);
}

// Whatever libpq makes of a password that was not written as it should be.
TEST(PostgresTargetTest, NoErrorShowsWhatStandsInTheConnection) {
  for (const char* const wrong :
       {"postgresql://me:se/cret@db/x", "postgresql://me:se@cret@db/x",
        "postgresql://me:secret%@db/x", "postgresql://me:12/secret@db/x",
        "host=db password=a secret", "host=db password='secret", "secret",
        "secret=secret"}) {
    PostgresOptions options;
    options.connection = wrong;
    const absl::Status status = PostgresLockBackend::Open(options).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << wrong;
    EXPECT_THAT(std::string(status.message()),
                AllOf(HasSubstr("PostgresOptions.connection"),
                      Not(HasSubstr("se/")), Not(HasSubstr("cret"))));
  }
}

TEST(PostgresTargetTest, WhatIsOutOfBoundsIsRefusedByName) {
  const auto error = [](const PostgresOptions& options) {
    const absl::Status status = PostgresLockBackend::Open(options).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
    return std::string(status.message());
  };
  PostgresOptions options;
  const std::vector<std::string> schemas = {
      "", "a b", "A", "1a", "a\"b", "a.b", std::string(64, 'a')};
  for (const std::string& schema : schemas) {
    options.schema = schema;
    EXPECT_THAT(error(options), HasSubstr("PostgresOptions.schema")) << schema;
  }
  options = {};
  options.answer_timeout = absl::ZeroDuration();
  EXPECT_EQ(error(options),
            "PostgresOptions.answer_timeout is 0; it must be 10ms to 1m");
}

TEST(PostgresHostsTest, AMissingDatabaseEndsTheWait) {
  const PostgresServer server;
  PostgresOptions options = At(server);
  options.connection += " dbname=nowhere";
  const auto executor = *ThreadExecutor::Create();
  const auto backend = Open(options);
  const auto client =
      *LockClient::Create(executor.get(), backend.get(), "host", {});
  EXPECT_TRUE(absl::IsNotFound(client->Lock("job", absl::Hours(1)).status()));
}

TEST(PostgresHostsTest, AServiceFileIsReadForEachConnection) {
  const PostgresServer server;
  const TempDir folder;
  const std::string file = folder.Sub("services");
  const auto point_at = [&](int port) {
    std::ofstream(file + ".new")
        << "[locks]\nuser=postgres\nhost=" << kTwoAddressHost
        << "\nport=" << port << "\n";
    std::filesystem::rename(file + ".new", file);
  };
  point_at(FreePort());
  setenv("PGSERVICEFILE", file.c_str(), 1);
  const SilentAddress silent(server.port());
  PostgresOptions options;
  options.connection = "service=locks sslmode=disable";
  const auto backend = Open(options);
  const LeaseKey key = {"job", "lease", ""};
  EXPECT_TRUE(absl::IsUnavailable(Release(backend.get(), key).status()));
  point_at(server.port());
  EXPECT_NE(TokenOf(AcquireWhenUp(backend.get(), key, absl::Minutes(1))), 0U);
  unsetenv("PGSERVICEFILE");
}

}  // namespace
}  // namespace postgres_access_test
}  // namespace trivet
