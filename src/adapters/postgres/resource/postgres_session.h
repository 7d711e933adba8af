// SPDX-License-Identifier: Apache-2.0
//
// PostgresSession: runs a user's statements inside the transaction of a branch.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_SESSION_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_SESSION_H_

#include <libpq-fe.h>

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_query.h"
#include "trivet/config.h"
#include "trivet/parts/databases/sql_session.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the reply's error with one of the codes of SqlSession::status.
absl::Status SessionErrorOf(const QueryReply& reply);

class PostgresSession final : public SqlSession {
 public:
  // Does not own `connection`. Shuts the connection down if the server is
  // silent for `timeout`.
  PostgresSession(PGconn* connection, absl::Duration timeout)
      : query_(connection, timeout) {}

  using SqlSession::set_context;

  const std::string& sqlstate() const { return sqlstate_; }
  bool has_timed_out_on_lock() const { return sqlstate_ == "55P03"; }
  bool was_cancelled() const { return sqlstate_ == "57014"; }
  bool has_found_read_only() const { return sqlstate_ == "25006"; }
  bool may_have_changed_settings() const { return may_have_changed_settings_; }

 private:
  absl::StatusOr<std::vector<Row>> Execute(const std::string& sql,
                                           const Row& parameters) override;

  PostgresQuery query_;
  std::string sqlstate_;  // The SQLSTATE of the last statement.
  bool may_have_changed_settings_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_RESOURCE_POSTGRES_SESSION_H_
