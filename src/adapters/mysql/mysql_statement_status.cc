// SPDX-License-Identifier: Apache-2.0
// Converts the errors of the user's own statements into statuses.

#include <errmsg.h>
#include <mysql.h>
#include <mysqld_error.h>

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/mysql/libmariadb.h"
#include "src/adapters/mysql/mysql_branch.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/parts/databases/retry_cause.h"
#include "src/parts/databases/statement_watch.h"
#include "src/txn/outcome.h"
#include "trivet/adapters/mysql/mysql_database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

absl::Status MysqlDatabase::StatusOfStatement(MYSQL* connection) {
  const unsigned number = internal::Mariadb().error_number(connection);
  absl::Status status =
      StatusOfErrorNumber(number, internal::Mariadb().error(connection));
  if (status.ok()) return status;
  const internal::RetryCause conflict =
      internal::MysqlConflictOf(number, status);
  internal::StatementWatch::Note(
      connection, conflict == internal::RetryCause::kNone
                      ? status
                      : internal::WithRetryCause(status, conflict));
  return status;
}

absl::Status MysqlDatabase::StatusOfErrorNumber(unsigned number,
                                                const std::string& message) {
  // libmariadb's headers lack the error numbers that only MySQL uses.
  constexpr unsigned kQueryTimeout = 3024;
  constexpr unsigned kLockNowait = 3572;
  constexpr unsigned kIdleTimeout = 4031;
  if (number == 0) return absl::OkStatus();
  const std::string text = absl::StrCat(message, " (error ", number, ")");
  switch (number) {
    case ER_CHECKREAD:
    case ER_LOCK_DEADLOCK:
    case ER_LOCK_WAIT_TIMEOUT:
    case ER_QUERY_INTERRUPTED:
    case ER_STATEMENT_TIMEOUT:
    case ER_TABLE_DEF_CHANGED:
    case ER_XA_RBDEADLOCK:
    case ER_XA_RBTIMEOUT:
    case kLockNowait:
    case kQueryTimeout:
      return absl::AbortedError(text);
    case CR_CONNECTION_ERROR:
    case CR_CONN_HOST_ERROR:
    case CR_NEW_STMT_METADATA:  // A prepared statement is stale.
    case CR_SERVER_GONE_ERROR:
    case CR_SERVER_LOST:
    case CR_SSL_CONNECTION_ERROR:
    case ER_CONNECTION_KILLED:
    case ER_CON_COUNT_ERROR:
    case ER_NEED_REPREPARE:
    case ER_OPTION_PREVENTS_STATEMENT:  // The server is read-only.
    case ER_READ_ONLY_MODE:
    case ER_SERVER_SHUTDOWN:
    case ER_TOO_MANY_USER_CONNECTIONS:
    // The user has reached a limit on connections, or an hourly limit.
    case ER_USER_LIMIT_REACHED:
    case kIdleTimeout:
    case internal::kMysqlPrimaryIsChanging:
      return absl::UnavailableError(text);
    default:
      return absl::FailedPreconditionError(text);
  }
}

bool MysqlDatabase::IsIdleConnection(MYSQL* connection) {
  return internal::CheckCallersConnection(connection).ok() &&
         !internal::IsInTransaction(connection);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
