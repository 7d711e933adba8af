// SPDX-License-Identifier: Apache-2.0
//
// Blocking queries with a time-out, on any libpq connection.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_QUERY_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_QUERY_H_

#include <libpq-fe.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/completion.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

// Raises synchronous_commit for this transaction. Stronger settings stay.
inline constexpr char kMakeDurable[] =
    "set_config('synchronous_commit', CASE WHEN "
    "current_setting('synchronous_commit') IN ('off', 'local') THEN 'on' ELSE "
    "current_setting('synchronous_commit') END, true)";

struct QueryReply {
  // The text of a column in the first row; "" if there is none.
  std::string Value(size_t column) const {
    return rows.empty() || column >= rows[0].size() ? "" : rows[0][column];
  }

  absl::Status status;   // The first error.
  std::string sqlstate;  // Its code, if the server sent it.
  bool lost = false;     // The connection failed, so the effect is unknown.
  std::string tag;       // Of the last statement that succeeded.
  std::vector<std::vector<std::string>>
      rows;  // Of the last result with columns.
};

// One round trip of one or more statements.
class PostgresQuery {
 public:
  PostgresQuery(PGconn* connection, absl::Duration timeout)
      : connection_(connection), timeout_(timeout) {}

  void Send(const std::string& sql);

  // After the time-out, shuts the socket down: the connection is then bad.
  QueryReply Await();

  QueryReply Run(const std::string& sql) {
    Send(sql);
    return Await();
  }

  // Ends the connection's transaction, if it has one.
  void Rollback();

 private:
  bool AwaitResult();

  PGconn* const connection_;
  const absl::Duration timeout_;
  bool sent_ = false;
  MonotonicTime deadline_;
};

// Returns `text` as a string constant that is valid in every client encoding.
std::string SqlLiteral(std::string_view text);

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_QUERY_H_
