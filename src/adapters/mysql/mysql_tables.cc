// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_tables.h"

#include <mysqld_error.h>

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/internal/status.h"
#include "src/store/skipped_checks.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kDescribeTable[] = R"sql(
SELECT engine, (
  SELECT GROUP_CONCAT(column_name, ' ', column_type)
  FROM information_schema.columns
  WHERE table_schema = DATABASE() AND table_name = '$0' AND column_key = 'PRI')
FROM information_schema.tables
WHERE table_schema = DATABASE() AND table_name = '$0')sql";

constexpr ServerCheck kTableCheck = {
    "the engine and the key of trivet's tables",
    "a table that was created by hand may lose writes; let this user read "
    "information_schema"};

MysqlReply ReadNoRow(MysqlQuery& query, const MysqlTable& table) {
  return query.Run(absl::StrCat("SELECT 1 FROM ", table.name, " LIMIT 0"));
}

}  // namespace

// This looks for the table first, because CREATE TABLE IF NOT EXISTS needs the
// CREATE privilege even if the table exists.
absl::Status EnsureMysqlTable(MysqlQuery& query, const MysqlTable& table,
                              bool create) {
  const std::string key =
      absl::StrCat(table.key, " varbinary(", table.key_size, ")");
  // The row format COMPACT would limit a key to 767 bytes.
  const std::string definition =
      absl::StrCat(table.name, " (", key, " PRIMARY KEY, ", table.other_columns,
                   ") ENGINE=InnoDB ROW_FORMAT=DYNAMIC");
  const MysqlReply found =
      query.RunCheck(kTableCheck, absl::Substitute(kDescribeTable, table.name));
  if (found.IsRefusal()) {
    const MysqlReply read = ReadNoRow(query, table);
    if (read.error != ER_NO_SUCH_TABLE &&
        read.error != ER_TABLEACCESS_DENIED_ERROR)
      return read.status;
  } else if (!found.status.ok()) {
    return found.status;
  }
  if (found.rows.empty()) {
    if (create)
      return query.Run("CREATE TABLE IF NOT EXISTS " + definition).status;
    return MissingTableError(absl::StrCat(
        "there is no table ", table.name,
        " that this user may read; is this the right server and database?"));
  }
  if (found.Text(0) == "InnoDB" && found.Text(1) == key)
    return absl::OkStatus();
  // MariaDB returns no description of a table that an ALTER has locked. A read
  // shows whether that is the cause.
  if (found.Text(0).empty() || found.Text(1).empty()) {
    const MysqlReply read = ReadNoRow(query, table);
    if (read.error == ER_LOCK_WAIT_TIMEOUT) return absl::OkStatus();
    if (read.is_lost) return read.status;
  }
  return absl::UnimplementedError(absl::StrCat(
      table.name, " has the engine \"", found.Text(0), "\" and the key \"",
      found.Text(1), "\"; it must be: ", definition));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
