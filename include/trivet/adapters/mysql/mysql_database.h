// SPDX-License-Identifier: Apache-2.0
//
// MysqlDatabase: lets a database of MySQL 8.0.30 or MariaDB 10.5.2, or newer,
// take part in a DatabaseTransaction. See trivet/parts/databases/databases.h
// and src/manual/stores/mysql.md.
//
// If one of your statements fails, the transaction's commit fails too. Only
// InnoDB tables roll back.
//
// trivet closes your connection if the server does not answer one of trivet's
// statements within MysqlOptions.answer_timeout. It also closes your connection
// if it must leave the connection's prepared branch to recovery.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_MYSQL_MYSQL_DATABASE_H_
#define TRIVET_ADAPTERS_MYSQL_MYSQL_DATABASE_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"

// libmariadb's own name for a MYSQL.
struct st_mysql;  // NOLINT(readability-identifier-naming)

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT MysqlDatabase : public Database {
 public:
  // Connects, creates trivet's tables if they are missing, and keeps the
  // connection for recovery. Fails like the first request of a
  // MysqlLockBackend, and with:
  //   kFailedPrecondition  The server does not sync each commit.
  //   kUnimplemented       The server is a Galera node, or is too old.
  //   kPermissionDenied    The user lacks a privilege. On MySQL, the user also
  //                        needs XA_RECOVER_ADMIN.
  static absl::StatusOr<std::unique_ptr<MysqlDatabase>> Open(
      const MysqlOptions& options);

  // Like Open, but connects at the first use, so that a service can start while
  // this database is down. With OpenLazily, Begin and Databases::Health report
  // the errors that Open would return.
  static absl::StatusOr<std::unique_ptr<MysqlDatabase>> OpenLazily(
      const MysqlOptions& options);

  // Advanced: the usual call is DatabaseTransaction::BeginAll, with On.
  //
  // Begins an XA transaction on your `connection` and adds it to `txn`. The
  // connection must come from libmariadb and lead to the server that was passed
  // to Open. If you set an isolation level, do so before this call.
  //
  // Until the transaction ends, a wait for a locked row or table lasts at most
  // 4 to 6 s. This limit ends deadlocks that span several databases. Until the
  // transaction ends, the connection's wait_timeout is also limited to 60 s.
  // So are MariaDB's idle_transaction_timeout and its variants.
  //
  // Begin keeps four prepared statements on the connection, whose names start
  // with "trivet_". They count towards the server's max_prepared_stmt_count.
  // Begin also works if the server refuses them, or after a reset.
  //
  // Fails like DatabaseTransaction::Join, and with:
  //   kFailedPrecondition  The connection has an open transaction or an unread
  //                        result, has MYSQL_OPT_RECONNECT set, or comes from
  //                        Oracle's libmysqlclient.
  //   kUnavailable         The connection is broken.
  virtual absl::Status Begin(st_mysql* connection,
                             DatabaseTransaction* txn) = 0;

  // Returns a function that calls Begin with `connection`. Pass it to
  // DatabaseTransaction::BeginAll.
  DatabaseTransaction::BranchStart On(st_mysql* connection) {
    return [this, connection](DatabaseTransaction* txn) {
      return Begin(connection, txn);
    };
  }

  // Returns the result of your last call on `connection`, with the code that
  // RunTransaction needs:
  //   kAborted             A conflict or a timeout. A retry may succeed.
  //   kUnavailable         An outage. A retry needs another connection.
  //   kFailedPrecondition  Any other error.
  static absl::Status StatusOfStatement(st_mysql* connection);

  // The same for the number of an error, as from mysql_stmt_errno.
  static absl::Status StatusOfErrorNumber(unsigned number,
                                          const std::string& message);

  // Whether `connection` is open and has no transaction. Does no I/O.
  static bool IsIdleConnection(st_mysql* connection);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_MYSQL_MYSQL_DATABASE_H_
