// SPDX-License-Identifier: Apache-2.0
//
// Limits a branch's timeouts, and keeps those that are shorter already.
//
// A conditional SET needs a query, after which the caller could not set the
// isolation level. So Begin assumes what it found on this connection the last
// time, and checks that with SHOW. Only a wrong guess costs a round trip.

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
  using Kept = std::bitset<2>;  // The timeouts that need no limit.

  Kept Guess(const PGconn* connection);

  // Shows each timeout, and limits those that are not kept.
  static std::string Sql(Kept guess);

  // `shown` has the results of Sql. Returns the statements that correct a wrong
  // guess, or "".
  std::string Correct(const PGconn* connection, Kept guess,
                      const std::vector<std::string>& shown);

 private:
  Mutex mu_;
  std::map<const PGconn*, Kept> kept_ ABSL_GUARDED_BY(mu_);
};

// Like LimitLockWaitsSql, but keeps a shorter one. It is an expression.
std::string ShortenLockWaitsSql(absl::Duration answer_timeout);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_BRANCH_LIMITS_H_
