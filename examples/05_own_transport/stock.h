// SPDX-License-Identifier: Apache-2.0
//
// Stock: the Resource of the warehouse and of the till.

#ifndef TRIVET_EXAMPLES_05_OWN_TRANSPORT_STOCK_H_
#define TRIVET_EXAMPLES_05_OWN_TRANSPORT_STOCK_H_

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

// A number that a transaction takes something from, as long as there is enough.
// (A real one keeps it, and what is promised, on a disk.)
class Stock final : public trivet::Resource {
 public:
  Stock(std::string name, int left) : name_(std::move(name)), left_(left) {}

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<trivet::TxnId>>) &&>
          done) override {
    std::vector<trivet::TxnId> ids;
    {
      const std::scoped_lock lock(mu_);
      ids.reserve(promised_.size());
      for (const auto& [id, taken] : promised_) ids.push_back(id);
    }
    std::move(done)(std::move(ids));
  }

  void Prepare(const trivet::TxnId& id, std::string work,
               absl::AnyInvocable<void(trivet::Vote) &&> done) override {
    trivet::Vote vote = trivet::Vote::Yes();
    const int wanted = std::stoi(work);
    {
      const std::scoped_lock lock(mu_);
      if (promised_.count(id) == 0) {
        if (wanted > left_) {
          vote = trivet::Vote::Refusal("the " + name_ + " has " +
                                       std::to_string(left_) + " left");
        } else if (wanted > left_ - reserved_) {
          // The other transactions may still abort, so this is no refusal.
          vote = trivet::Vote::Conflict("the rest is promised to others");
        } else {
          promised_[id] = wanted;
          reserved_ += wanted;
        }
      }
    }
    std::move(done)(std::move(vote));
  }

  void Apply(const trivet::TxnId& id, trivet::Decision decision,
             std::string /*work*/,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    {
      const std::scoped_lock lock(mu_);
      const auto promised = promised_.find(id);
      if (promised != promised_.end()) {
        if (decision == trivet::Decision::kCommit) left_ -= promised->second;
        reserved_ -= promised->second;
        promised_.erase(promised);
      }
    }
    std::move(done)(absl::OkStatus());
  }

  int left() {
    const std::scoped_lock lock(mu_);
    return left_;
  }

 private:
  const std::string name_;
  std::mutex mu_;
  int left_;
  int reserved_ = 0;  // The sum of `promised_`.
  std::map<trivet::TxnId, int> promised_;
};

#endif  // TRIVET_EXAMPLES_05_OWN_TRANSPORT_STOCK_H_
