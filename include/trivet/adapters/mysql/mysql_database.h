// SPDX-License-Identifier: Apache-2.0
//
// MysqlDatabase: lets a database of MySQL 8.0.30 or MariaDB 10.5, or newer,
// take part in a DatabaseTransaction, as a branch or as the commit point. See
// trivet/adapters/databases/databases.h and src/manual/stores/mysql.md.
//
// Check the result of each of your statements. A failed one undoes only itself,
// and Commit would commit the others. Only InnoDB tables roll back.
//
// trivet closes your connection if the server does not answer one of trivet's
// statements within answer_timeout, or if it must leave a prepared branch to
// recovery. Check mysql_ping before you reuse it after an error.
//
// Thread safety: thread-safe.

#ifndef TRIVET_ADAPTERS_MYSQL_MYSQL_DATABASE_H_
#define TRIVET_ADAPTERS_MYSQL_MYSQL_DATABASE_H_

#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/config.h"

// libmariadb's own name for a MYSQL.
struct st_mysql;  // NOLINT(readability-identifier-naming)

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT MysqlDatabase : public Database {
 public:
  // Connects, creates trivet's tables if they are missing, and keeps that
  // connection for recovery. Fails like the first request of a
  // MysqlLockBackend, and with:
  //   kFailedPrecondition  The server does not sync each commit.
  //   kUnimplemented       The server is a node of Galera, or is too old.
  //   kPermissionDenied    On MySQL, also without XA_RECOVER_ADMIN.
  static absl::StatusOr<std::unique_ptr<MysqlDatabase>> Open(
      const MysqlOptions& options);

  // Like Open, but connects at the first use, so that a service can start while
  // this database is down. Begin and Databases::Health report the errors.
  static absl::StatusOr<std::unique_ptr<MysqlDatabase>> OpenLazily(
      const MysqlOptions& options);

  // Begins an XA transaction on your `connection` and adds it to `txn`. The
  // connection must come from libmariadb and lead to the same server as Open's.
  // Set an isolation level before this call. Until the transaction ends,
  // waits for rows and tables last at most 4 to 6 s, which ends deadlocks
  // across databases, and wait_timeout is at most 60 s. Fails like
  // DatabaseTransaction::Join, and with:
  //   kFailedPrecondition  A transaction is open, a result is unread, or the
  //                        connection has MYSQL_OPT_RECONNECT or is Oracle's.
  //   kUnavailable         The connection is broken.
  virtual absl::Status Begin(st_mysql* connection,
                             DatabaseTransaction* txn) = 0;

  // Begin, as an element for DatabaseTransaction::BeginAll.
  DatabaseTransaction::BranchStart On(st_mysql* connection) {
    return [this, connection](DatabaseTransaction* txn) {
      return Begin(connection, txn);
    };
  }
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_MYSQL_MYSQL_DATABASE_H_
