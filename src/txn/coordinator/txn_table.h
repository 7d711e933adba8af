// SPDX-License-Identifier: Apache-2.0
//
// TxnTable: a coordinator's transactions, by number.
//
// Transactions of the current epoch are in a sliding window indexed by sequence
// number. Recovered transactions, and stragglers that the window has passed,
// are in a map.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_COORDINATOR_TXN_TABLE_H_
#define TRIVET_SRC_TXN_COORDINATOR_TXN_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>

#include "absl/container/btree_map.h"
#include "src/txn/recycler.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename Txn>
class TxnTable {
 public:
  // `window_max` limits the window's length, so that a stuck transaction cannot
  // make it grow without bound.
  TxnTable(Epoch epoch, size_t window_max)
      : epoch_(epoch), window_max_(window_max) {}

  // The number that Begin() takes next.
  TxnNumber Next() const { return {epoch_, first_ + window_.size()}; }

  // Adds a transaction under the next number.
  Txn* Begin() {
    window_.push_back(recycler_.New());
    Txn* const added = window_.back().get();
    while (window_.size() > window_max_) {
      if (window_.front() != nullptr) {
        others_.emplace(TxnNumber{epoch_, first_}, std::move(window_.front()));
      }
      DropFirst();
    }
    return added;
  }

  // Adds a transaction from an earlier epoch.
  Txn* Recover(TxnNumber number) {
    std::unique_ptr<Txn>& added = others_[number];
    added = std::make_unique<Txn>();
    return added.get();
  }

  // Returns nullptr if there is no such transaction.
  Txn* Find(TxnNumber number) const {
    if (number.epoch == epoch_ && number.sequence >= first_) {
      const uint64_t at = number.sequence - first_;
      return at < window_.size() ? window_[at].get() : nullptr;
    }
    const auto it = others_.find(number);
    return it == others_.end() ? nullptr : it->second.get();
  }

  void Erase(TxnNumber number) {
    if (number.epoch == epoch_ && number.sequence >= first_) {
      recycler_.Recycle(std::move(window_[number.sequence - first_]));
      while (!window_.empty() && window_.front() == nullptr) DropFirst();
    } else {
      others_.erase(number);
    }
  }

  // Calls visit(TxnNumber, Txn&) for each, in the order of their numbers.
  // `visit` must not add or erase.
  template <typename Visit>
  void ForEach(Visit visit) const {
    for (const auto& [number, txn] : others_) visit(number, *txn);
    for (size_t at = 0; at < window_.size(); ++at) {
      if (window_[at] == nullptr) continue;
      visit(TxnNumber{epoch_, first_ + at}, *window_[at]);
    }
  }

 private:
  void DropFirst() {
    window_.pop_front();
    ++first_;
  }

  const Epoch epoch_;
  const size_t window_max_;
  Recycler<Txn> recycler_;
  uint64_t first_ = 1;  // The sequence number of window_[0].
  std::deque<std::unique_ptr<Txn>> window_;
  absl::btree_map<TxnNumber, std::unique_ptr<Txn>> others_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_COORDINATOR_TXN_TABLE_H_
