// SPDX-License-Identifier: Apache-2.0
//
// Payments: a payment provider as a trivet::Resource, for a ResourceDatabase.
// A prepared branch is an authorization. A commit captures it, and an abort
// voids it. The table `payment` records each authorization, so that any process
// can finish it.
//
// One object makes one payment in each transaction. For a second payment, use a
// second Payments and ResourceDatabase. All of them can share the table.

#ifndef TRIVET_EXAMPLES_19_PAYMENTS_PAYMENTS_H_
#define TRIVET_EXAMPLES_19_PAYMENTS_PAYMENTS_H_

#include <cstdint>
#include <iostream>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "admission.h"
#include "pool.h"
#include "provider.h"
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/host/executor.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

class Payments : public trivet::Resource {
 public:
  using Decision = trivet::Decision;
  using TxnId = trivet::TxnId;
  using Vote = trivet::Vote;

  // A Resource must not block, so the calls run on `threads`. Each running
  // checkout needs one thread.
  //
  // `database_url` must not lead to a pooler that the checkouts use. They keep
  // their connections while they wait for a payment, and could use up the pool.
  Payments(const std::string& database_url, const std::string& provider_url,
           std::unique_ptr<trivet::Executor> threads)
      : pool_(database_url),
        provider_(provider_url, &pool_),
        attempts_(&pool_),
        waiting_(threads.get()),
        threads_(std::move(threads)) {}

  // Returns the work for ResourceDatabase::Add.
  static std::string Work(const std::string& order, const std::string& card,
                          int64_t cents) {
    return Provider::Request(order, card, cents) + '\0' + order;
  }

  // The ResourceDatabase passes its id, which marks this object's rows.
  absl::Status JoinDatabases(const std::string& database) override {
    const std::scoped_lock lock(mutex_);
    if (name_.empty()) name_ = database;
    if (name_ == database) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "this Payments already serves " + name_ +
        "; give each ResourceDatabase its own Payments");
  }

  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    waiting_.Add(id);
    threads_->Post([this, id, work, reply = std::move(done)]() mutable {
      std::move(reply)(waiting_.Remove(id) ? Attempt(id.ToString(), work)
                                           : Overloaded());
    });
  }

  void InterruptAbortedBranch(const TxnId& id) override { waiting_.Remove(id); }

  void Apply(const TxnId& id, Decision decision, std::string /*work*/,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    threads_->Post([this, id, decision, reply = std::move(done)]() mutable {
      // The errors quote the provider's replies, but never a card.
      std::move(reply)(trivet::ResourceDatabase::AllowInLog(
          Finish(id.ToString(), decision == Decision::kCommit)));
    });
  }

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    threads_->Post([this, reply = std::move(done)]() mutable {
      std::move(reply)(ListUnfinished());
    });
  }

 private:
  std::string name() const {
    const std::scoped_lock lock(mutex_);
    return name_;
  }

  // This vote tells trivet that nothing was prepared. trivet tries again.
  static Vote Overloaded() {
    return Vote::Overload("no thread of Payments was free within " +
                          absl::FormatDuration(WaitingCheckouts::kMaxWait) +
                          "; give it more threads, or admit fewer checkouts");
  }

  Vote Attempt(const std::string& txn, const std::string& work) {
    const auto [request, order] = std::pair<std::string, std::string>(
        absl::StrSplit(work, absl::MaxSplits('\0', 1)));
    if (const std::optional<Vote> no = attempts_.Check(txn, order, request))
      return *no;

    const absl::StatusOr<Payment> payment = Authorize(txn, order, request);
    if (!payment.ok()) {
      // The checkout tries again, so its caller may never see this error.
      std::cerr << "cannot authorize: " + payment.status().ToString() + "\n";
      attempts_.NoteError(order, payment.status());
    }
    return VoteOn(payment);
  }

  // The row is committed before the request is sent. So recovery finds every
  // authorization that the provider may have received.
  absl::StatusOr<Payment> Authorize(const std::string& txn,
                                    const std::string& order,
                                    const std::string& request) {
    // If Prepare is repeated for `txn`, this returns the earlier key.
    const auto rows = pool_.Run(
        "INSERT INTO payment (resource, txn, account, order_id, request) "
        "VALUES ($1, $2, $3, $4, $5) "
        "ON CONFLICT (resource, txn) DO UPDATE SET txn = $2 RETURNING key",
        {name(), txn, provider_.account(), order, request});
    if (!rows.ok()) return rows.status();
    const std::string& key = rows->at(0).at(0);
    return Save(txn, provider_.Authorize(key, request));
  }

  // [vote]
  static Vote VoteOn(const absl::StatusOr<Payment>& payment) {
    // The card may have a hold, which recovery will void. trivet tries again.
    if (!payment.ok()) return Vote::Failure(payment.status().ToString());
    if (payment->state == "authorized") return Vote::Yes();

    std::string reason = "the payment is " + payment->state;
    if (payment->state == "captured")
      reason += " too early; refund it, and turn on manual capture";
    return Vote::Refusal(reason);  // trivet does not try again.
  }
  // [/vote]

  // Several processes may run this at once, but always with the same decision.
  absl::Status Finish(const std::string& txn, bool commit) {
    const auto rows = pool_.Run(
        "SELECT key, request, id, state, account FROM payment "
        "WHERE resource = $1 AND txn = $2",
        {name(), txn});
    if (!rows.ok()) return rows.status();
    if (rows->empty()) {
      if (!commit) return absl::OkStatus();
      return absl::DataLossError("the table payment has lost the row " + txn);
    }
    const Row& row = rows->front();
    // In another account, the same id could name someone else's payment.
    if (const std::string& account = row.at(4);
        account != provider_.account()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the payment of ", txn, " belongs to ", account, ", but ", name(),
          " uses ", provider_.account(),
          "; give each account its own ResourceDatabase name, or update "
          "payment.account if the account has only been renamed"));
    }
    const std::string& key = row.at(0);
    const std::string& request = row.at(1);
    absl::StatusOr<Payment> payment = Payment{row.at(2), row.at(3)};

    // A yes vote always follows a saved authorization, so this row is from a
    // backup. If the provider has forgotten the key, a repeat would charge
    // again.
    if (commit && row.at(3) == "unknown") {
      return absl::DataLossError(
          "the table payment has lost the authorization of " + txn +
          "; set its id and state from the provider's list of payments");
    }

    // A charge without an order, as after a restore, is not saved as finished.
    // Recovery thus keeps reporting it until someone has refunded it.
    const auto save = [&](const absl::StatusOr<Payment>& answer) {
      const bool needs_refund =
          !commit && answer.ok() && answer->state == "captured";
      return needs_refund ? answer : Save(txn, answer);
    };

    // The first request may have been lost, or may still be on its way. After
    // the repetition, it can only be a duplicate, which makes no new hold.
    if (payment->state == "unknown")
      payment = save(provider_.Authorize(key, request));
    if (!payment.ok()) return payment.status();

    if (payment->state == "authorized") {
      payment = save(commit ? provider_.Capture(payment->id)
                            : provider_.Void(payment->id));
    }
    if (!payment.ok()) return payment.status();

    const bool is_paid = payment->state == "captured";
    if (is_paid == commit) return absl::OkStatus();
    return absl::DataLossError(absl::StrCat(
        "the payment ", payment->id, " is ", payment->state,
        ", but its transaction has ", commit ? "committed" : "aborted",
        "; the table payment names the order"));
  }

  // Stores the provider's answer. Returns that answer once it is durable. A
  // slow process may have an outdated answer, which must not replace a success.
  absl::StatusOr<Payment> Save(const std::string& txn,
                               const absl::StatusOr<Payment>& payment) {
    if (!payment.ok()) return payment;
    const auto saved = pool_.Run(
        "UPDATE payment SET id = $3, state = $4 "
        "WHERE resource = $1 AND txn = $2 "
        "AND state NOT IN ('captured', 'voided')",
        {name(), txn, payment->id, payment->state});
    if (!saved.ok()) return saved.status();
    return payment;
  }

  absl::StatusOr<std::vector<TxnId>> ListUnfinished() {
    const auto rows = pool_.Run(
        "SELECT txn FROM payment "
        "WHERE resource = $1 AND state IN ('unknown', 'authorized')",
        {name()});
    if (!rows.ok()) return rows.status();
    std::vector<TxnId> ids;
    for (const Row& row : *rows) {
      const absl::StatusOr<TxnId> id = TxnId::Parse(row[0]);
      if (!id.ok()) return id.status();
      ids.push_back(*id);
    }
    return ids;
  }

  mutable std::mutex mutex_;
  std::string name_;  // Guarded by mutex_.
  Pool pool_;
  const Provider provider_;
  AttemptLimit attempts_;
  WaitingCheckouts waiting_;
  // Last, because its tasks use the other members.
  const std::unique_ptr<trivet::Executor> threads_;
};

#endif  // TRIVET_EXAMPLES_19_PAYMENTS_PAYMENTS_H_
