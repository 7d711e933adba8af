// SPDX-License-Identifier: Apache-2.0
// MysqlBranchStatements: the statements that are the same in every branch.
//
// The server needs longer to parse these statements than to run them, so they
// are kept as prepared statements on the caller's connection. If the server
// refuses to prepare them, or if the caller resets the connection, they are
// sent as text from then on.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_BRANCH_STATEMENTS_H_
#define TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_BRANCH_STATEMENTS_H_

#include <string>

#include "src/adapters/mysql/mysql_query.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class MysqlBranchStatements {
 public:
  enum class Statement {
    // Saves and shortens the session's timeouts, and sets @trivet_began.
    kLimitWaits,
    // Returns one row, whose columns are listed in the enum Column.
    kDescribeServer,
    // Fails with ER_WRONG_VALUE_FOR_VAR if the server is read-only.
    kCheckWritable,
    // Like kCheckWritable, but also restores the timeouts on success.
    kCheckWritableAndRestore,
  };
  enum Column {
    kInstance,
    kNow,
    kIsWritable,
    kIsDurable,
    kHasBinaryLog,
    kHasAutocommit,
    kAwaitsReplicas,
    kAwaitsThemAfterCommit,
  };

  // `query` must outlive this object.
  explicit MysqlBranchStatements(MysqlQuery* query);

  // Sets @trivet_xid to `word`, and runs kDescribeServer and kLimitWaits.
  // AwaitLimits must follow. It stores the description in `server`.
  void SendLimits(const std::string& word);
  MysqlReply AwaitLimits(MysqlReply* server);

  // Each call must be followed by one MysqlQuery::Await. The error
  // ER_UNKNOWN_STMT_HANDLER means that the connection was reset. REQUIRES:
  // AwaitLimits has returned.
  void Send(Statement statement);

  // Returns a SET that restores the timeouts, and to which more assignments can
  // be appended. It also works after a reset.
  std::string RestoreSql() const;

 private:
  enum class Mode { kPrepare, kExecute, kText };

  std::string SqlOf(Statement statement) const;

  MysqlQuery& query_;
  const bool is_mariadb_;
  Mode mode_ = Mode::kText;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_MYSQL_MYSQL_BRANCH_STATEMENTS_H_
