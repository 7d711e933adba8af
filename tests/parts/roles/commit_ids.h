// SPDX-License-Identifier: Apache-2.0
//
// CommitIds: an observer that notes which transaction has committed each key.

#ifndef TRIVET_TESTS_PARTS_ROLES_COMMIT_IDS_H_
#define TRIVET_TESTS_PARTS_ROLES_COMMIT_IDS_H_

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "tests/support/real_time.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_observer.h"

namespace trivet {

class CommitIds final : public TxnObserver {
 public:
  // Returns the options of a coordinator that reports to this object.
  CoordinatorOptions Options() {
    CoordinatorOptions options;
    options.observer = this;
    return options;
  }

  // Waits for the first transaction that commits with `key`.
  TxnId Of(const std::string& key) {
    TxnId id;
    state_.WaitFor([&] { return ids_.count(key) != 0; });
    state_.Update([&] { id = ids_[key]; });
    return id;
  }

  void OnDecision(const ObservedTxn& txn, std::optional<Decision> decision,
                  std::string_view /*reason*/) override {
    if (decision == Decision::kCommit)
      state_.Update([&] { ids_.emplace(txn.key, txn.id); });
  }

 private:
  SharedState state_;
  std::map<std::string, TxnId> ids_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_ROLES_COMMIT_IDS_H_
