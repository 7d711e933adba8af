// SPDX-License-Identifier: Apache-2.0
// Puts upper limits on a branch's timeouts, but keeps a timeout that is already
// shorter.
//
// A conditional SET would need a query, after which the caller could no longer
// set the isolation level. So Begin assumes that the timeouts are as it last
// found them on this connection, and checks that with SHOW. Only a wrong guess
// costs a round trip.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_BRANCH_LIMITS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_BRANCH_LIMITS_H_

#include <libpq-fe.h>

#include <bitset>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Thread-safe.
class PostgresBranchLimits {
 public:
  // Has a bit for each timeout, which is set if that timeout is short enough
  // already.
  using Kept = std::bitset<2>;

  Kept Guess(const PGconn* connection);

  // Returns statements that show each timeout, and limit those that `guess`
  // does not keep.
  static std::string Sql(Kept guess);

  // `shown` has the results of Sql. Returns the statements that correct a wrong
  // guess, or "".
  std::string Correct(const PGconn* connection, Kept guess,
                      const std::vector<std::string>& shown);

 private:
  Mutex mu_;
  std::map<const PGconn*, Kept> kept_ ABSL_GUARDED_BY(mu_);
};

// Like LimitLockWaitsSql, but keeps a shorter lock_timeout. Returns an
// expression rather than a statement.
std::string ShortenLockWaitsSql(absl::Duration answer_timeout);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_BRANCH_LIMITS_H_
