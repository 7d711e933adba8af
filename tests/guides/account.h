// SPDX-License-Identifier: Apache-2.0
//
// The Resource of the guides to transactions and to Node.

#ifndef TRIVET_TESTS_GUIDES_ACCOUNT_H_
#define TRIVET_TESTS_GUIDES_ACCOUNT_H_

#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {

// [resource]
// A balance that never goes negative. The work is an amount, such as "-40".
class Account : public Resource {
 public:
  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    std::move(done)(Reserve(id, work));
  }

  void Apply(const TxnId& id, Decision decision, std::string /*work*/,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    {
      const std::scoped_lock lock(mu_);
      const auto entry = prepared_.extract(id);  // Empty on a repeated call.
      if (entry && decision == Decision::kCommit) balance_ += entry.mapped();
    }
    std::move(done)(absl::OkStatus());
  }

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    std::vector<TxnId> ids;
    {
      const std::scoped_lock lock(mu_);
      for (const auto& [id, amount] : prepared_) ids.push_back(id);
    }
    std::move(done)(std::move(ids));
  }

  int64_t balance() const {
    const std::scoped_lock lock(mu_);
    return balance_;
  }

 private:
  Vote Reserve(const TxnId& id, const std::string& work) {
    int32_t amount = 0;
    if (!absl::SimpleAtoi(work, &amount))
      return Vote::Refusal("invalid amount");
    if (amount == 0) return Vote::ReadOnly();
    const std::scoped_lock lock(mu_);
    if (prepared_.count(id) > 0) return Vote::Yes();  // A repeated call.
    // The balance after this work, at worst and at best.
    int64_t least = balance_ + amount;
    int64_t most = least;
    for (const auto& [other, pending] : prepared_)
      (pending < 0 ? least : most) += pending;
    if (most < 0) return Vote::Refusal("insufficient funds");
    if (least < 0) return Vote::Conflict("it depends on pending branches");
    prepared_[id] = amount;
    return Vote::Yes();
  }

  mutable std::mutex mu_;
  int64_t balance_ = 100;
  std::map<TxnId, int32_t> prepared_;
};
// [/resource]

// Lets a test wait for Apply, which Commit does not always await.
class WatchedAccount : public Account {
 public:
  void Apply(const TxnId& id, Decision decision, std::string work,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    Account::Apply(id, decision, std::move(work), std::move(done));
    const std::scoped_lock lock(applies_mu_);
    ++applies_;
    applied_.notify_all();
  }

  int64_t BalanceAfterApplies(int count) {
    std::unique_lock lock(applies_mu_);
    applied_.wait(lock, [&] { return applies_ >= count; });
    return balance();
  }

 private:
  std::mutex applies_mu_;
  std::condition_variable applied_;
  int applies_ = 0;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_GUIDES_ACCOUNT_H_
