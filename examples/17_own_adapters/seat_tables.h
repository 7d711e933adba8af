// SPDX-License-Identifier: Apache-2.0
//
// SeatTables: the data of one node, and the rules for selling it. Each public
// method is one transaction, and blocks. Rewrite this class for your own data
// and store.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_SEAT_TABLES_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_SEAT_TABLES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "order.h"
#include "store.h"
#include "trivet/host/log_store.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

class SeatTables {
 public:
  using Vote = trivet::Vote;
  using Resource = trivet::Resource;
  using Ids = std::vector<trivet::TxnId>;

  // A seat without a row is free. It is reserved while `txn` names a prepared
  // transaction, and sold once `txn` is NULL. A key is in the same way either
  // in use by `txn`, or committed. A key that was refused is in `refusals`.
  //
  // A transaction's id has up to 552 bytes. If your store's keys are shorter,
  // as in LMDB, look the id up by a hash, and never by a prefix.
  static constexpr char kSchema[] = R"(
      CREATE TABLE head(id BLOB, epoch INTEGER, token TEXT) STRICT;
      INSERT INTO head VALUES (randomblob(16), 0, '');
      CREATE TABLE prepared(txn BLOB PRIMARY KEY, result BLOB) STRICT;
      CREATE TABLE seats(seat TEXT PRIMARY KEY, customer TEXT, txn BLOB) STRICT;
      CREATE INDEX seats_by_txn ON seats(txn);
      CREATE TABLE keys(key BLOB PRIMARY KEY, content BLOB, result BLOB,
                        txn BLOB, committed_at INTEGER) STRICT;
      CREATE INDEX keys_by_txn ON keys(txn);
      CREATE INDEX keys_by_age ON keys(committed_at);
      CREATE TABLE refusals(key BLOB PRIMARY KEY, content BLOB, reason BLOB,
                            refused_at INTEGER) STRICT;
      CREATE INDEX refusals_by_age ON refusals(refused_at);
  )";

  // A client may repeat a request for this long, by the time of day. A later
  // repeat counts as a new request, or fails if some of its nodes still
  // have the key.
  static constexpr absl::Duration kKeyRetention = absl::Hours(7 * 24);

  explicit SeatTables(Store store) : store_(std::move(store)) {}

  absl::StatusOr<Resource::Identity> Identify() {
    return store_.Transact([&]() -> absl::StatusOr<Resource::Identity> {
      return Resource::Identity{store_.Get("SELECT id FROM head").string,
                                StoredEpoch()};
    });
  }

  absl::Status Fence(trivet::Epoch epoch) {
    return store_.Transact([&] {
      if (StoredEpoch() >= epoch) return Replaced();
      store_.Run("UPDATE head SET epoch = ?", {static_cast<int64_t>(epoch)});
      return absl::OkStatus();
    });
  }

  // After a yes, the commit must succeed. So the seats and the key are reserved
  // until then. The key is empty if the transaction has none.
  absl::StatusOr<Vote> Reserve(trivet::Epoch epoch, const std::string& txn,
                               const Resource::KeyedWork& request) {
    const std::string& key = request.key;
    const absl::StatusOr<Order> order = Order::Decode(request.work);
    const std::string content = order.ok() ? order->Content() : request.work;
    return store_.Transact([&]() -> absl::StatusOr<Vote> {
      if (StoredEpoch() != epoch) return Replaced();
      if (auto vote = VoteIfPrepared(txn)) return *vote;
      if (order.ok()) {
        if (auto vote = VoteIfTokenIsStale(order->token)) return *vote;
      }
      if (auto vote = VoteIfKeyIsKnown(key, content)) return *vote;
      if (auto vote = VoteIfKeyWasRefused(key, content)) return *vote;
      if (!order.ok())
        return Refuse(request, content, std::string(order.status().message()));
      if (const auto sold = FindSeat(*order, SeatState::kSold))
        return Refuse(request, content, *sold + " is taken");
      // The other transaction may still abort, so trivet retries the request.
      // Waiting here would block the thread that settles that transaction.
      if (const auto reserved = FindSeat(*order, SeatState::kReserved))
        return Vote::Conflict(*reserved + " is reserved");
      return Insert(txn, key, *order);
    });
  }

  // If `txn` was settled before, no row names it, and nothing changes.
  absl::Status Settle(trivet::Epoch epoch, const std::string& txn,
                      trivet::Decision decision) {
    return store_.Transact([&] {
      if (StoredEpoch() != epoch) return Replaced();
      if (decision == trivet::Decision::kCommit) {
        store_.Run("UPDATE seats SET txn = NULL WHERE txn = ?", {Bytes{txn}});
        store_.Run("UPDATE keys SET txn = NULL, committed_at = ? WHERE txn = ?",
                   {absl::ToUnixSeconds(absl::Now()), Bytes{txn}});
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

  // The token is checked and stored in the transaction that it protects. The
  // tokens of different locks need one stored token each.
  //
  // A stale token is not a refusal. It says nothing about the request, which
  // the lock's new holder must still be able to book with the same key.
  std::optional<Vote> VoteIfTokenIsStale(trivet::FencingToken token) {
    const auto stored =
        trivet::ParseFencingToken(store_.Get("SELECT token FROM head").string);
    std::optional<trivet::FencingToken> highest;
    if (stored.ok()) highest = *stored;
    const absl::Status admitted = trivet::CheckFence(highest, token);
    if (!admitted.ok()) return Vote::Failure(std::string(admitted.message()));
    store_.Run("UPDATE head SET token = ?", {Text{trivet::ToString(token)}});
    return std::nullopt;
  }

  std::optional<Vote> VoteIfKeyIsKnown(const std::string& key,
                                       const std::string& content) {
    const std::vector<Row> rows = store_.Run(
        "SELECT txn IS NULL, content, result FROM keys WHERE key = ?",
        {Bytes{key}});
    if (rows.empty()) return std::nullopt;
    const bool has_committed = rows[0][0].number != 0;
    if (!has_committed) return Vote::KeyInProgress();
    if (rows[0][1].string != content) return Vote::OtherWork();
    return Vote::ReadOnly(rows[0][2].string);
  }

  // [refusal]
  std::optional<Vote> VoteIfKeyWasRefused(const std::string& key,
                                          const std::string& content) {
    const std::vector<Row> rows = store_.Run(
        "SELECT content, reason FROM refusals WHERE key = ?", {Bytes{key}});
    if (rows.empty()) return std::nullopt;
    if (rows[0][0].string != content) return Vote::OtherWork();
    return Vote::RepeatedRefusal(rows[0][1].string);
  }

  Vote Refuse(const Resource::KeyedWork& request, const std::string& content,
              const std::string& reason) {
    if (!request.stores_refusal) return Vote::Refusal(reason);
    store_.Run("INSERT INTO refusals VALUES (?, ?, ?, ?)",
               {Bytes{request.key}, Bytes{content}, Bytes{reason},
                absl::ToUnixSeconds(absl::Now())});
    RemoveSomeOldKeys();
    return Vote::StoredRefusal(reason);
  }
  // [/refusal]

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
  Vote Insert(const std::string& txn, const std::string& key,
              const Order& order) {
    const std::string result = absl::StrCat("token ", order.token.value);
    store_.Run("INSERT INTO prepared VALUES (?, ?)",
               {Bytes{txn}, Bytes{result}});
    for (const std::string& seat : order.seats) {
      store_.Run("INSERT INTO seats VALUES (?, ?, ?)",
                 {Text{seat}, Text{order.customer}, Bytes{txn}});
    }
    if (!key.empty()) {
      store_.Run(
          "INSERT INTO keys VALUES (?, ?, ?, ?, NULL)",
          {Bytes{key}, Bytes{order.Content()}, Bytes{result}, Bytes{txn}});
    }
    return Vote::Yes(result);
  }

  // Each commit or refusal adds one key and removes up to ten of each kind, so
  // the removal keeps up without a long transaction.
  void RemoveSomeOldKeys() {
    const int64_t oldest = absl::ToUnixSeconds(absl::Now() - kKeyRetention);
    store_.Run(
        "DELETE FROM keys WHERE key IN "
        "(SELECT key FROM keys WHERE committed_at < ? LIMIT 10)",
        {oldest});
    store_.Run(
        "DELETE FROM refusals WHERE key IN "
        "(SELECT key FROM refusals WHERE refused_at < ? LIMIT 10)",
        {oldest});
  }

  Store store_;
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_SEAT_TABLES_H_
