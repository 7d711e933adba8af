// SPDX-License-Identifier: Apache-2.0
//
// SeatTables: the data of one node, and the rules for selling it. Each public
// method is one transaction, and blocks. Rewrite this class for your own data
// and store.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_SEAT_TABLES_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_SEAT_TABLES_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "order.h"
#include "store.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

class SeatTables {
 public:
  using Vote = trivet::Vote;
  using Resource = trivet::Resource;
  using Ids = std::vector<trivet::TxnId>;

  // A seat without a row is free. It is reserved while `txn` names a prepared
  // transaction, and sold once `txn` is NULL. A key is in the same way in use
  // by `txn`, or else has the `answer` of its commit or its refusal.
  //
  // A transaction's id has up to 552 bytes. If your store's keys are shorter,
  // as in LMDB, look the id up by a hash, and never by a prefix.
  static constexpr char kSchema[] = R"(
      CREATE TABLE head(id BLOB, epoch INTEGER, uptime INTEGER) STRICT;
      INSERT INTO head VALUES (randomblob(16), 0, 0);
      CREATE TABLE prepared(txn BLOB PRIMARY KEY, result BLOB) STRICT;
      CREATE TABLE seats(seat TEXT PRIMARY KEY, customer TEXT, txn BLOB) STRICT;
      CREATE INDEX seats_by_txn ON seats(txn);
      CREATE TABLE keys(key BLOB PRIMARY KEY, work BLOB, answer BLOB,
                        is_refused INTEGER, txn BLOB, ended_at INTEGER) STRICT;
      CREATE INDEX keys_by_txn ON keys(txn);
      CREATE INDEX keys_by_age ON keys(ended_at);
  )";

  // A client may repeat a request for this long. A later repeat counts as a new
  // request, or fails if some of its nodes still have the key.
  static constexpr absl::Duration kKeyRetention = absl::Hours(7 * 24);

  explicit SeatTables(Store store) : store_(std::move(store)) {}

  absl::StatusOr<Resource::Identity> Identify() {
    return store_.Transact([&]() -> absl::StatusOr<Resource::Identity> {
      return Resource::Identity{store_.Get("SELECT id FROM head").string,
                                StoredEpoch()};
    });
  }

  absl::Status Fence(trivet::Epoch epoch) {
    counted_until_ = Clock::now();  // A standby's wait is no uptime.
    return store_.Transact([&] {
      if (StoredEpoch() >= epoch) return Replaced();
      store_.Run("UPDATE head SET epoch = ?", {static_cast<int64_t>(epoch)});
      return absl::OkStatus();
    });
  }

  // After a yes, the commit must succeed. So the seats and the key are reserved
  // until then. The key is empty if the transaction has none.
  absl::StatusOr<Vote> Prepare(trivet::Epoch epoch, const std::string& txn,
                               const Resource::KeyedWork& request) {
    const std::optional<Order> order = Order::Decode(request.work);
    return store_.Transact([&]() -> absl::StatusOr<Vote> {
      if (StoredEpoch() != epoch) return Replaced();
      if (auto vote = VoteIfPrepared(txn)) return *vote;
      if (auto vote = VoteIfKeyIsKnown(request)) return *vote;
      if (!order.has_value()) return Refuse(request, "the work is no order");
      if (const auto sold = FindSeat(*order, SeatState::kSold))
        return Refuse(request, *sold + " is taken");
      // The other transaction may still abort, so this is no refusal. Waiting
      // here would block the thread that ends that transaction.
      if (const auto reserved = FindSeat(*order, SeatState::kReserved))
        return Vote::Conflict(*reserved + " is reserved");
      return Reserve(txn, request, *order);
    });
  }

  // If `txn` has ended before, no row names it, and nothing changes.
  absl::Status Apply(trivet::Epoch epoch, const std::string& txn,
                     trivet::Decision decision) {
    return store_.Transact([&] {
      if (StoredEpoch() != epoch) return Replaced();
      if (decision == trivet::Decision::kCommit) {
        store_.Run("UPDATE seats SET txn = NULL WHERE txn = ?", {Bytes{txn}});
        store_.Run("UPDATE keys SET txn = NULL, ended_at = ? WHERE txn = ?",
                   {CountUptime(), Bytes{txn}});
        RemoveSomeOldKeys();
      } else {
        store_.Run("DELETE FROM seats WHERE txn = ?", {Bytes{txn}});
        store_.Run("DELETE FROM keys WHERE txn = ?", {Bytes{txn}});
      }
      store_.Run("DELETE FROM prepared WHERE txn = ?", {Bytes{txn}});
      return absl::OkStatus();
    });
  }

  absl::StatusOr<Ids> ListPrepared(trivet::Epoch epoch) {
    return store_.Transact([&]() -> absl::StatusOr<Ids> {
      if (StoredEpoch() != epoch) return Replaced();
      Ids ids;
      for (const Row& row : store_.Run("SELECT txn FROM prepared")) {
        const auto id = trivet::TxnId::Parse(row[0].string);
        if (!id.ok()) return id.status();
        ids.push_back(*id);
      }
      return ids;
    });
  }

 private:
  using Clock = std::chrono::steady_clock;
  enum class SeatState { kReserved, kSold };

  // Return kAborted for no other reason, because it stops the participant.
  static absl::Status Replaced() {
    return absl::AbortedError("a later participant has taken over the seats");
  }

  trivet::Epoch StoredEpoch() {
    const Cell epoch = store_.Get("SELECT epoch FROM head");
    return static_cast<trivet::Epoch>(epoch.number);
  }

  // trivet prepares a transaction again if its vote was lost in a crash.
  std::optional<Vote> VoteIfPrepared(const std::string& txn) {
    const std::vector<Row> rows =
        store_.Run("SELECT result FROM prepared WHERE txn = ?", {Bytes{txn}});
    if (rows.empty()) return std::nullopt;
    return Vote::Yes(rows[0][0].string);
  }

  // [keys]
  std::optional<Vote> VoteIfKeyIsKnown(const Resource::KeyedWork& request) {
    const std::vector<Row> rows = store_.Run(
        "SELECT txn IS NULL, work, is_refused, answer FROM keys WHERE key = ?",
        {Bytes{request.key}});
    if (rows.empty()) return std::nullopt;
    const Row& known = rows[0];
    if (known[0].number == 0) return Vote::KeyInProgress();
    if (known[1].string != request.work) return Vote::OtherWork();
    if (known[2].number != 0) return Vote::RepeatedRefusal(known[3].string);
    return Vote::ReadOnly(known[3].string);
  }

  Vote Refuse(const Resource::KeyedWork& request, const std::string& reason) {
    if (!request.stores_refusal) return Vote::Refusal(reason);
    store_.Run("INSERT INTO keys VALUES (?, ?, ?, TRUE, NULL, ?)",
               {Bytes{request.key}, Bytes{request.work}, Bytes{reason},
                CountUptime()});
    RemoveSomeOldKeys();
    return Vote::StoredRefusal(reason);
  }
  // [/keys]

  // Returns one of the order's seats that is in `state`.
  std::optional<std::string> FindSeat(const Order& order, SeatState state) {
    for (const std::string& seat : order.seats) {
      const std::vector<Row> rows = store_.Run(
          "SELECT txn IS NULL FROM seats WHERE seat = ?", {Text{seat}});
      if (rows.empty()) continue;
      const bool is_sold = rows[0][0].number != 0;
      if (is_sold == (state == SeatState::kSold)) return seat;
    }
    return std::nullopt;
  }

  // The result is stored with the key, so that a repeat gets the same result.
  Vote Reserve(const std::string& txn, const Resource::KeyedWork& request,
               const Order& order) {
    const std::string result =
        absl::StrCat("[", absl::StrJoin(order.seats, " "), "]");
    store_.Run("INSERT INTO prepared VALUES (?, ?)",
               {Bytes{txn}, Bytes{result}});
    for (const std::string& seat : order.seats) {
      store_.Run("INSERT INTO seats VALUES (?, ?, ?)",
                 {Text{seat}, Text{order.customer}, Bytes{txn}});
    }
    if (!request.key.empty()) {
      store_.Run(
          "INSERT INTO keys VALUES (?, ?, ?, FALSE, ?, NULL)",
          {Bytes{request.key}, Bytes{request.work}, Bytes{result}, Bytes{txn}});
    }
    return Vote::Yes(result);
  }

  // Each commit or refusal adds one key and removes up to ten, so the removal
  // keeps up without a long transaction.
  void RemoveSomeOldKeys() {
    store_.Run(
        "DELETE FROM keys WHERE key IN "
        "(SELECT key FROM keys WHERE ended_at < ? LIMIT 10)",
        {CountUptime() - absl::ToInt64Seconds(kKeyRetention)});
  }

  // Returns for how many seconds the node has served in all. Keys age by this
  // count, because the time of day can jump.
  int64_t CountUptime() {
    const auto passed =
        std::chrono::floor<std::chrono::seconds>(Clock::now() - counted_until_);
    counted_until_ += passed;
    store_.Run("UPDATE head SET uptime = uptime + ?", {passed.count()});
    return store_.Get("SELECT uptime FROM head").number;
  }

  Store store_;
  Clock::time_point counted_until_ = Clock::now();
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_SEAT_TABLES_H_
