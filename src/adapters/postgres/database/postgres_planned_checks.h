// SPDX-License-Identifier: Apache-2.0
// PostgresPlannedChecks: keeps the query that checks a branch as a prepared
// statement in each of the caller's sessions, because planning that query costs
// more than running it.
//
// DISCARD ALL or DEALLOCATE can remove a prepared statement. So the query
// follows a savepoint, from which it can be repeated as text. Once that has
// happened in one session, the query is sent as text in all sessions.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_PLANNED_CHECKS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_PLANNED_CHECKS_H_

#include <libpq-fe.h>

#include <cstddef>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresPlannedChecks {
 public:
  // Returns the statements that run `select` in the session of `query`.
  std::string Sql(const PostgresQuery& query, const std::string& select) {
    constexpr size_t kPlansMax = 4096;
    // Without a healthy transaction, the savepoint will fail and PREPARE will
    // not run. So the plan must not be recorded as prepared.
    if (PQtransactionStatus(query.connection()) != PQTRANS_INTRANS)
      return select;
    const size_t hash = std::hash<std::string>()(select);
    const MutexLock lock(&mu_);
    if (has_lost_plan_) return select;
    if (planned_.size() >= kPlansMax) planned_.clear();
    std::string execute = absl::StrCat("EXECUTE trivet_", hash);
    if (!planned_.emplace(query.connection(), query.backend_pid(), hash).second)
      return execute;
    return absl::StrCat("PREPARE trivet_", hash, " AS ", select, "; ", execute);
  }

  // Whether the statement after the savepoint has failed because the session
  // lacks the plan, or has it already.
  bool MustRepeat(const QueryReply& reply) {
    if (reply.tag != "SAVEPOINT") return false;
    if (reply.sqlstate != "26000") return reply.sqlstate == "42P05";
    const MutexLock lock(&mu_);
    has_lost_plan_ = true;
    return true;
  }

 private:
  Mutex mu_;
  // Each entry is a connection, its server process, and the hash of a query
  // that is prepared there.
  std::set<std::tuple<const void*, int, size_t>> planned_ ABSL_GUARDED_BY(mu_);
  bool has_lost_plan_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_DATABASE_POSTGRES_PLANNED_CHECKS_H_
