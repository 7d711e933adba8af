// SPDX-License-Identifier: Apache-2.0
//
// DatabaseTransaction on the connections of libpqxx, as the guide shows it.

#include <libpq-fe.h>

#include <deque>
#include <pqxx/pqxx>  // IWYU pragma: keep
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/databases/servers/two_servers.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"
#include "trivet/txn/transaction.h"

// NOLINTBEGIN(misc-include-cleaner): libpqxx forbids its inner headers.
namespace trivet {
namespace libpqxx_test {
namespace {

// [transfer]
struct Link {
  explicit Link(const std::string& url) : raw(PQconnectdb(url.c_str())) {}
  PGconn* raw;  // `connection` owns it.
  pqxx::connection connection = pqxx::connection::seize_raw_connection(raw);
};

absl::Status Transfer(Link* east, Link* west) try {
  pqxx::nontransaction from(east->connection);
  pqxx::nontransaction to(west->connection);
  from.exec("UPDATE account SET money = money - 30");
  to.exec("UPDATE account SET money = money + 30");
  return absl::OkStatus();
} catch (const pqxx::sql_error& e) {
  return trivet::PostgresDatabase::ErrorOfSqlState(e.sqlstate(), e.what());
} catch (const pqxx::broken_connection& e) {
  return absl::UnavailableError(e.what());
}
// [/transfer]

struct AdoptedWork {
  explicit AdoptedWork(Link& link) : raw(link.raw), work(link.connection) {}
  ~AdoptedWork() {
    if (PQtransactionStatus(raw) == PQTRANS_IDLE) PQclear(PQexec(raw, "BEGIN"));
  }
  PGconn* raw;
  pqxx::work work;
};

struct LibpqxxTest : TwoServers {
  ConnectionSource<Link> Source(PostgresDatabase* database, Link* link) {
    return {
        database, [this, link] { return taken.emplace_back(link); },
        [this](Link*, bool is_reusable) { discards += is_reusable ? 0 : 1; },
        &Link::raw};
  }
  absl::Status Move(absl::Duration timeout = absl::ZeroDuration()) {
    const auto debit = Source(service.east_db.get(), &from);
    const auto credit = Source(service.west_db.get(), &to);
    return RunTransaction(&service.all, std::tie(debit, credit), timeout,
                          Transfer);
  }

  int discards = 0;
  std::vector<Link*> taken;
  Service service = New();
  Link from{UrlOf(east.port())};
  Link to{UrlOf(west.port())};
};

TEST_F(LibpqxxTest, CommitsAndAnExceptionRollsBack) {
  Session(west).Run("ALTER TABLE account ADD CHECK (money < 50)");
  EXPECT_EQ(Move(), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(Move()));
  EXPECT_EQ(PQtransactionStatus(from.raw), PQTRANS_IDLE);
  EXPECT_EQ(PQtransactionStatus(to.raw), PQTRANS_IDLE);
  ExpectMoved(30);
}

TEST_F(LibpqxxTest, TheOrderOfTheSourcesChoosesOnlyTheCommitPoint) {
  ASSERT_EQ(
      Session(west).Run("CREATE TABLE trivet_decision (txn text PRIMARY KEY, "
                        "parts text, finished timestamptz); GRANT ALL ON "
                        "trivet_decision TO app"),
      "");
  EXPECT_EQ(Move(), absl::OkStatus());
  const std::vector<Link*> order = std::exchange(taken, {});
  const auto in_east = Source(service.east_db.get(), &from);
  const auto in_west = Source(service.west_db.get(), &to);
  TxnId id;
  EXPECT_EQ(RunTransaction(&service.all, std::tie(in_west, in_east), {},
                           Transfer, {nullptr, &id}),
            absl::OkStatus());
  EXPECT_EQ(taken, order);
  EXPECT_EQ(id.coordinator.rfind(service.west_db->id(), 0), 0U);
  ExpectMoved(0);
}

// With the pauses of an outage, these tries would take over 20 s.
TEST_F(LibpqxxTest, AStalePoolDoesNotUseUpTheTimeout) {
  const std::string url = UrlOf(east.port());
  std::deque<Link> pool;
  while (pool.size() < 90) {
    const int pid = pool.emplace_back(url).connection.backendpid();
    pqxx::nontransaction(from.connection)
        .exec("SELECT pg_terminate_backend(" + std::to_string(pid) + ")");
  }
  pool.emplace_back(url);
  const ConnectionSource<Link> debit(
      service.east_db.get(), [&] { return &pool.at(0); },
      [&](Link*, bool is_reusable) {
        if (!is_reusable) pool.pop_front();
      },
      &Link::raw);
  const auto credit = Source(service.west_db.get(), &to);
  EXPECT_EQ(RunTransaction(&service.all, std::tie(debit, credit),
                           absl::Seconds(20), Transfer),
            absl::OkStatus());
  EXPECT_EQ(discards, 0);
  ExpectMoved(30);
}

TEST_F(LibpqxxTest, AMissingParameterIsNoOutage) {
  PGresult* const result = PQexecParams(from.raw, "SELECT $1", 0, nullptr,
                                        nullptr, nullptr, nullptr, 0);
  EXPECT_TRUE(absl::IsFailedPrecondition(
      PostgresDatabase::StatusOfStatement(from.raw, result)));
  PQclear(result);
}

TEST_F(LibpqxxTest, EachKindOfConflictIsRetried) {
  ASSERT_EQ(Session(west).Run(R"sql(
CREATE SEQUENCE tries; GRANT ALL ON tries TO app;
CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE code text := ('{40001,40P01,55P03,57014}'::text[])[nextval('tries')];
BEGIN IF code IS NULL THEN RETURN NEW; END IF; RAISE USING ERRCODE = code; END$$;
CREATE TRIGGER fail BEFORE UPDATE ON account
  FOR EACH ROW EXECUTE FUNCTION fail())sql"),
            "");
  EXPECT_EQ(Move(absl::Minutes(1)), absl::OkStatus());
  EXPECT_EQ(discards, 0);
  ExpectMoved(30);
}

TEST_F(LibpqxxTest, ACommittedWorkIsNotRepeated) {
  const auto debit = Source(service.east_db.get(), &from);
  const auto work = [](Link* link) {
    pqxx::work mine(link->connection);
    mine.exec("UPDATE account SET money = money - 1");
    mine.commit();
    return absl::AbortedError("a conflict");
  };
  EXPECT_TRUE(absl::IsFailedPrecondition(
      RunTransaction(&service.all, std::tie(debit), absl::Seconds(15), work)));
  EXPECT_EQ(MoneyIn(east), -1);
}

TEST_F(LibpqxxTest, AnAdoptedWorkCausesNoWarning) {
  static int warnings = 0;
  for (PGconn* const raw : {from.raw, to.raw})
    PQsetNoticeProcessor(
        raw, [](void*, const char*) { ++warnings; }, nullptr);
  for (const bool commits : {false, true}) {
    AdoptedWork debit(from);
    AdoptedWork credit(to);
    DatabaseTransaction txn(&service.all);
    ASSERT_TRUE(service.east_db->Adopt(from.raw, &txn).ok());
    ASSERT_TRUE(service.west_db->Adopt(to.raw, &txn).ok());
    debit.work.exec("UPDATE account SET money = money - 1");
    credit.work.exec("UPDATE account SET money = money + 1");
    if (!commits) continue;
    EXPECT_EQ(txn.CommitOrError(), absl::OkStatus());
  }
  EXPECT_EQ(warnings, 0);
  EXPECT_EQ(Move(), absl::OkStatus());
  ExpectMoved(31);
}

TEST_F(LibpqxxTest, AnAbandonedStreamClosesTheConnection) {
  {
    DatabaseTransaction txn(&service.all);
    ASSERT_TRUE(service.east_db->Begin(from.raw, &txn).ok());
    pqxx::nontransaction reads(from.connection);
    for (const auto& [n] : reads.stream<int>("SELECT generate_series(1, 9)")) {
      if (n == 2) break;
    }
  }
  EXPECT_FALSE(from.connection.is_open());
  EXPECT_TRUE(absl::IsDeadlineExceeded(Move()));
  EXPECT_EQ(discards, 1);
}

}  // namespace
}  // namespace libpqxx_test
}  // namespace trivet
// NOLINTEND(misc-include-cleaner)
