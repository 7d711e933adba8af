// SPDX-License-Identifier: Apache-2.0
//
// How a coordinator learns that its log is outdated, which means that the log
// has lost transactions that a participant has already seen.

#ifndef TRIVET_SRC_TXN_BELOW_HORIZON_H_
#define TRIVET_SRC_TXN_BELOW_HORIZON_H_

#include <optional>
#include <string>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "src/internal/runbooks.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

inline std::string DescribeOutdatedLog(TxnNumber missing) {
  return absl::StrCat(
      "the coordinator's log has gone back in time, so it ends before the "
      "transaction number ",
      missing.epoch, ".", missing.sequence,
      "; it was restored, copied or failed over, and may lack commits");
}

inline absl::Status OutdatedLogError(TxnNumber missing,
                                     const char* own_remedy = nullptr) {
  return absl::DataLossError(DescribeLoss(
      runbook::kCoordinatorLogRestored, DescribeOutdatedLog(missing),
      ". Put the current log back, or run `trivet txn accept` with the log and "
      "the participants' databases, or call AcceptLoss",
      own_remedy));
}

// Returns the transaction number at which the coordinator found its log to be
// outdated (CO-28). Returns nullopt if that has never happened, or if an
// operator has since accepted the loss.
inline std::optional<TxnNumber> OutdatedAt(
    absl::Span<const LoggedRecord> records) {
  TxnNumber last;
  for (const LoggedRecord& logged : records) {
    if (const auto* passed = std::get_if<HorizonPassed>(&logged.record))
      last = passed->horizon;
  }
  if (last == TxnNumber()) return std::nullopt;
  return last;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_BELOW_HORIZON_H_
