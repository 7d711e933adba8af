// SPDX-License-Identifier: Apache-2.0
//
// The top of throttle.h explains the terms *page*, *credit* and *debtor*.

#include "src/parts/cluster/store/throttle.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

namespace {

// At most this many groups can be debtors at once. When a group becomes a
// debtor, its bytes are refunded to the credit. So without a limit, a series of
// large writes, each to a different group, would never run out of credit, and
// would outrun the copying.
constexpr size_t kDebtorsMax = 8;

// A group becomes a debtor only if it has written at least this many bytes
// since the last page.
constexpr int64_t kDebtMin = kPageBytes / 32;

// With each page, the unused credit goes toward paying off the debts. The
// payment is at least this many bytes, even if less credit is left. Otherwise
// the other groups could use up all the credit every time, and a debtor would
// stay blocked.
constexpr int64_t kPaymentMin = kPageBytes / 8;

}  // namespace

void Throttle::Charge(Token group, const std::string& row, int64_t bytes) {
  // Charge each row only once per page, because a page carries only the row's
  // latest value.
  int64_t& charged = by_row_[row];
  if (bytes <= charged) return;
  const int64_t added = bytes - std::exchange(charged, bytes);

  // A debtor can still commit writes that were admitted before it was blocked.
  // Such writes add to its debt.
  if (const auto debt = debts_.find(group); debt != debts_.end()) {
    debt->second += added;
    return;
  }
  by_group_[group] += added;
  credit_ -= added;
  if (credit_ <= 0 && debts_.size() < kDebtorsMax) BlameHeaviestGroup();
}

void Throttle::BlameHeaviestGroup() {
  const auto heaviest = std::max_element(
      by_group_.begin(), by_group_.end(),
      [](const auto& a, const auto& b) { return a.second < b.second; });
  if (heaviest->second < kDebtMin) return;
  credit_ += heaviest->second;
  debts_.insert(by_group_.extract(heaviest));
}

void Throttle::OnPage(int64_t bytes, bool has_all_marks) {
  const int64_t payment = std::max(credit_, kPaymentMin);
  const int64_t overdraft = has_all_marks ? 0 : std::max<int64_t>(-credit_, 0);
  credit_ = std::max(bytes, kPageBytes) / 2 - overdraft;
  by_row_.clear();
  by_group_.clear();
  PayDebts(payment);
}

// Splits the payment `bytes` equally among the debtors, so that a group with a
// small debt does not wait behind a group with a large debt.
void Throttle::PayDebts(int64_t bytes) {
  if (debts_.empty()) return;
  const int64_t share = bytes / static_cast<int64_t>(debts_.size());
  for (const auto& [group, debt] : std::exchange(debts_, {})) {
    const int64_t rest = debt - share;
    if (rest <= 0) continue;
    if (rest >= credit_) {
      debts_[group] = rest;
    } else {
      // The new credit covers the remaining debt, so the group may write again
      // at once.
      by_group_[group] = rest;
      credit_ -= rest;
    }
  }
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet
