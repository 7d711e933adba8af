// SPDX-License-Identifier: Apache-2.0
// Converts the errors of the user's own statements into statuses.

#include <libpq-fe.h>
#include <postgres_ext.h>

#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "src/adapters/postgres/postgres_result.h"
#include "src/internal/sql_state.h"
#include "src/parts/databases/statement_watch.h"
#include "trivet/adapters/postgres/postgres_database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

absl::Status PostgresDatabase::StatusOfStatement(const PGconn* connection,
                                                 const PGresult* result) {
  const ExecStatusType kind = PQresultStatus(result);
  if (kind != PGRES_FATAL_ERROR && kind != PGRES_BAD_RESPONSE &&
      kind != PGRES_PIPELINE_ABORTED)
    return absl::OkStatus();
  const std::string sqlstate = internal::SqlStateOf(result);
  const std::string message(sqlstate.empty()
                                ? internal::ConnectError(connection).message()
                                : internal::StatusOf(result).message());
  if (PQstatus(connection) != CONNECTION_OK)
    return absl::UnavailableError(message);
  // Without an SQLSTATE, libpq itself has rejected the call. The server knows
  // nothing of that error, and would commit the other statements.
  if (sqlstate.empty()) {
    absl::Status error = absl::FailedPreconditionError(message);
    if (kind != PGRES_PIPELINE_ABORTED)
      internal::StatementWatch::Note(connection, error);
    return error;
  }
  // With 08P01, the parameters do not match the statement. A pooler uses that
  // code for an outage too, but its error names no source function.
  if (sqlstate == "08P01" &&
      PQresultErrorField(result, PG_DIAG_SOURCE_FUNCTION) != nullptr)
    return absl::FailedPreconditionError(message);
  return ErrorOfSqlState(sqlstate, message);
}

absl::Status PostgresDatabase::ErrorOfSqlState(const std::string& sqlstate,
                                               const std::string& message) {
  if (sqlstate.empty()) return absl::UnavailableError(message);
  const std::string text = internal::WithSqlState(message, sqlstate);
  // These are a serialization failure or deadlock, lock_timeout, and
  // statement_timeout.
  for (const char* const conflict : {"40", "55P03", "57014"}) {
    if (absl::StartsWith(sqlstate, conflict)) return absl::AbortedError(text);
  }
  // The statement has exceeded a configured limit, such as temp_file_limit.
  if (sqlstate == "53400") return absl::FailedPreconditionError(text);
  // In order, these are a connection error, a lack of resources, an operator's
  // intervention, an I/O error, a server that is read-only after a failover,
  // and two timeouts that end the session.
  for (const char* const outage :
       {"08", "53", "57", "58030", "25006", "25P03", "25P04"}) {
    if (absl::StartsWith(sqlstate, outage)) return absl::UnavailableError(text);
  }
  return absl::FailedPreconditionError(text);
}

bool PostgresDatabase::IsIdleConnection(const PGconn* connection) {
  return PQtransactionStatus(connection) == PQTRANS_IDLE;
}

TRIVET_NAMESPACE_END
}  // namespace trivet
