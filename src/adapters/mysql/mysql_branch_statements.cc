// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_branch_statements.h"

#include <mysql.h>

#include <cstddef>
#include <iterator>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/substitute.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_primary.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/internal/random.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using BranchStatement = MysqlBranchStatements::Statement;

constexpr BranchStatement kBranchStatements[] = {
    BranchStatement::kLimitWaits, BranchStatement::kDescribeServer,
    BranchStatement::kCheckWritable, BranchStatement::kCheckWritableAndRestore};

std::string PreparedNameOf(BranchStatement statement) {
  return absl::StrCat("trivet_", static_cast<int>(statement));
}

// A connection's user data points to one of these marks, which says whether the
// statements are prepared on it. So the mark disappears with the connection.
// Marks are compared by address, so another copy of trivet in the process
// prepares its own version of the statements.
constexpr char kMarkKey[] = "trivet.statements";
constexpr char kPreparedMark[] = "prepared";
constexpr char kTextMark[] = "text";

const void* MarkOf(MYSQL* connection) {
  const void* mark = nullptr;
  mysql_get_optionv(connection, MARIADB_OPT_USERDATA,
                    const_cast<char*>(kMarkKey), &mark);
  return mark;
}

void SetMark(MYSQL* connection, const void* mark) {
  mysql_optionsv(connection, MARIADB_OPT_USERDATA, kMarkKey, mark);
}

struct SessionTimeout {
  const char* name;
  const char* seconds_max;  // An SQL expression for the upper limit.
};

// wait_timeout ends the connection of a client that is frozen or cut off.
// Inside a transaction, MariaDB's other idle timeouts override it unless they
// are 0.
std::vector<SessionTimeout> TimeoutsToLimit(bool is_mariadb) {
  std::vector<SessionTimeout> all = {
      {"innodb_lock_wait_timeout", "@trivet_lock_wait"},
      {"lock_wait_timeout", "@trivet_lock_wait"},
      {"wait_timeout", "60"}};
  if (is_mariadb) {
    all.push_back({"idle_transaction_timeout", "60"});
    all.push_back({"idle_readonly_transaction_timeout", "60"});
    all.push_back({"idle_write_transaction_timeout", "60"});
  }
  return all;
}

std::string LimitWaitsSql(bool is_mariadb) {
  std::string sql = absl::StrCat("SET @trivet_began = ", kMysqlNow);
  for (const SessionTimeout& timeout : TimeoutsToLimit(is_mariadb)) {
    absl::SubstituteAndAppend(
        &sql, ", @trivet_$0 = @@$0, $0 = CAST(LEAST(@@$0, $1) AS UNSIGNED)",
        timeout.name, timeout.seconds_max);
  }
  return sql;
}

// This statement reads no table, because a prepared branch would keep that
// table locked.
std::string DescribeServerSql(bool is_mariadb) {
  return absl::StrCat(
      "SELECT ", kMysqlInstance, ", ", kMysqlNow, ", ", kMysqlIsWritable, ", ",
      kMysqlIsDurable, ", @@log_bin, @@autocommit, ",
      is_mariadb ? "@@rpl_semi_sync_master_enabled, "
                   "@@rpl_semi_sync_master_wait_point = 'AFTER_COMMIT'"
                 : "0, 0",
      " LIMIT 1");
}

}  // namespace

MysqlBranchStatements::MysqlBranchStatements(MysqlQuery* query)
    : query_(*query),
      is_mariadb_(mariadb_connection(query->connection()) != 0) {}

void MysqlBranchStatements::SendLimits(const std::string& word) {
  // The lock timeout has jitter, so that one side of a deadlock gives up first
  // and the other succeeds.
  query_.Send(absl::StrCat("SET @trivet_xid = ", MysqlBytes(word),
                           ", @trivet_lock_wait = ", 4 + RandomSeed() % 3));
  const void* const mark = MarkOf(query_.connection());
  if (mark == kTextMark) {
    mode_ = Mode::kText;
  } else if (mark == kPreparedMark) {
    mode_ = Mode::kExecute;
  } else {
    mode_ = Mode::kPrepare;
    for (const Statement statement : kBranchStatements) {
      query_.Send(absl::StrCat(
          "PREPARE ", PreparedNameOf(statement), " FROM '",
          absl::StrReplaceAll(SqlOf(statement), {{"'", "''"}}), "'"));
    }
  }
  Send(Statement::kDescribeServer);
  Send(Statement::kLimitWaits);
}

MysqlReply MysqlBranchStatements::AwaitLimits(MysqlReply* server) {
  MysqlReply named = query_.Await();
  bool are_prepared = mode_ != Mode::kText;
  if (mode_ == Mode::kPrepare) {
    for (size_t i = 0; i < std::size(kBranchStatements); ++i)
      are_prepared &= query_.Await().status.ok();
  }
  *server = query_.Await();
  MysqlReply limited = query_.Await();
  if (!named.status.ok()) return named;
  if (mode_ == Mode::kText || limited.is_lost) return limited;

  are_prepared &= limited.status.ok();
  mode_ = are_prepared ? Mode::kExecute : Mode::kText;
  SetMark(query_.connection(), are_prepared ? kPreparedMark : kTextMark);
  // kLimitWaits is repeated only if it has failed. After a success, a second
  // run would save the shortened timeouts as the original ones.
  if (limited.status.ok()) return limited;
  return query_.Run(SqlOf(Statement::kLimitWaits));
}

void MysqlBranchStatements::Send(Statement statement) {
  query_.Send(mode_ == Mode::kText ? SqlOf(statement)
                                   : "EXECUTE " + PreparedNameOf(statement));
}

std::string MysqlBranchStatements::RestoreSql() const {
  std::string sql = "SET @trivet_xid = NULL";
  for (const SessionTimeout& timeout : TimeoutsToLimit(is_mariadb_)) {
    absl::SubstituteAndAppend(
        &sql, ", $0 = CAST(IFNULL(@trivet_$0, @@$0) AS UNSIGNED)",
        timeout.name);
  }
  return sql;
}

std::string MysqlBranchStatements::SqlOf(Statement statement) const {
  const std::string check =
      absl::StrCat("autocommit = IF(", kMysqlIsWritable, ", @@autocommit, 2)");
  switch (statement) {
    case Statement::kLimitWaits:
      return LimitWaitsSql(is_mariadb_);
    case Statement::kDescribeServer:
      return DescribeServerSql(is_mariadb_);
    case Statement::kCheckWritable:
      return "SET " + check;
    case Statement::kCheckWritableAndRestore:
      break;
  }
  return absl::StrCat(RestoreSql(), ", ", check);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
