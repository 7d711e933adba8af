// SPDX-License-Identifier: Apache-2.0
//
// A shop that stores an order and charges a card atomically, and then sends a
// confirmation through an outbox. See README.md.

#include <libpq-fe.h>

#include <csignal>
#include <cstdlib>
#include <iostream>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "http.h"
#include "outbox.h"
#include "payments.h"
#include "pool.h"
#include "trivet/databases.h"
#include "trivet/locks.h"

namespace {

constexpr int kPriceCents = 1000;

// An order's id is its idempotency key: a repeated order is not charged again.
absl::Status StoreOrder(PGconn* db, const std::string& order) {
  const auto added = Query(
      db, "INSERT INTO orders VALUES ($1) ON CONFLICT DO NOTHING RETURNING id",
      {order});
  if (!added.ok()) return added.status();
  if (added->empty()) return absl::AlreadyExistsError("the order exists");

  const auto queued = Query(db, "INSERT INTO outbox (message) VALUES ($1)",
                            {"order=" + FormValue(order)});
  if (!queued.ok()) return queued.status();
  return Query(db, "UPDATE stock SET units = units - 1").status();
}

absl::Status Buy(trivet::Databases& all,
                 const trivet::ConnectionSource<PGconn>& source,
                 trivet::ResourceDatabase& cards, const std::string& order,
                 const std::string& card) {
  // [buy]
  const auto buy = [&](PGconn* db, trivet::DatabaseTransaction* txn) {
    absl::Status stored = StoreOrder(db, order);
    if (!stored.ok()) return stored;
    return cards.Add(Payments::Work(order, card, kPriceCents), txn);
  };
  return trivet::RunTransaction(&all, std::tie(source), absl::Seconds(15), buy);
  // [/buy]
}

// Runs the relay until SIGTERM or SIGINT arrives.
absl::Status Serve(const std::string& database_url,
                   const std::string& mail_url) {
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  sigaddset(&stop, SIGINT);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);

  const auto locks = trivet::Locks::Open(database_url);
  if (!locks.ok()) return locks.status();
  Pool pool(database_url);
  const auto relay = [&](const trivet::HeldLock& held) {
    return Relay(pool, mail_url, held);
  };
  const trivet::LockedWorker worker(locks->get(), "outbox", relay);
  int received = 0;
  sigwait(&stop, &received);
  return absl::OkStatus();
}

absl::Status Run(const std::vector<std::string>& words,
                 const std::string& database_url, const std::string& api_url) {
  const bool is_buy = words.size() == 3 && words[0] == "buy";
  const bool is_serve = words.size() == 1 && words[0] == "serve";
  const bool is_recover = words.size() == 1 && words[0] == "recover";
  if (!is_buy && !is_serve && !is_recover) {
    return absl::InvalidArgumentError(
        "expected buy ORDER CARD, serve or recover");
  }

  // A service does the following once, in each of its processes.
  const auto shop_db = trivet::PostgresDatabase::Open({database_url});
  if (!shop_db.ok()) return shop_db.status();
  auto threads = trivet::ThreadExecutor::Create({/*threads=*/16});
  if (!threads.ok()) return threads.status();
  // [setup]
  Payments payments(database_url, api_url, *std::move(threads));
  trivet::ResourceDatabase cards("cards", &payments, absl::Seconds(15));
  trivet::Databases all({shop_db->get(), &cards});
  // [/setup]

  if (is_recover) return all.Recover();
  if (is_serve) return Serve(database_url, api_url + "/mail");
  Pool pool(database_url);
  return Buy(all, pool.AsSource(shop_db->get()), cards, words[1], words[2]);
}

}  // namespace

int main(int argc, char** argv) {
  // NOLINTBEGIN(concurrency-mt-unsafe): there is no other thread yet.
  const char* const database_url = std::getenv("SHOP_DATABASE");
  const char* const api_url = std::getenv("SHOP_API");
  // NOLINTEND(concurrency-mt-unsafe)
  if (database_url == nullptr || api_url == nullptr) {
    std::cerr << "set SHOP_DATABASE and SHOP_API to URLs, as rig.py does\n";
    return 2;
  }
  curl_global_init(CURL_GLOBAL_DEFAULT);
  const absl::Status status =
      Run({argv + 1, argv + argc}, database_url, api_url);
  std::cout << status << "\n";
  return status.ok() ? 0 : 1;
}
