// SPDX-License-Identifier: Apache-2.0
//
// BranchHistory: notices a prepared branch that had already ended.
//
// A restore that replays its log, or a replica that lags, prepares old branches
// again. Their decisions were deleted when they ended, so a missing decision
// does not show that they aborted.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_DATABASES_BRANCH_HISTORY_H_
#define TRIVET_SRC_DATABASES_BRANCH_HISTORY_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/databases/assumptions.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class BranchHistory {
 public:
  using Clock = std::chrono::steady_clock;
  using Branch = Database::PreparedBranch;

  void OnListed(Clock::time_point asked, Clock::time_point answered,
                uint64_t generation, const std::vector<Branch>& branches) {
    if (latest_.has_value() && latest_->generation != generation) OnGap();
    latest_ = {asked, generation, {}};
    for (const Branch& branch : branches) {
      if (!HasReturned(branch, answered)) latest_->ids.insert(branch.id);
    }
  }

  // The server did not answer, so it may come back with other data.
  void OnGap() {
    if (latest_.has_value()) before_gap_ = std::exchange(latest_, std::nullopt);
  }

  // Whether the branch is older than a listing that lacked it.
  bool HasReturned(const Branch& branch, Clock::time_point now) const {
    return before_gap_.has_value() && before_gap_->ids.count(branch.id) == 0 &&
           branch.age.value_or(absl::ZeroDuration()) >
               absl::FromChrono(now - before_gap_->asked) + kTimeToPrepare;
  }

 private:
  struct Listing {
    Clock::time_point asked;
    uint64_t generation;
    std::set<TxnId> ids;
  };

  std::optional<Listing> latest_;
  std::optional<Listing> before_gap_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_BRANCH_HISTORY_H_
