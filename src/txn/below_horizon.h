// SPDX-License-Identifier: Apache-2.0
//
// How a coordinator learns that its log is older than a participant's.

#ifndef TRIVET_SRC_TXN_BELOW_HORIZON_H_
#define TRIVET_SRC_TXN_BELOW_HORIZON_H_

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The reason of the no vote for a request below the horizon (PA-18). It is part
// of the protocol, because the coordinator recognizes it (CO-27).
inline constexpr char kBelowHorizon[] = "finished long ago";

inline absl::Status OutdatedLogError(TxnNumber refused) {
  return absl::DataLossError(absl::StrCat(
      "the coordinator's log is older than its participants', which were "
      "already past the new transaction ",
      refused.epoch, ".", refused.sequence,
      "; it was restored from a backup or copied, and may lack commits. Use "
      "the current log, or resolve the branches in doubt by hand and create a "
      "new log"));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_BELOW_HORIZON_H_
