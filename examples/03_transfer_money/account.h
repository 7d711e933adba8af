// SPDX-License-Identifier: Apache-2.0
//
// Account: the Resource of a participant.

#ifndef TRIVET_EXAMPLES_03_TRANSFER_MONEY_ACCOUNT_H_
#define TRIVET_EXAMPLES_03_TRANSFER_MONEY_ACCOUNT_H_

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

// What a participant changes: one balance. The work of a transaction is a
// number to add to it, as text.
//
// A real account is on a disk, and both a yes and an applied decision are there
// before they are reported. This one lives as long as the program.
class Account final : public trivet::Resource {
 public:
  Account(std::string owner, int balance)
      : owner_(std::move(owner)), balance_(balance) {}

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<trivet::TxnId>>) &&>
          done) override {
    std::vector<trivet::TxnId> ids;
    {
      const std::scoped_lock lock(mu_);
      ids.reserve(prepared_.size());
      for (const auto& [name, prepared] : prepared_) ids.push_back(prepared.id);
    }
    std::move(done)(std::move(ids));
  }

  // Money that leaves is set aside by a yes: two transfers cannot both count on
  // it, whatever is decided about them and when. A refusal is final, so it is
  // only for a transfer that fails however the prepared ones end.
  void Prepare(const trivet::TxnId& id, std::string work,
               absl::AnyInvocable<void(trivet::Vote) &&> done) override {
    trivet::Vote vote = trivet::Vote::Yes();
    const int change = std::stoi(work);
    {
      const std::scoped_lock lock(mu_);
      if (prepared_.count(id.ToString()) > 0) {
        // Asked again: what was promised stays promised.
      } else if (balance_ + incoming_ + change < 0) {
        vote =
            trivet::Vote::Refusal(owner_ + " has " + std::to_string(balance_));
      } else if (balance_ + outgoing_ + change < 0) {
        vote = trivet::Vote::Conflict("it depends on other transfers");
      } else {
        prepared_[id.ToString()] = {id, change};
        (change < 0 ? outgoing_ : incoming_) += change;
      }
    }
    std::move(done)(std::move(vote));
  }

  // A decision for an id that is not prepared was carried out before.
  void Apply(const trivet::TxnId& id, trivet::Decision decision,
             std::string /*work*/,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    {
      const std::scoped_lock lock(mu_);
      const auto prepared = prepared_.find(id.ToString());
      if (prepared != prepared_.end()) {
        const int change = prepared->second.change;
        (change < 0 ? outgoing_ : incoming_) -= change;
        if (decision == trivet::Decision::kCommit) balance_ += change;
        prepared_.erase(prepared);
      }
    }
    std::move(done)(absl::OkStatus());
  }

  int balance() {
    const std::scoped_lock lock(mu_);
    return balance_;
  }

 private:
  struct Prepared {
    trivet::TxnId id;
    int change = 0;
  };

  const std::string owner_;
  std::mutex mu_;
  int balance_;
  // The sums of the prepared changes that are negative, and of the others.
  int outgoing_ = 0;
  int incoming_ = 0;
  std::map<std::string, Prepared> prepared_;
};

#endif  // TRIVET_EXAMPLES_03_TRANSFER_MONEY_ACCOUNT_H_
