// SPDX-License-Identifier: Apache-2.0
//
// RunTransactionOnList in a sharded shop, as the guide shows it.

#include <libpq-fe.h>

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/databases/servers/session_pool.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/parts/databases/run_transaction.h"
#include "trivet/txn/transaction.h"

namespace trivet::database_list_test {
namespace {

constexpr size_t kShards = 4;

// Item i is in shard i % kShards. Each of the items 0 to 7 has a stock of 100.
struct DatabaseListTest : ::testing::Test {
  DatabaseListTest() {
    std::vector<Database*> opened;
    for (size_t i = 0; i < kShards; ++i) {
      Session(server).Run(absl::StrCat("CREATE DATABASE shard", i));
      EXPECT_EQ(Session(UrlOf(i)).Run(absl::StrCat(
                    "CREATE TABLE trivet_decision (txn text PRIMARY KEY, "
                    "parts text, finished timestamptz); CREATE TABLE stock "
                    "(item int, n int CHECK (n >= 0)); INSERT INTO stock "
                    "VALUES (",
                    i, ", 100), (", i + kShards, ", 100)")),
                "");
      databases.push_back(
          PostgresDatabase::Open({UrlOf(i), "public", kPatience}).value());
      pools.emplace_back(databases.back().get(), UrlOf(i));
      opened.push_back(databases.back().get());
    }
    shop = std::make_unique<Databases>(opened);
  }

  std::string UrlOf(size_t shard) const {
    return absl::StrCat(ConnectionTo(server.port()), " dbname=shard", shard);
  }
  const ConnectionSource<PGconn>& ShardOf(const std::string& item) const {
    return pools[std::stoul(item) % kShards].source;
  }
  int StockOf(size_t item) const {
    return std::stoi(
        Session(UrlOf(item % kShards))
            .Run(absl::StrCat("SELECT n FROM stock WHERE item = ", item)));
  }

  static absl::Status Exec(PGconn* db, const char* sql, const char* value) {
    PGresult* const rows = PQexecParams(db, sql, 1, {}, &value, {}, {}, 0);
    absl::Status status = PostgresDatabase::StatusOfStatement(db, rows);
    PQclear(rows);
    return status;
  }

  absl::Status Buy(const std::vector<std::string>& items) {
    return BuyIn(*shop, items, kPatience);
  }

  absl::Status BuyIn(Databases& all, const std::vector<std::string>& items,
                     absl::Duration timeout) const {
    // [list]
    std::vector<const trivet::ConnectionSource<PGconn>*> shards;
    shards.reserve(items.size());
    for (const std::string& item : items) shards.push_back(&ShardOf(item));

    const auto buy = [&](const std::vector<PGconn*>& connections) {
      const char* const sql = "UPDATE stock SET n = n - 1 WHERE item = $1";
      absl::Status s;
      for (size_t i = 0; s.ok() && i < items.size(); ++i)
        s = Exec(connections[i], sql, items[i].c_str());
      return s;
    };
    return trivet::RunTransactionOnList(&all, shards, timeout, buy);
    // [/list]
  }

  PostgresServer server{{"max_prepared_transactions=16"}};
  std::vector<std::unique_ptr<PostgresDatabase>> databases;
  std::deque<SessionPool> pools;
  std::unique_ptr<Databases> shop;
};

TEST_F(DatabaseListTest, ABasketCommitsInAllOfItsShardsOrInNone) {
  EXPECT_EQ(Buy({"1", "2", "5"}), absl::OkStatus());
  EXPECT_EQ(pools[0].takes, 0);
  EXPECT_EQ(pools[1].takes, 1);  // For two items.

  Session(UrlOf(3)).Run("UPDATE stock SET n = 0 WHERE item = 7");
  EXPECT_TRUE(absl::IsFailedPrecondition(Buy({"0", "1", "2", "7"})));
  EXPECT_EQ(StockOf(0), 100);
  for (const size_t item : {1U, 2U, 5U}) EXPECT_EQ(StockOf(item), 99);
}

TEST_F(DatabaseListTest, TheFirstSourceIsTheCommitPointEvenIfItIsRepeated) {
  for (const size_t first : {1U, 2U}) {
    const std::vector sources = {&pools[first].source, &pools[3 - first].source,
                                 &pools[first].source};
    TxnId id;
    const auto work = [](const std::vector<PGconn*>& connections) {
      EXPECT_EQ(connections.at(0), connections.at(2));
      return absl::OkStatus();
    };
    EXPECT_EQ(RunTransactionOnList(shop.get(), sources, kPatience, work,
                                   {nullptr, &id}),
              absl::OkStatus());
    EXPECT_TRUE(absl::StartsWith(id.coordinator, databases[first]->id()));
  }
}

TEST_F(DatabaseListTest, ConcurrentBasketsEachCommitOnce) {
  const std::vector<std::vector<std::string>> baskets = {
      {"0", "1", "2", "3"}, {"1", "3", "4"}, {"3", "4", "7"}, {"2"}};
  std::vector<std::thread> buyers;
  buyers.reserve(baskets.size());
  for (const std::vector<std::string>& basket : baskets) {
    buyers.emplace_back([this, &basket] {
      for (int i = 0; i < 5; ++i) EXPECT_EQ(Buy(basket), absl::OkStatus());
    });
  }
  for (std::thread& buyer : buyers) buyer.join();
  const std::vector<int> expected = {95, 90, 90, 85, 90, 100, 100, 95};
  for (size_t item = 0; item < expected.size(); ++item)
    EXPECT_EQ(StockOf(item), expected[item]) << item;
}

}  // namespace
}  // namespace trivet::database_list_test
