// SPDX-License-Identifier: Apache-2.0
//
// PostgresResourceStatements: the calls of a PostgresResource, as blocking
// statements on one connection. The manual describes the tables and the names
// of branches.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_RESOURCE_STATEMENTS_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_RESOURCE_STATEMENTS_H_

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_row_watch.h"
#include "src/parts/databases/resource/expiry_clock.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/config.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PostgresResourceStatements {
 public:
  // Does not own its arguments.
  PostgresResourceStatements(PostgresServerState* server, const SqlWork* work,
                             const PostgresResourceOptions* options,
                             PostgresRowWatch* watch)
      : server_(*server),
        target_(server->target),
        work_(*work),
        options_(*options),
        watch_(*watch),
        connection_(server) {}

  // If `may_wait` is false, a branch that meets a locked row votes kHeldRow.
  Vote Prepare(const PostgresTerm& term, const TxnContext& branch,
               const std::string& work, bool stores_refusal, bool may_wait);
  absl::Status Finish(const PostgresTerm& term, const TxnId& id,
                      Decision decision);
  absl::StatusOr<std::vector<TxnId>> List(const PostgresTerm& term);

  absl::StatusOr<std::optional<std::string>> FindKey(const PostgresTerm& term,
                                                     const std::string& key);
  absl::StatusOr<AuditResult> Audit(const PostgresTerm& term,
                                    const std::string& coordinator,
                                    const AuditRequest& request);

  // Deletes one batch of expired keys and markers. Returns whether more may
  // remain.
  absl::StatusOr<bool> DeleteExpired(const PostgresTerm& term,
                                     ExpiryClock* clock);

  bool is_connected() const { return connection_.handle() != nullptr; }

 private:
  std::string Prefix(const PostgresTerm& term) const;
  // An audit that writes or reports a finding must lock the tally. If
  // `locks_tally` is false, such an audit is rolled back, and returns nullopt.
  absl::StatusOr<std::optional<AuditResult>> AuditOnce(
      const PostgresTerm& term, const std::string& coordinator,
      const AuditRequest& request, bool locks_tally);
  // REQUIRES: the call has begun.
  absl::Status WithMarkers(const PostgresTerm& term,
                           absl::FunctionRef<absl::Status(SqlMarkers&)> use);
  absl::Status WarnOfForsaken(const std::map<std::string, int>& branches);
  uint64_t LockWaitOfBranch(bool may_wait) const;
  // Returns the parameters of PostgresBranchPlans::lock, as SQL.
  std::array<std::string, 4> LockParameters(const PostgresTerm& term,
                                            const TxnId& id,
                                            const std::string& key,
                                            bool may_wait) const;
  absl::Status RaiseIsolation(const PostgresTerm& term,
                              const TxnContext& branch, bool may_wait);
  QueryReply BeginBranch(const PostgresTerm& term, const TxnId& id,
                         const std::string& key, bool may_wait);
  // Returns the vote if the reply of BeginBranch shows that `work` must not
  // run.
  std::optional<Vote> VoteOnRepeat(const QueryReply& begun,
                                   const std::string& work);
  Vote VoteOnRefusedKey(const QueryReply& begun, const std::string& work);
  Vote RunBranch(const PostgresTerm& term, const TxnContext& branch,
                 const std::string& work, bool may_wait);
  // Rolls back the branch that RunBranch has refused, and stores the refusal.
  Vote StoreRefusal(const PostgresTerm& term, const TxnContext& branch,
                    const std::string& work, const Vote& refusal);

  PostgresServerState& server_;
  const PostgresTarget& target_;
  const SqlWork& work_;
  const PostgresResourceOptions& options_;
  PostgresRowWatch& watch_;
  PostgresFencedConnection connection_;
  // The shortest round trip so far.
  absl::Duration round_trip_ = absl::InfiniteDuration();
  bool has_stray_settings_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_RESOURCE_STATEMENTS_H_
