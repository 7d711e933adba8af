// SPDX-License-Identifier: Apache-2.0
//
// The shop's data: the SQL of an order, and the audit of the result.

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "shop.h"
#include "trivet/ring.h"
#include "trivet/service.h"

namespace shop {
namespace {

using trivet::SqlSession;
using trivet::SqlValue;

constexpr char kSchema[] = R"sql(
CREATE TABLE IF NOT EXISTS item (name PRIMARY KEY, amount, held, earned) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS sale (order_id, item))sql";

// A node's work has one line for each of its items in the order. The fields
// become the parameters $1 to $4: item, amount to take, cents earned, order id.
std::vector<SqlSession::Row> Changes(const std::string& work) {
  std::vector<SqlSession::Row> changes;
  for (const auto line : absl::StrSplit(work, '\n', absl::SkipEmpty())) {
    const std::vector<std::string> fields = absl::StrSplit(line, '\t');
    changes.push_back({fields[0], SqlValue::Numeric(fields[1]),
                       SqlValue::Numeric(fields[2]), fields[3]});
  }
  return changes;
}

// Holds the amounts without locking the items, so many orders can share one.
absl::StatusOr<std::string> Reserve(SqlSession& sql, const std::string& work) {
  std::string result;
  for (const SqlSession::Row& change : Changes(work)) {
    const std::string& item = change[0].text;
    const auto rows =
        sql.Run("SELECT amount, held FROM item WHERE name = $1", change);
    if (rows.empty()) return absl::InternalError("the ledger lacks " + item);
    // If a value is no integer, value() throws, and the branch is undone.
    const int64_t amount = rows[0][0].number().value();
    const int64_t left = amount - rows[0][1].number().value();
    const int64_t wanted = change[1].number().value();
    // Amounts only fall, so this refusal stays true.
    if (wanted > amount) {
      return absl::FailedPreconditionError(absl::StartsWith(item, "account:")
                                               ? "insufficient funds"
                                               : "out of stock");
    }
    // Those orders may still be cancelled, so this one is tried again.
    if (wanted > left) return absl::AbortedError("other orders hold " + item);
    sql.Run("UPDATE item SET held = held + $2 WHERE name = $1", change);
    absl::StrAppend(&result, " ", item, "=", left - wanted);
  }
  return result;
}

void Confirm(SqlSession& sql, const std::string& work) {
  for (const SqlSession::Row& change : Changes(work)) {
    sql.Run(
        "UPDATE item SET amount = amount - $2, held = held - $2, earned = "
        "earned + $3 WHERE name = $1",
        change);
    sql.Run("INSERT INTO sale VALUES ($4, $1)", change);
  }
}

void Cancel(SqlSession& sql, const std::string& work) {
  for (const SqlSession::Row& change : Changes(work))
    sql.Run("UPDATE item SET held = held - $2 WHERE name = $1", change);
}

// What all ledgers together say.
struct Books {
  Amounts amount;
  Amounts earned;
  Amounts sales;  // By order id, a tab, and item.
  std::vector<std::string> faults;
};

void ReadLedger(SqlSession& sql, Books& books) {
  for (const auto& row : sql.Run("SELECT * FROM item")) {
    const std::string& item = row[0].text;
    const int64_t amount = row[1].number().value();
    const int64_t held = row[2].number().value();
    if (!books.amount.emplace(item, amount).second)
      books.faults.push_back(item + " is on two nodes");
    if (amount < 0) books.faults.push_back(item + " is overdrawn");
    if (held != 0) books.faults.push_back(item + " is still held");
    books.earned[item] = row[3].number().value();
  }
  for (const auto& row : sql.Run("SELECT * FROM sale"))
    ++books.sales[row[0].text + "\t" + row[1].text];
}

// Returns whether the order was sold.
bool CheckOrder(const Order& order, Books& books) {
  const auto expect = [&](bool holds, const char* fault) {
    if (!holds) books.faults.push_back("order " + order.id + fault);
  };
  const int64_t sales = books.sales[order.id + "\t" + order.account];
  expect(sales == books.sales[order.id + "\t" + order.stock], " is half done");
  expect(sales <= 1, " was sold twice");
  expect(!order.answer || order.answer->ok() == (sales > 0),
         " is not stored as the customer was told");
  expect(sales > 0 || order.cents > books.amount[order.account] ||
             order.units > books.amount[order.stock],
         " could be filled, but was not");
  return sales > 0;
}

std::string WhyNotSold(const Order& order) {
  if (!order.answer || order.answer->ok()) return "not sold";
  return std::string(trivet::RefusalOf(order.answer->status()).message());
}

}  // namespace

void OpenLedgers(Shop& shop) {
  trivet::SqliteResourceOptions options = {shop.is_new, kSchema, Reserve,
                                           Confirm, Cancel};
  // The whole file of orders may be run again at any later time.
  options.key_retention = absl::InfiniteDuration();
  for (const auto& node : shop.ring.nodes()) {
    const std::string path = shop.options.data + "/" + node.id + ".db";
    shop.ledgers[node.id] = OrQuit(trivet::SqliteResource::Open(path, options));
    if (!shop.is_new) continue;
    Check(shop.ledgers[node.id]->Transact([&](SqlSession& sql) {
      for (const auto& [item, n] : shop.opening) {
        if (shop.ring.Lookup(item).id != node.id) continue;
        sql.Run("INSERT OR IGNORE INTO item VALUES ($1, $2, 0, 0)", {item, n});
      }
    }));
  }
}

std::vector<trivet::Branch> BranchesOf(const Order& order, const Shop& shop) {
  const std::string pay =
      absl::StrCat(order.account, "\t", order.cents, "\t0\t", order.id, "\n");
  const std::string take = absl::StrCat(order.stock, "\t", order.units, "\t",
                                        order.cents, "\t", order.id, "\n");
  const std::string& payer = shop.ring.Lookup(order.account).id;
  const std::string& seller = shop.ring.Lookup(order.stock).id;
  if (payer == seller) return {{payer, pay + take}};
  return {{payer, pay}, {seller, take}};
}

bool Audit(const Shop& shop) {
  Books books;
  for (const auto& [name, ledger] : shop.ledgers)
    Check(ledger->Transact([&](SqlSession& sql) { ReadLedger(sql, books); }));
  Amounts left = shop.opening;
  Amounts earned;
  Amounts tally;
  for (const Order& order : shop.orders) {
    if (!CheckOrder(order, books)) {
      ++tally[WhyNotSold(order)];
      continue;
    }
    const bool is_first = ++tally["sold"] == 1;
    if (is_first && order.answer && order.answer->ok())
      Say(order.id, " left", absl::StrJoin(**order.answer, ""));
    left[order.account] -= order.cents;
    left[order.stock] -= order.units;
    earned[order.stock] += order.cents;
    tally["cents paid"] += order.cents;
  }
  for (const auto& [item, amount] : left) {
    if (books.earned.count(item) == 0 || books.amount[item] != amount ||
        books.earned[item] != earned[item])
      books.faults.push_back(item + " differs from its orders");
  }
  Say(absl::StrJoin(tally, ", ", absl::PairFormatter(": ")));
  for (unsigned i = 0; i < books.faults.size() && i < 10; ++i)
    Say("fault ", i + 1, " of ", books.faults.size(), ": ", books.faults[i]);
  Say("audit: ", books.faults.empty() ? "passed" : "FAILED");
  return books.faults.empty();
}

}  // namespace shop
