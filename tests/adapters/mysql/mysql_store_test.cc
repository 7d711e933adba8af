// SPDX-License-Identifier: Apache-2.0
//
// Locks, registers and fences on MariaDB and MySQL, and their connections.

#include <cstddef>
#include <cstdint>
#include <fstream>
#include <future>
#include <ios>
#include <sstream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/status.h"
#include "tests/adapters/mysql/mysql_session.h"
#include "tests/servers/failover_checks.h"
#include "tests/servers/fake_dns.h"
#include "tests/servers/mysql_server.h"
#include "tests/servers/server_process.h"
#include "tests/servers/store_at_url.h"
#include "tests/servers/store_rules.h"
#include "tests/servers/tcp_proxy.h"
#include "tests/support/certificates.h"
#include "tests/support/lease_calls.h"
#include "tests/support/nonsense_server.h"
#include "tests/support/real_time.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/mysql/mysql_database.h"
#include "trivet/adapters/mysql/mysql_fence.h"
#include "trivet/parts/databases/databases.h"

namespace trivet {
namespace mysql_store_test {
namespace {

using Code = absl::StatusCode;

struct MysqlStoreTest : ::testing::TestWithParam<MysqlServer::Product> {
  std::string Root(const std::string& sql) const {
    return MysqlSession(server).Run(sql);
  }
  void LoadGolden() const {
    std::stringstream golden;
    golden << std::ifstream("tests/golden/mysql_tables_v1.sql").rdbuf();
    MysqlSession(server).Must(golden.str());
  }

  MysqlServer server{GetParam(), WithBinaryLog()};
  const std::string url = server.Url();
};
INSTANTIATE_TEST_SUITE_P(On, MysqlStoreTest, BothProducts(), NameOfProduct);

// The user may not create tables, so those of the golden file must suffice.
TEST_P(MysqlStoreTest, OpensTheGoldenTables) {
  LoadGolden();
  server.Stop();
  server.Start();
  EXPECT_EQ(Root("REVOKE CREATE ON shop.* FROM app"), "");
  StoreClient client(url);
  EXPECT_EQ(TokenOf(client.Take("job")), 0U);
  EXPECT_EQ(TokenOf(RenewWhenUp(client.locks(), {"job", "lease-1", "host"},
                                absl::Seconds(1))),
            42U);
  EXPECT_EQ(client.Get("key").value().value, "value");
  const auto database = MysqlDatabase::Open(OptionsFor(server)).value();
  Databases all({database.get()}, {absl::InfiniteDuration(), {}});
  EXPECT_EQ(all.Recover(), absl::OkStatus());
  EXPECT_EQ(client.Get("in the branch").value().value, "committed");
}

TEST_P(MysqlStoreTest, TheServersDefaultsDoNotMatter) {
  EXPECT_EQ(
      Root("SET GLOBAL autocommit = 0, GLOBAL sql_mode = "
           "'ANSI_QUOTES,NO_BACKSLASH_ESCAPES', GLOBAL sql_select_limit = 0, "
           "GLOBAL innodb_default_row_format = compact, GLOBAL time_zone = "
           "'-11:00', GLOBAL default_storage_engine = MyISAM"),
      "");
  StoreClient holder(url);
  const std::string longest(512, 'x');
  const std::vector<std::string> names = {
      "job",   "JOB",
      "job ",  "'); DROP TABLE trivet_lease; -- \\",
      longest, longest.substr(1) + "y"};
  std::vector<uint64_t> tokens;
  for (const std::string& name : names) {
    tokens.push_back(TokenOf(holder.Take(name)));
    EXPECT_GT(holder.Set(name + std::string(1000, 'k'), 0, name).value(), 0U);
  }
  EXPECT_EQ(Root("SET GLOBAL time_zone = '+11:00'"), "");
  StoreClient other(url);
  for (size_t i = 0; i < names.size(); ++i) {
    EXPECT_GT(tokens[i], 0U);
    EXPECT_EQ(TokenOf(other.Take(names[i])), 0U);
    EXPECT_EQ(other.Get(names[i] + std::string(1000, 'k')).value().value,
              names[i]);
    // A shorter renewal does not move the lease's end, and still counts.
    EXPECT_EQ(TokenOf(holder.KeepWhenUp(names[i], absl::Seconds(10))),
              tokens[i]);
  }
  EXPECT_FALSE(holder.locks()->Traits().notifies);
}

TEST_P(MysqlStoreTest, ALockedRowFailsTheRequestAndNotTheLease) {
  StoreClient holder(url + "?answer_timeout=1m");
  const uint64_t token = TokenOf(holder.Take("job"));
  const MysqlSession blocker(server);
  blocker.Must("BEGIN; SELECT * FROM trivet_lease FOR UPDATE");
  EXPECT_TRUE(Says(holder.Keep("job").status(), Code::kUnavailable, {"1205"}));
  blocker.Must("COMMIT");
  EXPECT_EQ(TokenOf(holder.Keep("job")), token);
}

TEST_P(MysqlStoreTest, TokensAndVersionsRiseAfterAnEmptyDisk) {
  StoreClient client(url);
  const uint64_t token = TokenOf(client.Take("job"));
  const uint64_t version = client.Set("key", 0, "a").value();
  server.Kill();
  server.LoseData();
  server.Start();
  EXPECT_EQ(TokenOf(client.Keep("job")), 0U);
  EXPECT_GT(TokenOf(client.Take("job")), token);
  EXPECT_GT(client.Set("key", 0, "b").value(), version);
}

TEST_P(MysqlStoreTest, TheFirstReadOfAnothersWriteWaitsForTheDisk) {
  StoreClient writer(url);
  StoreClient reader(url);
  ASSERT_TRUE(writer.Set("key", 0, "a").ok() && writer.Get("key").ok());
  EXPECT_EQ(Root("SELECT writes FROM trivet_sync"), "");
  ASSERT_TRUE(reader.Get("key").ok() && reader.Get("key").ok());
  EXPECT_EQ(Root("SELECT writes FROM trivet_sync"), "0");
}

TEST_P(MysqlStoreTest, BrokenConnectionsLimitsAndFork) {
  ExpectASilentConnectionIsReplaced(server);
  EXPECT_EQ(Root("DELETE FROM trivet_lease"), "");
  ExpectLimitsAndFork(url);
}

TEST_P(MysqlStoreTest, FollowsAPlannedFailOverEvenAsAnAdministrator) {
  const MysqlServer replica(GetParam(), WithBinaryLog());
  Follow(replica, server);
  const NonsenseServer hung(
      1, [](auto...) { return ""; }, /*hangs_up=*/false);
  const std::string all = absl::StrCat(
      "mysql://root@127.0.0.1:", hung.port(), ",127.0.0.1:", replica.port(),
      ",127.0.0.1:", server.port(), "/shop?answer_timeout=5s");
  StoreClient holder(all);
  const uint64_t token = TokenOf(holder.Take("job"));
  const uint64_t version = holder.Set("key", 0, "old").value();
  EXPECT_EQ(Root("SELECT token FROM trivet_lease WHERE name = 'job'"),
            absl::StrCat(token));
  EXPECT_TRUE(Says(StoreClient(replica.Url()).Get("key").status(),
                   Code::kUnavailable, {"read-only"}));

  EXPECT_EQ(Root("SET GLOBAL read_only = 1"), "");
  AwaitReplica(replica, server);
  Promote(replica);
  StoreClient other(all);
  EXPECT_EQ(TokenOf(other.Take("job")), 0U);
  ASSERT_TRUE(other.Set("key", version, "new").ok());
  EXPECT_EQ(holder.Get("key").value().value, "new");
  EXPECT_EQ(TokenOf(holder.Keep("job")), token);
  ASSERT_TRUE(holder.Free("job").ok());
  EXPECT_TRUE(AwaitsGrace(other.Take("job")));
  EXPECT_GT(TakeAfterGrace(other, "job", absl::Milliseconds(200)), token);
  EXPECT_EQ(Root("SELECT owner FROM trivet_lease WHERE name = 'job'"), "host");
}

// The server would accept the write, and the connection is in use already.
TEST_P(MysqlStoreTest, AnAdministratorWritesNothingOnAReadOnlyServer) {
  StoreClient client(
      absl::StrCat("mysql://root@127.0.0.1:", server.port(), "/shop"));
  const uint64_t version = client.Set("key", 0, "old").value();
  EXPECT_EQ(Root("SET GLOBAL read_only = 1"), "");
  EXPECT_TRUE(Says(client.Set("key", version, "new").status(),
                   Code::kUnavailable, {"read-only"}));
  EXPECT_EQ(Root("SELECT value FROM trivet_register"), "old");
}

TEST_P(MysqlStoreTest, AMistakeEndsTheWaitAndNamesTheWayOut) {
  const auto with = [&](const std::string& from, const std::string& to) {
    return ErrorOfWait(absl::StrReplaceAll(url, {{from, to}}));
  };
  EXPECT_TRUE(
      Says(with("secret", "secret2"), Code::kUnauthenticated, {"'app'"}));
  EXPECT_TRUE(Says(with("/shop", "/shpo"), Code::kPermissionDenied,
                   {"shpo", "SELECT, INSERT"}));
  EXPECT_TRUE(Says(ErrorOfWait(absl::StrCat(
                       "mysql://root@127.0.0.1:", server.port(), "/shpo")),
                   Code::kNotFound, {"shpo", "create it"}));
  EXPECT_TRUE(
      Says(with("/shop", "/a`b"), Code::kInvalidArgument, {"database is"}));
  EXPECT_TRUE(Says(with("/shop", ""), Code::kInvalidArgument, {"no database"}));
  EXPECT_TRUE(Says(with("/shop", "/shop?ssl-mode=REQUIRED"),
                   Code::kInvalidArgument, {"mysqls"}));
  EXPECT_TRUE(Says(with("mysql:", "jdbc:mysql:"), Code::kInvalidArgument,
                   {"mysql://USER"}));
  EXPECT_TRUE(Says(with("mysql:", "mysqls:"), Code::kUnavailable, {"SSL"}));
  EXPECT_TRUE(Says(ErrorOfWait(server.Url(FreePort())), Code::kUnavailable,
                   {"check the address"}));
  EXPECT_FALSE(internal::IsPermanent(
      StoreClient(server.Url(FreePort()) + "?wait_for_server=true")
          .Take("job")
          .status()));

  EXPECT_EQ(Root("REVOKE CREATE ON shop.* FROM app"), "");
  EXPECT_TRUE(Says(ErrorOfWait(url), Code::kPermissionDenied,
                   {"CREATE command denied"}));
  EXPECT_EQ(Root("CREATE TABLE trivet_lease (name VARCHAR(64) PRIMARY KEY)"),
            "");
  EXPECT_TRUE(Says(ErrorOfWait(url), Code::kUnimplemented,
                   {"varchar(64)", "varbinary(512)"}));
}

TEST_P(MysqlStoreTest, AServerThatDoesNotSyncIsReportedOrRefused) {
  for (const char* const settings :
       {"innodb_flush_log_at_trx_commit = 2",
        "innodb_flush_log_at_trx_commit = 1, GLOBAL sync_binlog = 0"}) {
    EXPECT_EQ(Root(absl::StrCat("SET GLOBAL ", settings)), "");
    StoreClient client(url);
    EXPECT_TRUE(client.Take("job").ok());
    EXPECT_EQ(client.locks()->SafetyWarnings().size(), 1U);
    EXPECT_TRUE(Says(client.Get("key").status(), Code::kFailedPrecondition,
                     {"sync_binlog = 1"}));
    EXPECT_TRUE(absl::IsFailedPrecondition(
        MysqlDatabase::Open(OptionsFor(server)).status()));
  }
}

TEST_P(MysqlStoreTest, APasswordFileRotatesAndASocketWorks) {
  const TempDir folder;
  std::ofstream(folder.Sub("password")) << "secret\r\n";
  StoreClient client(absl::StrCat("mysql://app@/shop?socket=", server.socket(),
                                  "&password_file=", folder.Sub("password")));
  const uint64_t token = TokenOf(client.Take("job"));
  EXPECT_EQ(Root("ALTER USER app IDENTIFIED BY 'next'"), "");
  std::ofstream(folder.Sub("password")) << "next";
  server.Stop();
  server.Start();
  EXPECT_EQ(TokenOf(client.Keep("job")), token);
}

TEST_P(MysqlStoreTest, TlsVerifiesTheServerAndKeepsItsDeadline) {
  const Certificates files;
  const MysqlServer secure(GetParam(),
                           {"--ssl-ca=" + files.File("ca.pem"),
                            "--ssl-cert=" + files.File("server.pem"),
                            "--ssl-key=" + files.File("server.key")});
  MysqlSession(secure).Must("ALTER USER app REQUIRE X509");
  std::ofstream(files.File("ca.pem"), std::ios::app) << '\0';  // As MySQL does.
  TcpProxy proxy(secure.port());
  const auto at = [&](const std::string& host) {
    return absl::StrCat("mysqls://app:secret@", host, ":", proxy.port(),
                        "/shop?ca=", files.File("ca.pem"));
  };
  const std::string own = absl::StrCat("&cert=", files.File("client.pem"),
                                       "&key=", files.File("client.key"));
  EXPECT_TRUE(absl::IsUnauthenticated(ErrorOfWait(at(kTestHost))));
  EXPECT_TRUE(Says(ErrorOfWait(at("127.0.0.1") + own), Code::kUnavailable,
                   {"certificate", "VERIFY_CA"}));
  const std::string only_ca = "&ssl-mode=VERIFY_CA";
  EXPECT_EQ(StoreClient(at("127.0.0.1") + own + only_ca).Get("key").status(),
            absl::OkStatus());
  const Certificates strangers;
  const auto with_ca = [&](int port) {
    return absl::StrCat("mysqls://app:secret@127.0.0.1:", port,
                        "/shop?ca=", strangers.File("ca.pem"), own, only_ca);
  };
  EXPECT_TRUE(Says(ErrorOfWait(with_ca(secure.port())), Code::kUnavailable,
                   {"certificate"}));
  // Without a file of authorities, only those of the system count.
  for (const std::string host : {"127.0.0.1", kTestHost}) {
    EXPECT_TRUE(
        Says(ErrorOfWait(absl::StrCat("mysqls://app:secret@", host, ":",
                                      secure.port(), "/shop?", own.substr(1))),
             Code::kUnavailable, {"certificate"}));
  }
  // No fall-back to plain text.
  EXPECT_TRUE(
      Says(ErrorOfWait(with_ca(server.port())), Code::kUnavailable, {"SSL"}));
  EXPECT_TRUE(
      Says(ErrorOfWait("mysqls://app@127.0.0.1/shop?ssl-mode=VERIFY_CA"),
           Code::kInvalidArgument, {"ca=FILE"}));
  EXPECT_TRUE(Says(ErrorOfWait(absl::StrCat(at(kTestHost),
                                            "&cert=", files.File("client.pem"),
                                            "&key=", files.File("server.key"))),
                   Code::kUnavailable, {"key"}));
  // The greeting passes, and the TLS handshake gets no answer.
  proxy.Hold(/*to_server=*/true, /*to_client=*/false);
  EXPECT_TRUE(Says(StoreClient(at(kTestHost) + own + "&answer_timeout=500ms")
                       .Take("job")
                       .status(),
                   Code::kUnavailable, {"no answer"}));
  proxy.Hold(false, false);
  StoreClient client(at(kTestHost) + own);
  // A lock would start a sweep, and so use a varying number of connections.
  EXPECT_EQ(client.Get("key").status(), absl::OkStatus());
  proxy.Forget(/*idle_only=*/false);
  EXPECT_TRUE(
      Says(client.Get("key").status(), Code::kUnavailable, {"no answer"}));
  Eventually([&] { return client.Get("key").ok(); });
  EXPECT_GT(TokenOf(client.Take("job")), 0U);
}

TEST_P(MysqlStoreTest, TheTimeoutFreesTheFenceOfAPausedHolder) {
  LoadGolden();
  const MysqlSession paused(server, "app");
  const MysqlSession next(server, "app");
  paused.Must("SET SESSION wait_timeout = 3; START TRANSACTION");
  EXPECT_EQ(AdmitInMysql(paused.get(), "report", {3, 43}), absl::OkStatus());
  next.Must("START TRANSACTION");
  EXPECT_EQ(AdmitInMysql(next.get(), "report", {3, 44}), absl::OkStatus());
  next.Must("COMMIT; SET SESSION wait_timeout = DEFAULT");
}

TEST_P(MysqlStoreTest, AdmitRefusesAStaleTokenAndWaitsForAnOpenWrite) {
  const MysqlSession old(server, "app");
  const MysqlSession next(server, "app");
  EXPECT_TRUE(Says(AdmitInMysql(old.get(), "report", {3, 42}),
                   Code::kFailedPrecondition, {"START TRANSACTION"}));
  old.Must("START TRANSACTION");
  EXPECT_TRUE(Says(AdmitInMysql(old.get(), "report", {3, 42}),
                   Code::kFailedPrecondition, {"trivet_fence"}));
  old.Must("ROLLBACK");
  LoadGolden();
  old.Must("START TRANSACTION");
  EXPECT_TRUE(
      absl::IsFailedPrecondition(AdmitInMysql(old.get(), "report", {3, 41})));
  EXPECT_TRUE(absl::IsAborted(AdmitInMysql(old.get(), "report", {4, 50})));
  EXPECT_TRUE(absl::IsInvalidArgument(
      AdmitInMysql(old.get(), std::string(2049, 'x'), {3, 1})));
  EXPECT_EQ(AdmitInMysql(old.get(), "report", {3, 42}), absl::OkStatus());
  EXPECT_EQ(AdmitInMysql(old.get(), "REPORT '", {UINT64_MAX, UINT64_MAX}),
            absl::OkStatus());
  old.Must("COMMIT; START TRANSACTION; SELECT * FROM trivet_fence");

  next.Must("START TRANSACTION");
  EXPECT_EQ(AdmitInMysql(next.get(), "report", {3, 43}), absl::OkStatus());
  auto late = std::async(std::launch::async, [&] {
    return AdmitInMysql(old.get(), "report", {3, 42});
  });
  next.Must("COMMIT");
  EXPECT_TRUE(absl::IsFailedPrecondition(late.get()));
}

}  // namespace
}  // namespace mysql_store_test
}  // namespace trivet
