// SPDX-License-Identifier: Apache-2.0
//
// How the built-in databases store a Database::RowRetention, which says how
// long a transaction's decision row is kept. They delete such a row a day
// (kDecisionRetention) after the time in its column `finished`. To keep a row
// for a shorter or longer time, they set that column to a time in the past or
// the future.

#ifndef TRIVET_SRC_PARTS_DATABASES_ROW_RETENTION_H_
#define TRIVET_SRC_PARTS_DATABASES_ROW_RETENTION_H_

#include <cstdint>

#include "src/parts/databases/assumptions.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The maximum number of rows that Database::ReadCommitsAfter returns.
inline constexpr int kCommitsPerPage = 2000;

// To give a row `retention`, set the row's `finished` time to the current time
// plus the returned number of seconds. REQUIRES: `retention` is not
// kUnfinished.
constexpr int64_t FinishedOffset(
    Database::RowRetention retention = Database::RowRetention::kLong) {
  if (retention == Database::RowRetention::kDay) return 0;
  if (retention == Database::RowRetention::kMinute)
    return -kForgottenAgeSeconds;
  return (kLongRetention - kDecisionRetention).count();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_ROW_RETENTION_H_
