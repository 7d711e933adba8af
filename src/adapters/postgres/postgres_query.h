// SPDX-License-Identifier: Apache-2.0
//
// Blocking queries with a timeout, on any libpq connection.

#ifndef TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_QUERY_H_
#define TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_QUERY_H_

#include <libpq-fe.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/completion.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns an SQL expression that raises synchronous_commit to "on", for this
// transaction or for the session. A stronger setting is kept.
inline std::string MakeDurableSql(bool for_session = false) {
  return std::string(
             "CASE WHEN current_setting('synchronous_commit') IN ('off', "
             "'local') THEN set_config('synchronous_commit', 'on', ") +
         (for_session ? "false" : "true") + ") END";
}

// Returns SQL that begins a transaction on one of trivet's own connections. Its
// commit is durable, and a cancelled wait for a standby is noticed.
// IfFrozen::kWrite overrides default_transaction_read_only, and is only for
// work that finishes earlier transactions.
enum class IfFrozen { kReadOnly, kWrite };
std::string BeginDurableSql(absl::Duration answer_timeout, IfFrozen if_frozen);

struct QueryReply {
  // The text of a column in the first row; "" if there is none.
  std::string Value(size_t column) const {
    return rows.empty() || column >= rows[0].size() ? "" : rows[0][column];
  }

  // The first value of each row.
  std::vector<std::string> Column() const {
    std::vector<std::string> values;
    for (const std::vector<std::string>& row : rows) {
      if (!row.empty()) values.push_back(row[0]);
    }
    return values;
  }

  absl::Status status;   // The first error.
  std::string sqlstate;  // Its code, if the server sent it.
  bool lost = false;     // The connection failed, so the effect is unknown.
  // The command tag of the last statement that succeeded.
  std::string tag;
  // The rows of the last result that has columns.
  std::vector<std::vector<std::string>> rows;

  // The statements ran, but the standbys may lack them, so `status` is
  // kUnavailable.
  bool unreplicated = false;

  bool timed_out = false;  // No answer came in time. `lost` is set too.
};

// One round trip of one or more statements.
class PostgresQuery {
 public:
  PostgresQuery(PGconn* connection, absl::Duration timeout)
      : connection_(connection), timeout_(timeout) {}

  void Send(const std::string& sql);

  // Waits for the reply. At the timeout, this shuts the socket down, so the
  // connection can no longer be used.
  QueryReply Await();
  // Like Await, but keeps the rows of all results.
  QueryReply AwaitAllRows();

  // Commits the open transaction, and then runs the single statement `sql`
  // outside a transaction. A pooler sees both as one request, so it does not
  // give the server connection to another client in between.
  void SendAfterCommit(const std::string& sql);
  QueryReply AwaitAfterCommit();

  int backend_pid() const { return PQbackendPID(connection_); }
  const PGconn* connection() const { return connection_; }

  QueryReply Run(const std::string& sql) {
    Send(sql);
    return Await();
  }

  // Runs each statement as a transaction of its own, with its own timeout.
  // Stops after the first reply that is `lost`. The caller must then close the
  // connection.
  std::vector<QueryReply> RunEach(const std::vector<std::string>& statements,
                                  bool may_pipeline);

  // Runs the one statement that `send` gives to libpq. Passes its rows to
  // `read`, and not to the reply.
  QueryReply RunWith(absl::FunctionRef<int(PGconn*)> send,
                     absl::FunctionRef<void(const PGresult*)> read);

  // Like Await, but passes all rows to `read`. The timeout starts now.
  QueryReply AwaitWith(absl::FunctionRef<void(const PGresult*)> read);

  // Ends the connection's transaction, if it has one.
  void Rollback();

  // Shuts the socket down. The connection is then bad, and the server rolls its
  // transaction back.
  void HangUp();

  // Returns false if the connection's owner has set a notice receiver. trivet
  // does not replace that receiver, because libpq could not restore it. So
  // QueryReply::unreplicated is then never set.
  bool SeesWarnings() const;

 private:
  bool AwaitResult();
  bool AwaitPipelineSync();
  void ReadResults(QueryReply* reply);

  PGconn* const connection_;
  const absl::Duration timeout_;
  bool sent_ = false;
  bool keeps_all_rows_ = false;
  const absl::FunctionRef<void(const PGresult*)>* read_ = nullptr;
  MonotonicTime deadline_;
};

// A query with one column for each of `expressions`, which the server may
// refuse. A refusal fails neither the query nor the other columns, and does not
// appear in the server's log.
std::string TryEachSql(const std::vector<const char*>& expressions);

// Returns a column of the reply to TryEachSql as text, or the server's refusal
// as an error.
absl::StatusOr<std::string> TriedValue(const QueryReply& reply, size_t column);

// Returns `text` as a string constant that is valid in every client encoding.
std::string SqlLiteral(std::string_view text);

// An SQL expression for `bytes`.
inline std::string Bytea(const std::string& bytes) {
  return "decode('" + absl::Base64Escape(bytes) + "', 'base64')";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_POSTGRES_POSTGRES_QUERY_H_
