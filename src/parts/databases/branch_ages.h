// SPDX-License-Identifier: Apache-2.0
//
// BranchAges: gives an age to each prepared branch whose database reports none,
// as a Resource does. The age counts from the first list that had the branch.
// Without an age, recovery would abort the branches that other processes are
// still committing.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_DATABASES_BRANCH_AGES_H_
#define TRIVET_SRC_PARTS_DATABASES_BRANCH_AGES_H_

#include <map>
#include <utility>
#include <vector>

#include "src/parts/databases/recovery_clock.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class BranchAges {
 public:
  struct FirstSight {
    RecoveryTime time;
    // A branch of the database's first list may be much older than it seems.
    bool is_from_first_list = false;
    // Whether the branch counts as old, whatever its age. Survey sets this.
    bool is_overdue = false;
  };
  using FirstSights = std::map<TxnId, FirstSight>;

  // Takes a new list of `database`, and returns an entry for each of its
  // branches that has no age.
  FirstSights& Update(const Database* database,
                      const std::vector<Database::PreparedBranch>& list,
                      RecoveryTime now) {
    const auto [entry, is_first_list] = by_database_.try_emplace(database);
    FirstSights before = std::exchange(entry->second, {});
    for (const Database::PreparedBranch& branch : list) {
      if (branch.age.has_value()) continue;
      before.try_emplace(branch.id, FirstSight{now, is_first_list});
      entry->second.insert(before.extract(branch.id));
    }
    return entry->second;
  }

 private:
  std::map<const Database*, FirstSights> by_database_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_BRANCH_AGES_H_
