// SPDX-License-Identifier: Apache-2.0
//
// Locks, registers and logs while the server waits for a standby or a lock.

#include <libpq-fe.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/lease_calls.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_log_store.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/adapters/postgres/postgres_versioned_store.h"
#include "trivet/host/log_store.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
namespace postgres_waits_test {
namespace {

using ::testing::HasSubstr;

struct PostgresWaitsTest : ::testing::Test {
  PostgresWaitsTest() {
    EXPECT_TRUE(CreatePostgresLog(options, "log").ok());
    EXPECT_EQ(Grant("first"), absl::OkStatus());
    EXPECT_EQ(Set("first"), absl::OkStatus());
  }

  // Each of these uses a new connection.
  absl::Status Grant(const std::string& lock) const {
    return Acquire(Open(options).get(), {lock, "lease", ""}, kPatience)
        .status();
  }
  absl::Status Set(const std::string& key) const {
    const auto store = PostgresVersionedStore::Open(options).value();
    Awaiter<absl::StatusOr<uint64_t>> version;
    store->CompareAndSet(key, 0, "value", version.Done());
    return version.Wait().status();
  }
  absl::Status Reopen() const {
    const auto log = OpenPostgresLog(options, "log");
    return log.ok() ? Claim(log->get()).status() : log.status();
  }

  static absl::StatusOr<std::string> Get(VersionedStore* store,
                                         const std::string& key) {
    Awaiter<absl::StatusOr<VersionedValue>> read;
    store->Get(key, read.Done());
    const absl::StatusOr<VersionedValue> found = read.Wait();
    if (!found.ok()) return found.status();
    return found->value;
  }
  static absl::StatusOr<Epoch> Claim(LogStore* log) {
    return log->Claim(
        0, [](LogIndex, std::string_view) { return absl::OkStatus(); });
  }
  static absl::Status Append(LogStore* log, Epoch epoch) {
    Awaiter<absl::StatusOr<LogIndex>> last;
    log->Append(epoch, {"record"}, Durability::kForced, last.Done());
    return last.Wait().status();
  }

  void Require(PostgresServer* standby) {
    Session(server).Run("ALTER SYSTEM SET synchronous_standby_names = '*'");
    standby->Follow(&server);
    Eventually([&] {
      return Session(server).Run(
                 "SELECT sync_state FROM pg_stat_replication") == "sync";
    });
  }
  void LoseStandby() {
    Session(server).Run("ALTER SYSTEM SET synchronous_standby_names = 'x'");
    server.Kill();
    server.Start();
  }
  int Waiting(const std::string& condition) const {
    return std::stoi(Session(server).Run(
        "SELECT count(*) FROM pg_stat_activity WHERE " + condition));
  }

  PostgresServer server{{"client_min_messages=error"}};
  PostgresOptions options = At(server);
};

TEST_F(PostgresWaitsTest, ACancelledStandbyWaitIsAnUnknownOutcome) {
  const auto log = OpenPostgresLog(options, "log").value();
  const Epoch epoch = Claim(log.get()).value();
  LoseStandby();
  const auto expect_unknown = [&](absl::FunctionRef<absl::Status()> write) {
    std::thread administrator([&] {
      Eventually([&] {
        return Waiting(
                   "CASE WHEN wait_event = 'SyncRep' AND backend_type = "
                   "'client backend' THEN pg_cancel_backend(pid) END") > 0;
      });
    });
    const absl::Status status = write();
    administrator.join();
    EXPECT_TRUE(absl::IsUnavailable(status)) << status;
    EXPECT_THAT(status.ToString(), HasSubstr("standby was cancelled"));
  };
  expect_unknown([&] { return Append(log.get(), epoch); });
  expect_unknown([&] { return Reopen(); });
  expect_unknown([&] { return Grant("lock"); });
  expect_unknown([&] { return Set("key"); });
  const auto store = PostgresVersionedStore::Open(options).value();
  expect_unknown([&] { return Get(store.get(), "key").status(); });
}

TEST_F(PostgresWaitsTest, ASynchronousFailOverTakesBackNothingThatWasRead) {
  PostgresServer standby;
  Require(&standby);
  options.connection +=
      absl::StrCat(",", standby.port(), " host=127.0.0.1,127.0.0.1");
  options.answer_timeout = absl::Seconds(1);
  const auto store = PostgresVersionedStore::Open(options).value();
  const auto get = [&] { return Get(store.get(), "first"); };
  const auto is_unchanged = [&] { return get().value_or("") == "value"; };
  Eventually(is_unchanged);

  standby.Kill();
  const Session writer(server);
  PQsendQuery(
      writer.get(),
      "UPDATE trivet_register SET version = version + 1, value = 'lost'");
  Eventually([&] {
    return Waiting("wait_event = 'SyncRep' AND query ^@ 'UPDATE'") == 1;
  });
  Eventually(is_unchanged);
  server.Kill();
  server.Start();
  ASSERT_EQ(Session(server).Run("SELECT value = 'lost' FROM trivet_register"),
            "t");
  Eventually([&] {
    const absl::StatusOr<std::string> value = get();
    EXPECT_FALSE(value.ok()) << *value;
    return value.ok() || ::testing::Value(value.status().ToString(),
                                          HasSubstr("start the standby"));
  });

  server.Kill();
  standby.Start();
  ASSERT_EQ(Session(standby).Run("SELECT pg_promote()"), "t");
  Eventually(is_unchanged);
}

TEST_F(PostgresWaitsTest, AReaderCommitsOnceForEachVersionAndOnlyWithAStandby) {
  Session(server).Run(
      "CREATE ROLE reader LOGIN; GRANT SELECT ON trivet_register TO reader");
  Session(server).Run("ALTER SYSTEM SET autovacuum = off");
  server.Kill();
  server.Start();
  const auto commits_of_reads = [&](VersionedStore* store, const char* key) {
    const char* const next = "SELECT pg_snapshot_xmax(pg_current_snapshot())";
    const int before = std::stoi(Session(server).Run(next));
    for (int i = 0; i < 5; ++i)
      EXPECT_EQ(Get(store, key).status(), absl::OkStatus());
    return std::stoi(Session(server).Run(next)) - before;
  };
  options.connection += " user=reader";
  EXPECT_EQ(
      commits_of_reads(PostgresVersionedStore::Open(options)->get(), "first"),
      0);

  PostgresServer standby;
  Require(&standby);
  const auto reader = PostgresVersionedStore::Open(options).value();
  const auto writer = PostgresVersionedStore::Open(At(server)).value();
  EXPECT_EQ(commits_of_reads(reader.get(), "key"), 0);
  uint64_t version = 0;
  for (int i = 0; i < 2; ++i) {
    Awaiter<absl::StatusOr<uint64_t>> written;
    writer->CompareAndSet("key", version, "value", written.Done());
    version = written.Wait().value();
    EXPECT_EQ(commits_of_reads(writer.get(), "key"), 0);
    EXPECT_EQ(commits_of_reads(reader.get(), "key"), 1);
  }
}

TEST_F(PostgresWaitsTest, RetriesWithoutAStandbyDoNotUseUpTheConnections) {
  LoseStandby();
  options.answer_timeout = absl::Milliseconds(500);
  for (int i = 0; i < 8; ++i) {
    EXPECT_FALSE(Reopen().ok());
    EXPECT_FALSE(Grant(absl::StrCat(i)).ok());
    EXPECT_FALSE(Set(absl::StrCat(i)).ok());
  }
  EXPECT_LE(Waiting("wait_event = 'SyncRep' OR wait_event_type = 'Lock'"), 2);
  Eventually([&] {
    return ::testing::Value(Reopen().ToString(),
                            HasSubstr("start the standby"));
  });
}

TEST_F(PostgresWaitsTest, TimeOutsLeaveNoProcessWaitingForALock) {
  Session migration(server);
  migration.Run(
      "DROP TABLE trivet_register; BEGIN; LOCK trivet_log, trivet_lease;"
      "SELECT pg_advisory_xact_lock(8390891584272000)");  // For new tables.
  options.answer_timeout = absl::Milliseconds(500);
  EXPECT_FALSE(Reopen().ok());
  EXPECT_FALSE(Grant("lock").ok());
  EXPECT_FALSE(Set("key").ok());
  Eventually([&] { return Waiting("wait_event_type = 'Lock'") == 0; });
}

TEST_F(PostgresWaitsTest, ADeletedOrRestoredLogIsNotATakeOver) {
  const auto error_after = [&](const char* sql) {
    const auto log = OpenPostgresLog(options, "log").value();
    const Epoch epoch = Claim(log.get()).value();
    Session(server).Run(sql);
    return Append(log.get(), epoch).ToString();
  };
  EXPECT_THAT(error_after("UPDATE trivet_log SET epoch = epoch + 1"),
              HasSubstr("a later epoch"));
  EXPECT_THAT(error_after("UPDATE trivet_log SET epoch = 1"),
              HasSubstr("restored from a backup"));
  EXPECT_THAT(error_after("DELETE FROM trivet_log"), HasSubstr("it is gone"));
}

}  // namespace
}  // namespace postgres_waits_test
}  // namespace trivet
