// SPDX-License-Identifier: Apache-2.0
//
// Throttle: limits the write rate of the groups that are moving off a node, so
// that copying can catch up (N6). Safety does not depend on the throttle.
//
// Rows are copied in batches, called *pages*. The moving groups share a budget
// of bytes that they may write, the *credit*. Each page refills the credit.
//
// When the credit runs out, the group that has written the most since the last
// page becomes a *debtor*, and may no longer write. The bytes that this group
// has written become its *debt*. The same amount is added back to the credit,
// so that the other groups can keep writing. Each later page pays off part of
// the debt, and the group may write again once the debt is paid.
//
// So the throttle usually blocks only the busiest groups. It blocks all groups
// at once only if the load is spread over many groups.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_PARTS_CLUSTER_STORE_THROTTLE_H_
#define TRIVET_SRC_PARTS_CLUSTER_STORE_THROTTLE_H_

#include <cstdint>
#include <map>
#include <string>

#include "trivet/config.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

// A page holds rows of two kinds: rows that the scan of the store has found,
// and rows that were written during rebalancing. Each kind may fill about this
// many bytes of the page. A row is never split, so a large row can exceed the
// limit.
inline constexpr int64_t kPageBytes = 512 << 10;

class TRIVET_EXPORT Throttle {
 public:
  bool Admits(Token group) const {
    return credit_ > 0 && debts_.count(group) == 0;
  }

  // Accounts for a committed write of `bytes` to `row`.
  void Charge(Token group, const std::string& row, int64_t bytes);

  // Grants the credit that writes may use while a page of `bytes` is in flight.
  // `has_all_marks` means that the page includes all changed rows that were
  // waiting to be copied.
  void OnPage(int64_t bytes, bool has_all_marks);

 private:
  void BlameHeaviestGroup();
  void PayDebts(int64_t bytes);

  // All amounts are in bytes.
  int64_t credit_ = kPageBytes / 2;
  std::map<Token, int64_t> debts_;

  // The bytes that were charged since the last page, by row and by group.
  std::map<std::string, int64_t> by_row_;
  std::map<Token, int64_t> by_group_;
};

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_STORE_THROTTLE_H_
